/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The Varlink protocol for one client, without I/O. Requests are parsed from the input buffer,
 * validated and dispatched one at a time, and replies are queued. A malformed request ends the
 * session after an error reply.
 */
#include "lib/varlink/internal.h"
#include "lib/util/parse.h"
#include "lib/util/quote.h"
#include "lib/util/utf8.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* This account authenticates its own users, so the names that it gives are trusted. */
#define API_SERVER_USER "holdfast-rest"

struct varlink_call {
	struct varlink_session *session;
	const char *method; /* The method name, which points into the method table. */
	bool more, oneway;
	json_t *parameters; /* Owned while the call waits for the login name; otherwise NULL. */
};

struct request {
	const char *method; /* The method name, which points into the parsed JSON message. */
	json_t *parameters; /* A borrowed reference to the parameters, or NULL if there are none. */
	bool more, oneway, upgrade;
};

/* ---- replies ---- */

/* Serializes a JSON message and queues it for the client. Takes ownership of `message`. */
static void send_message(struct varlink_session *session, json_t *message)
{
	_cleanup_json_ json_t *owned = message;
	_cleanup_free_ char *text =
		varlink_serialize_reply(owned, session->peer.access == VARLINK_ACCESS_ADMIN);

	/* If the reply cannot be queued, disconnect the client so that it does not wait forever. */
	if (!text ||
	    varlink_buffer_append(&session->out, text, strlen(text) + 1, VARLINK_QUEUE_MAX) < 0)
		session->overrun = true;
}

static void finish_call(struct varlink_call *call)
{
	struct varlink_session *session = call->session;

	assert(session->call == call);
	session->call = NULL;
	free(call);
	if (session->on_change)
		session->on_change(session);
}

void varlink_reply(struct varlink_call *call, json_t *parameters)
{
	if (!parameters)
		parameters = json_object();
	if (call->oneway)
		json_decref(parameters);
	else
		send_message(call->session, json_pack("{s:o}", "parameters", parameters));
	finish_call(call);
}

void varlink_reply_error(struct varlink_call *call, const char *error, json_t *parameters)
{
	if (!parameters)
		parameters = json_object();
	if (call->oneway)
		json_decref(parameters);
	else
		send_message(call->session,
			     json_pack("{s:s, s:o}", "error", error, "parameters", parameters));
	finish_call(call);
}

void varlink_reply_invalid_param(struct varlink_call *call, const char *parameter)
{
	varlink_reply_error(call, "org.varlink.service.InvalidParameter",
			    json_pack("{s:s}", "parameter", parameter));
}

void varlink_finish_delegated_call(struct varlink_call *call, bool complete)
{
	if (!complete)
		call->session->close_reason = "the process that handled the request has exited";
	finish_call(call);
}

bool varlink_reply_more(struct varlink_call *call, json_t *parameters)
{
	struct varlink_session *session = call->session;

	/*
	 * Drop this intermediate reply if the client did not ask for multiple replies, or if its
	 * queue has overflowed.
	 */
	if (!call->more || session->overrun) {
		json_decref(parameters);
		return !session->overrun;
	}
	if (!parameters)
		parameters = json_object();
	send_message(session, json_pack("{s:o, s:b}", "parameters", parameters, "continues", 1));
	if (session->on_change)
		session->on_change(session);
	return !session->overrun;
}

bool varlink_call_wants_more(const struct varlink_call *call)
{
	return call->more;
}

bool varlink_call_is_oneway(const struct varlink_call *call)
{
	return call->oneway;
}

uid_t varlink_call_uid(const struct varlink_call *call)
{
	const struct varlink_session *session = call->session;

	return session->origin[0] ? session->origin_uid : session->peer.uid;
}

pid_t varlink_call_pid(const struct varlink_call *call)
{
	return call->session->origin[0] ? 0 : call->session->peer.pid;
}

const void *varlink_call_client(const struct varlink_call *call)
{
	return call->session;
}

const char *varlink_call_method(const struct varlink_call *call)
{
	return call->method;
}

enum varlink_access varlink_call_access(const struct varlink_call *call)
{
	return call->session->peer.access;
}

const char *varlink_call_origin(const struct varlink_call *call)
{
	return call->session->origin[0] ? call->session->origin : NULL;
}

