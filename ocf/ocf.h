/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_OCF_OCF_H
#define HF_OCF_OCF_H

/* Between the parts of holdfast-ocf that ask, run and write. */

#include "include/ocf_roles.h"
#include "ocf/judge.h"

#define OCF_ERRMSG_SIZE 200

struct ocf {
	const char *resource, *socket;
	const char *state_directory, *run_directory; /* NULL: a person asks, through holdfastd */
	const char *self;
	bool promotable; /* else nothing depends on its values, which always count as current */
	json_t *status, *values;
	char errmsg[OCF_ERRMSG_SIZE]; /* of the last failure */

	/* of a step */
	char *agent;
	json_t *nodes;	/* of its group */
	json_t *step_state; /* from one step to the next, see steps.c */
};

#define OCF_CONTEXT(o) (&(struct ocf_context){(o)->resource, (o)->status, (o)->values})

/* ---- cluster.c ---- */

/* Notes why, and returns `result`. */
int ocf_set_error(struct ocf *o, int result, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Asks for the status anew; NULL if there is no answer. */
void ocf_refresh_status(struct ocf *o);
/* Reads the values of this node. What cannot be read was never known. */
void attr_sync_load_local(struct ocf *o);

/* Changes o->values. -errno with o->why: nothing is written. */
typedef int change_fn(struct ocf *o, const void *arg);
/* On this node alone. -errno. */
_must_check_ int attr_sync_update_local(struct ocf *o, change_fn *change, const void *arg);
/* Rules G71 to G74: merges the values of all members, changes them (NULL: not), and gives them to
 * all. -ESTALE: they are not current; -errno. */
_must_check_ int attr_sync_replicate(struct ocf *o, change_fn *change, const void *arg);
/* The same on a person's word (G78). */
_must_check_ int attr_sync_force_replicate(struct ocf *o, change_fn *change, const void *arg);
/* Only merges. -ESTALE: they are there, but not current. */
_must_check_ int attr_sync_gather(struct ocf *o);

struct attr_setting {
	struct attr_name name;
	const char *text;
};
change_fn attr_change_set, attr_change_merge; /* by a struct setting; by other values */

void ocf_load_step_state(struct ocf *o);
_must_check_ int ocf_save_step_state(struct ocf *o);

/* ---- each returns the exit status ---- */
int ocf_run_step(struct ocf *o, const char *step);
/* -1: there is no tool of this name. */
int ocf_run_pacemaker_tool(struct ocf *o, const char *name, int argc, char **argv);

#endif
