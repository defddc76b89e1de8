/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_KEEPER_H
#define HF_REST_KEEPER_H

/*
 * The privileged half (docs/rest.md, Processes): settings, certificate, listening socket, gateways,
 * and questions about users.
 */

#include "rest/config.h"

#include <stddef.h>

/* What passes between the two, over a socket pair of SOCK_SEQPACKET, one structure a datagram. */

struct login_request {
	uint32_t id;	    /* of the gateway's choice */
	char user[257];	    /* each ended by a NUL, the rest of it zero */
	char password[513]; /* PAM_MAX_RESP_SIZE and a NUL */
	char source[46];    /* numeric address of the client, for PAM_RHOST */
};

enum login_result_bits {
	LOGIN_PASSWORD_OK = 1,    /* the password is right */
	LOGIN_MAY_READ = 2, /* the account is open and in one of the groups */
	LOGIN_MAY_OPERATE = 4,
	LOGIN_UNKNOWN = 8,  /* nobody knows: PAM could not say it, or not in time */
	LOGIN_NO_USER = 16, /* this system knows no such user, at least not now */
};

struct login_reply {
	uint32_t id; /* of the question */
	uint32_t bits;
};
/* Once it serves, the gateway sends such an answer itself, with id 0. It asks nothing before. */

/* So many questions are worked on at once; more wait in the socket. */
#define PRIVSEP_LOGINS_MAX 4
#define PRIVSEP_LOGIN_US	  15000000ULL

/* What a gateway begins with. All of it is its own copy: it is a fork of the keeper. */
struct gateway_params {
	const struct rest_config *config;
	int listen_fd[REST_PORTS];     /* non-blocking; -1: none */
	int parent_fd;		       /* end of the socket pair */
	const char *certificate, *key; /* PEM texts, also where http is served */
	const uint8_t *token_key;       /* rest/seal.h; NULL: one of its own */
};

/* Runs until it is told to end. `gateway` is gateway_run(), or a test's. Returns an exit code of
 * sysexits.h. Errors are logged. */
int privsep_main(const char *config_path, int (*gateway)(const struct gateway_params *start));

/*
 * The unprivileged half, in its own process, which has given up its privileges already: signals are
 * as in a new program, but SIGPIPE is ignored; there are `connections` descriptors and 128 more;
 * log lines go to standard error. SIGTERM: drain and end. Returns an exit code.
 */
int gateway_main(const struct gateway_params *start);

#endif
