/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_PRIVSEP_H
#define HF_REST_PRIVSEP_H

/*
 * The privileged parent of the API server (docs/design/rest.md, Processes). It loads the settings
 * and certificate, opens the listening sockets, starts the unprivileged HTTP process (the
 * "gateway") and checks passwords for it.
 */

#include "rest/config.h"

#include <stddef.h>

/* Parent and gateway exchange these structs over a SOCK_SEQPACKET socket pair, one per datagram. */

struct login_request {
	uint32_t id;	/* Request ID, which the gateway chooses and the reply repeats. */
	char user[257]; /* All strings in this struct are NUL-terminated and padded with zeros. */
	char password[513]; /* Holds PAM_MAX_RESP_SIZE bytes and the terminating NUL. */
	char source[46];    /* The client's IP address as text, for PAM_RHOST. */
};

enum login_result_bits {
	LOGIN_PASSWORD_OK = 1, /* The login has succeeded. */
	/* The account is usable and belongs to one of the read_groups or operate_groups. */
	LOGIN_MAY_READ = 2,
	LOGIN_MAY_OPERATE = 4,
	LOGIN_UNKNOWN = 8,	  /* PAM failed or timed out. */
	LOGIN_NO_USER = 16,	  /* The user is currently unknown to this system. */
	LOGIN_MAY_CONFIGURE = 32, /* The account belongs to one of the configure_groups. */
};

struct login_reply {
	uint32_t id; /* ID of the request. */
	uint32_t bits;
};
/* At startup, the HTTP process sends a struct login_reply with ID 0 to signal that it is ready. */

/* Maximum number of logins that are checked in parallel. Further requests wait in the socket. */
#define PRIVSEP_LOGINS_MAX 4
#define PRIVSEP_LOGIN_US   15000000ULL

/*
 * Startup parameters of a gateway process. That process is a fork of the parent, so the pointers
 * refer to its own copy of the data.
 */
struct gateway_params {
	const struct rest_config *config;
	int listen_fd[REST_PORTS]; /* Non-blocking listening sockets; -1 if unused. */
	int parent_fd; /* The gateway's end of the socket pair that connects it to the parent. */
	/* The TLS certificate and its key in PEM format; set even if only http is served. */
	const char *certificate, *key;
	const uint8_t
		/*
		 * Key for login tokens (rest/token.h). If NULL, the gateway generates its own key.
		 */
		*token_key;
};

/*
 * Runs the privileged parent until it is told to stop, and returns an exit code from sysexits.h.
 * Errors are logged. `gateway` is the function that each gateway process runs: gateway_main(), or a
 * replacement in tests.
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
