/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Request errors, and the "result" object that reports them in a reply (docs/design/rest.md,
 * Replies).
 */
#include "rest/failure.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

/*
 * The HTTP status and message for each kind of failure. The messages for 400 to 405 and 500 follow
 * the GET replies in chapter 4 of the CLUSTERPRO API guide.
 */
static const struct {
	unsigned int http;
	const char *message; /* The fixed message, or NULL to pass on the cluster's message. */
} kinds[FAILURE_KIND_COUNT_] = {
	[FAILURE_NONE] = {200, ""},
	[FAILURE_URL] = {400, "The requested URL has an error."},
	[FAILURE_LOGIN] = {401, "Authentication failed."},
	[FAILURE_RIGHT] = {403, "The request has not been allowed."},
	[FAILURE_METHOD] = {405, "The request has an error."},
	[FAILURE_REFUSED] = {409, NULL},
	[FAILURE_BODY_SIZE] = {413, "The request body is too large."},
	[FAILURE_HEAD_SIZE] = {431, "The request headers are too large."},
	[FAILURE_SENDING] = {500, "An error occurred while sending the request."},
	[FAILURE_PROCESSING] = {500, "An error occurred while processing the request."},
	[FAILURE_ANALYZING] = {500, "An error occurred while analyzing the response data."},
	[FAILURE_FULL] = {503, "All connections are in use. Try again later."},
};

int failure_set(struct failure *f, enum failure_kind kind, const char *format, ...)
{
	char text[sizeof f->detail];
	va_list args;

	*f = (struct failure){.kind = kind};
	va_start(args, format);
	(void)vsnprintf(text, sizeof text, format, args);
	va_end(args);
	(void)utf8_sanitize(f->detail, sizeof f->detail, text, strlen(text));
	return -EINVAL;
}

unsigned int failure_http_status(const struct failure *f)
{
	return kinds[f->kind].http;
}

json_t *failure_to_result_json(const struct failure *f, bool post)
{
	const char *message = post && *f->detail ? NULL : kinds[f->kind].message;
	/* Without a fixed message, the detail is sent as the message. */
	bool has_fixed_message = message != NULL;

	return json_pack("{s:i, s:s, s:s*, s:s*}", "code",
			 f->kind == FAILURE_NONE ? 0 : (int)kinds[f->kind].http, "message",
			 has_fixed_message ? message : f->detail, "reason",
			 *f->reason ? f->reason : NULL, "detail",
			 has_fixed_message && *f->detail ? f->detail : NULL);
}
