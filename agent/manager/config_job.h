/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_CONFIG_JOB_H
#define HF_AGENT_MANAGER_CONFIG_JOB_H

/*
 * Configuration jobs change the daemon-maintained section of the configuration: volumes, sites,
 * site replications (pairs) and accounts (docs/design/volumes.md, H1 and H2). They run one at a
 * time. Each job produces a configuration text that the cluster agrees on like any other (C1 to
 * C6). Once all nodes have the new configuration, the client gets a job number with which it can
 * query the progress (agent/manager/job_progress.c).
 */

#include "agent/manager/request.h"

struct config_job {
	char object[NAME_SIZE]; /* name of the volume or site */
	/*
	 * ID of the volume or site. If the caller does not know the ID or the name, the edit
	 * callback fills them in.
	 */
	uint32_t id;
	uint64_t value; /* the value that the job must reach, such as a volume's new size */
	/* The following fields are set by config_job_apply(). */
	const struct request_context *req;
	uint64_t wall_s;
};

/*
 * A callback that edits a copy of the configuration, or fails the request. Data that the callback
 * stores in the copy must outlive the call. If a concurrent job has changed the configuration or a
 * reply was lost, the callback runs again on the newest configuration.
 */
typedef void config_edit_fn(struct config_job *order, struct config *config);

/*
 * Applies `edit`, and returns when all nodes have the change. It calls state_copy_refresh(), which
 * invalidates pointers into `req`.
 */
void config_job_apply(struct request_context *req, struct config_job *job, config_edit_fn *edit);
/*
 * Like config_job_apply(), and starts a job of `kind` (enum job_kind). Returns the reply with the
 * job's number.
 */
json_t *config_job_apply_and_track(struct request_context *req, struct config_job job,
				   config_edit_fn *edit, uint8_t kind);
/* Like config_job_apply(), for an internal request about req->id. It starts no tracked job. */
void config_job_apply_internal(struct request_context *req, config_edit_fn *edit);

struct config_job config_job_for_volume(const struct volume_config *volume);
/*
 * Returns the job's volume in `config`, or fails the request if it is gone. The lookup is by ID,
 * because names can be reused.
 */
struct volume_config *config_job_get_volume(struct config_job *job, struct config *config);
/*
 * Returns the request's string parameter `name`, or NULL if it is absent. The request owns the
 * string, which may be stored in the edited configuration.
 */
char *config_job_string_param(const struct config_job *job, const char *name);
/* Sets *notes from the parameter "notes", if present. */
void config_job_set_notes(const struct config_job *job, char **notes);
/*
 * config_job_peek_next_id() returns an object ID of at least `from` that this cluster has never
 * used, without reserving it. config_job_allocate_id() reserves and returns the next unused ID.
 */
uint32_t config_job_peek_next_id(const struct config *config, uint32_t from);
uint32_t config_job_allocate_id(struct config *config);
/* Returns a random UUID, which the caller owns. */
char *config_job_new_uuid(void);

/* Removes an item from an array in the configuration. */
#define CONFIG_LIST_REMOVE(list, n, item) \
	memmove(item, (item) + 1, (size_t)(&(list)[--(n)] - (item)) * sizeof *(item))

/* ---- agent/manager/job_progress.c ---- */

/* The progress of a job, derived from the cluster's state. */
struct job_progress {
	enum job_state state;
	uint8_t percent;
	char errmsg[256];     /* why the job has failed */
	config_edit_fn *undo; /* reverts the failed job's change; NULL: none */
};
typedef struct job_progress job_progress_fn(const struct request_context *req,
					    const struct job *job);
struct job_progress job_progress_failed(const char *format, ...)
	__attribute__((format(printf, 1, 2)));
/* Returns JOB_SUCCEEDED if `done`, otherwise JOB_RUNNING. */
struct job_progress job_progress_make(bool done, unsigned int percent);

manager_handler_fn handle_job_get, handle_job_list, handle_periodic_cycle;

/* ---- agent/manager/volume_jobs.c, agent/manager/volume_move.c ---- */

manager_handler_fn handle_volume_create, handle_volume_modify, handle_volume_delete,
	handle_volume_restore, handle_volume_move;
config_edit_fn volume_edit_snapshot_restored;
job_progress_fn volume_job_progress, volume_move_job_progress;
/*
 * A volume is deleted or moved in several configuration edits. These functions return the next edit
 * that this node should apply automatically, or NULL if none is due.
 */
