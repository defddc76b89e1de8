/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_GROUPS_H
#define HF_CORE_GROUPS_H

/* Groups, resources and monitors on the local node, and their recovery. */

#include "core/internal.h"

/* ---- found.c: what runs here although no agent has started it (rule G22) ---- */
void unmanaged_on_probe_result(struct core *c, const struct core_event *event);
/* Of the group, as this node tells it: enum found_state. */
uint8_t unmanaged_group_state(const struct core *c, uint16_t group);
bool unmanaged_disk_in_use(const struct core *c, uint16_t group); /* here, by others (rule G30) */
/* This resource was found, and is to be stopped. */
bool unmanaged_is_misplaced(const struct core *c, uint16_t index);
/* A resource of the group is astray, or still looked for: the group does not start here yet. */
bool unmanaged_blocks_start(const struct core *c, uint16_t group);

/* ---- final.c: takes a final action, with its event. `alone`: also if no other node is healthy;
 * else false (F2). Of those that end no service there is only the event: see group_final(). */
bool final_action_execute(struct core *c, enum final_action action, bool even_if_last,
		const struct final_origin *origin);
/* Does `action` to this machine, at once. The driver says what became of it. */
void final_action_emit_power(struct core *c, enum final_action action, const struct final_origin *origin);
/* Rule W5, before a lease ends: on_quorum_loss, if it was valid and this node does not leave. */
void final_action_on_quorum_loss(struct core *c);

/* ---- group.c: this node's groups and their resources ---- */
void group_init_all(struct core *c, const bool *orphans);
void group_reconcile_all(struct core *c);
void group_on_resource_done(struct core *c, const struct core_event *event);
void group_on_resource_lost(struct core *c, const struct core_event *event);
void group_time_out_operations(struct core *c);
/* The group failed here: all of it is stopped, and the coordinator places it elsewhere (G6).
 * `resource`: which one; UINT16_MAX. `cause`: FAILURE or MONITOR. */
void group_fail_locally(struct core *c, uint16_t group, uint16_t resource, enum placement_cause cause);
/* final_take(), also of the actions that stop a group or a resource. */
bool group_take_final_action(struct core *c, enum final_action action, bool alone,
		 const struct final_origin *origin);
/* Restarted in place (rule M2): `resource` and what depends on it; UINT16_MAX: all of the group. */
void group_restart_in_place(struct core *c, uint16_t group, uint16_t resource);
/* A resource of the group is being started or stopped. */
bool group_has_pending_operation(const struct core *c, uint16_t group);
/* Rule G16, of this node. */
void group_on_prereq_change(struct core *c, const struct core_event *event);

/* ---- storage.c: an owner without a path to its disk (rules E21 to E23) ---- */
void storage_loss_on_report(struct core *c, const struct core_event *event);
void storage_loss_update_groups(struct core *c);

/* ---- recover.c: what follows a monitor's error ---- */
void recovery_process_errors(struct core *c);
/* The monitor does not check for a while, since its target is being recovered (rules M1, M3). */
bool recovery_pauses_monitor(const struct core *c, uint16_t monitor);
void recovery_on_hook_done(struct core *c, const struct core_event *event);

/* ---- monitor.c ---- */
void monitor_update_all(struct core *c);
void monitor_on_check_result(struct core *c, const struct core_event *event);
uint8_t monitor_handle_request(struct core *c, const struct request *r);
bool monitor_request_is_applied(const struct core *c, const struct request *r);
bool monitor_merge_peer_records(struct core *c, const struct heartbeat *v);
void monitor_recommit_records(struct core *c);

#endif
