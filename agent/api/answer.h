/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_ANSWER_H
#define HF_AGENT_API_ANSWER_H

/*
 * Answers that take longer than a turn of the loop may. Each is made in pieces, one a turn, in
 * turn with those for other clients: whatever somebody asks for, heartbeats between two pieces are
 * not late. The text of the reply is written as it grows, since to print a large one in the end
 * would be one long piece.
 */

#include "agent/api/internal.h"

enum answer_state {
	ANSWER_MORE,  /* the next piece can be made */
	ANSWER_ENDED, /* it has replied */
};

struct ctl_answer;

struct answer_kind {
	/* A bounded part of the work. */
	enum answer_state (*piece)(struct api *api, struct ctl_answer *answer);
	/* Objects get other indexes: the answer begins anew. NULL: it does not care. */
	void (*restart)(struct ctl_answer *answer);
};

/* The first member of what a kind keeps, which is allocated. */
struct ctl_answer {
	struct ctl_answer *next;
	const struct answer_kind *kind;
	struct ctl_call *call;
	char *text; /* of the reply's parameters, as far as they are made */
	size_t n, size;
	bool no_memory;
};

struct answers;
_must_check_ int answers_new(struct api *api, struct answers **ret);
struct answers *answers_free(struct api *api);
/* Begins an answer with a copy of `first`: `size` bytes that start with a zeroed ctl_answer. */
void answers_begin(struct api *api, struct ctl_call *call, const struct answer_kind *kind,
		   const void *first, size_t size);
/* Numbers of objects are about to be other ones. */
void answers_restart(struct api *api);
/* The client has gone. False: it waits for none of these. */
bool answers_gone(struct api *api, const struct ctl_call *call);

/* Adds to the text of the reply, which begins with answer_add_text(). `json` is taken over; NULL:
 * there was no memory for it. */
void answer_add_text(struct ctl_answer *answer, const char *text);
void answer_add_json(struct ctl_answer *answer, json_t *json);
/* The same without its last character, the bracket that would end it: more of it follows. */
void answer_add_open(struct ctl_answer *answer, json_t *json);
/* Replies with the text. */
enum answer_state answer_reply(struct ctl_answer *answer);

#endif
