/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_VOLUME_H
#define HF_SIM_VOLUME_H

/* Replicated volumes (--volumes): DRBD on two nodes each, and the program between it and the agent.
 * volume.c has what must hold, volume_draw.c what happens. */

#include "include/core.h"

#define VOLUMES_DRAWN 2

struct world;
struct node;
struct schedule;
struct happening_entry;
struct fault;
struct survey;

/* What one node has of a volume. */
struct sim_copy {
	uint8_t node;
	/* the kernel */
	bool primary;
	bool alone; /* acknowledges without the other one; else it is frozen when that is away */
	bool whole; /* by its own metadata */
	bool ahead; /* by its numbers it has gone on without the other */
	bool last;  /* was promoted last, and has not met the other one since */
	bool anew;  /* attached since it last met the other one */
	bool split;
	bool links; /* it may be connected, and tries */
	/* the truth */
	bool has; /* every acknowledged write */
	/* the program beside the agent */
	uint32_t change, reported;	 /* state of the kernel; what the agent was told */
	uint32_t left, left_told;	 /* number of the clearance that was carried out last */
	struct copy_clearance clearance; /* the newest one */
};

enum sim_link { SIM_CUT, SIM_RESYNC, SIM_SAME };

struct sim_volume {
	uint8_t link;	/* enum sim_link */
	uint8_t source; /* while RESYNC */
	uint8_t chosen; /* by a person, to be used next whatever it has; NODE_NONE */
	uint64_t met;	/* counts connections */
	struct sim_copy copy[2];
};

struct sim_volumes {
	uint8_t cut;  /* how many faults cut the network between copies */
	uint8_t slow; /* make that program late */
	uint32_t slow_us;
	struct sim_volume volume[VOLUMES_DRAWN];
};

/* Nodes or networks may have come or gone. */
void volume_changed(struct world *w);
void volume_fault(struct world *w, const struct fault *f, int change);
void volume_happen(struct world *w, const struct happening_entry *e);
void volume_power_off(struct world *w, const struct node *n);
/* An agent has started, or goes on. */
void volume_started(struct world *w, const struct node *n);
void volume_clearance(struct world *w, const struct node *n,
		      const struct copy_clearance *clearance);
/* The start or stop of a resource is done. False: it could not be promoted. */
bool volume_start(struct world *w, const struct node *n, unsigned int resource);
void volume_stop(struct world *w, const struct node *n, unsigned int resource);
/* As its program finds it, also if its device has gone. */
bool volume_is_promoted(struct world *w, const struct node *n, unsigned int resource);
/* Rule X1: an order to switch a node off. */
void volume_fences(struct world *w, const struct node *n);
/* A half that has the data of no group lets the other one alone, though that is `dead`. */
bool volume_lets_live(const struct world *w, const struct node *n, const struct node *dead);
/* Rightly not placed: what has its data is not among `here`. */
bool volume_is_blocked(const struct world *w, unsigned int group,
		       const struct core_group_info *info, node_mask here);
/* The same by the truth: only a person can let it run without them. */
bool volume_is_away(const struct world *w, unsigned int group, const struct core_group_info *info,
		    node_mask here);
/* What only a person can do for a group. True: it was done. */
bool volume_repair(struct world *w, unsigned int group, const struct core_group_info *info);
/* That command was carried out. */
void volume_by_person(struct world *w, const struct event *e);
uint64_t volume_bound(const struct schedule *s);

/* ---- volume_draw.c ---- */
void volume_draw(struct schedule *s);
void volume_set_up(struct world *w);

#endif
