/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_WITNESS_H
#define HF_SIM_WITNESS_H

/* Witnesses without the cluster key (docs/design/witness.md), both honest and hostile. */

#include "include/witness.h"
#include "tests/sim/rng.h"

#define SIM_OLD_SNAPSHOTS 8

struct world;
struct node;
struct schedule;
struct sim_event;
struct sim_datagram;

/*
 * An offer with its sealed snapshot. Only data nodes create one, which stands for the seal. It is
 * reference-counted and never changes.
 */
struct sim_snapshot {
	uint32_t references;
	uint32_t newest_key; /* of the cluster keys with which it is sealed */
	uint8_t witness;
	struct snapshot_offer offer;
	struct witness_snapshot content;
};
/* Both functions accept NULL. snapshot_unref() always returns NULL. */
struct sim_snapshot *snapshot_ref(struct sim_snapshot *snapshot);
struct sim_snapshot *snapshot_unref(struct sim_snapshot *snapshot);

/* The kinds of SIM_EVENT_SNAPSHOT. */
enum snapshot_message { SNAPSHOT_OFFER, SNAPSHOT_FETCH, SNAPSHOT_REPLY };

/* What a witness writes together with its struct durable_state. */
struct witness_file {
	struct witness_settings settings;
	struct snapshot_label label;
	struct sim_snapshot *snapshot; /* NULL: none */
};

/* The part of struct node that concerns snapshots. */
struct sim_witness {
	struct sim_snapshot *snapshot; /* on a witness: the snapshot in memory, or NULL */
	struct witness_file disk, disk_next, backup;
	struct sim_snapshot *last_offer; /* on a data node */
};

/* The state of tests/sim/hostile_witness.c. */
struct sim_hostile {
	struct rng rng;
	struct heartbeat_header received[NODES_MAX]; /* the newest header of each data node */
	uint64_t incarnation, sequence;
	/* The present episode. */
	uint32_t lies; /* one bit for each enum lie */
	node_mask victims;
	uint64_t episode_seed, episode_ends_at;
	bool varies; /* The false values change with each heartbeat. */
	/* The data nodes have shared a view since the last of them started. */
	bool united;
	bool retreats;	       /* The attacker is silent until they do. */
	bool command_accepted; /* since the faults have ended */
	uint64_t next_command_at;
};

/* The part of struct world that concerns witnesses. */
struct sim_witnesses {
	uint32_t oldest_key, newest_key; /* the keys in the key files of all data nodes */
	struct sim_snapshot *old[SIM_OLD_SNAPSHOTS]; /* recorded for replay attacks */
	uint32_t n_old;
	uint64_t longest_penalty_us; /* for which a data node has left the witness out (WT13) */
	struct sim_hostile hostile;
};

/* ---- tests/sim/witness.c ---- */

/* Makes the nodes that host no groups keyless. If they are `hostile`, the others get a majority. */
void schedule_make_witnesses_keyless(struct schedule *s, bool hostile);
void schedule_add_witness_faults(struct schedule *s);
bool sim_is_witness(const struct world *w, unsigned int node);
/* Returns `node`, or the next data node if `node` is a witness. */
uint8_t sim_witness_pick_data_node(const struct world *w, uint8_t node);
/* Returns whether the witnesses alone are no majority (WT1). */
bool sim_witness_allows_config(const struct core_config *config);
void sim_witness_free_memory(struct world *w);

/* Creates n->core from the witness's disk. Returns the result of core_witness_new(). */
int sim_witness_start(struct world *w, struct node *n);
bool sim_witness_gets_event(const struct core_event *event);
bool sim_witness_executes_action(const struct core_action *action);
void sim_witness_copy_file(struct witness_file *to, const struct witness_file *from);
/* Fills in n->witness.disk_next. */
void sim_witness_start_write(struct node *n);

void sim_witness_send_offer(struct world *w, struct node *n, const struct core_action *action);
/* Takes its own reference to `snapshot`, which is NULL for SNAPSHOT_FETCH. */
void sim_witness_send(struct world *w, uint8_t from, uint8_t to, enum snapshot_message kind,
		      struct sim_snapshot *snapshot);
void sim_witness_receive(struct world *w, const struct sim_event *e);
void sim_witness_record_penalty(struct world *w, const struct node *n);
void sim_witness_replay_snapshots(struct world *w, struct rng *rng);
/* Adds a new cluster key if `delta` is 1, and removes the oldest one if it is -1 (WT9). */
void sim_witness_rotate_key(struct world *w, int delta);

/* ---- tests/sim/hostile_witness.c ---- */

void schedule_make_witness_hostile(struct schedule *s);
bool sim_is_hostile(const struct world *w, unsigned int node);
void sim_hostile_init(struct world *w);
void sim_hostile_send_heartbeats(struct world *w, struct node *n);
void sim_hostile_receive_heartbeat(struct world *w, const struct heartbeat_header *h);
void sim_hostile_receive_snapshot_message(struct world *w, const struct sim_event *e);
/* Returns whether a data node may stop now without leaving the promise of witness.md. */
bool sim_hostile_allows_restart(const struct world *w);
void sim_hostile_check_step(struct world *w, const struct node *n);
void sim_hostile_check_heartbeat(struct world *w, const struct node *n, const struct heartbeat *v);
/* Issues a command until one is accepted. Returns true while none has been. */
bool sim_hostile_awaits_command(struct world *w);

#endif
