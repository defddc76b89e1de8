/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_QUORUM_H
#define HF_SIM_QUORUM_H

/* The quorum disk of a simulated cluster (docs/disk.md): quorum.c has the disk, quorum_rules.c what
 * must hold, quorum_draw.c the schedules of --disk. */

#include "include/core.h"

#define SIM_QDISK_NODES 4 /* of the largest cluster that has one */

struct world;
struct node;
struct fault;
struct schedule;
struct schedule_options;

/* A round: its steps take effect one after the other, each at a moment of its own. */
struct sim_qdisk_cycle {
	struct qdisk_task task;
	uint64_t serial;
	uint64_t submitted_at; /* the step that is under way */
	uint8_t step, peer;
	uint8_t buffer; /* which place has the state that is to be written */
	bool busy;
	bool orphaned;   /* whoever ordered it is gone */
	bool will_fail; /* it will end with an error */
};

/* `holdfast-disk quorum` of one node. */
struct sim_qdisk_helper {
	struct sim_qdisk_cycle cycle;
	struct sim_qdisk_cycle next;	   /* of a successor, which waits until that is over (B1) */
	struct qdisk_heartbeat slots[NODES_MAX]; /* as read; a stalled agent looks at them later */
	struct qdisk_poison_pill request;
	uint8_t hangs, slow, fails, cut; /* how many faults make it so */
	uint32_t slow_us;
	uint64_t cut_at;
};

/* Of schedules in which nothing but links, the disk and whole nodes fails. */
struct sim_qdisk_checker {
	uint64_t changed_at;
	uint8_t quorum_kinds[SIM_QDISK_NODES];   /* by node: how its half or more may serve now, */
	uint8_t previous_kinds[SIM_QDISK_NODES]; /* and before the last change */
	node_mask serving;	      /* who serves, if all has come to rest */
	node_mask previously_serving;		      /* and who did before the last change */
};

struct sim_qdisk {
	struct qdisk_heartbeat slot[SIM_QDISK_NODES];
	struct qdisk_poison_pill request[SIM_QDISK_NODES];
	bool has_state[SIM_QDISK_NODES]; /* a state */
	struct sim_qdisk_helper helper[SIM_QDISK_NODES];
	uint64_t last_serial;
	struct sim_qdisk_checker checker;
	/* last, since they are large and not cleared */
	struct durable_state state[SIM_QDISK_NODES];
	struct durable_state state_to_write[SIM_QDISK_NODES][2];
	struct durable_state state_read[SIM_QDISK_NODES][SIM_QDISK_NODES]; /* by reader, as read */
};

/* ---- quorum.c ---- */
void sim_qdisk_start_cycle(struct world *w, struct node *n, const struct core_action *action);
void sim_qdisk_advance_cycle(struct world *w, struct node *n, uint64_t serial);
void sim_qdisk_on_daemon_exit(struct world *w, const struct node *n);
void sim_qdisk_on_power_off(struct world *w, struct node *n);
void sim_qdisk_apply_fault(struct world *w, const struct fault *f, int delta);
void sim_qdisk_disconnect_node(struct world *w, const struct node *n); /* for good */
bool sim_qdisk_is_accessible(const struct world *w, unsigned int node);
/* The longest round, if no fault slows it. */
uint64_t sim_qdisk_max_cycle_us(const struct schedule *s);

/* ---- quorum_rules.c ---- */
/* After any change of what a node may know of its hold. */
void sim_qdisk_check_single_holder(struct world *w);
/* After each of its steps. */
void sim_qdisk_check_view_has_lock(struct world *w, const struct node *n);
/* Nodes, links or the disk are not what they were. */
void sim_qdisk_on_topology_change(struct world *w);
void sim_qdisk_check_stop(struct world *w, const struct node *n, unsigned int resource);
void sim_qdisk_check_service(struct world *w);
/* From any one loss until everything is served that can be (docs/disk.md, B10c). */
uint64_t sim_qdisk_recovery_bound(const struct schedule *s);
/* What the disk adds to any other recovery. */
uint64_t sim_qdisk_extra_recovery_us(const struct schedule *s);
/* Without the disk a half could not go on. */
bool sim_qdisk_is_needed(const struct world *w);

/* ---- quorum_draw.c ---- */
/* False: it is one of all faults, which schedule_make() draws, and then quorum_draw(). */
bool sim_qdisk_gen_schedule(const struct schedule_options *options, struct schedule *s);
void schedule_add_qdisk(struct schedule *s);

#endif
