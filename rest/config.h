/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_CONFIG_H
#define HF_REST_CONFIG_H

/* The settings of holdfast-rest.conf(5). Their limits and defaults are in the table in config.c. */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct config_plain;  /* include/config_key.h */
struct config_report; /* include/config.h */

#define REST_CONFIG_PATH "/etc/holdfast/holdfast-rest.conf"

/* Roles for the paths below /tcf. Each includes the previous ones. */
enum rest_role { ROLE_NONE, ROLE_INFO, ROLE_TOGGLE, ROLE_ADMIN };

struct rest_config {
	/* Numeric IPv4 or IPv6 address; the default "::" means all addresses of both. */
	char *address;
	uint32_t port;	      /* Default 29009. */
	uint32_t second_port; /* An additional port that serves the same API, or 0. */
	uint32_t https;	      /* scheme = "https" (default) | "http" */
	/* Paths of PEM files. If empty, they are generated at first start. */
	char *certificate, *key;
	uint32_t api_version;		      /* Minor version: the default "1.3" is stored as 3. */
	char **read_groups, **operate_groups; /* NULL-terminated lists; NULL means no group. */
	uint32_t anonymous_role;   /* The enum rest_role of clients that do not log in. */
	uint32_t connections;	   /* Default 64. */
	uint32_t lockout_failures; /* Default 5; 0 disables the lockout. */
	uint64_t lockout_time_us;  /* Default 5 min. */
	uint64_t login_cache_us;   /* Default 10 s; 0 disables the cache. */
	char *socket;		   /* Path of the agent's socket. */
	char *user;		   /* The user that the gateway runs as. */
	char *pam_service;	   /* Default "holdfast-rest". */
	/* Holds the generated certificate; default /var/lib/holdfast-rest. */
	char *state_directory;
	char *cluster_key; /* Makes web UI logins valid on all nodes; default /etc/holdfast/key. */
	/*
	 * The 12-digit ID for the Configuration Manager API; if empty, it is derived from the
	 * cluster.
	 */
	char *storage_id;
};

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
/*
 * rest_config_get_port() returns the i-th port to serve, starting with `port`, or 0 if there is
 * none.
 */
#define REST_PORTS 2
uint32_t rest_config_get_port(const struct rest_config *config, size_t i);
/*
 * Formats all keys with their effective values in file syntax. The caller frees the result, which
 * is NULL if out of memory.
 */
char *rest_config_format(const struct rest_config *config);
struct rest_config *rest_config_free(struct rest_config *config); /* returns NULL */

extern const struct config_plain rest_config_keys;

#endif
