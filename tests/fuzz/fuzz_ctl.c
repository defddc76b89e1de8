/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes framing and dispatch on the control socket. The first byte selects the client's access
 * level and the chunk size; the rest is the data that the client sends. Every reply must be a JSON
 * object, at most one call may be pending, and the session's buffers must stay within their limits.
 */
#include "lib/varlink/internal.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct varlink_call *pending_call;

static void method_echo(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)userdata;
	varlink_reply(call, json_incref(parameters));
}

static void method_defer_reply(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	assert(!pending_call);
	pending_call = call;
}

static void method_stream_replies(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)userdata;
	for (int i = 0; i < 3; i++)
		(void)varlink_reply_more(call, json_incref(parameters));
	varlink_reply_invalid_param(call, "x");
}

static void on_call_cancelled(struct varlink_call *call, void *userdata)
{
	(void)userdata;
	assert(call == pending_call);
	pending_call = NULL;
}

static const struct varlink_method methods[] = {
	{"a.E", VARLINK_ACCESS_NONE, method_echo},
	{"a.K", VARLINK_ACCESS_NONE, method_defer_reply},
	{"a.M", VARLINK_ACCESS_NONE, method_stream_replies},
	{"a.V", VARLINK_ACCESS_VIEW, method_echo},
	{"a.C", VARLINK_ACCESS_OPERATE, method_defer_reply},
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

/* Consumes the replies as a client would. */
static void check_replies(struct varlink_session *session)
{
	size_t n;

	assert(varlink_buffer_length(&session->in) <= VARLINK_MESSAGE_MAX);
	assert(varlink_buffer_length(&session->out) <= VARLINK_QUEUE_MAX);
	assert(session->call == pending_call);
	while ((n = varlink_buffer_find_message(&session->out, &(size_t){0})) > 0) {
		json_t *reply = json_loadb(session->out.data + session->out.start, n - 1, 0, NULL);

		assert(json_is_object(reply));
		json_decref(reply);
		varlink_buffer_consume(&session->out, n);
	}
	assert(varlink_buffer_length(&session->out) == 0);
}

static void drain_session(struct varlink_session *session)
{
	for (;;) {
		bool again = varlink_session_handle_next(session);

		check_replies(session);
		if (!again && pending_call) {
			struct varlink_call *call = pending_call;

			pending_call = NULL;
			varlink_reply(call, NULL);
			check_replies(session);
			continue;
		}
		if (!again)
			return;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct varlink_server_config config = {
		.interface_description = "interface a\nmethod E() -> ()\nmethod P() -> ()\n",
		.methods = methods,
		.on_call_aborted = on_call_cancelled,
	};
	struct varlink_service service;
	struct varlink_session session = {.service = &service};
	size_t piece;

	if (size == 0 || varlink_service_init(&service, &config) < 0)
		return 0;
	piece = (size_t)1 << (data[0] & 15);
	session.peer.access = (enum varlink_access)((data[0] >> 4) % 3);
	for (size_t at = 1; at < size && !session.close_reason;) {
		size_t space = varlink_session_input_space(&session);
		size_t n = size - at < piece ? size - at : piece;
		bool keep_last = at + n >= size;

		n = n < space ? n : space;
		assert(n > 0); /* drain_session() empties the buffer or rejects the client */
		assert(varlink_session_add_input(&session, data + at, n) == 0);
		at += n;
		if (keep_last) /* disconnect while a deferred call may be pending */
			(void)varlink_session_handle_next(&session);
		else
			drain_session(&session);
	}
	varlink_session_cleanup(&session);
	assert(!pending_call);
	return 0;
}
