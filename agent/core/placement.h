/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_PLACEMENT_H
#define HF_AGENT_CORE_PLACEMENT_H

/* The scheduler, which assigns groups to nodes. */

#include "agent/core/state.h"

/* ---- agent/core/placement/eligibility.c: which nodes are eligible to run a group ---- */
/*
 * Queries about the exclusion rules between groups (G11). In order, they return whether two groups
 * may never share a node, whether another group on `node` forbids `group` there, and whether
 * another group merely makes `node` a worse choice.
 */
bool exclusion_separates_groups(const struct core *c, uint16_t group, uint16_t other);
bool exclusion_forbids_node(const struct core *c, uint16_t group, unsigned int node);
bool exclusion_discourages_node(const struct core *c, uint16_t group, unsigned int node);
bool placement_group_lists_node(const struct core *c, uint16_t group, unsigned int node);
bool placement_is_eligible(const struct core *c, uint16_t group, unsigned int node);
/*
 * Returns whether the group must run next to a database standby (`standby_of`), and `node` does not
 * qualify for that (U34).
 */
bool placement_lacks_standby(const struct core *c, uint16_t group, unsigned int node);
/* Whether one of `nodes` is eligible for the group and meets its prerequisites. */
bool placement_any_eligible(const struct core *c, uint16_t group, node_mask nodes);
/*
 * Whether the members' reports can be trusted: each member has accepted this view and has the same
 * desired records as this node, and all its observed records have arrived (N3).
 */
bool placement_members_in_sync(struct core *c);
/* Whether a failed probe on some member would keep the group from starting again (G22b). */
bool placement_has_failed_probe(const struct core *c, uint16_t group);
bool placement_stop_failed_on(const struct core *c, uint16_t group, unsigned int node);
/* Whether the group could not run on `node`, or clients could not reach it there (G16). */
bool placement_has_unmet_prereq(const struct core *c, uint16_t group, unsigned int node);
/*
 * Whether `node` lacks the disk lock, which each member of an even-split view needs for its lease
 * (B10).
 */
bool placement_lacks_disk_lock(const struct core *c, unsigned int node);
/* Whether `node` has lost its lease, and must stop a group before it gets another (L8). */
bool placement_stops_delay_lease(const struct core *c, unsigned int node);
/*
 * Returns whether a member believes that the current incarnation of `node` is powered off. Such a
 * node must not be given groups, because they would be taken over without fencing as soon as the
 * node fell silent (X22).
 */
bool placement_is_recorded_off(const struct core *c, unsigned int node);
/* Whether a critical monitor or a location constraint bans the group from `node` (M8). */
bool placement_is_banned_by_monitor(const struct core *c, uint16_t group, unsigned int node);
/* Returns the nodes on which a disk of the group is in use outside the cluster (G30). */
node_mask placement_disk_in_use_nodes(const struct core *c, uint16_t group);
/*
 * Returns the nodes that are ineligible for the reason `block`, which is one of
 * GROUP_BLOCK_EXCLUDED, GROUP_BLOCK_MONITOR_ERROR, GROUP_BLOCK_UNCHECKED, GROUP_BLOCK_MISSING,
 * GROUP_BLOCK_DATA, GROUP_BLOCK_IN_USE and GROUP_BLOCK_STANDBY.
 */
node_mask placement_nodes_blocked_by(const struct core *c, uint16_t group, enum group_block block);
/*
 * Returns an absent node that may still run the group (Q6) or failed to stop it (Q4), or NODE_NONE.
 */
uint8_t placement_find_blocking_absentee(const struct core *c, uint16_t group,
					 node_mask unconfirmed);
bool placement_awaits_unresponsive(const struct core *c, uint16_t group);
/* Whether another failover would exceed the group's limit (G10). */
bool placement_at_failover_limit(const struct core *c, uint16_t group);

/* ---- agent/core/placement/leak.c: leaks of isolated resources (K23, Q7) ---- */
void leak_on_check_result(struct core *c, const struct core_event *event);
/* Returns the enum leak_kind that this node reports for the group. */
uint8_t leak_get_local(const struct core *c, uint16_t group);
/* The same, after dropping the findings about resources that have stopped. */
uint8_t leak_update_local(struct core *c, uint16_t group);
/* The caller gives the record its new `owner`, which may be NODE_NONE, and a new version. */
void leak_before_owner_change(struct core *c, uint16_t group, uint8_t owner);
/* `in_sync` is the result of placement_members_in_sync(). Returns true if a record has changed. */
bool leak_update_records(struct core *c, bool in_sync);
uint8_t leak_handle_clear_request(struct core *c, const struct request *r);

