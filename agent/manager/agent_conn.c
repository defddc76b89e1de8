/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Each request is handled by its own process. This file manages that process's connections to
 * holdfastd (include/ipc/manager.h) and to the client.
 */
#include "agent/manager/request.h"

#include "lib/status/object_types.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define FAILURE_DELAY_MS 500 /* slows down holdfastd's retries of a failed internal job */

/* Connection state. It is global because each process handles only one request. */
static struct {
	int control_fd; /* socket to holdfastd; -1 after agent_conn_init_client_only() */
	int client;	/* -1: no client waits for a reply */
	bool replying;	/* holdfastd was told that the reply has begun */
	bool replied;
	bool shows_output;
	bool waiting; /* the request is in QUEUE_WAITING */
	uint64_t job;
} conn = {.control_fd = -1, .client = -1};

/* ---- holdfastd ---- */

static void exit_if_control_closed(int)
{
	struct pollfd control = {.fd = conn.control_fd};
	int error = errno;

	if (poll(&control, 1, 0) > 0)
		_exit(EXIT_FAILURE);
	errno = error;
}

void agent_conn_init(int control, int client)
{
	const struct sigaction action = {.sa_handler = exit_if_control_closed,
					 .sa_flags = SA_RESTART};

	conn.control_fd = control;
	conn.client = client;
	(void)sigaction(SIGIO, &action, NULL);
	(void)fcntl(control, F_SETOWN, getpid());
	(void)fcntl(control, F_SETFL, O_ASYNC);
	(void)agent_conn_send((struct manager_msg){.kind = MANAGER_MSG_ACCEPTED});
}

void agent_conn_outlive_daemon(void)
{
	(void)fcntl(conn.control_fd, F_SETFL, 0);
}

void agent_conn_init_client_only(int client)
{
	conn.client = client;
}

uint64_t agent_conn_send(struct manager_msg msg)
{
	uint64_t answer = 0;

	if (conn.control_fd < 0)
		return 0;
	msg.pid = getpid();
	if (send(conn.control_fd, &msg, sizeof msg, MSG_NOSIGNAL) < 0 ||
	    (msg.kind >= MANAGER_MSG_REFRESH &&
	     recv(conn.control_fd, &answer, sizeof answer, 0) <= 0))
		_exit(EXIT_FAILURE);
	return answer;
}

void agent_conn_enter_queue(enum request_queue queue)
{
	if (queue != QUEUE_WAITING || !conn.waiting)
		(void)agent_conn_send(
			(struct manager_msg){.kind = MANAGER_MSG_ENTER_QUEUE, .number = queue});
	conn.waiting = queue == QUEUE_WAITING;
}

void agent_conn_return_validated(struct manager_msg msg)
{
	msg.kind = MANAGER_MSG_VALIDATED;
	(void)agent_conn_send(msg);
	_exit(EXIT_SUCCESS);
}

uint64_t agent_conn_begin_job(uint8_t kind, const char *object, uint32_t id, uint64_t value)
{
	struct manager_msg msg = {
		.kind = MANAGER_MSG_JOB_BEGINS, .job = kind, .id = id, .number = value};

	(void)snprintf(msg.text, sizeof msg.text, "%s", object);
	conn.job = agent_conn_send(msg);
	return conn.job;
}

void agent_conn_end_job(uint64_t number, const char *errmsg)
{
	struct manager_msg msg = {.kind = MANAGER_MSG_JOB_ENDS, .number = number};

	(void)snprintf(msg.text, sizeof msg.text, "%s", errmsg);
	(void)agent_conn_send(msg);
	if (number == conn.job)
		conn.job = 0;
}

/* ---- the client ---- */

void agent_conn_show_output(bool show)
{
	conn.shows_output = show;
}

/*
 * Writes `n` bytes to the client and returns whether that succeeded. The socket is non-blocking,
 * because holdfastd shares it. If the client is slow, the request moves to QUEUE_WAITING, so that
 * it does not delay other requests.
 */
static bool write_to_client(const char *text, size_t n)
{
	struct pollfd ready = {.fd = conn.client, .events = POLLOUT};

	while (n > 0) {
		ssize_t sent = send(ready.fd, text, n, MSG_DONTWAIT | MSG_NOSIGNAL);

		if (sent > 0) {
			text += sent;
			n -= (size_t)sent;
			continue;
		}
		if (errno != EAGAIN && errno != EINTR)
			return false;
		agent_conn_enter_queue(QUEUE_WAITING);
		if (poll(&ready, 1, VARLINK_SLOW_CLIENT_US / 1000) == 0)
			return false;
	}
	return true;
}

