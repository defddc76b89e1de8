/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_SETTINGS_H
#define HF_REST_SETTINGS_H

/* Everything that a gateway is made of. A reload makes it anew, beside what is in force. */

#include "rest/certificate.h"
#include "rest/seal.h"

#include <sys/types.h>

struct settings {
	struct rest_config *config;
	struct certificate certificate;
	int listen_fd[REST_PORTS]; /* -1: none, see rest_config_port() */
	uid_t uid;		   /* as whom the gateway runs: looked up before it is needed */
	gid_t gid, *groups;
	int n_groups;
	uint8_t token_key[TOKEN_KEY_SIZE];
};

/* `old`: what is in force, or NULL; its listening socket is shared if it fits. Whatever is wrong is
 * logged; -errno for settings_exit_code(). */
_must_check_ int settings_load(const char *path, const struct settings *old, struct settings **ret);
struct settings *settings_free(struct settings *settings); /* returns NULL */

/* What only root can see: whether there are such an account and certificate. Logged as above. */
_must_check_ int settings_check(struct rest_config *config);

/* 0 for what is no error. */
int settings_exit_code(int r);

/* "10.0.0.1:29009" or "[::]:29009". Returns `buf`. */
#define LISTEN_NAME_SIZE 64
char *settings_format_endpoint(const struct rest_config *config, uint32_t port, char buf[LISTEN_NAME_SIZE]);

#endif