/* ---- agent/core/placement/colocation.c: colocated groups (G21) ---- */
void colocation_compute_sets(struct core *c);
bool colocation_in_same_set(const struct core *c, uint16_t group, uint16_t other);
/*
 * Returns whether the group has an owner and must move to another node as soon as the colocated
 * groups that depend on it have stopped.
 */
bool colocation_move_is_pending(const struct group_desired *record);
/*
 * Returns whether the group, and all groups with which it must be colocated, will stay on their
 * node.
 */
bool colocation_group_stays(const struct core *c, uint16_t group);
/*
 * Returns a group that is colocated with `group`, depends on it and must stop before it, or
 * UINT16_MAX.
 */
uint16_t colocation_follower_to_stop(const struct core *c, uint16_t group);
/*
 * Returns whether `node` could run all other groups of the colocation set of `group` that should be
 * online.
 */
bool colocation_set_fits_node(const struct core *c, uint16_t group, unsigned int node);
/*
 * Returns whether another group in the colocation set of `group` will stay on a node other than
 * `node`.
 */
bool colocation_set_stays_elsewhere(const struct core *c, uint16_t group, unsigned int node);

/* ---- agent/core/placement/ordering.c: start and stop ordering between groups (G13) ---- */
enum group_block ordering_start_block(const struct core *c, uint16_t group, uint16_t *ret_for);
/* Returns the nodes on which the group's start-ordering constraints allow it to run. */
node_mask ordering_allowed_nodes(const struct core *c, uint16_t group);
void ordering_track_start_wait(struct core *c, uint16_t group, uint16_t other);
void ordering_clear_start_wait(struct core *c, uint16_t group);
/*
 * Returns whether the owner must keep the group running for now, because other groups have to stop
 * first. Also tracks that wait.
 */
bool ordering_must_delay_stop(struct core *c, uint16_t group);
/* Returns the group that must stop first, or UINT16_MAX. */
uint16_t ordering_group_to_stop_first(const struct core *c, uint16_t group);
void ordering_clear_stop_wait(struct core *c, uint16_t group);

/*
 * Returns whether the groups with which `group` must be colocated run on a node other than `node`,
 * and `group` could join them there (G21).
 */
bool ordering_can_rejoin_leaders(const struct core *c, uint16_t group, uint8_t node);
/* Whether all members that host groups are leaving. */
bool ordering_all_hosts_leaving(const struct core *c);
/*
 * Returns whether the group is separated from the groups with which it must be colocated, and must
 * therefore move or stop (G21).
 */
bool ordering_colocation_violated(const struct core *c, uint16_t group);

/* ---- agent/core/placement/config_pause.c: groups that are paused for a configuration change (C7)
 * ---- */
/* Whether every member has staged the same configuration. */
bool config_pause_may_begin(const struct core *c);
/* Whether this node has yet to apply an agreed configuration that changes the group (C4b). */
bool config_pause_is_outdated(const struct core *c, uint16_t group);
/* Whether this node must stop the group to apply a change for which no client paused it (C2b). */
bool config_pause_stops_group_here(const struct core *c, uint16_t group);
/* Whether a change of the group is being committed or applied on this node (C4b). */
bool config_pause_holds_maintenance(const struct core *c, uint16_t group);
/*
 * Returns when the rollout of the agreed configuration ends or has ended. The rollout includes a
 * short time after a member has applied the configuration, in which that member reports any
 * unmanaged resources (G22).
 */
ha_time config_pause_rollout_end(const struct core *c);
bool config_pause_is_active(const struct core *c, uint16_t group);
/*
 * Starts a group or resources that were stopped for a restart, if no start has followed (G49).
 * Returns true if the record has changed.
 */
bool restart_complete_if_abandoned(struct core *c, uint16_t group);

/* ---- agent/core/placement/select_node.c: selecting the best node for a group ---- */
uint8_t placement_select_node(const struct core *c, uint16_t group);
/* Whether a start should wait, for a limited time, for the last primary's first report (U47). */
bool placement_awaits_last_primary(struct core *c, uint16_t group);
/* Whether the group, or a colocated group that should run, has priorities (M10). */
bool placement_uses_priorities(const struct core *c, uint16_t group);
/*
 * Returns a fully eligible node that precedes the owner in the group's list (G9) or, with
 * priorities, has a higher score (M10). Returns NODE_NONE if there is none.
 */
uint8_t placement_find_failback_node(const struct core *c, uint16_t group);
/*
 * Returns the best of `nodes` on which the group and its colocated groups could run, or NODE_NONE.
 */
uint8_t placement_select_among(const struct core *c, uint16_t group, node_mask nodes);
/*
 * Returns a node on which fewer of the group's placement-preference monitors fail than on node
 * `than` (M9), or NODE_NONE.
 */
