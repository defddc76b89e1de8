/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_SETTINGS_H
#define HF_REST_SETTINGS_H

/*
 * Everything that a gateway process needs in order to start. A reload builds a new struct settings
 * while the old one stays in use.
 */

#include "rest/certificate.h"
#include "rest/token.h"

#include <sys/types.h>

struct settings {
	struct rest_config *config;
	struct certificate certificate;
	/* Listening sockets, indexed as in rest_config_get_port(); -1 if unused. */
	int listen_fd[REST_PORTS];
	uid_t uid; /* The gateway's user and groups, resolved in advance. */
	gid_t gid, *groups;
	int n_groups;
	uint8_t token_key[TOKEN_KEY_SIZE];
	bool is_certificate_incomplete; /* See struct issuer_result. */
};

/*
 * Loads the settings. `old` holds the active settings, or is NULL. Their listening sockets are
 * reused if the address and port are unchanged. Errors are logged and returned as -errno, for
 * settings_exit_code(). If `path` is NULL, only the certificate differs from `old`.
 */
_must_check_ int settings_load(const char *path, const struct settings *old, struct settings **ret);
struct settings *settings_free(struct settings *settings); /* Always returns NULL. */

/*
 * Checks that the configured user exists and that the certificate is usable. Requires root. Errors
 * are logged.
 */
_must_check_ int settings_check(struct rest_config *config);

/* Maps -errno to an exit code, and success to 0. */
int settings_exit_code(int r);

#define LISTEN_NAME_SIZE 64

/* Formats "10.0.0.1:29009" or "[::]:29009" and returns `buf`. */
char *settings_format_endpoint(const struct rest_config *config, uint32_t port,
			       char buf[LISTEN_NAME_SIZE]);

#endif
