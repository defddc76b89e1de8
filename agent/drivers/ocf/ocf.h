/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_OCF_OCF_H
#define HF_AGENT_DRIVERS_OCF_OCF_H

/* The state of one run of holdfast-ocf, and the interfaces between its parts. */

#include "include/ipc/ocf.h"
#include "agent/drivers/ocf/promotion.h"

#define OCF_ERRMSG_SIZE 200

/* How a node has stored the permanent attributes (G87). The values are sent between nodes. */
enum attr_storage {
	STORAGE_DURABLE,
	STORAGE_DURABLE_FULL, /* on disk, but the next write is likely to fail */
	STORAGE_VOLATILE      /* in memory only; the file on disk has an older sequence number */
};

struct ocf {
	const char *resource, *socket;
	/*
	 * Both directories are NULL for an administrator's command, which accesses the attributes
	 * through holdfastd.
	 */
	const char *state_directory, *run_directory;
	const char *self;
	/* If false, the attributes are used without checking that they are up to date. */
	bool promotable;
	json_t *status, *values;
	char errmsg[OCF_ERRMSG_SIZE]; /* describes the last failure */
	enum attr_storage storage;    /* the result of the last attr_sync_update_local() */
	/* The enum attr_storage of each member that answered in the last replication, by name. */
	json_t *answers;

	/* The remaining fields are used only with the option --step. */
	char *agent;
	json_t *nodes; /* the nodes of the resource's group */
	/* state that is kept between runs of --step; see agent/drivers/ocf/steps.c */
	json_t *step_state;
	unsigned int attempt; /* counts the attempts of a step that waits for other nodes, from 0 */
	char **check;	      /* the replication check with its arguments; NULL: there is none */
	struct position position;	   /* the result of the last check */
	char check_error[OCF_ERRMSG_SIZE]; /* why the last check failed, or "" */
	bool verified; /* The last check has shown that this replica is in sync. */
	char hook_output[OCF_ERRMSG_SIZE]; /* the first line of the last hook that succeeded */
	/* These fields are for the handling of a hung instance (G89). */
	bool starts, stops, reconciles; /* the kind of the step; a demotion counts as `stops` */
	bool was_silent;		/* The instance was silent when this step began. */
	bool killed;			/* This step has killed the instance. */
};

#define OCF_CONTEXT(o) (&(struct ocf_context){(o)->resource, (o)->status, (o)->values})

/* ---- Storage and replication of attributes ---- */