/*
 * Sends `message` to the client and takes ownership of it. Returns false if it could not be sent
 * completely.
 */
static bool send_json_to_client(json_t *message)
{
	_cleanup_free_ char *text = varlink_serialize_reply(message, conn.shows_output);
	bool sent;

	if (!text)
		/* out of memory; holdfastd retries the request or sends the client an error */
		_exit(EXIT_FAILURE);
	if (!conn.replying)
		(void)agent_conn_send((struct manager_msg){.kind = MANAGER_MSG_REPLY_BEGINS});
	conn.replying = true;
	sent = conn.client < 0 || write_to_client(text, strlen(text) + 1);
	/* Freeing a large status takes milliseconds, for which the client need not wait. */
	json_decref(message);
	return sent;
}

/*
 * Sends the last message to the client and tells holdfastd that the reply is complete. Without that
 * notification, holdfastd disconnects the client when this process exits.
 */
static void send_final_message(json_t *message)
{
	if (conn.replied)
		return;
	conn.replied = true;
	if (send_json_to_client(message))
		(void)agent_conn_send((struct manager_msg){.kind = MANAGER_MSG_REPLY_ENDS});
	cleanup_closep(&conn.client);
	conn.client = -1;
}

void agent_conn_reply_to_client(json_t *parameters)
{
	if (conn.client < 0 && !parameters)
		parameters = json_object();
	send_final_message(json_pack("{s:o}", "parameters", exit_if_null(parameters)));
}

static bool send_partial_reply(json_t *parameters)
{
	return send_json_to_client(
		json_pack("{s:o, s:b}", "parameters", parameters, "continues", 1));
}

void agent_conn_reply_partial(json_t *parameters)
{
	if (!send_partial_reply(parameters))
		_exit(EXIT_FAILURE);
}

void agent_conn_report_progress(json_t *parameters)
{
	if (conn.replied || send_partial_reply(parameters))
		return;
	/* The client may have received half a message, so it must get no further one. */
	conn.replied = true;
}

/* The peer of a forwarded call is a proxy that runs as root, and therefore counts as "admin". */
bool agent_conn_is_client_in_group(const char *name)
{
	struct varlink_groups groups;
	struct varlink_peer peer;

	varlink_groups_load(&groups,
			    (const char *[VARLINK_ACCESS_COUNT_]){[VARLINK_ACCESS_VIEW] = name});
	return varlink_read_peer_creds(conn.client, &groups, &peer) >= 0 &&
	       peer.access == VARLINK_ACCESS_VIEW;
}

bool request_client_disconnected(const struct request_context *req)
{
	struct pollfd client = {.fd = conn.client};

	return !req->internal && !req->oneway && (conn.client < 0 || poll(&client, 1, 0) > 0);
}

/* ---- errors ---- */

static _Noreturn void send_error_and_exit(json_t *message)
{
	send_final_message(message);
	_exit(EXIT_FAILURE);
}

void fail_exit_with_error(const char *error, json_t *parameters)
{
	send_error_and_exit(json_pack("{s:s+, s:o}", "error", VARLINK_INTERFACE, error,
				      "parameters", parameters));
}

void fail_exit_invalid_param(const char *parameter)
{
	send_error_and_exit(json_pack("{s:s, s:{s:s}}", "error",
				      "org.varlink.service.InvalidParameter", "parameters",
				      "parameter", parameter));
}

void fail_exit_no_such_object(const char *kind, const char *name)
{
	send_error_and_exit(json_pack("{s:s, s:{s:s}}", "error", object_type_find(kind)->error,
				      "parameters", kind, name));
}

void fail_exit(const char *answer, const char *format, ...)
{
	char message[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(message, sizeof message, format, args);
	va_end(args);
	if (conn.job)
		agent_conn_end_job(conn.job, message);
	if (conn.client < 0) {
		log_notice("%s: %s", answer, message);
		(void)poll(NULL, 0, FAILURE_DELAY_MS);
	}
	fail_exit_with_error("Refused", json_pack("{s:s, s:o}", "outcome", answer, "message",
						  status_string_to_json(message)));
}

void *exit_if_null(void *memory)
{
	if (memory)
		return memory;
	log_warning("out of memory while building a reply");
	_exit(EXIT_FAILURE);
}
