/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_FAILURE_H
#define HF_REST_FAILURE_H

/* Why a request is not done, and the envelope that says so (docs/rest.md, Replies). Pure. */

#include "util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>

enum failure_kind {
	FAILURE_NONE,
	FAILURE_URL,	    /* 400 */
	FAILURE_LOGIN,	    /* 401 */
	FAILURE_RIGHT,	    /* 403 */
	FAILURE_METHOD,	    /* 405, also the wrong one of http and https */
	FAILURE_REFUSED,    /* 409: the cluster's own words are the message */
	FAILURE_BODY_SIZE,  /* 413 */
	FAILURE_HEAD_SIZE,  /* 431 */
	FAILURE_SENDING,    /* 500: the agent is not reachable */
	FAILURE_PROCESSING, /* 500: it failed, or gave no answer in time */
	FAILURE_ANALYZING,  /* 500: its answer makes no sense */
	FAILURE_FULL,	    /* 503 */
	FAILURE_KIND_COUNT_
};

struct failure {
	enum failure_kind kind;
	char reason[24];  /* stable word for programs; "": none */
	char detail[256]; /* names the thing; of FAILURE_REFUSED the message; "": none */
};

/* Sets all of it; returns -EINVAL, for `return failure_set(...)`. */
int failure_set(struct failure *f, enum failure_kind kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

unsigned int failure_http_status(const struct failure *f); /* 200 for FAILURE_NONE */
/*
 * {"code": ..., "message": ..., "reason": ..., "detail": ...}; of success {0, ""}. The caller's;
 * NULL: no memory. What is no printable text in `detail` comes as '?'. `post`: clients show people
 * nothing but the message, so it is the detail.
 */
_must_check_ json_t *failure_to_result_json(const struct failure *f, bool post);

#endif