config_edit_fn *volume_deleted_next_edit(const struct request_context *req, uint8_t i);
config_edit_fn *volume_move_next_edit(const struct request_context *req, uint8_t index);

/* ---- agent/manager/volume_steps.c: volume operations that involve several nodes ---- */

#define VOLUME_STEPS_MAX 8
struct volume_steps {
	uint32_t id;	    /* ID of the volume */
	bool allow_partial; /* keep a snapshot even if only some replicas have it */
	/*
	 * Called when the job leaves the queue. Fails the request if its preconditions no longer
	 * hold. May be NULL.
	 */
	void (*check)(const struct request_context *req, uint32_t id);
	size_t n;
	struct volume_step {
		char node[NAME_SIZE], name[NAME_SIZE];
		enum volume_command_type kind;
		bool force;
	} list[VOLUME_STEPS_MAX];
};
struct volume_step *volume_steps_add(struct volume_steps *steps, const char *node,
				     enum volume_command_type what, const char *name);
/*
 * Starts a job, sends the job number to the client, and then executes the steps. Returns the job
 * number. If a step fails, the job fails and this process exits.
 */
uint64_t volume_steps_run_job(struct request_context *req, const struct volume_steps *steps,
			      uint8_t kind, struct config_job change);
/*
 * Fails the request if a node that has no replica yet could not create one, or if the sector sizes
 * of the nodes differ. A volume that is being created has the ID 0.
 */
void volume_check_storage(const struct request_context *req, const struct volume_config *volume,
			  const uint8_t nodes[static VOLUME_REPLICAS]);

manager_handler_fn handle_volume_snapshot, handle_snapshot_received_data, handle_volume_heal;
/* Fails the request unless a snapshot of the volume can be restored now. */
void snapshot_check_can_restore(const struct request_context *req, uint32_t id);
/* Returns the steps that prepare the restore of snapshot `name`. */
struct volume_steps snapshot_build_restore_steps(const struct request_context *req, uint8_t volume,
						 const char *name);

/* ---- agent/manager/site_jobs.c, agent/manager/site_pairs.c, agent/manager/volume_accounts.c
 * ---- */

manager_handler_fn handle_site_offer, handle_site_check_key, handle_site_pairing_failed,
	handle_site_complete, handle_site_remove, handle_site_list;
config_edit_fn site_edit_replace_secret, site_edit_update_identity;

manager_handler_fn handle_pair_start, handle_pair_complete, handle_pair_modify, handle_pair_switch,
	handle_pair_remove;
manager_handler_fn handle_pair_auto_takeover, handle_pair_auto_switch;
config_edit_fn pair_edit_bind_to_site, pair_edit_drop_ended, pair_edit_abort_switch,
	pair_edit_advance_switch, pair_edit_adopt_remote_mode, pair_edit_snapshot_synced,
	pair_edit_clear_recovery_flags;
job_progress_fn pair_job_progress;
/*
 * Returns the JSON member "pair" of a volume's status, which describes its site replication.
 * Returns JSON null if the volume is not replicated to another site.
 */
json_t *pair_status_json_for_volume(const struct request_context *req, uint8_t volume);
/* Fails the request if the replica at the other site is smaller than `bytes`. */
void pair_check_remote_size(const struct request_context *req, const struct volume_config *volume,
			    uint64_t bytes);
/* Resolves a split brain by keeping the data of this site (`ours`) or of the other one. */
json_t *pair_resolve_split_brain(struct request_context *req, const struct volume_config *volume,
				 bool ours);
/*
 * For a site replication in the mode SnapshotsOnly, sends the volume's current data to the other
 * site, which keeps it as snapshot `name`.
 */
void pair_replicate_snapshot(struct request_context *req, uint32_t id, const char *name);

manager_handler_fn handle_account_add, handle_account_remove, handle_account_list;

/* ---- agent/manager/tokens.c ---- */

manager_handler_fn handle_token_create, handle_token_revoke, handle_token_list;

/* ---- agent/manager/operations.c, agent/manager/unit_list.c ---- */

manager_handler_fn handle_operation_plan, handle_operation_start, handle_operation_get;
manager_handler_fn handle_unit_list;
job_progress_fn operation_job_progress;

#endif