/* ---- the requester (docs/monitoring.md) ---- */

char *varlink_call_format_requester(const struct varlink_call *call,
				    char requester[VARLINK_REQUESTER_SIZE])
{
	const struct varlink_session *session = call->session;
	const char *claimed = session->requester, *on = session->origin[0] ? " on " : "";
	uid_t uid = varlink_call_uid(call);
	char login[LOGIN_SIZE] = "root";

	if (session->login[0])
		memcpy(login, session->login, sizeof login);
	else if (uid != 0)
		login_read_name(uid, -1, login);
	if (!*claimed || strcmp(login, "root") == 0 || strcmp(login, API_SERVER_USER) == 0)
		utf8_format(requester, VARLINK_REQUESTER_SIZE, "%s%s%s", *claimed ? claimed : login,
			    on, session->origin);
	else /* Any client could claim this name, so the verified one comes first. */
		utf8_format(requester, VARLINK_REQUESTER_SIZE, "%s%s%s for %s", login, on,
			    session->origin, claimed);
	return requester;
}

const char *varlink_call_command(const struct varlink_call *call)
{
	return call->session->command;
}

/* Returns false, and leaves `ret` unchanged, unless the member is a printable text that fits. */
static bool copy_member(const json_t *object, const char *name, char *ret, size_t size)
{
	const char *text = json_string_value(json_object_get(object, name));

	/* A quotation mark would hide the rest of an event from viewers. */
	if (!text || !*text || strlen(text) >= size || !utf8_is_printable(text) ||
	    strstr(text, QUOTE_OPEN))
		return false;
	memcpy(ret, text, strlen(text) + 1);
	return true;
}

void varlink_handle_introduce(struct varlink_call *call, json_t *parameters, void *)
{
	if (copy_member(parameters, "user", call->session->requester, VARLINK_REQUESTER_SIZE))
		varlink_reply(call, NULL);
	else
		varlink_reply_invalid_param(call, "user");
}

void varlink_handle_set_login(struct varlink_call *call, json_t *parameters, void *)
{
	/* The proxy makes the first call, and the user makes all further ones. */
	if (call->session->forwarded_calls != 1 ||
	    call->session->peer.access < VARLINK_ACCESS_OPERATE)
		varlink_reply_error(call, "io.holdfast.Agent.PermissionDenied",
				    json_pack("{s:s}", "needs", "root"));
	else if (copy_member(parameters, "name", call->session->login, LOGIN_SIZE))
		varlink_reply(call, NULL);
	else
		varlink_reply_invalid_param(call, "name");
}

/* ---- lowering the access level of a forwarded connection ---- */

void varlink_handle_lower_access(struct varlink_call *call, json_t *parameters, void *)
{
	struct varlink_session *session = call->session;
	const char *access = json_string_value(json_object_get(parameters, "access"));
	enum varlink_access wanted = varlink_access_from_string(access);
	const char *origin = json_string_value(json_object_get(parameters, "origin"));
	const json_t *uid = json_object_get(parameters, "uid");
	json_int_t id = json_is_integer(uid) ? json_integer_value(uid) : -1;

	/*
	 * Only root may switch a connection to another user's identity. This is allowed only once,
	 * so that a forwarded client cannot change its identity again.
	 */
	if (session->peer.uid != 0 || session->origin[0]) {
		varlink_reply_error(call, "io.holdfast.Agent.PermissionDenied",
				    json_pack("{s:s}", "needs", "root"));
		return;
	}
	/*
	 * The access level "none" is valid. It is used for connections from another site, which may
	 * call only the methods meant for sites.
	 */
	if (wanted == VARLINK_ACCESS_NONE && (!access || strcmp(access, "none") != 0)) {
		varlink_reply_invalid_param(call, "access");
		return;
	}
	if (!origin || parse_object_name(origin) < 0) {
		varlink_reply_invalid_param(call, "origin");
		return;
	}
	if (id < 0 || id >= UINT32_MAX) {
		varlink_reply_invalid_param(call, "uid");
		return;
	}
	if (session->peer.access > wanted)
		session->peer.access = wanted;
	(void)snprintf(session->origin, sizeof session->origin, "%s", origin);
	session->origin_uid = (uid_t)id;
	varlink_reply(call, NULL);
}

