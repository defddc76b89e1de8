/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_VOLUME_H
#define HF_SIM_VOLUME_H

/* Replicated volumes (--volumes): DRBD on two nodes each, and the program between it and the agent.
 * volume.c has what must hold, volume_draw.c what happens. */

#include "include/core.h"

#define SIM_VOLUMES_MAX 2

struct world;
struct node;
struct schedule;
struct sim_event;
struct fault;
struct cluster_survey;

/* What one node has of a volume. */
struct sim_replica {
	uint8_t node;
	/* the kernel */
	bool primary;
	bool standalone; /* acknowledges without the other one; else it is frozen when that is away */
	bool consistent; /* by its own metadata */
	bool ahead; /* by its numbers it has gone on without the other */
	bool last_primary;  /* was promoted last, and has not met the other one since */
	bool reattached;  /* attached since it last met the other one */
	bool split_brain;
	bool may_connect; /* it may be connected, and tries */
	/* the truth */
	bool has_all_writes; /* every acknowledged write */
	/* the program beside the agent */
	uint32_t change, reported;	 /* state of the kernel; what the agent was told */
	uint32_t applied_directive, reported_directive;	 /* number of the clearance that was carried out last */
	struct replica_directive directive; /* the newest one */
};

enum sim_drbd_link { SIM_DISCONNECTED, SIM_RESYNC, SIM_IN_SYNC };

struct sim_volume {
	uint8_t link;	/* enum sim_link */
	uint8_t source; /* while RESYNC */
	uint8_t forced_node; /* by a person, to be used next whatever it has; NODE_NONE */
	uint64_t n_connects;	/* counts connections */
	struct sim_replica replica[2];
};

struct sim_volumes {
	uint8_t cut;  /* how many faults cut the network between copies */
	uint8_t slow; /* make that program late */
	uint32_t slow_us;
	struct sim_volume volume[SIM_VOLUMES_MAX];
};

/* Nodes or networks may have come or gone. */
void sim_volume_on_topology_change(struct world *w);
void sim_volume_apply_fault(struct world *w, const struct fault *f, int delta);
void sim_volume_handle_event(struct world *w, const struct sim_event *e);
void sim_volume_on_power_off(struct world *w, const struct node *n);
/* An agent has started, or goes on. */
void sim_volume_on_daemon_start(struct world *w, const struct node *n);
void sim_volume_queue_directive(struct world *w, const struct node *n,
		      const struct replica_directive *directive);
/* The start or stop of a resource is done. False: it could not be promoted. */
bool sim_volume_promote(struct world *w, const struct node *options, unsigned int resource);
void sim_volume_demote(struct world *w, const struct node *options, unsigned int resource);
/* As its program finds it, also if its device has gone. */
bool sim_volume_is_promoted(struct world *w, const struct node *n, unsigned int resource);
/* Rule X1: an order to switch a node off. */
void sim_volume_check_fencing(struct world *w, const struct node *n);
/* A half that has the data of no group lets the other one alone, though that is `dead`. */
bool sim_volume_prevents_fencing(const struct world *w, const struct node *n, const struct node *dead);
/* Rightly not placed: what has its data is not among `here`. */
bool sim_volume_blocks_group(const struct world *w, unsigned int group,
		       const struct core_group_info *info, node_mask present);
/* The same by the truth: only a person can let it run without them. */
bool sim_volume_is_data_absent(const struct world *w, unsigned int group, const struct core_group_info *info,
		    node_mask present);
/* What only a person can do for a group. True: it was done. */
bool sim_volume_admin_repair(struct world *w, unsigned int group, const struct core_group_info *info);
/* That command was carried out. */
void sim_volume_on_forced_promote(struct world *w, const struct event *e);
uint64_t sim_volume_recovery_bound(const struct schedule *s);

/* ---- volume_draw.c ---- */
void schedule_add_volumes(struct schedule *s);
void sim_volume_init(struct world *w);

#endif
