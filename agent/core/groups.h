/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_GROUPS_H
#define HF_AGENT_CORE_GROUPS_H

/* Groups, resources and monitors on the local node, and their recovery. */

#include "agent/core/state.h"

/* ---- agent/core/group/unmanaged.c: resources that run here although no daemon started them (G22)
 * ---- */
void unmanaged_on_probe_result(struct core *c, const struct core_event *event);
/* Sets `marked` for all direct and indirect dependencies of the group's marked resources. */
void group_mark_dependencies(const struct core *c, const struct group *g, bool *marked);
/* Whether the service depends on storage, all of which is known to be inactive here (G37b). */
bool unmanaged_lacks_storage(const struct core *c, uint16_t index);
/* Leaves a resource unknown whose precautionary stop has failed, and schedules a retry (G37b). */
void unmanaged_on_stop_failed(struct core *c, uint16_t index);
/* Rechecks the group's resources on this node when maintenance mode ends (G37). */
void unmanaged_track_maintenance(struct core *c, uint16_t group);
/* Returns the enum unmanaged_state that this node reports for the group. */
uint8_t unmanaged_group_state(const struct core *c, uint16_t group);
/*
 * Returns whether a disk of the group is in use on this node by something that the cluster does not
 * manage (G30).
 */
bool unmanaged_disk_in_use(const struct core *c, uint16_t group);
/* Whether the resource was found running here and must be stopped. */
bool unmanaged_is_misplaced(const struct core *c, uint16_t index);
/*
 * Returns whether the group may not start on this node yet, because one of its resources was found
 * running and must be stopped, or is still being checked.
 */
bool unmanaged_blocks_start(const struct core *c, uint16_t group);

/*
 * ---- agent/core/group/final_action.c: final actions ----
 *
 * Takes a final action and logs it. If no other node is healthy, an action that ends the node's
 * service is suppressed and false is returned (F2). `even_if_last` disables the suppression. Other
 * actions are only logged here; see group_take_final_action().
 */
bool final_action_execute(struct core *c, enum final_action action, bool even_if_last,
			  const struct final_origin *origin);
/*
 * Emits the core action that applies the final action `action`, such as a reboot, to this machine
 * immediately. The daemon logs the outcome.
 */
void final_action_emit_power(struct core *c, enum final_action action,
			     const struct final_origin *origin);
/*
 * Takes the `on_quorum_loss` action if the lease was valid and this node is not leaving (W5). Call
 * this before the lease is ended.
 */
void final_action_on_quorum_loss(struct core *c);

/* ---- agent/core/group/restart_limit.c: one limit for the restarts of a group (G18a) ---- */
/* Returns how many restarts count towards the limit now. */
uint8_t restart_limit_used(const struct core *c, uint16_t group);
/* Counts a restart. Returns false if the group has no limit of its own, or has reached it. */
bool restart_limit_take(struct core *c, uint16_t group);
/* Like restart_limit_take(), for a resource that has exited. It must no longer be ONLINE. */
bool restart_limit_take_for_exit(struct core *c, uint16_t resource);

/* ---- agent/core/group/parking.c: groups that outlast the lease (L30, L33) ---- */
/* Whether the configuration lets an instance of the group outlast a lease, parked or stopping. */
bool parking_may_outlast_lease(const struct core *c, uint16_t group);
/* Parks the groups that qualify. Call this before the lease is ended. */
void parking_on_lease_end(struct core *c);
/* Returns why the group may not be parked any longer, or PARK_END_NONE. */
enum park_end parking_reason_to_stop(const struct core *c, uint16_t group);
/* Call this whenever the group's state or its record may have changed (L36). */
void parking_track_stop(struct core *c, uint16_t group);
/* Whether the record still assigns an instance whose stop has outlasted a lease (L36). */
bool parking_awaits_new_assignment(const struct core *c, uint16_t group);
/* Whether every local group is OFFLINE, or confirmed by the installed view (L33, L36). */
bool parking_allows_new_lease(const struct core *c);
void parking_on_lease_start(struct core *c);
/* Whether nothing of a group with a volume can serve on this node without a lease (K18, U10). */
bool parking_is_blocked_without_lease(const struct core *c, uint16_t group);
/* Whether each group is OFFLINE, is parked, or was parked and stops behind the filter (W2). */
bool parking_all_offline_or_contained(const struct core *c);
/* Whether that is false only because a parked group's disk has not answered yet (L43). */
bool parking_awaits_reservation(const struct core *c);
/* Returns the flag `holds_nothing` of this node's heartbeats (Q5, L39). */
bool parking_reports_holding_nothing(const struct core *c);
/* Returns the enum group_state that this node's heartbeats report for the group (L36, U15c). */
uint8_t parking_reported_state(const struct core *c, uint16_t group);