/* ---- requests ---- */

/* Sends a final error to a client that violates the Varlink protocol. */
static void end_session_with_protocol_error(struct varlink_session *session, const char *reason)
{
	session->close_reason = reason;
	varlink_buffer_free(&session->in);
	session->scanned = 0;
	send_message(session,
		     json_pack("{s:s, s:{s:s}}", "error", "io.holdfast.Agent.InvalidMessage",
			       "parameters", "reason", reason));
}

static bool parse_request_flag(const json_t *message, const char *name, bool *ret)
{
	const json_t *flag = json_object_get(message, name);

	if (flag && !json_is_boolean(flag) && !json_is_null(flag))
		return false;
	*ret = json_is_true(flag);
	return true;
}

/*
 * Extracts the method, parameters and flags of a request into *ret. Returns NULL on success, or an
 * error message if the request is malformed.
 */
static const char *parse_request(json_t *message, struct request *ret)
{
	struct request request = {0};
	const json_t *method = json_object_get(message, "method");
	json_t *parameters = json_object_get(message, "parameters");

	if (!json_is_object(message))
		return "the message is not a JSON object";
	if (!json_is_string(method))
		return "'method' is missing or not a string";
	if (parameters && !json_is_object(parameters) && !json_is_null(parameters))
		return "'parameters' is not an object";
	if (!parse_request_flag(message, "more", &request.more) ||
	    !parse_request_flag(message, "oneway", &request.oneway) ||
	    !parse_request_flag(message, "upgrade", &request.upgrade))
		return "'more', 'oneway' or 'upgrade' is not a boolean";
	request.method = json_string_value(method);
	request.parameters = json_is_object(parameters) ? parameters : NULL;
	*ret = request;
	return NULL;
}

static const struct varlink_method *find_method(const struct varlink_service *service,
						const char *name)
{
	for (const struct varlink_method *m = service->methods; m && m->name; m++)
		if (strcmp(m->name, name) == 0)
			return m;
	return NULL;
}

static void reply_permission_denied(struct varlink_call *call,
				    const struct varlink_service *service,
				    enum varlink_access needs)
{
	varlink_reply_error(call, "io.holdfast.Agent.PermissionDenied",
			    json_pack("{s:s, s:s*}", "needs", varlink_access_to_string(needs),
				      "group", service->group[needs]));
}

static void run_handler(struct varlink_call *call, const struct varlink_method *method,
			json_t *parameters)
{
	const struct varlink_service *service = call->session->service;

	if (method->access > VARLINK_ACCESS_VIEW && service->on_write_call)
		service->on_write_call(call, method->name, service->userdata);
	method->handler(call, parameters, service->userdata);
}

void varlink_call_resume(struct varlink_call *call, const char *login)
{
	_cleanup_json_ json_t *parameters = TAKE_PTR(call->parameters);

	(void)snprintf(call->session->login, LOGIN_SIZE, "%s", login);
	run_handler(call, find_method(call->session->service, call->method), parameters);
}

/* Returns whether varlink_call_resume() takes care of the call. */
static bool wait_for_login(struct varlink_call *call, json_t *parameters)
{
	struct varlink_session *session = call->session;
	uid_t uid;

	if (session->login[0] || session->origin[0] || !session->service->look_up_login)
		return false;
	uid = login_find_uid(session->peer.pid, session->peer.uid);
	if (uid == 0)
		return false;
	/* A client that wants no reply may disconnect at once, which would abort the call. */
	if (call->oneway) {
		login_read_name(uid, -1, session->login);
		return false;
	}
	call->parameters = json_incref(parameters);
	session->service->look_up_login(call, uid, session->service->userdata);
	return true;
}

/*
 * Checks the flags, access rights and parameter names of a request, and calls the method's handler.
 * `parameters` must be a JSON object.
 */
