/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Serves APIs compatible with those of other storage products (docs/design/rest.md, Dialects). A
 * Python helper (rest/compat/) interprets the requests, and asks this process to make the resulting
 * calls to the agent.
 */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define PROGRAM "holdfast-clients"
/*
 * Time to wait for a line from the helper. It is long because the helper may have to call another
 * site's API server.
 */
#define HELPER_TIMEOUT_S 120

/* ---- The helper program, which exits with this process ---- */

/*
 * The running helper program, protected by the gateway lock. For each HTTP request, a new socket is
 * passed to the helper over `fd`.
 */
static struct {
	int fd;
	pid_t pid;   /* Process ID, or 0 if the helper is not running. */
	bool missed; /* A failure to start the helper has already been logged. */
} helper;

static int spawn_compat_helper(const char *constants, int input)
{
	char *argv[] = {(char *)(uintptr_t)PROGRAM, (char *)(uintptr_t)constants, NULL};
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	char path[PATH_MAX];
	sigset_t none;
	int r = program_find_executable(PROGRAM, path);

	if (r < 0)
		return r;
	(void)sigemptyset(&none);
	(void)posix_spawn_file_actions_init(&files);
	(void)posix_spawnattr_init(&attributes);
	(void)posix_spawnattr_setsigmask(&attributes, &none);
	(void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
	r = posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
	if (r == 0)
		r = posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
	if (r == 0)
		r = posix_spawn(&helper.pid, path, &files, &attributes, argv, environ);
	(void)posix_spawnattr_destroy(&attributes);
	(void)posix_spawn_file_actions_destroy(&files);
	return -r;
}

static int start_compat_helper(const struct gateway *g)
{
	const struct rest_config *config = g->config;
	json_t *constants =
		json_pack("{s:s, s:i, s:s}", "storage", config->storage_id, "port",
			  (int)(config->second_port ? config->second_port : config->port),
			  "certificate", g->certificate);
	_cleanup_free_ char *text = json_dumps(constants, JSON_COMPACT);
	int pair[2], r;

	json_decref(constants);
	if (helper.pid > 0) { /* Clean up after the previous helper, which has exited. */
		(void)close(helper.fd);
		(void)waitpid(helper.pid, NULL, WNOHANG);
		helper.pid = 0;
	}
	if (!text || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	r = spawn_compat_helper(text, pair[1]);
	(void)close(pair[1]);
	if (r >= 0) {
		helper.fd = pair[0];
		return 0;
	}
	(void)close(pair[0]);
	helper.pid = 0;
	if (!helper.missed)
		log_err("cannot start " PROGRAM ", which needs python3: %s", strerror(-r));
	helper.missed = true;
	return r;
}

static int send_fd_to_helper(int fd)
{
	return helper.pid ? file_send_with_fds(helper.fd, "", 1, (struct passed_fds){1, {fd}})
			  : -EPIPE;
}

/*
 * Creates a new connection to the helper for one HTTP request, and starts the helper if necessary.
 * Returns the socket or -errno.
 */
static int open_helper_connection(const struct gateway *g)
{
	const struct timeval timeout = {.tv_sec = HELPER_TIMEOUT_S};
	int pair[2], r;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	(void)setsockopt(pair[0], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
	r = send_fd_to_helper(pair[1]);
	if (r == -EPIPE || r == -ECONNRESET) {
		r = start_compat_helper(g);
		if (r >= 0)
			r = send_fd_to_helper(pair[1]);
	}
	(void)close(pair[1]);
	if (r < 0)
		(void)close(pair[0]);
	return r < 0 ? r : pair[0];
}

/* ---- Calls from the helper ---- */

static const char *const failure_kind_names[FAILURE_KIND_COUNT_] = {
	[FAILURE_NONE] = "none",	   [FAILURE_URL] = "url",
	[FAILURE_LOGIN] = "login",	   [FAILURE_RIGHT] = "right",
	[FAILURE_METHOD] = "method",	   [FAILURE_REFUSED] = "refused",
	[FAILURE_BODY_SIZE] = "body",	   [FAILURE_HEAD_SIZE] = "head",
	[FAILURE_SENDING] = "sending",	   [FAILURE_PROCESSING] = "processing",
	[FAILURE_ANALYZING] = "analyzing", [FAILURE_FULL] = "full"};

static json_t *failure_to_json(const struct failure *f)
{
	return json_pack("{s:s, s:s, s:s}", "kind", failure_kind_names[f->kind], "message",
			 f->detail, "reason", f->reason);
}

/* Issues a session token to a client that has just sent its password. */
static json_t *create_session_token(struct request *r, uint64_t until_s)
{
	const char *header = request_header(r, MHD_HTTP_HEADER_AUTHORIZATION);
	char login[TOKEN_TEXT_SIZE];
	json_t *reply = NULL;

	if (!header || strncasecmp(header, "Basic ", strlen("Basic ")) != 0)
		(void)failure_set(&r->failure, FAILURE_LOGIN,
				  "a user name and a password are required to create a session");
	else if (auth_create_token(r, until_s, login) < 0)
		(void)failure_set(&r->failure, FAILURE_URL,
				  "the user name or the password is too long");
	else
		reply = json_pack("{s:s}", "login", login);
	explicit_bzero(login, sizeof login);
	return reply;
}

/*
 * Makes the call to the agent that the helper has asked for, and returns the reply. The HTTP
 * client's permissions are checked here, so that they are enforced even if the helper is
 * compromised. Returns NULL and sets r->failure on error.
 */
static json_t *call_agent_for_helper(struct request *r, const json_t *call)
{
	const char *method = field_get_string(call, "call");
	json_t *parameters = json_object_get(call, "parameters");

	if (strcmp(method, "GetStatus") == 0) {
		json_t *status = (json_t *)status_cache_get(r->gateway, false, &r->failure);

		return status ? json_pack("{s:O}", "status", status) : NULL;
	}
	if (!r->login) {
		(void)failure_set(&r->failure, FAILURE_LOGIN, "%s", "");
		return NULL;
	}
	if (strcmp(method, "Seal") == 0)
		return create_session_token(r, (uint64_t)field_get_int(parameters, "until"));
	if (!field_get_bool(call, "order"))
		return rest_query_cluster_member(r, method, json_incref(parameters));
	return rest_check_may_operate(r) ? rest_send_command(r, method, json_incref(parameters))
					 : NULL;
}

/*
 * Returns whether the client has disconnected or the server is shutting down, so that the reply is
 * no longer needed.
 */
static bool is_client_gone(const struct request *r)
{
	struct pollfd end = {.fd = r->connection->fd, .events = POLLRDHUP};

	return r->gateway->draining || r->connection->closing || poll(&end, 1, 0) > 0;
}

static json_t *answer_helper_call_to_agent(struct request *r, const json_t *call)
{
	json_t *reply, *result;

	r->failure = (struct failure){0};
	reply = call_agent_for_helper(r, call);
	result = reply ? json_pack("{s:o}", "reply", reply)
		       : json_pack("{s:o}", "failure", failure_to_json(&r->failure));
	(void)json_object_set_new(result, "gone", json_boolean(is_client_gone(r)));
	return result;
}

/* ---- Requests to the helper ---- */

/*
 * Sends `message` to the helper as one line of JSON, and returns the helper's next line, parsed.
 * Takes ownership of `message`. Must be called without the gateway lock.
 */
static json_t *exchange_json_line(int fd, FILE *lines, json_t *message)
{
	_cleanup_free_ char *line = NULL;
	size_t size = 0;
	bool sent = json_dumpfd(message, fd, JSON_COMPACT) == 0 && write(fd, "\n", 1) == 1;

	json_decref(message);
	return sent && getline(&line, &size, lines) > 0 ? json_loads(line, 0, NULL) : NULL;
}

/*
 * Sends a request to the helper and serves the helper's calls to the agent until it replies. Takes
 * ownership of `message`. Returns the reply, which the caller owns, or NULL with r->failure set.
 */
static json_t *forward_request_to_helper(struct request *r, json_t *message)
{
	int fd = open_helper_connection(r->gateway);
	FILE *lines = fd >= 0 ? fdopen(fd, "r") : NULL;
	json_t *result = NULL;

	if (!lines)
		json_decref(message);
	while (lines) {
		gateway_unlock();
		result = exchange_json_line(fd, lines, message);
		gateway_lock();
		if (!json_object_get(result, "call"))
			break;
		message = answer_helper_call_to_agent(r, result);
		json_decref(result);
	}
	if (lines)
		(void)fclose(lines);
	if (!result)
		(void)failure_set(&r->failure, FAILURE_PROCESSING, PROGRAM " does not answer");
	return result;
}

/*
 * Adds one HTTP header to the JSON object `cls` (an MHD_KeyValueIterator). The Authorization header
 * is withheld from the helper.
 */
static enum MHD_Result add_header_to_json(void *cls, enum MHD_ValueKind, const char *key,
					  const char *value)
{
	char name[64];
	size_t n = 0;

	for (; n < sizeof name - 1 && key[n]; n++)
		name[n] = (char)tolower((unsigned char)key[n]);
	name[n] = '\0';
	if (value && strcmp(name, "authorization") != 0)
		(void)json_object_set_new(cls, name, json_string(value));
	return MHD_YES;
}

/* Adds one query parameter to the JSON object `cls` (an MHD_KeyValueIterator). */
static enum MHD_Result add_query_param_to_json(void *cls, enum MHD_ValueKind, const char *key,
					       const char *value)
{
	(void)json_object_set_new(cls, key, json_string(value ? value : ""));
	return MHD_YES;
}

/*
 * Describes the HTTP request as JSON for the helper. Takes ownership of `body`, which is NULL if
 * only the headers have arrived.
 */
static json_t *request_to_json(struct request *r, json_t *body)
{
	const char *login = request_header(r, MHD_HTTP_HEADER_AUTHORIZATION);
	bool token = login && strncasecmp(login, "Session ", strlen("Session ")) == 0;
	json_t *headers = json_object(), *query = json_object();
	char user[AUTH_USER_SIZE];

	(void)MHD_get_connection_values(r->http, MHD_HEADER_KIND, add_header_to_json, headers);
	(void)MHD_get_connection_values(r->http, MHD_GET_ARGUMENT_KIND, add_query_param_to_json,
					query);
	return json_pack(
		"{s:b, s:o, s:o, s:o, s:o, s:o*, s:s, s:b, s:o, s:o}", "begins", !body, "method",
		status_string_to_json(r->method), "path", status_string_to_json(r->path), "headers",
		headers, "query", query, "body", body, "user",
		r->login ? auth_format_user_name(r, user) : "", "operate",
		(r->login & LOGIN_MAY_OPERATE) != 0, "session",
		token ? status_string_to_json(login + strlen("Session ")) : json_null(), "failure",
		r->failure.kind == FAILURE_NONE ? json_null() : failure_to_json(&r->failure));
}

static void route_compat_request(struct request *r)
{
	json_t *head = forward_request_to_helper(r, request_to_json(r, NULL));

	r->route.right = field_equals(head, "right", "none")	  ? PERMISSION_NONE
			 : field_equals(head, "right", "operate") ? PERMISSION_OPERATE
								  : PERMISSION_READ;
	if (json_object_get(head, "challenge"))
		r->challenge = field_get_string(head, "challenge");
	if (json_object_get(head, "login"))
		auth_use_session_token(r, field_get_string(head, "login"),
				       field_get_string(head, "user"));
	/* Keep `head` until the request ends, because r->challenge points into it. */
	r->result = head;
}

static struct MHD_Response *build_http_response(struct request *r, const json_t *result)
{
	json_t *reply = json_object_get(result, "reply");
	const char *text = field_get_string(result, "body"),
		   *type = field_get_string(result, "type");
	const char *allow = field_get_string(result, "allow");
	struct MHD_Response *response =
		reply ? http_json_response(json_incref(reply), type)
		      : http_text_response(strdup(text), strlen(text), type);

	r->status = (unsigned int)field_get_int(result, "status");
	if (response && *allow)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, allow);
	return response;
}

static struct MHD_Response *reply_compat_request(struct request *r)
{
	struct failure before = r->failure;
	struct MHD_Response *response;
	json_t *body = NULL, *result;
	const char *log;

	if (before.kind == FAILURE_NONE &&
	    operate_parse_body(r->body, r->received, &body, &r->failure) < 0)
		body = NULL; /* r->failure has the reason. */
	result = forward_request_to_helper(r, request_to_json(r, body ? body : json_object()));
	if (!result)
		return http_json_response(failure_to_result_json(&r->failure, true),
					  "application/json");
	response = build_http_response(r, result);
	log = field_get_string(result, "log");
	r->failure = (struct failure){0};
	if (*field_get_string(result, "refused"))
		(void)failure_set(&r->failure, FAILURE_REFUSED, "%s",
				  field_get_string(result, "refused"));
	if (*log)
		rest_log_operation(r, log);
	r->failure = before;
	/* FAILURE_LOGIN causes a WWW-Authenticate header to be added to the response. */
	if (r->status == MHD_HTTP_UNAUTHORIZED)
		r->failure.kind = FAILURE_LOGIN;
	json_decref(result);
	return response;
}

const struct compat_api rest_element_api = {
	.path = "/json-rpc/", .begin = route_compat_request, .reply = reply_compat_request};
const struct compat_api rest_config_manager_api = {.path = "/ConfigurationManager/",
						   .begin = route_compat_request,
						   .reply = reply_compat_request};
