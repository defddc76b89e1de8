/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_FENCE_H
#define HF_SIM_FENCE_H

/* The devices that switch simulated machines off, and what is known of their work for certain. */

#include "include/core.h"
#include "include/fence_evidence.h"
#include "tests/sim/schedule.h"

#define FENCE_OPS_MAX 64

struct world;
struct node;

/* An order that a node carries out, or whose devices have not done with it. */
struct sim_fence_op {
	bool used;
	bool ended;	/* answered, or its agent is gone: devices may still act */
	bool cancelled; /* ends, and answers */
	bool target_reachable;	/* its target was, when it was given (X3a) */
	uint8_t executor, target, level, action;
	uint8_t pending_effects; /* of devices that are still to come */
	uint8_t result;	 /* how it will end, if the devices are then read as ordered */
	uint32_t operation;
	uint64_t serial, run_id, epoch, started_at, incarnation;
};

/* Of a node's agent, by its life. */
struct sim_fencer {
	uint64_t incarnation;
	node_mask shared_view_with;		   /* in views with it, or confirmed to it by a person (X4, X11) */
	uint8_t device_cuts[SIM_FENCED_NODES]; /* by target: how many faults cut off its devices */
	uint8_t last_check[SIM_FENCED_NODES];  /* last told */
	uint64_t last_heartbeat_at[NODES_MAX]; /* local; newest verified vector taken in */
	uint64_t excluded_at[NODES_MAX];   /* local; since when no view installed here has it; 0 */
	uint64_t lease_epoch;	      /* epoch of the view in which its newest lease began */
};

struct sim_fence_state {
	struct sim_fence_op ops[FENCE_OPS_MAX];
	uint64_t last_serial;
	uint8_t devices_off[SIM_FENCED_NODES][SIM_LEVELS_MAX]; /* bit: that device of it is off */
	/* by checking node, target and level; it is on disk, so it survives restarts (X20) */
	struct fence_evidence evidence[SIM_FENCED_NODES][SIM_FENCED_NODES][SIM_LEVELS_MAX];
	/* ground truth: newest incarnations that ... */
	uint64_t confirmed_down[NODES_MAX]; /* were switched off or left, and somebody was told */
	uint64_t last_in_view[NODES_MAX]; /* installed a view: may hold groups */
	unsigned int late_fence_count;	  /* since the faults ended */
	/* two healthy halves, cut off from each other (X10) */
	bool race;
	bool race_is_fair;
	node_mask race_partition, race_victims;
	uint64_t race_started_at;
};

/* fence.c: the world */
void sim_fence_start_op(struct world *w, struct node *n, const struct core_action *action);
void sim_fence_cancel_op(struct world *w, struct node *n, uint32_t operation);
void sim_fence_on_device_action(struct world *w, uint32_t slot, uint64_t serial, unsigned int device);
void sim_fence_complete_op(struct world *w, uint32_t slot, uint64_t serial);
void sim_fence_check_devices(struct world *w, struct node *n);
void sim_fence_on_daemon_exit(struct world *w, const struct node *n);
void sim_fence_on_daemon_start(struct node *n);
void sim_fence_on_power_on(struct world *w, const struct node *n);
void sim_fence_block_devices(struct world *w, struct node *target, struct node *from, int delta);
/* A person looks, and says so where it is of use. */
void sim_fence_admin_confirm(struct world *w, struct node *at, const struct node *dead);
/* Some level of it works, from any node that could use it: nobody needs to do it by hand. */
bool sim_fence_is_possible(const struct world *w, unsigned int target);
uint64_t sim_fence_recovery_bound(const struct schedule *s);

/* fence_rules.c: the invariants */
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
