/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_MANAGE_QUESTION_H
#define HF_MANAGE_QUESTION_H

/* A call of a client that the agent has handed over (docs/manager.md). Each is answered by a
 * process of its own, which may wait for whatever it needs. */

#include "util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct config;
struct question {
	json_t *parameters; /* an object */
	const char *agent;  /* the path of its socket */
	bool more;	    /* the client takes many replies */
	bool secrets;	    /* he may see all of the configuration, since he may change it */
	int events;	    /* for event_ring_open() */
	int config;	    /* the text of the configuration in force */
	/* of reply.c */
	int line, client; /* connections */
	bool aside;
};

/* Returns the whole reply, by one of those below. */
typedef json_t *question_fn(struct question *question);

/* Parameters that may be left out. *wrong: the name of one that is something else. */
uint64_t question_number(const struct question *question, const char *name, uint64_t fallback,
			 const char **wrong);
bool question_flag(const struct question *question, const char *name, const char **wrong);

/* The configuration in force. NULL: *ret_refusal is the reply. */
const struct config *question_config(const struct question *question, json_t **ret_refusal);

json_t *reply_with(json_t *parameters);
/* `error`: "io.holdfast.Agent.NoSuchEvent" and its like. */
json_t *reply_error(const char *error, json_t *parameters);
json_t *reply_invalid(const char *parameter);
/* `answer`: a stable word. */
json_t *reply_refused(const char *answer, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
#define reply_failed(...) reply_refused("failed", __VA_ARGS__)
json_t *reply_unread(int r); /* event_ring_open() has failed */

/* For question.c. The agent says no more, and closes the connection if the client has gone: SIGIO
 * ends this process then, whatever it does. */
void question_end_with_client(const struct question *question);
/* False: it cannot be written. */
bool reply_last(struct question *question, json_t *reply);

/* Many replies: first this, and then each. They may go on for ever: the process ends with the
 * client. */
void reply_begin(struct question *question);
void reply_more(struct question *question, json_t *parameters);

/* events.c, settings.c, snapshots.c, explain.c */
question_fn answer_events, answer_config, answer_settings, answer_snapshots;
question_fn answer_explain, answer_failovers;

/* Takes the question that comes by `line`, a connection with the agent, and answers it. Returns the
 * exit code of this process. */
int question_answer(int line);

#define QUESTIONS_MAX 4 /* at a time */
/* Listens in this folder, and has all questions answered. Returns -errno if that cannot be done. */
int manager_serve(const char *run_directory);

#endif
