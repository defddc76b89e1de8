/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_OCF_OCF_H
#define HF_AGENT_RESOURCE_OCF_OCF_H

/* Shared by the parts of holdfast-ocf that do I/O. */

#include "include/ipc/ocf.h"
#include "agent/resource/ocf/promotion.h"

#define OCF_ERRMSG_SIZE 200

struct ocf {
	const char *resource, *socket;
	/*
	 * Both directories are NULL for an administrator's command, which accesses the attributes
	 * through holdfastd.
	 */
	const char *state_directory, *run_directory;
	const char *self;
	/* the clone is promotable; if not, its attributes always count as current */
	bool promotable;
	json_t *status, *values;
	char errmsg[OCF_ERRMSG_SIZE]; /* describes the last failure */

	/* The remaining fields are used only with the option --step. */
	char *agent;
	json_t *nodes; /* the nodes of the resource's group */
	/* state that is kept between runs of --step; see agent/resource/ocf/steps.c */
	json_t *step_state;
};

#define OCF_CONTEXT(o) (&(struct ocf_context){(o)->resource, (o)->status, (o)->values})

/* ---- Storage and replication of attributes ---- */

/* Formats o->errmsg, and returns `result`. */
int ocf_set_error(struct ocf *o, int result, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Fetches the status from holdfastd. o->status is NULL if there is no reply. */
void ocf_refresh_status(struct ocf *o);
/* Loads this node's attributes into o->values. An unreadable file counts as empty. */
void attr_sync_load_local(struct ocf *o);

/*
 * Callback that modifies o->values. If it returns -errno, with o->errmsg set, nothing is written.
 */
typedef int change_fn(struct ocf *o, const void *arg);
/*
 * Applies `change` to this node's copy of the attributes, without replicating it. Returns 0 or
 * -errno.
 */
_must_check_ int attr_sync_update_local(struct ocf *o, change_fn *change, const void *arg);
/*
 * Merges the attributes of all members, applies `change` unless it is NULL, and writes the result
 * to all members (G71 to G74). Returns 0, -ESTALE if an absent node may hold newer attributes, or
 * another -errno.
 */
_must_check_ int attr_sync_replicate(struct ocf *o, change_fn *change, const void *arg);
/*
 * Like attr_sync_replicate(), but accepts stale attributes on an administrator's confirmation
 * (G78).
 */
_must_check_ int attr_sync_force_replicate(struct ocf *o, change_fn *change, const void *arg);
/*
 * Merges the attributes of all members into o->values, without writing them back. If the result is
 * -ESTALE, o->values is filled in, but an absent node may hold newer attributes.
 */
_must_check_ int attr_sync_gather(struct ocf *o);

struct attr_setting {
	struct attr_name name;
	const char *text;
};
/*
 * Callbacks that set one attribute (`arg` is a struct attr_setting) and that merge a set of
 * attributes (`arg` is that set).
 */
change_fn attr_change_set, attr_change_merge;

void ocf_load_step_state(struct ocf *o);
_must_check_ int ocf_save_step_state(struct ocf *o);

/* ---- Entry points; each returns the exit status ---- */
int ocf_run_step(struct ocf *o, const char *step);
/* Emulates the Pacemaker tool `name`. Returns its exit status, or -1 if there is no such tool. */
int ocf_run_pacemaker_tool(struct ocf *o, const char *name, int argc, char **argv);

#endif
