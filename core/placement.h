/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_PLACEMENT_H
#define HF_CORE_PLACEMENT_H

/* The scheduler, which assigns groups to nodes. */

#include "core/internal.h"

/* ---- able.c: which nodes could take a group ---- */
/*
 * Exclusion rules (G11): the two groups never share a node; another group on `node` forbids this
 * one there; or only makes `node` a worse choice.
 */
bool exclude_parts(const struct core *c, uint16_t group, uint16_t other);
bool exclude_forbids(const struct core *c, uint16_t group, unsigned int node);
bool exclude_avoids(const struct core *c, uint16_t group, unsigned int node);
bool place_listed(const struct core *c, uint16_t group, unsigned int node); /* in its list */
bool place_candidate(const struct core *c, uint16_t group, unsigned int node);
/* One of `nodes` could take the group and has no obstacle. */
bool place_possible(const struct core *c, uint16_t group, node_mask nodes);
/* The group could not run on `node`, or no client would reach it there (rule G16). */
bool place_barred(const struct core *c, uint16_t group, unsigned int node);
/* In a view of half of the votes each member needs the hold for a lease (rule B10). */
bool place_misses_hold(const struct core *c, unsigned int node);
/* A member has this incarnation of `node` on record as off. Its groups would be taken over without
 * fencing at its next silence, so it must not get any (X22). */
bool place_recorded_off(const struct core *c, unsigned int node);
/* A monitor keeps the group from `node`: a critical one, or a gate (rule M8). */
bool place_unfit(const struct core *c, uint16_t group, unsigned int node);
node_mask place_in_use(const struct core *c, uint16_t group); /* where others use it (G30) */
/* Nodes that `block` (EXCLUDED, UNFIT, UNCHECKED, MISSING, DATA) keeps from being candidates. */
node_mask place_left_out(const struct core *c, uint16_t group, enum group_block block);
/* An absent node that may run the group (Q6), or on which it did not stop (Q4); NODE_NONE. */
uint8_t place_may_run_on(const struct core *c, uint16_t group, node_mask unproven);
bool place_waits_for_stalled(const struct core *c, uint16_t group);
/* One more failover of the group would be one too many (rule G10). */
bool place_worn_out(const struct core *c, uint16_t group);

/* ---- team.c: groups that share their node (rule G21) ---- */
void team_find(struct core *c);
bool team_has(const struct core *c, uint16_t group, uint16_t other);
/* The group has a node, and is to go to another one as soon as those who follow it have stopped. */
bool team_is_sent(const struct group_intent *row);
/* The group is to stay where it is, and so are all whom it follows. */
bool team_stays(const struct core *c, uint16_t group);
/* A group that follows this one and stops before it; UINT16_MAX. */
uint16_t team_stops_first(const struct core *c, uint16_t group);
/* All others of its team that are to run could run there. */
bool team_fits(const struct core *c, uint16_t group, unsigned int node);
/* One of its team is to stay on another node. */
bool team_is_elsewhere(const struct core *c, uint16_t group, unsigned int node);

/* ---- wait.c (rule G13): for others to start ---- */
enum group_block wait_block(const struct core *c, uint16_t group, uint16_t *ret_for);
node_mask wait_nodes(const struct core *c, uint16_t group); /* where its wait lets it go */
void wait_start(struct core *c, uint16_t group, uint16_t other);
void wait_clear(struct core *c, uint16_t group);
/* Waits for others to stop. True: the owner keeps the group for now. */
bool wait_stop(struct core *c, uint16_t group);
uint16_t wait_stop_for(const struct core *c, uint16_t group); /* whom; UINT16_MAX */
void wait_stop_clear(struct core *c, uint16_t group);

/* On `node` the group is apart from those it follows, and elsewhere it could join them (G21). */
bool wait_drawn_from(const struct core *c, uint16_t group, uint8_t node);
/* No node that hosts is to stay. */
bool wait_all_leave(const struct core *c);
/* The group is not where those are whom it follows, and is to go there, or to stop (rule G21). */
bool wait_parted(const struct core *c, uint16_t group);

/* ---- pause.c: groups that have stopped for another configuration (rule C7) ---- */
bool pause_may_begin(const struct core *c); /* every member has the same one ready */
bool pause_lasts(const struct core *c, uint16_t group);

/* ---- choose.c: the best node for a group ---- */
uint8_t place_choose(const struct core *c, uint16_t group);
/* A node before the owner in the list that could take it as it is; NODE_NONE (rule G9). */
uint8_t place_better(const struct core *c, uint16_t group);
/* The best of `nodes` where it, and all that it must be with, could run well; NODE_NONE. */
uint8_t place_other(const struct core *c, uint16_t group, node_mask nodes);
uint8_t place_preferred(const struct core *c, uint16_t group, uint8_t than); /* by M9 */
/* Why a group that is wanted and has no owner cannot be placed; *ret_for: a group it waits for. */
enum group_block place_block(const struct core *c, uint16_t group, uint16_t *ret_for);

/* ---- retry.c: what time does to failures ---- */
/* `active`: where it runs. True: its row has changed. */
bool retry_step(struct core *c, uint16_t group, node_mask active);

/* ---- move.c: moves without a command, if nothing would hold them up ---- */
bool move_where_reached(struct core *c, uint16_t group); /* G16, M9: to a better node */
bool move_back(struct core *c, uint16_t group);		 /* G9 */
bool move_together(struct core *c, uint16_t group);	 /* G21: with those whom it follows */

/* ---- place.c: as coordinator, which node runs which group ---- */
void place_step(struct core *c);

#endif
