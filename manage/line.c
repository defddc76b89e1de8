/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the process of a question says to holdfastd (include/manager.h), and to the client. */
#include "manage/question.h"

#include "report/kind.h"
#include "util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define REFUSED_MS 500 /* until holdfastd may give an order again that was refused */

/* This process has one question. */
static struct {
	int line;      /* -1: see line_go_without() */
	int client;    /* -1: nobody waits for a reply */
	bool replying; /* holdfastd knows that */
	bool replied;
	bool aside; /* it is in LANE_ASIDE */
	uint64_t job;
} own = {.line = -1, .client = -1};

/* ---- holdfastd ---- */

static void end_with_line(int)
{
	struct pollfd line = {.fd = own.line};
	int error = errno;

	if (poll(&line, 1, 0) > 0)
		_exit(EXIT_FAILURE);
	errno = error;
}

void line_begin(int line, int client)
{
	const struct sigaction action = {.sa_handler = end_with_line, .sa_flags = SA_RESTART};

	own.line = line;
	own.client = client;
	(void)sigaction(SIGIO, &action, NULL);
	(void)fcntl(line, F_SETOWN, getpid());
	(void)fcntl(line, F_SETFL, O_ASYNC);
	(void)line_say((struct word){.kind = WORD_TAKEN});
}

void line_go_without(int client)
{
	own.client = client;
}

uint64_t line_say(struct word word)
{
	uint64_t answer = 0;

	if (own.line < 0)
		return 0;
	word.pid = getpid();
	if (send(own.line, &word, sizeof word, MSG_NOSIGNAL) < 0 ||
	    (word.kind >= WORD_LOOK && recv(own.line, &answer, sizeof answer, 0) <= 0))
		_exit(EXIT_FAILURE);
	return answer;
}

void take_turn(enum lane lane)
{
	if (lane != LANE_ASIDE || !own.aside)
		(void)line_say((struct word){.kind = WORD_TURN, .number = lane});
	own.aside = lane == LANE_ASIDE;
}

void hand_back(struct word word)
{
	word.kind = WORD_CHECKED;
	(void)line_say(word);
	_exit(EXIT_SUCCESS);
}

uint64_t job_begin(uint8_t kind, const char *object, uint32_t id, uint64_t value)
{
	struct word word = {.kind = WORD_JOB_BEGINS, .job = kind, .id = id, .number = value};

	(void)snprintf(word.text, sizeof word.text, "%s", object);
	own.job = line_say(word);
	return own.job;
}

void job_end(uint64_t number, const char *why)
{
	struct word word = {.kind = WORD_JOB_ENDS, .number = number};

	(void)snprintf(word.text, sizeof word.text, "%s", why);
	(void)line_say(word);
	if (number == own.job)
		own.job = 0;
}

/* ---- the client ---- */

/* The client's connection does not block: it is also holdfastd's. Who reads slowly holds up no
 * other question. */
static bool write_text(const char *text, size_t n)
{
	struct pollfd ready = {.fd = own.client, .events = POLLOUT};

	while (n > 0) {
		ssize_t sent = send(ready.fd, text, n, MSG_DONTWAIT | MSG_NOSIGNAL);

		if (sent > 0) {
			text += sent;
			n -= (size_t)sent;
			continue;
		}
		if (errno != EAGAIN && errno != EINTR)
			return false;
		take_turn(LANE_ASIDE);
		if (poll(&ready, 1, CTL_SLOW_CLIENT_US / 1000) == 0)
			return false;
	}
	return true;
}

/* Takes over `message`. False: the client has not got all of it. */
static bool write_message(json_t *message)
{
	_cleanup_free_ char *text = message ? json_dumps(message, JSON_COMPACT) : NULL;

	json_decref(message);
	if (!text)
		_exit(EXIT_FAILURE); /* holdfastd tells the client */
	if (!own.replying)
		(void)line_say((struct word){.kind = WORD_BEGINS});
	own.replying = true;
	return own.client < 0 || write_text(text, strlen(text) + 1);
}

/* Without WORD_ENDS the client is dropped when this process ends. */
static void write_last(json_t *message)
{
	if (own.replied)
		return;
	own.replied = true;
	if (write_message(message))
		(void)line_say((struct word){.kind = WORD_ENDS});
	cleanup_closep(&own.client);
	own.client = -1;
}

void reply(json_t *parameters)
{
	if (own.client < 0 && !parameters)
		parameters = json_object();
	write_last(json_pack("{s:o}", "parameters", or_end(parameters)));
}

void reply_more(json_t *parameters)
{
	if (!write_message(json_pack("{s:o, s:b}", "parameters", parameters, "continues", 1)))
		_exit(EXIT_FAILURE);
}

bool client_has_left(const struct question *q)
{
	struct pollfd client = {.fd = own.client};

	return !q->own && !q->oneway && (own.client < 0 || poll(&client, 1, 0) > 0);
}

/* ---- refusals ---- */

static _Noreturn void end_refused(json_t *message)
{
	write_last(message);
	_exit(EXIT_FAILURE);
}

void refuse_as(const char *error, json_t *parameters)
{
	end_refused(
		json_pack("{s:s+, s:o}", "error", CTL_INTERFACE, error, "parameters", parameters));
}

void refuse_invalid(const char *parameter)
{
	end_refused(json_pack("{s:s, s:{s:s}}", "error", "org.varlink.service.InvalidParameter",
			      "parameters", "parameter", parameter));
}

void refuse_no_such(const char *kind, const char *name)
{
	end_refused(json_pack("{s:s, s:{s:s}}", "error", kind_find(kind)->error, "parameters", kind,
			      name));
}

void refuse(const char *answer, const char *format, ...)
{
	char message[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(message, sizeof message, format, args);
	va_end(args);
	if (own.job)
		job_end(own.job, message);
	if (own.client < 0) {
		log_notice("%s: %s", answer, message);
		(void)poll(NULL, 0, REFUSED_MS);
	}
	refuse_as("Refused",
		  json_pack("{s:s, s:o}", "answer", answer, "message", status_text(message)));
}

void *or_end(void *memory)
{
	if (memory)
		return memory;
	log_warning("there is no memory for an answer");
	_exit(EXIT_FAILURE);
}
