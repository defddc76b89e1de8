/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_PRIVSEP_H
#define HF_REST_PRIVSEP_H

/*
 * The privileged parent (docs/design/rest.md, Processes). It loads the settings and certificate,
 * opens the listening socket, starts gateways and checks logins.
 */

#include "rest/config.h"

#include <stddef.h>

/* Parent and gateway exchange these structs over a SOCK_SEQPACKET socket pair, one per datagram. */

struct login_request {
	uint32_t id;	    /* Chosen by the gateway. */
	char user[257];	    /* The strings are NUL-terminated and zero-padded. */
	char password[513]; /* PAM_MAX_RESP_SIZE and a NUL */
	char source[46];    /* numeric address of the client, for PAM_RHOST */
};

enum login_result_bits {
	LOGIN_PASSWORD_OK = 1, /* The password is correct. */
	LOGIN_MAY_READ = 2,    /* The account is usable and in one of the groups. */
	LOGIN_MAY_OPERATE = 4,
	LOGIN_UNKNOWN = 8,  /* PAM failed or timed out. */
	LOGIN_NO_USER = 16, /* The user is currently unknown to this system. */
};

struct login_reply {
	uint32_t id; /* ID of the request. */
	uint32_t bits;
};
/* The gateway's first message is a reply with ID 0, which signals that it is ready. */

/* Number of logins checked in parallel; further requests wait in the socket. */
#define PRIVSEP_LOGINS_MAX 4
#define PRIVSEP_LOGIN_US   15000000ULL

/* Startup parameters of a gateway. As a fork of the parent, it has its own copy of them. */
struct gateway_params {
	const struct rest_config *config;
	int listen_fd[REST_PORTS];     /* non-blocking; -1: none */
	int parent_fd;		       /* end of the socket pair */
	const char *certificate, *key; /* PEM texts; set even if only http is served. */
	const uint8_t
		*token_key; /* See rest/token.h. If NULL, the gateway generates its own key. */
};

/*
 * Runs until told to stop, and returns an exit code from sysexits.h. Errors are logged. `gateway`
 * is gateway_main() or a test's replacement.
 */
int privsep_main(const char *config_path, int (*gateway)(const struct gateway_params *start));

/*
 * Runs the unprivileged gateway and returns its exit code. The process has already dropped its
 * privileges. Signal handling is at its defaults except that SIGPIPE is ignored, the descriptor
 * limit is `connections` plus 128, and logs go to standard error. On SIGTERM, it drains its
 * connections and exits.
 */
int gateway_main(const struct gateway_params *start);

#endif
