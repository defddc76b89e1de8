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
bool exclusion_separates_groups(const struct core *c, uint16_t group, uint16_t other);
bool exclusion_forbids_node(const struct core *c, uint16_t group, unsigned int node);
bool exclusion_discourages_node(const struct core *c, uint16_t group, unsigned int node);
bool placement_group_lists_node(const struct core *c, uint16_t group, unsigned int node); /* in its list */
bool placement_is_eligible(const struct core *c, uint16_t group, unsigned int node);
/* One of `nodes` could take the group and has no obstacle. */
bool placement_any_eligible(const struct core *c, uint16_t group, node_mask nodes);
/* The group could not run on `node`, or no client would reach it there (rule G16). */
bool placement_has_unmet_prereq(const struct core *c, uint16_t group, unsigned int node);
/* In a view of half of the votes each member needs the hold for a lease (rule B10). */
bool placement_lacks_disk_lock(const struct core *c, unsigned int node);
/* A member has this incarnation of `node` on record as off. Its groups would be taken over without
 * fencing at its next silence, so it must not get any (X22). */
bool placement_is_recorded_off(const struct core *c, unsigned int node);
/* A monitor keeps the group from `node`: a critical one, or a gate (rule M8). */
bool placement_is_banned_by_monitor(const struct core *c, uint16_t group, unsigned int node);
node_mask placement_disk_in_use_nodes(const struct core *c, uint16_t group); /* where others use it (G30) */
/* Nodes that `block` (EXCLUDED, UNFIT, UNCHECKED, MISSING, DATA) keeps from being candidates. */
node_mask placement_nodes_blocked_by(const struct core *c, uint16_t group, enum group_block block);
/* An absent node that may run the group (Q6), or on which it did not stop (Q4); NODE_NONE. */
uint8_t placement_find_blocking_absentee(const struct core *c, uint16_t group, node_mask unconfirmed);
bool placement_awaits_unresponsive(const struct core *c, uint16_t group);
/* One more failover of the group would be one too many (rule G10). */
bool placement_at_failover_limit(const struct core *c, uint16_t group);

/* ---- team.c: groups that share their node (rule G21) ---- */
void colocation_compute_sets(struct core *c);
bool colocation_in_same_set(const struct core *c, uint16_t group, uint16_t other);
/* The group has a node, and is to go to another one as soon as those who follow it have stopped. */
bool colocation_move_is_pending(const struct group_desired *record);
/* The group is to stay where it is, and so are all whom it follows. */
bool colocation_group_stays(const struct core *c, uint16_t group);
/* A group that follows this one and stops before it; UINT16_MAX. */
uint16_t colocation_follower_to_stop(const struct core *c, uint16_t group);
/* All others of its team that are to run could run there. */
bool colocation_set_fits_node(const struct core *c, uint16_t group, unsigned int node);
/* One of its team is to stay on another node. */
bool colocation_set_stays_elsewhere(const struct core *c, uint16_t group, unsigned int node);

/* ---- wait.c (rule G13): for others to start ---- */
enum group_block ordering_start_block(const struct core *c, uint16_t group, uint16_t *ret_for);
node_mask ordering_allowed_nodes(const struct core *c, uint16_t group); /* where its wait lets it go */
void ordering_track_start_wait(struct core *c, uint16_t group, uint16_t other);
void ordering_clear_start_wait(struct core *c, uint16_t group);
/* Waits for others to stop. True: the owner keeps the group for now. */
bool ordering_must_delay_stop(struct core *c, uint16_t group);
uint16_t ordering_group_to_stop_first(const struct core *c, uint16_t group); /* whom; UINT16_MAX */
void ordering_clear_stop_wait(struct core *c, uint16_t group);

/* On `node` the group is apart from those it follows, and elsewhere it could join them (G21). */
bool ordering_can_rejoin_leaders(const struct core *c, uint16_t group, uint8_t node);
/* No node that hosts is to stay. */
bool ordering_all_hosts_leaving(const struct core *c);
/* The group is not where those are whom it follows, and is to go there, or to stop (rule G21). */
bool ordering_colocation_violated(const struct core *c, uint16_t group);

/* ---- pause.c: groups that have stopped for another configuration (rule C7) ---- */
bool config_pause_may_begin(const struct core *c); /* every member has the same one ready */
bool config_pause_is_active(const struct core *c, uint16_t group);

/* ---- choose.c: the best node for a group ---- */
uint8_t placement_select_node(const struct core *c, uint16_t group);
/* A node before the owner in the list that could take it as it is; NODE_NONE (rule G9). */
uint8_t placement_find_failback_node(const struct core *c, uint16_t group);
/* The best of `nodes` where it, and all that it must be with, could run well; NODE_NONE. */
uint8_t placement_select_among(const struct core *c, uint16_t group, node_mask nodes);
uint8_t placement_find_preferred_node(const struct core *c, uint16_t group, uint8_t than); /* by M9 */
/* Why a group that is wanted and has no owner cannot be placed; *ret_for: a group it waits for. */
enum group_block placement_blocking_reason(const struct core *c, uint16_t group, uint16_t *ret_for);

/* ---- retry.c: what time does to failures ---- */
/* `active`: where it runs. True: its row has changed. */
bool retry_update_group(struct core *c, uint16_t group, node_mask active);

/* ---- move.c: moves without a command, if nothing would hold them up ---- */
bool auto_move_to_better_node(struct core *c, uint16_t group); /* G16, M9: to a better node */
bool auto_move_fail_back(struct core *c, uint16_t group);		 /* G9 */
bool auto_move_colocation_set(struct core *c, uint16_t group);	 /* G21: with those whom it follows */

/* ---- place.c: as coordinator, which node runs which group ---- */
void scheduler_place_groups(struct core *c);

#endif
