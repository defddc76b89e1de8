/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_FENCE_H
#define HF_SIM_FENCE_H

/* Simulated fence devices, and the ground truth against which fencing decisions are checked. */

#include "include/core.h"
#include "include/fence_evidence.h"
#include "tests/sim/schedule.h"

#define FENCE_OPS_MAX 64

struct world;
struct node;

/* A fence operation that is running, or whose devices have yet to act. */
struct sim_fence_op {
	bool used;
	bool ended;	/* completed, or its daemon has exited; devices may still act */
	bool cancelled; /* the core has cancelled the operation, which still reports a result */
	/* whether the target was reachable when the operation started (X3a) */
	bool target_reachable;
	uint8_t executor, target, level, action;
	uint8_t pending_effects; /* device actions that are still scheduled */
	/* The planned result, which applies if the devices read back the requested state. */
	uint8_t result;
	uint32_t operation;
	uint64_t serial, run_id, epoch, started_at, incarnation;
};

/* Fencing state of one incarnation of a node's daemon. */
struct sim_fencer {
	uint64_t incarnation;
	/*
	 * The nodes that have been in a view together with this daemon, and those that an
	 * administrator has confirmed to be off (X4, X11).
	 */
	node_mask shared_view_with;
	/*
	 * By target: the number of faults that keep this node from reaching the target's fence
	 * devices.
	 */
	uint8_t device_cuts[SIM_FENCED_NODES];
	/* by target: last device check result reported to the core */
	uint8_t last_check[SIM_FENCED_NODES];
	/* by peer: local time of the newest verified heartbeat */
	uint64_t last_heartbeat_at[NODES_MAX];
	/*
	 * By peer: the local time since which this node's views have omitted the peer, or 0 if the
	 * peer is a member.
	 */
	uint64_t excluded_at[NODES_MAX];
	uint64_t lease_epoch; /* epoch of the view in which the node's newest lease began */
};

struct sim_fence_state {
	struct sim_fence_op ops[FENCE_OPS_MAX];
	uint64_t last_serial;
	/* by target and level: one bit per device that is off */
	uint8_t devices_off[SIM_FENCED_NODES][SIM_LEVELS_MAX];
	/*
	 * The verification evidence, indexed by checking node, target and fence level. It is stored
	 * on disk, so it survives restarts (X20).
	 */
	struct fence_evidence evidence[SIM_FENCED_NODES][SIM_FENCED_NODES][SIM_LEVELS_MAX];
	/* Ground truth, against which the fencing decisions are checked. */
	/* By node: the newest incarnation that was fenced or has left, and was reported as down. */
	uint64_t confirmed_down[NODES_MAX];
	/* By node: the newest incarnation that has installed a view and so may run groups. */
	uint64_t last_in_view[NODES_MAX];
	unsigned int late_fence_count; /* nodes powered off since the faults ended */
	/* State of a fence race between the two healthy sides of an even split (X10). */
	bool race;
	bool race_is_fair;
	node_mask race_partition, race_victims;
	uint64_t race_started_at;
};

/* ---- tests/sim/fence.c: devices and operations ---- */
void sim_fence_start_op(struct world *w, struct node *n, const struct core_action *action);
void sim_fence_cancel_op(struct world *w, struct node *n, uint32_t operation);
void sim_fence_on_device_action(struct world *w, uint32_t slot, uint64_t serial,
				unsigned int device);
void sim_fence_complete_op(struct world *w, uint32_t slot, uint64_t serial);
void sim_fence_check_devices(struct world *w, struct node *n);
void sim_fence_on_daemon_exit(struct world *w, const struct node *n);
void sim_fence_on_daemon_start(struct node *n);
void sim_fence_on_power_on(struct world *w, const struct node *n);
/* With storage fencing, restores the access of a node whose lease begins (X14). */
void sim_fence_restore_storage(struct world *w, const struct node *n);
bool sim_fence_is_storage_cut(const struct world *w, unsigned int node);
/*
 * Adds `delta` (1 or -1) to the number of active faults that block the path between node `from` and
 * the fence devices of `target`.
 */
void sim_fence_block_devices(struct world *w, struct node *target, struct node *from, int delta);
/*
 * Simulates an administrator who logs in to node `at` and confirms that node `dead` is powered off.
 * Does nothing if `dead` is in fact running.
 */
void sim_fence_admin_confirm(struct world *w, struct node *at, const struct node *dead);
/*
 * Returns whether every other node can fence `target` through some fence level, without the help of
 * an administrator.
 */
bool sim_fence_is_possible(const struct world *w, unsigned int target);
/* Returns the longest time, in microseconds, that fencing adds to a recovery. */
uint64_t sim_fence_recovery_bound(const struct schedule *s);

/* ---- tests/sim/fence_invariants.c: invariants ---- */
void sim_fence_check_request(struct world *w, struct node *n, const struct core_action *action);
bool sim_fence_is_reachable(const struct world *w, const struct node *n, uint8_t target);
void sim_fence_check_cancellation(struct world *w, struct node *n);
void sim_fence_on_heartbeat(struct world *w, struct node *n, const struct heartbeat_header *header);
void sim_fence_on_view_installed(struct world *w, struct node *n, const struct view *v);
void sim_fence_on_lease_start(struct node *n, const struct event *e);
void sim_fence_check_placement(struct world *w, const struct node *n, const struct event *e);
void sim_fence_on_node_fenced(struct world *w, const struct node *victim);
void sim_fence_on_admin_confirm(struct world *w, struct node *n, uint8_t target);
void sim_fence_on_confirm_accepted(struct world *w, struct node *n, uint8_t target);
void sim_fence_record_down(struct world *w, unsigned int node, uint64_t incarnation);
void sim_fence_begin_race(struct world *w, const struct fault *f);
void sim_fence_end_race(struct world *w);

#endif