/* ---- agent/core/group/reservation.c: the shared disks of a parked group (L43) ---- */
/* Forgets all readings. Call this when the group is parked. */
void reservation_reset(struct core *c, uint16_t group);
/* Returns why the group's reserved disks rule out parking, or PARK_END_NONE. */
enum park_end reservation_reason_to_stop(const struct core *c, uint16_t group);
/* These two are for a parked group. */
void reservation_send_readings(struct core *c, uint16_t group);
ha_time reservation_next_deadline(const struct core *c, uint16_t group);
/* Records the answer to a reading. Returns false if no parked group is waiting for it. */
bool reservation_accept_reading(struct core *c, const struct core_event *event);
/* Whether the latest readings show that no other node has taken the group's disks (L44). */
bool reservation_rules_out_successor(const struct core *c, uint16_t group);
/* Whether the group uses no reserved disk, or is parked and has recent good readings of all. */
bool reservation_contains_group(const struct core *c, uint16_t group);
/* Like reservation_contains_group(), but the readings were sent in the installed view. */
bool reservation_allows_resuming(const struct core *c, uint16_t group);

/* ---- agent/core/group/group.c: this node's groups and their resources ---- */
void group_init_all(struct core *c, const bool *orphans);
void group_reconcile_all(struct core *c);
void group_on_resource_done(struct core *c, const struct core_event *event);
void group_on_resource_lost(struct core *c, const struct core_event *event);
void group_on_upgrade(struct core *c, const struct core_event *event);
void group_time_out_operations(struct core *c);
void group_on_reservation_reading(struct core *c, const struct core_event *event);
/*
 * Marks the group as failed here. All its resources are stopped, and the coordinator places the
 * group elsewhere (G6). `resource` is the resource that failed, or UINT16_MAX. `cause` is
 * CAUSE_FAILURE or CAUSE_MONITOR.
 */
void group_fail_locally(struct core *c, uint16_t group, uint16_t resource,
			enum placement_cause cause);
/*
 * Takes a final recovery action like final_action_execute(), but also carries out the actions that
 * stop a group or a resource.
 */
bool group_take_final_action(struct core *c, enum final_action action, bool alone,
			     const struct final_origin *origin);
/*
 * Restarts `resource` and its dependents in place, or the whole group if `resource` is UINT16_MAX
 * (M2).
 */
void group_restart_in_place(struct core *c, uint16_t group, uint16_t resource);
/* Whether a resource of the group is being started or stopped. */
bool group_has_pending_operation(const struct core *c, uint16_t group);
/* Records a change in the group's prerequisites on this node (G16). */
void group_on_prereq_change(struct core *c, const struct core_event *event);

/* ---- agent/core/group/storage_loss.c: an owner without a path to its disk (E21 to E23) ---- */
void storage_loss_on_report(struct core *c, const struct core_event *event);
void storage_loss_update_groups(struct core *c);

/* ---- agent/core/group/recovery.c: recovery after a monitor's error ---- */
void recovery_process_errors(struct core *c);
/* Whether the monitor is paused because its target is being recovered (M1, M3). */
bool recovery_pauses_monitor(const struct core *c, uint16_t monitor);
void recovery_on_hook_done(struct core *c, const struct core_event *event);

/* ---- agent/core/group/monitor.c: monitors ---- */
void monitor_update_all(struct core *c);
void monitor_on_check_result(struct core *c, const struct core_event *event);
uint8_t monitor_handle_request(struct core *c, const struct request *r);
bool monitor_request_is_applied(const struct core *c, const struct request *r);
bool monitor_merge_peer_records(struct core *c, const struct heartbeat *v);
void monitor_recommit_records(struct core *c);

#endif
