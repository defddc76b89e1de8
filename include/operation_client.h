/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_OPERATION_CLIENT_H
#define HF_INCLUDE_OPERATION_CLIENT_H

/* The client's side of include/ipc/operation.h. The functions block. */

#include "include/ipc/operation.h"

#include <jansson.h>
#include <stdio.h>
#include <sys/types.h>

struct operation_client {
	pid_t pid;    /* SIGINT asks it to give up, as does the death of the client. */
	FILE *stream; /* NULL unless the runner has been started */
};

/* Starts the runner with the caller's rights, and ignores SIGPIPE. Returns 0 or -errno. */
int operation_client_start(struct operation_client *client, const json_t *request);
/* Returns a new reference to the next message, or NULL if the runner has died. */
json_t *operation_client_read(struct operation_client *client);
/* Answers OPERATION_QUESTION. To decline, end the conversation. */
void operation_client_agree(struct operation_client *client);
/* Returns once the runner has exited, and so has released the nodes for the next command. */
void operation_client_end(struct operation_client *client);

#endif
