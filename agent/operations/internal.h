/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_INTERNAL_H
#define HF_AGENT_OPERATIONS_INTERNAL_H

/* What the parts of the runner share. Planners and steps need only plan.h. */

#include "agent/operations/plan.h"

#include <signal.h>

/* ---- catalog.c ---- */

struct planner {
	const char *name;
	planner_fn *plan;
	/* It loads what it needs, because it must work without reading the configuration. */
	bool loads_cluster;
};

/* These return NULL for an unknown name. */
const struct planner *catalog_find_planner(const char *name);
const struct step_type *catalog_find_step(const char *name);

/* ---- client.c ---- */

/* Reads the request from standard input. Returns false if there is none. */
bool client_read_request(struct operation *ret);

/* ---- journal.c ---- */

enum journal_state {
	JOURNAL_RUNNING,
	JOURNAL_UNDOING,
	/* The operation has ended in one of these. */
	JOURNAL_FINISHED,
	JOURNAL_UNDONE,
	JOURNAL_FAILED,
	JOURNAL_STATE_COUNT_
};
extern const char *const journal_state_names[JOURNAL_STATE_COUNT_];

struct journal {
	char id[JOURNAL_ID_LENGTH + 1]; /* "" if the operation needs no stored journal */
	const char *title;		/* the command and its first argument */
	const char *node;		/* on which the runner is */
	/* Each takeover raises it, and the nodes then refuse the former runner. */
	json_int_t term;
	json_int_t sequence; /* counts the records of one term */
	enum journal_state state;
	json_t *steps;
	size_t position; /* the step that is being run or undone */
	bool needs_quorum;
	json_t *silent_nodes; /* are not waited for again */
};

/* Makes this process the runner of op->journal. Returns false with op->failure. */
bool journal_begin(struct operation *op);
/* Stores the journal on all members. Exits if the operation must be left to another runner. */
void journal_save(struct operation *op);
/* Fills in op->journal, op->name, op->notes and op->failure. Returns false for a bad record. */
bool journal_read(struct operation *op, const json_t *record);

/* ---- runner.c ---- */

/* The program sets it, so that the runner depends on no planner. */
extern typeof(catalog_find_step) *runner_find_step;

/* Shows the plan, has it confirmed, and runs it. */
_Noreturn void runner_start(struct operation *op, const struct plan *plan);
/* Takes over the operation of a stored journal. */
_Noreturn void runner_resume(struct operation *op, const json_t *record);
/* Runs the part of an ended operation's undo that was postponed for the local node, if any. */
void runner_complete_undo(struct operation *op, const json_t *record);
/* Makes an interruption set *flag, until this is called with NULL. */
void runner_forward_signal(volatile sig_atomic_t *flag);

/* ---- commit.c ---- */

extern const struct step_type step_commit;
/* Releases the nodes that the plan has reserved. */
void commit_release(void);
/*
 * Waits until no change of the former runner can still take effect, and sets op->text. Returns
 * false if the configuration is none that the operation knows.
 */
bool commit_recover(struct operation *op);

/* ---- watcher.c ---- */

/* Waits until the journal `id` in `directory` has ended, and takes it over if it is orphaned. */
int watcher_run(const char *socket, const char *directory, const char *id);

#endif
