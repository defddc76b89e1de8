/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Clients of other products, on paths of their own (docs/rest.md, Dialects). What they say is
 * understood by another program (rest/clients/), which asks us for each call of the agent.
 */
#include "include/status.h"
#include "rest/gateway.h"
#include "util/file.h"
#include "util/program.h"

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define PROGRAM	  "holdfast-clients"
#define SILENCE_S 120 /* of it; the gateway of another site may take most of that */

/* ---- the program, which ends with us ---- */

/* Under the lock. Whoever has a question hands it over with a connection of its own. */
static struct {
	int fd;
	pid_t pid;   /* 0: there is none */
	bool missed; /* that is said once */
} program;

static int run_program(const char *constants, int input)
{
	char *argv[] = {(char *)(uintptr_t)PROGRAM, (char *)(uintptr_t)constants, NULL};
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	char path[PATH_MAX];
	sigset_t none;
	int r = program_find(PROGRAM, path);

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
		r = posix_spawn(&program.pid, path, &files, &attributes, argv, environ);
	(void)posix_spawnattr_destroy(&attributes);
	(void)posix_spawn_file_actions_destroy(&files);
	return -r;
}

static int start_program(const struct gateway *g)
{
	const struct rest_config *config = g->config;
	json_t *constants =
		json_pack("{s:s, s:i, s:s}", "storage", config->storage_id, "port",
			  (int)(config->second_port ? config->second_port : config->port),
			  "certificate", g->certificate);
	_cleanup_free_ char *text = json_dumps(constants, JSON_COMPACT);
	int pair[2], r;

	json_decref(constants);
	if (program.pid > 0) { /* the one before has ended */
		(void)close(program.fd);
		(void)waitpid(program.pid, NULL, WNOHANG);
		program.pid = 0;
	}
	if (!text || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	r = run_program(text, pair[1]);
	(void)close(pair[1]);
	if (r >= 0) {
		program.fd = pair[0];
		return 0;
	}
	(void)close(pair[0]);
	program.pid = 0;
	if (!program.missed)
		log_err("cannot start " PROGRAM ", which needs python3: %s", strerror(-r));
	program.missed = true;
	return r;
}

static int hand_over(int fd)
{
	return program.pid ? file_send(program.fd, "", 1, (struct file_parcel){1, {fd}}) : -EPIPE;
}

/* A connection for one question. -errno. */
static int open_question(const struct gateway *g)
{
	const struct timeval silence = {.tv_sec = SILENCE_S};
	int pair[2], r;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	(void)setsockopt(pair[0], SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof silence);
	r = hand_over(pair[1]);
	if (r == -EPIPE || r == -ECONNRESET) {
		r = start_program(g);
		if (r >= 0)
			r = hand_over(pair[1]);
	}
	(void)close(pair[1]);
	if (r < 0)
		(void)close(pair[0]);
	return r < 0 ? r : pair[0];
}

/* ---- what it asks for ---- */

static const char *const kinds[FAILURE_KIND_COUNT_] = {
	[FAILURE_NONE] = "none",	   [FAILURE_URL] = "url",
	[FAILURE_LOGIN] = "login",	   [FAILURE_RIGHT] = "right",
	[FAILURE_METHOD] = "method",	   [FAILURE_REFUSED] = "refused",
	[FAILURE_BODY_SIZE] = "body",	   [FAILURE_HEAD_SIZE] = "head",
	[FAILURE_SENDING] = "sending",	   [FAILURE_PROCESSING] = "processing",
	[FAILURE_ANALYZING] = "analyzing", [FAILURE_FULL] = "full"};

static json_t *show_failure(const struct failure *f)
{
	return json_pack("{s:s, s:s, s:s}", "kind", kinds[f->kind], "message", f->detail, "reason",
			 f->reason);
}

/* A login that is kept, of who has given his password now. */
static json_t *seal(struct request *r, uint64_t until_s)
{
	const char *header = request_header(r, MHD_HTTP_HEADER_AUTHORIZATION);
	char login[SEAL_TEXT_SIZE];
	json_t *reply = NULL;

	if (!header || strncasecmp(header, "Basic ", strlen("Basic ")) != 0)
		(void)failure_set(&r->failure, FAILURE_LOGIN,
				  "a session begins with a name and a password");
	else if (identify_seal(r, until_s, login) < 0)
		(void)failure_set(&r->failure, FAILURE_URL, "the name or the password is too long");
	else
		reply = json_pack("{s:s}", "login", login);
	explicit_bzero(login, sizeof login);
	return reply;
}

/* With the right of who asks, whatever the program was made to believe. NULL: r->failure. */
static json_t *call_agent(struct request *r, const json_t *call)
{
	const char *method = field_string(call, "call");
	json_t *parameters = json_object_get(call, "parameters");

	if (strcmp(method, "GetStatus") == 0) {
		json_t *status = (json_t *)status_get(r->gateway, false, &r->failure);

		return status ? json_pack("{s:O}", "status", status) : NULL;
	}
	if (!r->login) {
		(void)failure_set(&r->failure, FAILURE_LOGIN, "%s", "");
		return NULL;
	}
	if (strcmp(method, "Seal") == 0)
		return seal(r, (uint64_t)field_integer(parameters, "until"));
	if (!field_bool(call, "order"))
		return order_ask(r, method, json_incref(parameters));
	return order_may(r) ? order_give(r, method, json_incref(parameters)) : NULL;
}

/* Nobody waits for the answer any more. */
static bool is_gone(const struct request *r)
{
	struct pollfd end = {.fd = r->connection->fd, .events = POLLRDHUP};

	return r->gateway->draining || r->connection->leaving || poll(&end, 1, 0) > 0;
}

static json_t *serve_call(struct request *r, const json_t *call)
{
	json_t *reply, *answer;

	r->failure = (struct failure){0};
	reply = call_agent(r, call);
	answer = reply ? json_pack("{s:o}", "reply", reply)
		       : json_pack("{s:o}", "failure", show_failure(&r->failure));
	(void)json_object_set_new(answer, "gone", json_boolean(is_gone(r)));
	return answer;
}

/* ---- a question ---- */

/* Takes `said` over; the next line of the program. Without the lock. */
static json_t *exchange(int fd, FILE *lines, json_t *said)
{
	_cleanup_free_ char *line = NULL;
	size_t size = 0;
	bool sent = json_dumpfd(said, fd, JSON_COMPACT) == 0 && write(fd, "\n", 1) == 1;

	json_decref(said);
	return sent && getline(&line, &size, lines) > 0 ? json_loads(line, 0, NULL) : NULL;
}

/* Takes `question` over. The caller's; NULL: r->failure. */
static json_t *ask(struct request *r, json_t *question)
{
	int fd = open_question(r->gateway);
	FILE *lines = fd >= 0 ? fdopen(fd, "r") : NULL;
	json_t *answer = NULL;

	if (!lines)
		json_decref(question);
	while (lines) {
		gateway_leave();
		answer = exchange(fd, lines, question);
		gateway_enter();
		if (!json_object_get(answer, "call"))
			break;
		question = serve_call(r, answer);
		json_decref(answer);
	}
	if (lines)
		(void)fclose(lines);
	if (!answer)
		(void)failure_set(&r->failure, FAILURE_PROCESSING, PROGRAM " does not answer");
	return answer;
}

/* MHD_KeyValueIterator. Passwords are no business of the program. */
static enum MHD_Result add_value(void *cls, enum MHD_ValueKind, const char *key, const char *value)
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

/* MHD_KeyValueIterator. */
static enum MHD_Result add_parameter(void *cls, enum MHD_ValueKind, const char *key,
				     const char *value)
{
	(void)json_object_set_new(cls, key, json_string(value ? value : ""));
	return MHD_YES;
}

/* `body`: taken over; NULL: only the head is there. */
static json_t *describe(struct request *r, json_t *body)
{
	const char *login = request_header(r, MHD_HTTP_HEADER_AUTHORIZATION);
	bool token = login && strncasecmp(login, "Session ", strlen("Session ")) == 0;
	json_t *headers = json_object(), *query = json_object();
	char user[IDENTIFY_USER_SIZE];

	(void)MHD_get_connection_values(r->http, MHD_HEADER_KIND, add_value, headers);
	(void)MHD_get_connection_values(r->http, MHD_GET_ARGUMENT_KIND, add_parameter, query);
	return json_pack("{s:b, s:o, s:o, s:o, s:o, s:o*, s:s, s:b, s:o, s:o}", "begins", !body,
			 "method", status_text(r->method), "path", status_text(r->path), "headers",
			 headers, "query", query, "body", body, "user",
			 r->login ? identify_user(r, user) : "", "operate",
			 (r->login & LOGIN_MAY_OPERATE) != 0, "session",
			 token ? status_text(login + strlen("Session ")) : json_null(), "failure",
			 r->failure.kind == FAILURE_NONE ? json_null() : show_failure(&r->failure));
}

static void begin(struct request *r)
{
	json_t *head = ask(r, describe(r, NULL));

	r->route.right = field_is(head, "right", "none")      ? RIGHT_NONE
			 : field_is(head, "right", "operate") ? RIGHT_OPERATE
							      : RIGHT_READ;
	if (json_object_get(head, "challenge"))
		r->challenge = field_string(head, "challenge");
	if (json_object_get(head, "login"))
		identify_as(r, field_string(head, "login"), field_string(head, "user"));
	r->result = head; /* which has the challenge */
}

static struct MHD_Response *respond(struct request *r, const json_t *answer)
{
	json_t *reply = json_object_get(answer, "reply");
	const char *text = field_string(answer, "body"), *type = field_string(answer, "type");
	const char *allow = field_string(answer, "allow");
	struct MHD_Response *response = reply ? http_json(json_incref(reply), type)
					      : http_text(strdup(text), strlen(text), type);

	r->status = (unsigned int)field_integer(answer, "status");
	if (response && *allow)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, allow);
	return response;
}

static struct MHD_Response *reply(struct request *r)
{
	struct failure before = r->failure;
	struct MHD_Response *response;
	json_t *body = NULL, *answer;
	const char *log;

	if (before.kind == FAILURE_NONE &&
	    operate_read_body(r->body, r->received, &body, &r->failure) < 0)
		body = NULL; /* r->failure says why */
	answer = ask(r, describe(r, body ? body : json_object()));
	if (!answer)
		return http_json(failure_result(&r->failure, true), "application/json");
	response = respond(r, answer);
	log = field_string(answer, "log");
	r->failure = (struct failure){0};
	if (*field_string(answer, "refused"))
		(void)failure_set(&r->failure, FAILURE_REFUSED, "%s",
				  field_string(answer, "refused"));
	if (*log)
		order_log(r, log);
	r->failure = before;
	if (r->status == MHD_HTTP_UNAUTHORIZED) /* it is told how to log in */
		r->failure.kind = FAILURE_LOGIN;
	json_decref(answer);
	return response;
}

const struct dialect element_dialect = {.path = "/json-rpc/", .begin = begin, .reply = reply};
const struct dialect manager_dialect = {
	.path = "/ConfigurationManager/", .begin = begin, .reply = reply};
