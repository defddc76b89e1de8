/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_CONTROL_H
#define HF_WITNESS_CONTROL_H

/*
 * The socket through which the commands of holdfast-witness reach the running service. It lies in
 * the state directory, whose permissions protect it. A request is one datagram that brings along a
 * socket for the reply, so the service keeps no state for a client and never waits for one.
 */

#include "witness/state_file.h"

struct witness_service;

enum witness_verb {
	WITNESS_VERB_STATUS = 1, /* The reply brings a file with the status in JSON. */
	WITNESS_VERB_LOAD,	 /* The request ends with the bytes of the cluster's state file. */
	WITNESS_VERB_UNLOAD,
};

struct witness_request {
	uint8_t verb;		  /* enum witness_verb */
	char id[WITNESS_ID_SIZE]; /* of the cluster, if any */
	const uint8_t *data;
	size_t n;
};

/* Creates the socket. The caller must hold the service's lock. Returns the socket or -errno. */
_must_check_ int witness_control_listen(void);
/* Answers one waiting request. */
void witness_control_serve(struct witness_service *service);

/*
 * Sends a request and waits for the result. Returns 0, -ECONNREFUSED if the service is not running,
 * -ETIMEDOUT, or another -errno. `ret_fd`, unless NULL, receives the file of the reply.
 */
_must_check_ int witness_control_call(const struct witness_request *request, int *ret_fd);

#endif
