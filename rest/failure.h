/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_FAILURE_H
#define HF_REST_FAILURE_H

/*
 * Request errors and the result envelope that reports them (docs/design/rest.md, Replies). Pure
 * functions.
 */

#include "lib/util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>

enum failure_kind {
	FAILURE_NONE,
	FAILURE_URL,	    /* 400 */
	FAILURE_LOGIN,	    /* 401 */
	FAILURE_RIGHT,	    /* 403 */
	FAILURE_METHOD,	    /* 405; also used if the client has confused http and https. */
	FAILURE_REFUSED,    /* 409: the cluster's message is passed on. */
	FAILURE_BODY_SIZE,  /* 413 */
	FAILURE_HEAD_SIZE,  /* 431 */
	FAILURE_SENDING,    /* 500: the agent is not reachable */
	FAILURE_PROCESSING, /* 500: the agent failed or timed out. */
	FAILURE_ANALYZING,  /* 500: the agent's reply is invalid. */
	FAILURE_FULL,	    /* 503 */
	FAILURE_KIND_COUNT_
};

struct failure {
	enum failure_kind kind;
	char reason[24]; /* Stable identifier for programs, or empty. */
	/* Specific description, or empty. For FAILURE_REFUSED, it is the message. */
	char detail[256];
};

/* Overwrites *f and returns -EINVAL, to allow `return failure_set(...)`. */
int failure_set(struct failure *f, enum failure_kind kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

unsigned int failure_http_status(const struct failure *f); /* 200 for FAILURE_NONE */
/*
 * Returns {"code", "message", "reason", "detail"}; success has code 0 and an empty message. The
 * caller owns the result, which is NULL if out of memory. Unprintable characters in `detail` become
 * '?'. With `post`, the detail is used as the message, because clients display nothing else.
 */
_must_check_ json_t *failure_to_result_json(const struct failure *f, bool post);

#endif
