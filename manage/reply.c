/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What an answer is made of: the parameters that were given, replies, and their way to the client.
 */
#include "manage/question.h"

#include "include/ctl.h"
#include "include/manager.h"
#include "include/status.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* ---- parameters ---- */

uint64_t question_number(const struct question *question, const char *name, uint64_t fallback,
			 const char **wrong)
{
	const json_t *value = json_object_get(question->parameters, name);

	if (!value || json_is_null(value))
		return fallback;
	if (!json_is_integer(value) || json_integer_value(value) < 0)
		*wrong = name;
	return (uint64_t)json_integer_value(value);
}

bool question_flag(const struct question *question, const char *name, const char **wrong)
{
	const json_t *value = json_object_get(question->parameters, name);

	if (value && !json_is_null(value) && !json_is_boolean(value))
		*wrong = name;
	return json_is_true(value);
}

/* ---- replies ---- */

json_t *reply_with(json_t *parameters)
{
	return json_pack("{s:o}", "parameters", parameters);
}

json_t *reply_error(const char *error, json_t *parameters)
{
	return json_pack("{s:s, s:o}", "error", error, "parameters", parameters);
}

json_t *reply_invalid(const char *parameter)
{
	return reply_error("org.varlink.service.InvalidParameter",
			   json_pack("{s:s}", "parameter", parameter));
}

json_t *reply_refused(const char *answer, const char *format, ...)
{
	char message[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(message, sizeof message, format, args);
	va_end(args);
	return reply_error(CTL_INTERFACE "Refused", json_pack("{s:s, s:o}", "answer", answer,
							      "message", status_text(message)));
}

json_t *reply_unread(int r)
{
	return reply_failed("cannot read the events of holdfastd: %s",
			    r == -EBADMSG ? "it has another version than holdfast-manager"
					  : strerror(-r));
}

/* ---- the way to the client ---- */

void question_end_with_client(const struct question *question)
{
	struct pollfd closed = {.fd = question->line, .events = POLLIN};

	(void)fcntl(question->line, F_SETOWN, getpid());
	(void)fcntl(question->line, F_SETFL, O_ASYNC);
	if (poll(&closed, 1, 0) > 0)
		_exit(EXIT_FAILURE);
}

/* Who reads slowly, or for ever, holds up no other question: a copy of this process, which does not
 * count any more, goes on. */
static void step_aside(struct question *question)
{
	if (question->aside)
		return;
	if (fork() > 0)
		_exit(EXIT_SUCCESS);
	question->aside = true;
	question_end_with_client(question);
}

/* The client's connection does not block: it is the agent's. */
static int write_text(struct question *question, const char *text, size_t n)
{
	struct pollfd ready = {.fd = question->client, .events = POLLOUT};

	while (n > 0) {
		ssize_t sent = send(ready.fd, text, n, MSG_DONTWAIT | MSG_NOSIGNAL);

		if (sent > 0) {
			text += sent;
			n -= (size_t)sent;
		} else if (sent < 0 && errno != EAGAIN && errno != EINTR) {
			return -errno;
		} else {
			step_aside(question);
			if (poll(&ready, 1, CTL_SLOW_CLIENT_US / 1000) == 0)
				return -ETIMEDOUT;
		}
	}
	return 0;
}

/* False: the reply cannot be written. */
static bool write_reply(struct question *question, json_t *reply)
{
	_cleanup_free_ char *text = reply ? json_dumps(reply, JSON_COMPACT) : NULL;

	json_decref(reply);
	return text && write_text(question, text, strlen(text) + 1) >= 0;
}

static bool say(const struct question *question, const char *word)
{
	return send(question->line, word, 1, MSG_NOSIGNAL) == 1;
}

void reply_begin(struct question *question)
{
	if (!say(question, MANAGER_BEGINS))
		_exit(EXIT_FAILURE);
	step_aside(question);
}

void reply_more(struct question *question, json_t *parameters)
{
	if (!write_reply(question,
			 json_pack("{s:o, s:b}", "parameters", parameters, "continues", 1)))
		_exit(EXIT_FAILURE);
}

bool reply_last(struct question *question, json_t *reply)
{
	return say(question, MANAGER_BEGINS) && write_reply(question, reply) &&
	       say(question, MANAGER_ENDS);
}
