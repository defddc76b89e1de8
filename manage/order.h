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

struct order {
	char object[NAME_SIZE]; /* name of the volume or site, */
	uint32_t id;		/* and its number; both known after the edit at the latest */
	uint64_t value;		/* what it is to reach, such as a size */
	/* by order_carry_out() */
	const struct question *q;
	uint64_t wall_s;
};

/* Changes a copy of the configuration, or refuses. What it sets there must outlive the call. It is
 * called again on the newest one if another order came first, or if an answer was lost. */
typedef void order_edit(struct order *order, struct config *config);

/* Returns when all nodes have the change. It calls look(). */
void order_carry_out(struct question *q, struct order *order, order_edit *edit);
/* The same, and begins a job of `kind` (enum job_kind). Returns the reply that tells of it. */
json_t *order_job(struct question *q, struct order order, order_edit *edit, uint8_t kind);
/* The same without a job, about q->id: for an order of holdfastd. */
void order_own(struct question *q, order_edit *edit);

struct order order_about(const struct volume_config *volume);
/* The volume of the order, by its number: names can be given again. */
struct volume_config *order_volume(struct order *order, struct config *config);
/* A text of the parameters, to stand in the configuration; NULL: there is none. */
char *order_text(const struct order *order, const char *name);
/* Sets `notes` to those of the parameters, if there are any. */
void order_notes(const struct order *order, char **notes);
/* A number that nothing in this cluster ever had, `from` or more; and such a one, taken. */
uint32_t order_next_id(const struct config *config, uint32_t from);
uint32_t order_new_id(struct config *config);
/* A random one, allocated. */
char *order_new_uuid(void);

/* Takes an item out of a list of the configuration. */
#define ORDER_REMOVE(list, n, item) \
	memmove(item, (item) + 1, (size_t)(&(list)[--(n)] - (item)) * sizeof *(item))

/* ---- jobs.c ---- */

/* How far a job is, by the state of the cluster. */
struct progress {
	enum job_state state;
	uint8_t percent;
	char why[EVENT_TEXT_SIZE]; /* it has failed */
	order_edit *undo; /* takes back what the failed job has changed; NULL: nothing does */
};
typedef struct progress job_look(const struct question *q, const struct job *job);
struct progress job_has_failed(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* JOB_SUCCEEDED if `done`, else JOB_RUNNING. */
struct progress job_is(bool done, unsigned int percent);

question_fn answer_job, answer_job_list, make_round;

/* ---- volume_order.c, volume_move.c ---- */

question_fn volume_create, volume_modify, volume_delete, volume_restore, volume_move;
order_edit volume_is_back;
job_look volume_job_look, move_job_look;
/* What this node is to order by itself now about a volume that is deleted, or whose copy moves;
 * NULL: nothing. */
order_edit *volume_next_of_deleted(const struct question *q, uint8_t i);
order_edit *volume_next_of_move(const struct question *q, uint8_t index);

/* ---- steps.c: what several nodes do together about a volume ---- */

#define STEPS_MAX 8
struct steps {
	uint32_t id; /* of the volume */
	bool part;   /* a snapshot that only some copies have is better than none */
	/* Refuses them if they have become wrong while they waited for their turn; may be NULL. */
	void (*check)(const struct question *q, uint32_t id);
	size_t n;
	struct step {
		char node[NAME_SIZE], name[NAME_SIZE];
		enum volume_order_kind what;
		bool force;
	} of[STEPS_MAX];
};
struct step *steps_add(struct steps *steps, const char *node, enum volume_order_kind what,
		       const char *name);
/* Begins a job, replies with its number, and carries the steps out. Returns that number; if a
 * step fails, the job does, and this process ends. */
uint64_t steps_job(struct question *q, const struct steps *steps, uint8_t kind, struct order order);

question_fn volume_snapshot, volume_keep, volume_heal;
/* Refuses unless the volume can get the data of a snapshot back now. */
void snapshot_check_back(const struct question *q, uint32_t id);
/* The steps before a volume gets the data of its snapshot `name` back. */
struct steps snapshot_steps_back(const struct question *q, uint8_t volume, const char *name);

/* ---- sites.c, pairs.c, accounts.c ---- */

question_fn site_offer, site_check_key, site_refused, site_complete, site_unpair, answer_site_list;
order_edit site_seal_anew, site_update;

question_fn pair_start, pair_complete, pair_modify, pair_switch, pair_remove;
question_fn pair_take, pair_switch_along;
order_edit pair_bind, pair_end, pair_stay, pair_take_step, pair_adopt_mode, pair_keep, pair_settle;
job_look pair_job_look;
/* The member `pair` of a volume; null: it has none. */
json_t *pair_json(const struct question *q, uint8_t volume);
/* Refuses a size that the copy at the other site does not have. */
void pair_check_size(const struct question *q, const struct volume_config *volume, uint64_t bytes);
/* After a split: keeps the data of this site (`ours`), or of the other one. */
json_t *pair_heal(struct question *q, const struct volume_config *volume, bool ours);
/* SnapshotsOnly: the other site gets what there is now, and keeps it under this name. */
void pair_refresh(struct question *q, uint32_t id, const char *name);

question_fn account_add, account_remove, answer_account_list;

#endif
