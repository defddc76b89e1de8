/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_CONFIG_H
#define HF_REST_CONFIG_H

/* holdfast-rest.conf(5): every key, its limits and default are in the table of config.c. */

#include "util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct config_plain;  /* include/config_key.h */
struct config_report; /* include/config.h */

#define REST_CONFIG_PATH "/etc/holdfast/holdfast-rest.conf"

/* For the paths below /tcf: each may do what the former may. */
enum rest_role { ROLE_NONE, ROLE_INFO, ROLE_TOGGLE, ROLE_ADMIN };

struct rest_config {
	char *address;		 /* numeric, v4 or v6; "::" (default): all of both */
	uint32_t port;		 /* 29009 */
	uint32_t second_port;	 /* the same there; 0: no other port */
	uint32_t https;		 /* scheme = "https" (default) | "http" */
	char *certificate, *key; /* files, PEM; "": not given, then made at first start */
	uint32_t api_version;	 /* minor: api_version = "1.3" (default) is 3 */
	char **read_groups, **operate_groups; /* each ended by NULL; NULL: nobody */
	uint32_t anonymous_role;	      /* enum rest_role; of who does not log in */
	uint32_t connections;		      /* 64 */
	uint32_t lockout_failures;	      /* 5; 0: no lock-out */
	uint64_t lockout_time_us;	      /* 5 min */
	uint64_t login_cache_us;	      /* 10 s; 0: none */
	char *socket;			      /* of the agent */
	char *user;			      /* as whom the gateway runs */
	char *pam_service;		      /* "holdfast-rest" */
	char *state_directory; /* /var/lib/holdfast-rest: the certificate that was made */
	char *cluster_key;     /* /etc/holdfast/key: logins to the page hold on all nodes */
	char *storage_id;      /* of Configuration Manager: 12 digits; "": by the cluster */
};

/* A file that does not exist is all defaults, if `path` is REST_CONFIG_PATH. What is wrong is in
 * `report`: -EINVAL, or -errno of reading it. */
_must_check_ int rest_config_read(const char *path, struct config_report *report,
				  struct rest_config **ret);
/* The same from a text, for tests and the fuzzer; `name` stands for the file in errors. */
_must_check_ int rest_config_parse(const char *text, const char *name, struct config_report *report,
				   struct rest_config **ret);
/* The ports that are served, `port` first. 0: there is no other one. */
#define REST_PORTS 2
uint32_t rest_config_get_port(const struct rest_config *config, size_t i);
/* Every key with its value in force, as it would stand in the file. The caller's; NULL: no memory.
 */
char *rest_config_format(const struct rest_config *config);
struct rest_config *rest_config_free(struct rest_config *config); /* returns NULL */

extern const struct config_plain rest_config_keys;

#endif
