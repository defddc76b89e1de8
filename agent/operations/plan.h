/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_PLAN_H
#define HF_AGENT_OPERATIONS_PLAN_H

/*
 * A planner turns a request into a plan, and changes nothing. The runner shows the plan, has it
 * confirmed, and runs its steps. If one fails, the runner undoes that step and all earlier ones, in
 * reverse order. A journal on every node lets another runner continue if this one dies
 * (docs/design/changes.md). catalog.c lists the planners and the types of steps.
 */

#include "agent/operations/operation.h"

/*
 * Returns false with op->failure. It may run again, or on another node, after it was interrupted at
 * any point, and op->is_resumed is then set. It must therefore need only `arguments`, op->notes and
 * the cluster, or else fail, so that the operation is undone.
 */
typedef bool step_fn(struct operation *op, const json_t *arguments);

struct step_type {
	const char *name; /* Journals have it, so it must not change. */
	step_fn *run;	  /* may be NULL */
	step_fn *undo;	  /* May be NULL. It also runs if `run` has failed halfway. */
	/* May be NULL. It runs on each node of runner_postpone_undo(), once that node is back. */
	step_fn *undo_on_return;
	/* A failed undo ends the undoing, except for the steps with this flag. */
	bool always_undoes;
	/* Once it has begun, nothing is undone any more. */
	bool is_final;
	/* Its death leaves nothing that another runner would have to finish or undo. */
	bool skips_journal;
};

struct plan {
	json_t *steps;
	json_t *lines;	 /* what will change, the outage and the risks */
	json_t *details; /* shown only with --verbose */

	/* Set by plan_add_commit(). */
	bool stops_groups, stops_addresses, has_warnings;
	/* A failure with "reasons". A dry run shows such a plan, but a real run ends with it. */
	json_t *obstacle;

	/* The runner asks this, unless `option` is given. NULL asks nothing. */
	const char *question, *option; /* The option is "yes" unless the planner changes it. */
	/* Without a terminal, a harmless plan needs no confirmation. */
	bool is_harmless;
	/* Ctrl-C undoes the operation even after it has changed the configuration. */
	bool undoes_on_interrupt;
};

/* It exits through operation_refuse() if the request cannot be carried out. */
typedef void planner_fn(struct operation *op, struct plan *plan);

/* Takes ownership of `arguments`, which may be NULL. The journal has them, so no secret may be. */
void plan_add_step(struct plan *plan, const struct step_type *type, json_t *arguments);
/* Appends a line to plan->lines or plan->details. */
void plan_add_line(json_t *lines, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Explains the manual mode, and exits unless the user accepts it. */
void manual_mode_confirm(struct operation *op);

/* ---- for steps (runner.c) ---- */

/* Returns true, with op->failure, if a step that waits should give up for the user. */
bool runner_is_interrupted(struct operation *op);
/*
 * Writes op->notes to the journal, which otherwise happens only between steps. Exits if another
 * runner has taken over.
 */
void runner_save_notes(struct operation *op);
/* For an undo that cannot reach `node`. The node learns of it from the journal. */
void runner_postpone_undo(struct operation *op, const char *node);
bool runner_has_postponed_undo(const struct operation *op);

/* Does nothing, and ends the part of a plan that is undone. */
extern const struct step_type step_no_return;

/* ---- changing the configuration (commit.c) ---- */

/* All guards of a change are applied to each of these. */
struct commit {
	const char *text;
	const char *base; /* the text that was edited. It must still be active. NULL: op->text */
	/* For a file of the administrator, which has no base unless one is given: its name. */
	const char *file;
	bool leave_running;  /* as the option of `config apply` */
	bool force;	     /* Discard a missed change, and accept an address that is unusable. */
	bool brings_secrets; /* An earlier step stores the files of its new secrets. */
	bool replaces_node;  /* An absent node may get another name or address (J10). */
	bool only_checks;    /* The plan gets no step, and a later one calls commit_apply(). */
	bool is_quiet;	     /* The planner describes the change, so the differences are details. */
};

/*
 * Has every node check the text, reports their problems, and exits on an error. Adds to the plan
 * the lines about the change, and the step that applies it, whose undo returns to op->text. Returns
 * false, and adds no step, if the text changes nothing. A plan has at most one such step.
 */
bool plan_add_commit(struct operation *op, struct plan *plan, struct commit commit);
/* For a step that makes a further change, with `base`. It may stop the groups that change. */
bool commit_apply(struct operation *op, struct commit commit);
/* Has the nodes check such a change, and applies nothing. */
bool commit_check(struct operation *op, struct commit commit);
/* The undo of all changes that the operation has made to the configuration. */
step_fn commit_undo;
/* Returns whether the operation has changed the configuration, as far as it knows. */
bool commit_has_applied(const struct operation *op);

#endif
