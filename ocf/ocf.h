/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_OCF_OCF_H
#define HF_OCF_OCF_H

/* Between the parts of holdfast-ocf that ask, run and write. */

#include "include/ocf_roles.h"
#include "ocf/judge.h"

#define WHY_SIZE 200

struct ocf {
	const char *resource, *socket;
	const char *state_directory, *run_directory; /* NULL: a person asks, through holdfastd */
	const char *self;
	bool promotable; /* else nothing depends on its values, which always count as current */
	json_t *status, *values;
	char why[WHY_SIZE]; /* of the last failure */

	/* of a step */
	char *agent;
	json_t *nodes;	/* of its group */
	json_t *memory; /* from one step to the next, see steps.c */
};

#define SCENE(o) (&(struct scene){(o)->resource, (o)->status, (o)->values})

/* ---- cluster.c ---- */

/* Notes why, and returns `result`. */
int ocf_fail(struct ocf *o, int result, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Asks for the status anew; NULL if there is no answer. */
void cluster_look(struct ocf *o);
/* Reads the values of this node. What cannot be read was never known. */
void cluster_load(struct ocf *o);

/* Changes o->values. -errno with o->why: nothing is written. */
typedef int change_fn(struct ocf *o, const void *what);
/* On this node alone. -errno. */
_must_check_ int cluster_keep(struct ocf *o, change_fn *change, const void *what);
/* Rules G71 to G74: merges the values of all members, changes them (NULL: not), and gives them to
 * all. -ESTALE: they are not current; -errno. */
_must_check_ int cluster_agree(struct ocf *o, change_fn *change, const void *what);
/* The same on a person's word (G78). */
_must_check_ int cluster_overrule(struct ocf *o, change_fn *change, const void *what);
/* Only merges. -ESTALE: they are there, but not current. */
_must_check_ int cluster_gather(struct ocf *o);

struct setting {
	struct value_name name;
	const char *text;
};
change_fn change_one, change_merge; /* by a struct setting; by other values */

void memory_load(struct ocf *o);
_must_check_ int memory_save(struct ocf *o);

/* ---- each returns the exit status ---- */
int steps_main(struct ocf *o, const char *step);
/* -1: there is no tool of this name. */
int tools_main(struct ocf *o, const char *name, int argc, char **argv);

#endif