static void dispatch_call(struct varlink_call *call, const struct request *request,
			  json_t *parameters)
{
	const struct varlink_session *session = call->session;
	const struct varlink_service *service = session->service;
	const struct varlink_method *method;
	const char *unknown;

	/* Reject a protocol upgrade, because this service speaks only Varlink. */
	if (request->upgrade) {
		varlink_reply_invalid_param(call, "upgrade");
		return;
	}
	if (request->more && request->oneway) { /* These two flags contradict each other. */
		varlink_reply_invalid_param(call, "oneway");
		return;
	}
	if (strncmp(request->method, "org.varlink.service.", 20) == 0) {
		varlink_dispatch_builtin(call, service, request->method, parameters);
		return;
	}
	method = find_method(service, request->method);
	if (!method) {
		varlink_reply_unknown_method(call, service, request->method);
		return;
	}
	if (session->peer.access < method->access) {
		reply_permission_denied(call, service, method->access);
		return;
	}
	/*
	 * Methods for other sites accept unknown parameters, because a site may run another
	 * version.
	 */
	unknown = method->access == VARLINK_ACCESS_NONE
			  ? NULL
			  : varlink_find_unknown_parameter(service, method->name, parameters);
	if (unknown) {
		varlink_reply_invalid_param(call, unknown);
		return;
	}
	call->method = method->name;
	if (method->access <= VARLINK_ACCESS_VIEW || !wait_for_login(call, parameters))
		run_handler(call, method, parameters);
}

/* Parses and dispatches one request. `text` has `n` bytes, not counting the terminating NUL. */
static void handle_message(struct varlink_session *session, const char *text, size_t n)
{
	_cleanup_json_ json_t *message = NULL;
	_cleanup_json_ json_t *none = json_object();
	struct request request;
	struct varlink_call *call;
	const char *errmsg;

	/* jansson bounds the depth of nesting (JSON_PARSER_MAX_DEPTH, 2048). */
	message = json_loadb(text, n, JSON_REJECT_DUPLICATES, NULL);
	varlink_buffer_consume(&session->in, n + 1);
	session->scanned = 0;
	if (!message) {
		end_session_with_protocol_error(session,
						"the message is not JSON, or nested too deeply");
		return;
	}
	errmsg = parse_request(message, &request);
	if (errmsg) {
		end_session_with_protocol_error(session, errmsg);
		return;
	}
	call = calloc(1, sizeof(*call));
	if (!call || !none) {
		free(call);
		session->overrun = true;
		return;
	}
	*call = (struct varlink_call){
		.session = session, .more = request.more, .oneway = request.oneway};
	session->call = call;
	session->forwarded_calls += session->origin[0] != '\0';
	(void)copy_member(message, VARLINK_USER_MEMBER, session->requester,
			  sizeof session->requester);
	(void)copy_member(message, VARLINK_COMMAND_MEMBER, session->command,
			  sizeof session->command);
	dispatch_call(call, &request, request.parameters ? request.parameters : none);
}

size_t varlink_session_input_space(const struct varlink_session *session)
{
	return session->close_reason ? 0
				     : VARLINK_MESSAGE_MAX - varlink_buffer_length(&session->in);
}

int varlink_session_add_input(struct varlink_session *session, const void *data, size_t n)
{
	return varlink_buffer_append(&session->in, data, n, VARLINK_MESSAGE_MAX);
}

bool varlink_session_handle_next(struct varlink_session *session)
{
	size_t n;

	if (session->call || session->close_reason || session->overrun ||
	    varlink_buffer_length(&session->out) > 0)
		return false;
	n = varlink_buffer_find_message(&session->in, &session->scanned);
	if (n > 0)
		handle_message(session, session->in.data + session->in.start, n - 1);
	else if (varlink_session_input_space(session) == 0)
		end_session_with_protocol_error(session, "the message is too long");
	else
		return false;
	return true;
}

void varlink_session_cleanup(struct varlink_session *session)
{
	struct varlink_call *call = session->call;

	if (call) {
		session->on_change = NULL;
		if (session->service->on_call_aborted)
			session->service->on_call_aborted(call, session->service->userdata);
		/*
		 * The on_call_aborted callback must drop its references to the call without sending
		 * a reply.
		 */
		assert(session->call == call);
		session->call = NULL;
		json_decref(call->parameters);
		free(call);
	}
	if (session->service->on_disconnect)
		session->service->on_disconnect(session, session->service->userdata);
	varlink_buffer_free(&session->in);
	varlink_buffer_free(&session->out);
}