/* Formats o->errmsg, and returns `result`. */
int ocf_set_error(struct ocf *o, int result, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Releases the JSON values of `o`. */
void ocf_cleanup(struct ocf *o);
/* Fetches the status from holdfastd. o->status is NULL if there is no reply. */
void ocf_refresh_status(struct ocf *o);
/* Loads this node's attributes into o->values. An unreadable file counts as empty. */
void attr_sync_load_local(struct ocf *o);
/* Deletes the transient attributes of absent nodes from o->values (G74). */
void attr_sync_forget_absent_nodes(struct ocf *o);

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
 * Merges the attributes of the members, applies `change` (which may be NULL), and writes the result
 * to all members that answer (G71 to G74). Returns 0, -ESTALE if an absent node may hold newer
 * attributes, or another -errno.
 */
_must_check_ int attr_sync_replicate(struct ocf *o, change_fn *change, const void *arg);
/*
 * Like attr_sync_replicate(), for a change by the primary that every later primary must know. The
 * core removes the nodes that have not stored it from the in-sync set (G71). With `alone`, it
 * removes all other nodes.
 */
_must_check_ int attr_sync_commit(struct ocf *o, bool alone, change_fn *change, const void *arg);
/* Tells the core that this replica is in sync with the attributes of this number (G75). */
void attr_sync_report_verified(struct ocf *o, struct log_position sequence);
/* Sets o->errmsg to the reason why this node lacks the newest state, and returns -ESTALE. */
int attr_sync_describe_missing_state(struct ocf *o);
/*
 * Merges the attributes of all members into o->values, without writing them back. If the result is
 * -ESTALE, o->values is filled in, but an absent node may hold newer attributes.
 */
_must_check_ int attr_sync_gather(struct ocf *o);

/*
 * Merges attributes received from another node into the local ones. Returns the reply for that
 * node, which the caller frees. The reply contains all local attributes, and their enum
 * attr_storage in the field "storage". On failure, returns NULL and sets o->errmsg.
 */
char *attr_sync_receive(struct ocf *o, const char *text, size_t n);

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

/* ---- The agent and its notifications: agent/drivers/ocf/notify.c ---- */

/* Sets the variables that Pacemaker gives to the agent of a clone. Returns 0 or -errno. */
_must_check_ int ocf_prepare_agent(struct ocf *o);
/* Runs an action that needs no notification variables. Returns the agent's exit status. */
int ocf_run_agent(struct ocf *o, const char *action);
/* Runs start, stop, promote or demote. Returns the agent's exit status. */
int ocf_run_local_action(struct ocf *o, const char *action);
/* Notifies the agent of its own action. `type` is "pre" or "post". */
void ocf_notify_local_action(struct ocf *o, const char *type, const char *action);
/*
 * Notifies the agent of the changes on other nodes since the last notification, in the order that
 * Pacemaker uses. Returns true if there were any changes.
 */
bool ocf_send_missed_notifications(struct ocf *o);
/* Records in o->step_state which instances the agent has been told are running and promoted. */
void ocf_record_notified_state(struct ocf *o);
/*
 * Records the identifier of the present promotion in o->step_state, if a node is promoted. Returns
 * true if it replaces a different one, which the agent must then be notified of (G79a).
 */
bool ocf_record_promotion_id(struct ocf *o);
/* Records from which node the instance replicates, or "" for none (G79). Returns 0 or -errno. */
int ocf_record_followed_node(struct ocf *o, const char *node);

/* ---- The replication check: agent/drivers/ocf/replication.c ---- */

/* Runs the check, and sets o->position and o->check_error. Returns false if the check failed. */
bool replication_read_position(struct ocf *o);
/* Whether the last check has timed out, and the instance has not answered one since (G89). */
bool replication_is_silent(const struct ocf *o);
/* Records that the instance has been silent since this time or earlier. 0: it has answered. */
void replication_set_silent(struct ocf *o, uint64_t since_us);
/* Callbacks that record o->position as the primary's last known position (G83, G86). */
change_fn replication_record_promotion, replication_record_position, replication_record_demotion;
/* Callback that keeps the recorded position, but lets no replica qualify by it (G83). */
change_fn replication_mark_record_outdated;
/*
 * Returns whether the primary's position is now behind the position that it recorded earlier. This
 * means that writes were lost, for example in a restart by systemd.
 */
bool replication_primary_went_back(const struct ocf *o);
/* Whether the primary must record its position now instead of at the next monitor action. */
bool replication_record_is_urgent(const struct ocf *o);
/* Runs the check. Returns 0 if the replica is in sync (G84), or -errno with o->errmsg set. */
_must_check_ int replication_verify_replica(struct ocf *o, const char *primary);
/* Callbacks that publish the result of replication_verify_replica(), and o->position. */
change_fn replication_publish_sync_state, replication_publish_position;
/*
 * Returns whether this replica's position record may be out of date (G85). That is the case if the
 * last primary is absent and the replica has not been in sync since its node booted. The primary
 * may have accepted further writes while no other node could store the record.
 */
bool replication_may_have_missed_record(const struct ocf *o);
/* Whether the instance is still receiving the last writes of a demoted primary (G86). */
bool replication_is_catching_up(const struct ocf *o);

/* ---- The writes that a failover discards: agent/drivers/ocf/discarded.c ---- */

/* In a promotion, before the record changes: marks the instances that may have further writes. */
void discarded_mark_former_primary(struct ocf *o);
/*
 * If this instance is marked, keeps a copy of its data and logs an event. Returns -errno, with
 * o->errmsg set, if the instance must not follow the primary yet.
 */
_must_check_ int discarded_keep(struct ocf *o, bool is_running);

/* ---- Entry points; each returns the exit status ---- */
int ocf_run_step(struct ocf *o, const char *step);
/* Emulates the Pacemaker tool `name`. Returns its exit status, or -1 if there is no such tool. */
int ocf_run_pacemaker_tool(struct ocf *o, const char *name, int argc, char **argv);

#endif
