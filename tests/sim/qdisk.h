/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_SIM_QDISK_H
#define HF_TESTS_SIM_QDISK_H

/*
 * The quorum disk of a simulated cluster (docs/design/disk.md). tests/sim/qdisk.c simulates the
 * disk, tests/sim/qdisk_invariants.c checks the invariants, and tests/sim/qdisk_gen.c generates the
 * schedules of --disk.
 */

#include "include/core.h"

#define SIM_QDISK_NODES 4 /* size of the largest cluster with a quorum disk */

struct world;
struct node;
struct fault;
struct schedule;
struct schedule_options;

/* One I/O cycle of the helper. Its steps take effect in order, each at a separate instant. */
struct sim_qdisk_cycle {
	struct qdisk_task task;
	uint64_t serial;
	uint64_t submitted_at; /* when the current step was submitted */
	uint8_t step, peer;
	uint8_t buffer; /* index into state_to_write */
	bool busy;
	bool orphaned; /* the daemon that requested this cycle has exited */
	bool will_fail;
};

/* The `holdfast-disk quorum` helper of one node. */
struct sim_qdisk_helper {
	struct sim_qdisk_cycle cycle;
	/*
	 * The cycle that a restarted daemon has requested. It starts when the previous daemon's
	 * cycle has ended (B1).
	 */
	struct sim_qdisk_cycle next;
	/* The slots as they were read from the disk. A stalled daemon processes them later. */
	struct qdisk_heartbeat slots[NODES_MAX];
	struct qdisk_poison_pill request;
	uint8_t hangs, slow, fails, cut; /* number of active faults of each kind */
	uint32_t slow_us;
	uint64_t cut_at;
};

/*
 * State of the additional checks for schedules in which only links, the disk and whole nodes fail.
 */
struct sim_qdisk_checker {
	uint64_t changed_at;
	/* By node: the kinds of quorum (enum quorum_kind) that the node can have now. */
	uint8_t quorum_kinds[SIM_QDISK_NODES];
	uint8_t previous_kinds[SIM_QDISK_NODES]; /* quorum_kinds before the last topology change */
	node_mask serving;			 /* nodes that serve, once the cluster is stable */
	node_mask previously_serving;		 /* `serving` before the last topology change */
};

struct sim_qdisk {
	struct qdisk_heartbeat slot[SIM_QDISK_NODES];
	struct qdisk_poison_pill request[SIM_QDISK_NODES];
	bool has_state[SIM_QDISK_NODES]; /* the node has written its state */
	struct sim_qdisk_helper helper[SIM_QDISK_NODES];
	uint64_t last_serial;
	struct sim_qdisk_checker checker;
	/* These fields come last because they are large and are not cleared between runs. */
	struct durable_state state[SIM_QDISK_NODES];
	struct durable_state state_to_write[SIM_QDISK_NODES][2];
	/* The states that were read from the disk, indexed by the reading and the writing node. */
	struct durable_state state_read[SIM_QDISK_NODES][SIM_QDISK_NODES];
};

/* ---- tests/sim/qdisk.c ---- */
void sim_qdisk_start_cycle(struct world *w, struct node *n, const struct core_action *action);
void sim_qdisk_advance_cycle(struct world *w, struct node *n, uint64_t serial);
void sim_qdisk_on_daemon_exit(struct world *w, const struct node *n);
void sim_qdisk_on_power_off(struct world *w, struct node *n);
void sim_qdisk_apply_fault(struct world *w, const struct fault *f, int delta);
/* cuts the node off from the disk permanently */
void sim_qdisk_disconnect_node(struct world *w, const struct node *n);
bool sim_qdisk_is_accessible(const struct world *w, unsigned int node);
/* Returns the longest duration of a cycle without faults, in microseconds. */
uint64_t sim_qdisk_max_cycle_us(const struct schedule *s);

/* ---- tests/sim/qdisk_invariants.c ---- */
/* Checks B5. Call whenever a node's knowledge of its disk lock may have changed. */
void sim_qdisk_check_single_holder(struct world *w);
/* Checks B11. Call after each step of the node's core. */
void sim_qdisk_check_view_has_lock(struct world *w, const struct node *n);
/* Call whenever a node, a link or the access to the disk has changed. */
void sim_qdisk_on_topology_change(struct world *w);
void sim_qdisk_check_stop(struct world *w, const struct node *n, unsigned int resource);
void sim_qdisk_check_service(struct world *w);
/*
 * Returns the longest time, in microseconds, from a single failure until every group that can run
 * is served (docs/design/disk.md, B10c).
 */
uint64_t sim_qdisk_recovery_bound(const struct schedule *s);
/*
 * Returns the time, in microseconds, by which the quorum disk can prolong recovery from other kinds
 * of faults.
 */
uint64_t sim_qdisk_extra_recovery_us(const struct schedule *s);
/*
 * Returns whether the cluster may be split in half, in which case the quorum disk decides which
 * half continues.
 */
bool sim_qdisk_is_needed(const struct world *w);

/* ---- tests/sim/qdisk_gen.c ---- */
/*
 * Generates a schedule with a quorum disk. Returns false if the seed selects a general schedule
 * instead. In that case, schedule_generate() generates the schedule and calls schedule_add_qdisk()
 * to add the disk.
 */
bool sim_qdisk_gen_schedule(const struct schedule_options *options, struct schedule *s);
void schedule_add_qdisk(struct schedule *s);

#endif