uint8_t placement_find_preferred_node(const struct core *c, uint16_t group, uint8_t than);
/*
 * Returns why a group that should run and has no owner cannot be placed. Sets *ret_for to a group
 * that `group` waits for.
 */
enum group_block placement_blocking_reason(const struct core *c, uint16_t group, uint16_t *ret_for);

/* ---- agent/core/placement/retry.c: expiry of failures, and retries ---- */
/*
 * Forgets the group's old failures, and retries its start when the retry is due. `active` is the
 * set of nodes on which the group runs. Returns true if the group's record has changed.
 */
bool retry_update_group(struct core *c, uint16_t group, node_mask active);
/*
 * Returns the local time at which a group that is online on its owner has been so for `uptime_us`,
 * or HA_TIME_NEVER if the owner's clock is not known yet.
 */
ha_time retry_online_deadline(const struct core *c, uint16_t group, uint64_t uptime_us);

/* ---- agent/core/placement/auto_move.c: automatic moves of running groups ---- */
/* Moves the group to a node that its clients can reach, or that its monitors prefer (G16, M9). */
bool auto_move_to_better_node(struct core *c, uint16_t group);
/* `state` is this node's enum hardware_state. */
void auto_move_on_hardware_report(struct core *c, uint8_t state);
/* Moves the group back to a node that comes earlier in its node list (G9). */
bool auto_move_fail_back(struct core *c, uint16_t group);
/* Moves the group together with the groups with which it must be colocated (G21). */
bool auto_move_colocation_set(struct core *c, uint16_t group);

/* ---- agent/core/placement/scheduler.c: the coordinator's assignment of groups to nodes ---- */
void scheduler_place_groups(struct core *c);
/*
 * Unassigns or assigns one group without waiting for absent nodes or for the members' reports. This
 * is safe only on the copy of the core in predict.c. Returns true if a record has changed.
 */
bool scheduler_update_owner(struct core *c, uint16_t group);

/* ---- agent/core/placement/switchover.c: planned moves of replicated data (G80) ---- */
/* Whether the group has several nodes, and a volume, a database or a replicating clone. */
bool switchover_group_has_replicas(const struct core *c, uint16_t group);
/* Returns the members, other than the owner, on which all replicas of the group are in sync. */
node_mask switchover_in_sync_standbys(const struct core *c, uint16_t group);
/* Returns the set `successors` of struct core_group_info. */
node_mask switchover_successors_with_space(const struct core *c, uint16_t group);
/*
 * Returns the nodes that a database in strict mode depends on. Losing any one of these nodes would
 * block commits.
 */
node_mask switchover_needed_for_commits(const struct core *c, uint16_t group);
/* Returns the member that has the group's only in-sync volume replicas, unless it is the owner. */
node_mask switchover_last_replica(const struct core *c, uint16_t group);
/* Returns whether a planned action may move the group to at least one of `targets`. */
enum switchover_state switchover_check(const struct core *c, uint16_t group, node_mask targets);
/*
 * Runs the switchover check for each assigned group that would move together with `group`, and
 * returns the worst result (G21).
 */
enum switchover_state switchover_check_colocated(const struct core *c, uint16_t group,
						 node_mask targets);

/* ---- agent/core/placement/readiness.c: the gate for planned actions (G120) ---- */
void readiness_on_report(struct core *c, const struct core_event *event);
/* Covers the groups that would move with `group`. `target` may be NODE_NONE. */
struct hold readiness_find_hold(const struct core *c, uint16_t group, uint8_t target);

/* ---- agent/core/placement/owner_wait.c: groups whose owner has lost its lease ---- */
/* Begins or ends the wait for the other half after an outage. Call it before a proposal (L39). */
void owner_wait_track_stragglers(struct core *c);
/* Updates what this node's heartbeats say for L31, L32 and L35. */
void owner_wait_update_report(struct core *c);
/*
 * Whether enough members vouch that the group has not been taken from its owner (L31). Valid only
 * while the members are in sync, before the recommit of the group.
 */
bool owner_wait_is_vouched(const struct core *c, uint16_t group);
/* Whether an owner's lease must first reach the installed view, or end (L32). */
bool owner_wait_delays_recommit(const struct core *c);
/* Whether the group's owner has parked the group, or is absent and may have done so. */
bool owner_wait_applies(const struct core *c, uint16_t group);
/* If owner_wait_applies(), returns until when the group stays assigned to its owner (L34). */
ha_time owner_wait_deadline(struct core *c, uint16_t group);
/* Returns the absent owners that are not fenced yet, and sets a timer for the end of that (L34). */
node_mask owner_wait_spared_nodes(struct core *c);

#endif
