/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_FAILURE_H
#define HF_REST_FAILURE_H

/*
 * Request errors, and the "result" object that reports them in a reply (docs/design/rest.md,
 * Replies). These functions do no I/O.
 */

#include "lib/util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>

enum failure_kind {
	FAILURE_NONE,
	FAILURE_URL,	 /* HTTP 400: the URL or the request is invalid. */
	FAILURE_LOGIN,	 /* HTTP 401: authentication failed. */
	FAILURE_RIGHT,	 /* HTTP 403: the client lacks the permission. */
	FAILURE_METHOD,	 /* HTTP 405: wrong method, or the client has confused http and https. */
	FAILURE_REFUSED, /* HTTP 409: the cluster refused the command; its message is passed on. */
	FAILURE_BODY_SIZE,  /* HTTP 413: the body is too large. */
	FAILURE_HEAD_SIZE,  /* HTTP 431: the headers are too large. */
	FAILURE_SENDING,    /* HTTP 500: the agent is not reachable. */
	FAILURE_PROCESSING, /* HTTP 500: the agent failed or timed out. */
	FAILURE_ANALYZING,  /* HTTP 500: the agent's reply is invalid. */
	FAILURE_FULL,	    /* HTTP 503: a limit on connections or operations was reached. */
	FAILURE_KIND_COUNT_
};

struct failure {
	enum failure_kind kind;
	char reason[24]; /* Stable, machine-readable name of the cause, or empty. */
	/*
	 * Description of this particular error, or empty. For FAILURE_REFUSED it holds the
	 * cluster's message.
	 */
	char detail[256];
};

/* Overwrites *f and returns -EINVAL, to allow `return failure_set(...)`. */
int failure_set(struct failure *f, enum failure_kind kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

unsigned int failure_http_status(const struct failure *f); /* Returns 200 for FAILURE_NONE. */
/*
 * Returns the reply's "result" object, with the fields "code", "message", "reason" and "detail".
 * Success has code 0 and an empty message. The caller owns the object, which is NULL if out of
 * memory. Unprintable characters in `detail` become '?'. If `post` is set (for POST requests), the
 * detail is used as the message, because clients display nothing else.
 */
_must_check_ json_t *failure_to_result_json(const struct failure *f, bool post);

#endif
