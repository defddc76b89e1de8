/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_CONFIG_H
#define HF_REST_CONFIG_H

/* The settings of holdfast-rest.conf(5). Their limits and defaults are in the table in config.c. */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct config_plain;  /* Defined in include/config_key.h. */
struct config_report; /* Defined in include/config.h. */

#define REST_CONFIG_PATH "/etc/holdfast/holdfast-rest.conf"

/*
 * Access levels for the site federation API (the URL paths below /tcf). Each level includes the
 * permissions of the previous ones.
 */
enum rest_role { ROLE_NONE, ROLE_INFO, ROLE_TOGGLE, ROLE_ADMIN };

struct rest_config {
	/* Numeric IPv4 or IPv6 address; the default "::" means all IPv4 and IPv6 addresses. */
	char *address;
	uint32_t port;	      /* TCP port; default 29009. */
	uint32_t second_port; /* An additional port that serves the same API, or 0. */
	uint32_t https; /* 1 if the setting `scheme` is "https" (the default), 0 if it is "http". */
	/* Paths of PEM files. If empty, they are generated at first start. */
	char *certificate, *key;
	/* Minor number of the API version to serve; the default "1.3" is stored as 3. */
	uint32_t api_version;
	/*
	 * Unix groups whose members may read, operate or configure the cluster. Each list is
	 * NULL-terminated, or NULL if it is empty.
	 */
	char **read_groups, **operate_groups, **configure_groups;
	uint32_t anonymous_role; /* The enum rest_role of clients that do not log in. */
	uint32_t connections;	 /* Maximum number of authenticated connections; default 64. */
	/* Number of wrong passwords that cause a lockout; default 5. 0 disables the lockout. */
	uint32_t lockout_failures;
	uint64_t lockout_time_us; /* Duration of a lockout; default 5 minutes. */
	/* How long a successful login is cached; default 10 seconds. 0 disables the cache. */
	uint64_t login_cache_us;
	char *socket;	   /* Path of the agent's socket. */
	char *user;	   /* The user that the unprivileged HTTP process runs as. */
	char *pam_service; /* Name of the PAM service; default "holdfast-rest". */
	/* Directory for the generated certificate; default /var/lib/holdfast-rest. */
	char *state_directory;
	/*
	 * Path of the cluster key; default /etc/holdfast/key. The key for web UI login tokens is
	 * derived from it, so that a token is valid on all nodes.
	 */
	char *cluster_key;
	/*
	 * The 12-digit ID for the Configuration Manager API; if empty, it is derived from the
	 * cluster.
	 */
	char *storage_id;
};

/* Without operate_groups, no user and no token may change anything. */
static inline bool rest_config_is_read_only(const struct rest_config *config)
{
	return !config->operate_groups;
}

/*
 * Reads the file. If `path` is REST_CONFIG_PATH and does not exist, the defaults apply. Returns
 * -EINVAL or the -errno of reading, with the problems in `report`.
 */
_must_check_ int rest_config_read(const char *path, struct config_report *report,
				  struct rest_config **ret);
/*
 * Like rest_config_read(), but from a text, for tests and the fuzzer. `name` is the file name used
 * in errors.
 */
_must_check_ int rest_config_parse(const char *text, const char *name, struct config_report *report,
				   struct rest_config **ret);
#define REST_PORTS 2

/*
 * Returns the i-th port to listen on: `port` for i = 0, and `second_port` for i = 1. It returns 0
 * if there is no such port.
 */
uint32_t rest_config_get_port(const struct rest_config *config, size_t i);
/*
 * Formats all keys with their effective values in file syntax. The caller frees the result, which
 * is NULL if out of memory.
 */
char *rest_config_format(const struct rest_config *config);
struct rest_config *rest_config_free(struct rest_config *config); /* Always returns NULL. */

extern const struct config_plain rest_config_keys;

#endif
