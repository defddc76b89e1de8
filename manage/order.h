/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_MANAGE_ORDER_H
#define HF_MANAGE_ORDER_H

/*
 * Orders change what agents write into the configuration: volumes, sites, pairs, accounts
 * (docs/volumes.md, H1 and H2). One after the other is made into a text that the cluster agrees on,
 * as on every configuration (rules C1 to C6). When all have it the client gets the number of a job,
 * which tells how far the work is (jobs.c).
 */

#include "manage/question.h"

struct config_job {
	char object[NAME_SIZE]; /* name of the volume or site, */
	uint32_t id;		/* and its number; both known after the edit at the latest */
	uint64_t value;		/* what it is to reach, such as a size */
	/* by order_carry_out() */
	const struct request_context *q;
	uint64_t wall_s;
};

/* Changes a copy of the configuration, or refuses. What it sets there must outlive the call. It is
 * called again on the newest one if another order came first, or if an answer was lost. */
typedef void config_edit_fn(struct config_job *order, struct config *config);

/* Returns when all nodes have the change. It calls look(). */
void config_job_apply(struct request_context *q, struct config_job *job, config_edit_fn *edit);
/* The same, and begins a job of `kind` (enum job_kind). Returns the reply that tells of it. */
json_t *config_job_apply_and_track(struct request_context *q, struct config_job job, config_edit_fn *edit, uint8_t kind);
/* The same without a job, about q->id: for an order of holdfastd. */
void config_job_apply_internal(struct request_context *q, config_edit_fn *edit);

struct config_job config_job_for_volume(const struct volume_config *volume);
/* The volume of the order, by its number: names can be given again. */
struct volume_config *config_job_get_volume(struct config_job *job, struct config *config);
/* A text of the parameters, to stand in the configuration; NULL: there is none. */
char *config_job_string_param(const struct config_job *job, const char *name);
/* Sets `notes` to those of the parameters, if there are any. */
void config_job_set_notes(const struct config_job *job, char **notes);
/* A number that nothing in this cluster ever had, `from` or more; and such a one, taken. */
uint32_t config_job_peek_next_id(const struct config *config, uint32_t from);
uint32_t config_job_allocate_id(struct config *config);
/* A random one, allocated. */
char *config_job_new_uuid(void);

/* Takes an item out of a list of the configuration. */
#define CONFIG_LIST_REMOVE(list, n, item) \
	memmove(item, (item) + 1, (size_t)(&(list)[--(n)] - (item)) * sizeof *(item))

/* ---- jobs.c ---- */

/* How far a job is, by the state of the cluster. */
struct job_progress {
	enum job_state state;
	uint8_t percent;
	char errmsg[EVENT_TEXT_SIZE]; /* it has failed */
	config_edit_fn *undo; /* takes back what the failed job has changed; NULL: nothing does */
};
typedef struct job_progress job_progress_fn(const struct request_context *q, const struct job *job);
struct job_progress job_progress_failed(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* JOB_SUCCEEDED if `done`, else JOB_RUNNING. */
struct job_progress job_progress_make(bool done, unsigned int percent);

manager_handler_fn handle_job_get, handle_job_list, handle_periodic_cycle;

/* ---- volume_order.c, volume_move.c ---- */

manager_handler_fn handle_volume_create, handle_volume_modify, handle_volume_delete, handle_volume_restore, handle_volume_move;
config_edit_fn volume_edit_snapshot_restored;
job_progress_fn volume_job_progress, volume_move_job_progress;
/* What this node is to order by itself now about a volume that is deleted, or whose copy moves;
 * NULL: nothing. */
config_edit_fn *volume_deleted_next_edit(const struct request_context *q, uint8_t i);
config_edit_fn *volume_move_next_edit(const struct request_context *q, uint8_t index);

/* ---- steps.c: what several nodes do together about a volume ---- */

#define VOLUME_STEPS_MAX 8
struct volume_steps {
	uint32_t id; /* of the volume */
	bool allow_partial;   /* a snapshot that only some copies have is better than none */
	/* Refuses them if they have become wrong while they waited for their turn; may be NULL. */
	void (*check)(const struct request_context *q, uint32_t id);
	size_t n;
	struct volume_step {
		char node[NAME_SIZE], name[NAME_SIZE];
		enum volume_command_type kind;
		bool force;
	} list[VOLUME_STEPS_MAX];
};
struct volume_step *volume_steps_add(struct volume_steps *steps, const char *node, enum volume_command_type what,
		       const char *name);
/* Begins a job, replies with its number, and carries the steps out. Returns that number; if a
 * step fails, the job does, and this process ends. */
uint64_t volume_steps_run_job(struct request_context *q, const struct volume_steps *steps, uint8_t kind, struct config_job change);

manager_handler_fn handle_volume_snapshot, handle_snapshot_received_data, handle_volume_heal;
/* Refuses unless the volume can get the data of a snapshot back now. */
void snapshot_check_can_restore(const struct request_context *q, uint32_t id);
/* The steps before a volume gets the data of its snapshot `name` back. */
struct volume_steps snapshot_build_restore_steps(const struct request_context *q, uint8_t volume, const char *name);

/* ---- sites.c, pairs.c, accounts.c ---- */

manager_handler_fn handle_site_offer, handle_site_check_key, handle_site_pairing_failed, handle_site_complete, handle_site_remove, handle_site_list;
config_edit_fn site_edit_replace_secret, site_edit_update_identity;

manager_handler_fn handle_pair_start, handle_pair_complete, handle_pair_modify, handle_pair_switch, handle_pair_remove;
manager_handler_fn handle_pair_auto_takeover, handle_pair_auto_switch;
config_edit_fn pair_edit_bind_to_site, pair_edit_drop_ended, pair_edit_abort_switch, pair_edit_advance_switch, pair_edit_adopt_remote_mode, pair_edit_snapshot_synced, pair_edit_clear_recovery_flags;
job_progress_fn pair_job_progress;
/* The member `pair` of a volume; null: it has none. */
json_t *pair_status_json_for_volume(const struct request_context *q, uint8_t volume);
/* Refuses a size that the copy at the other site does not have. */
void pair_check_remote_size(const struct request_context *q, const struct volume_config *volume, uint64_t bytes);
/* After a split: keeps the data of this site (`ours`), or of the other one. */
json_t *pair_resolve_split_brain(struct request_context *q, const struct volume_config *volume, bool ours);
/* SnapshotsOnly: the other site gets what there is now, and keeps it under this name. */
void pair_replicate_snapshot(struct request_context *q, uint32_t id, const char *name);

manager_handler_fn handle_account_add, handle_account_remove, handle_account_list;

#endif
