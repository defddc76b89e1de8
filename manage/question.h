/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_MANAGE_QUESTION_H
#define HF_MANAGE_QUESTION_H

/*
 * A question is a call of a client, or an order of holdfastd, that holdfastd has handed over
 * (docs/manager.md). Each has a process of its own, which works from top to bottom and may wait for
 * whatever it needs. Nothing has to be freed, and a refusal ends the process.
 */

#include "include/board.h"
#include "include/ctl.h"
#include "include/manager.h"
#include "include/status.h"
#include "include/store.h"
#include "report/rows.h"
#include "report/verdict.h"

struct question {
	struct asking;
	json_t *parameters; /* an object */
	const struct event_ring *events;

	/* The cluster at the moment `now`. All is replaced by the next look(): who keeps something
	 * beyond that keeps its name or id. */
	const struct config *config;
	const char *text; /* `config` as it reads in its file */
	const struct core *core;
	const struct board *board;
	struct verdict_facts *facts;
	node_mask known; /* nodes_known() */
	uint8_t self;
	ha_time now;
};

/* Returns the parameters of the reply; NULL: there was no memory for them, or nobody waits. */
typedef json_t *question_fn(struct question *q);

/* ---- look.c, facts.c ---- */

/* Opens the memory of holdfastd. -EBADMSG: that is of another build; -errno. */
_must_check_ int look_open(struct question *q, const int fds[static MANAGER_MEMORIES]);
/* Reads the configuration if there is a new one, so that not each process has to. */
void look_ahead(struct question *q);
void look(struct question *q);
/* look() by a process that has no line. If the board is not fresh, or holdfastd is late for its
 * turn, it asks at `socket`, the manager's, and waits. */
void look_without_line(struct question *q, int socket);
/* Who has which right, as holdfastd has looked it up. */
const struct ctl_groups *look_groups(void);
/* Waits for a moment, and looks. */
void look_later(struct question *q);
void facts_collect(const struct question *q);
/* What `node` said of its obstacle for `group`; with NODE_NONE: why the group failed last. NULL:
 * not known. */
const char *facts_obstacle(const struct question *q, uint16_t group, uint8_t node);

/* ---- given.c: parameters. One of another type is refused; null is one that is left out ---- */

const json_t *given(const struct question *q, const char *name);
const char *given_text(const struct question *q, const char *name);
const char *needed_text(const struct question *q, const char *name);
uint64_t given_number(const struct question *q, const char *name, uint64_t fallback);
bool given_flag(const struct question *q, const char *name);
/* The index of the "group", "server" or "volume" that the parameter `name` names. */
uint16_t needed_object(const struct question *q, const char *name, const char *kind);
const struct volume_config *needed_volume(const struct question *q);

/* ---- shortcut.c: the status without holdfastd ---- */

/* Closes a client's connection in the process that lasts, which he must not hold up. */
void let_go(int client);
/* Listens, once the configuration is known. A failure is logged, and there is no second try. */
void shortcut_open(const struct question *q);
/* Serves clients until holdfastd has sent something, or has ended. */
void shortcut_serve(struct question *q);
void shortcut_close(void);
/* In a new process: the socket is to end with the manager. */
void shortcut_disown(void);

/* ---- line.c: to holdfastd and to the client ---- */

/* This process ends when holdfastd closes the line, whatever it does then. */
void line_begin(int line, int client);
/* In its place: holdfastd knows nothing of this client, and words to it are left unsaid. */
void line_go_without(int client);
/* Returns the answer of holdfastd, if this kind of word has one. */
uint64_t line_say(struct word word);
/* Waits for its turn in another lane. */
void take_turn(enum lane lane);
/* There is no reason to refuse: holdfastd goes on with the call, by what `word` says. */
_Noreturn void hand_back(struct word word);
/* Begins a job (docs/volumes.md, H1), and returns its number. A refusal is its end from now on. */
uint64_t job_begin(uint8_t kind, const char *object, uint32_t id, uint64_t value);
/* `why` it has failed; "": it has succeeded. */
void job_end(uint64_t number, const char *why);

/* The last reply; the process may go on afterwards. `parameters` are taken over. */
void reply(json_t *parameters);
/* One of many replies. The process ends if the client does not take it. */
void reply_more(json_t *parameters);

/* He has closed the connection at which he waited for the reply. */
bool client_has_left(const struct question *q);

/* `answer`: a stable word; the rest is a sentence. */
void refuse(const char *answer, const char *format, ...)
	__attribute__((noreturn, format(printf, 2, 3)));
/* `error`: "NoSuchEvent" and its like. */
void refuse_as(const char *error, json_t *parameters) __attribute__((noreturn));
void refuse_invalid(const char *parameter) __attribute__((noreturn));
void refuse_no_such(const char *kind, const char *name) __attribute__((noreturn));
/* Returns `memory`. If that is NULL this process ends, and holdfastd asks again. */
void *or_end(void *memory);

/* ---- the answers, by file ---- */

/* status.c */
question_fn answer_status, answer_ratio;

/* objects.c: a row of the status each */
typedef json_t *status_row(const struct question *q, size_t index);
status_row status_server, status_group, status_resource, status_monitor, status_exclusion;
json_t *status_rows(const struct question *q, size_t n, status_row *row);

/* fencing.c */
question_fn answer_fence_status;
json_t *status_fencing(const struct question *q);
/* What the core tells, without an order that has nothing to do any more: one that has failed is
 * remembered for a while after its target was heard again or proven off. */
void fence_look(const struct question *q, uint8_t target, struct core_fence_info *ret);
/* Over all members that check the target: ERROR if none of them could fence it; UNKNOWN if there
 * are devices that nobody checks. */
enum fence_check fence_check_now(const struct question *q, uint8_t target,
				 const struct core_fence_info *info);
/* The newest known incarnation of the node has been confirmed off. */
bool fence_is_recorded_off(const struct question *q, uint8_t n, const struct core_fence_info *info);
/* Members check the target, and none has verified or checked its devices yet. */
bool fence_is_pending(const struct question *q, uint8_t target, const struct core_fence_info *info);

/* volumes.c, snapshots.c */
question_fn answer_volume_list, answer_snapshots;
status_row status_volume, status_database;

/* reach.c */
question_fn try_reach;

/* command.c, events.c, settings.c, explain.c */
question_fn check_idle, answer_command, answer_events, answer_config, answer_settings;
question_fn answer_explain, answer_failovers;
/* An event as clients get it, by the names of its time, which may stand for something else by
 * now. */
json_t *event_to_json(const struct event_record *record);

#endif
