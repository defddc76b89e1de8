/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_CALLS_H
#define HF_AGENT_CORE_CALLS_H

/*
 * The core's internal functions: one header for each subsystem, and below them the functions that
 * belong to none. Source files include agent/core/state.h, which defines the types and includes
 * this header.
 *
 * The files are layered across subsystems. Each calls only files that precede it in this list:
 *
 *   emit.c, quorum/arbiter.c, quorum/qdisk_lock.c, quorum/votes.c, membership/clique.c,
 *   node_query.c, membership/client_link.c, membership/connectivity.c, records.c,
 *   membership/member_change.c, replica/replica_set.c, membership/timeout_ratio.c,
 *   site/site_lease.c, site/site_peer_lease.c,
 *   site/site_role.c, restore.c, quorum/down_record.c, quorum/down_confirm.c, quorum/even_split.c,
 *   placement/eligibility.c, placement/colocation.c, placement/ordering.c,
 *   placement/config_pause.c, placement/select_node.c, placement/retry.c, quorum/arbiter_probe.c,
 *   quorum/voters.c, placement/owner_wait.c, placement/leak.c, group/parking.c, group/unmanaged.c,
 *   group/final_action.c, replica/replica_local.c, group/group.c, group/storage_loss.c,
 *   group/recovery.c, quorum/lease.c, replica/hung_disk.c, membership/offload.c,
 *   membership/bpf_probe.c, membership/failure_detector.c, membership/node_mode.c,
 *   membership/state_loss.c, quorum/qdisk_priority.c, quorum/forced_quorum.c, quorum/qdisk_slots.c,
 *   quorum/qdisk.c, membership/view.c, fence/fence_exec.c, fence/power_on.c, fence/fence_plan.c,
 *   group/monitor.c, request_cluster.c, request.c, placement/auto_move.c, placement/scheduler.c,
 *   persist.c, witness/witness_label.c, witness/witness_snapshot.c, witness/witness_peer.c,
 *   membership/heartbeat.c, membership/heartbeat_tx.c, invariants.c, core.c
 */
#include "agent/core/state.h"

#include "agent/core/membership.h"
#include "agent/core/quorum.h"
#include "agent/core/placement.h"
#include "agent/core/groups.h"
#include "agent/core/fencing.h"
#include "agent/core/replica.h"
#include "agent/core/sites.h"
#include "agent/core/witnesses.h"

/*
 * ---- agent/core/emit.c: emitting actions and events, and flagging pending work (bits of enum
 * pending_work) ----
 */
void core_set_pending(struct core *c, unsigned int work);
void core_clear_pending(struct core *c, unsigned int work);
bool core_is_pending(const struct core *c, unsigned int work);
/* Appends a zeroed action of this type to the current step's list, and returns it. */
struct core_action *core_emit_action(struct core *c, enum core_action_type type);
/*
 * Logs an event with up to four arguments, whose meaning depends on `id`. Returns the event, so
 * that the caller can set more fields.
 */
#define core_log(c, id, node, ...) core_log_event(c, id, node, (const uint64_t[4]){__VA_ARGS__})
#define core_log_group(c, id, group, node, ...) \
	core_log_group_event(c, id, group, node, (const uint64_t[4]){__VA_ARGS__})
/* Logs an event about a monitor of this node. The event's first argument is the monitor's index. */
#define core_log_monitor(c, id, ...) core_log(c, id, (c)->self, __VA_ARGS__)
struct event *core_log_event(struct core *c, enum event_id id, uint8_t node, const uint64_t arg[4]);
struct event *core_log_group_event(struct core *c, enum event_id id, uint16_t group, uint8_t node,
				   const uint64_t arg[4]);
/* Copies `text` into the event and truncates it to fit. `text` may be NULL. */
void core_set_event_text(struct event *e, const char *text);
struct event *core_log_resource_event(struct core *c, enum event_id id, uint16_t index);
uint32_t core_next_operation_id(struct core *c);

/* ---- agent/core/node_query.c: queries about any node, including this one ---- */
/* Writes this node's number and configuration hashes into its heartbeat header. */
void core_init_local_header(struct core *c);
/*
 * Returns whether the newest heartbeat of `node` shows that it has accepted exactly the view that
 * is installed on this node.
 */
bool node_has_accepted_view(const struct core *c, unsigned int node);
/*
 * Returns whether `node` numbers its groups, resources and monitors as this node does, so that the
 * indexes in its records refer to the same objects (C3).
 */
bool node_has_same_objects(const struct core *c, unsigned int node);
bool core_in_maintenance_mode(const struct core *c);
/* Whether maintenance mode was requested for the group or for one that is colocated with it. */
bool group_has_maintenance_flag(const struct core *c, uint16_t group);
/*
 * Whether automatic actions on the group are suspended, because the cluster, the group or the
 * group's owner is in maintenance mode (O1, O8).
 */
bool group_in_maintenance_mode(const struct core *c, uint16_t group);
/* Whether `node` owns a group that is in maintenance mode. */
bool node_owns_group_in_maintenance(const struct core *c, unsigned int node);
/* Whether the node gets no new groups because it is in standby or in maintenance mode. */
bool node_is_out_of_service(const struct core *c, unsigned int node);
/* Whether the node must give up its groups because it is leaving or in standby. */
bool node_is_draining(const struct core *c, unsigned int node);
/*
 * Returns whether any member's daemon is unresponsive. If so, a group that loses its owner cannot
 * start elsewhere until the unresponsive member reports the group as stopped (K11).
 */
bool core_has_unresponsive_member(const struct core *c);
/* Whether this node is the coordinator and may write records now (N2, N3). */
bool core_may_write_records(const struct core *c);
bool node_has_failed_group(const struct core *c, uint16_t group, unsigned int node);
/* Returns the members on which the group has failed in its current start attempt. */
node_mask node_set_where_group_failed(const struct core *c, uint16_t group);
/*
 * Returns whether a resource of the group has failed to start on `node` after all retries, and the
 * node leaves the group's other resources as they are (G14).
 */
bool node_gave_up_group_start(const struct core *c, uint16_t group, unsigned int node);
/* Returns a resource of the group that has failed on `node` and is not back, or UINT16_MAX. */
uint16_t node_find_failed_resource(const struct core *c, uint16_t group, unsigned int node);
/* Whether a service and all floating IPs run on `node` beside a failed resource (G20a). */
bool node_serves_group_partly(const struct core *c, uint16_t group, unsigned int node);
/*
 * Whether `node` is leaving gracefully, according to its own report or its desired record (S3, O2).
 */
bool node_is_leaving(const struct core *c, unsigned int node);
/* Returns the members other than `node` that are reachable and not leaving. */
node_mask node_set_staying_without(const struct core *c, unsigned int node);
bool node_has_reboot_lock(const struct core *c, unsigned int node);
bool node_has_critical_error(const struct core *c, unsigned int node);
bool node_has_monitor_error(const struct core *c, unsigned int node);
bool node_has_failed_system_disk(const struct core *c, unsigned int node);
bool node_local_groups_offline(const struct core *c);
/* Whether `node` reports a group that has neither stopped nor failed to stop. */
bool node_has_active_groups(const struct core *c,
			    unsigned int node); /* Whether every group is OFFLINE here. */
/* Whether `node` reports the group as OFFLINE, although it has only blocked the group (U15c). */
bool node_stops_released_group(const struct core *c, uint16_t group, unsigned int node);
/*
 * Returns whether every group and every resource is OFFLINE on this node, and the node has no
 * lease.
 */
bool node_local_holds_nothing(const struct core *c);
/*
 * Updates the matrix of which nodes reach each other after a new heartbeat header from `node`. If
 * any node has restarted, including this one, the rows of all nodes are recomputed.
 */
void view_update_reachability(struct core *c, uint8_t node, bool restarted);
/* Returns the members of the newest installed view that any node reports. */
node_mask view_newest_members(const struct core *c);
uint64_t node_newest_known_incarnation(const struct core *c, unsigned int n);
uint64_t lease_expiry_wait_us(const struct core *c, uint64_t lease_us);
/*
 * Returns the epoch of the newest view without `node` that this node has accepted. This node does
 * not extend a lease of `node` that dates from an older epoch (L8).
 */
uint64_t lease_exclusion_epoch(const struct core *c, unsigned int node);

/* ---- agent/core/records.c: record versions and digests ---- */
/* Returns -1, 0 or 1 if `a` is older than, equal to or newer than `b`. */
int record_version_compare(const struct record_version *a, const struct record_version *b);
/* Records that `epoch` is in use, so that no view is proposed with it. */
void records_observe_epoch(struct core *c, uint64_t epoch);
void records_on_desired_change(struct core *c);
/* Makes `label` stand for the records of this node, which is a witness (WT5). */
void records_set_label(struct core *c, const struct snapshot_label *label);
struct record_version records_next_version(struct core *c);
/* Returns the highest epoch among the versions of the group records and the cluster record. */
uint64_t records_newest_epoch(const struct core *c);
uint64_t records_desired_digest(const struct core *c);
/*
 * Returns a hash of the group, resource, monitor and volume states that `p` reports. `p` may be
 * this node's own entry.
 */
uint64_t records_observed_digest(const struct core *c, const struct peer *p);
bool records_peer_is_complete(struct core *c, unsigned int node);
/* Whether all records that this node knows are on the disk of every member (N4). */
enum durability { DURABLE_NOT_YET, DURABLE_EVERYWHERE, DURABLE_FAILED };
enum durability records_durability(const struct core *c);
/*
 * Returns whether enough members have written the desired-state records to disk that every later
 * view will know these records (docs/design/volumes.md, U4a).
 */
bool records_survive_view_change(const struct core *c);
/* Whether the disks of `nodes` would be enough for records_survive_view_change(). */
bool records_survive_on(const struct core *c, node_mask nodes);

/* ---- agent/core/restore.c: records from a previous run ---- */
void restore_initial_state(struct core *c, const struct durable_state *durable);
void restore_default_records(struct core *c);
/*
 * Merges the records that another node has stored on the quorum disk, where they are newer than
 * this node's (B12).
 */
void restore_merge_peer_state(struct core *c, const struct durable_state *durable);
/* Does the same, but leaves it to the caller to call records_on_desired_change(). */
void restore_merge_records(struct core *c, const struct durable_state *durable);
/* These return the index of the named object, or UINT16_MAX. */
uint16_t restore_find_group(const struct core_config *cfg, const char name[NAME_SIZE]);
uint16_t restore_find_monitor(const struct core_config *cfg, const char name[NAME_SIZE]);
uint16_t restore_find_volume(const struct core_config *cfg, const char name[NAME_SIZE],
			     uint32_t id);
/*
 * The first function keeps the record of a volume that was removed from the configuration. The
 * second restores that record if the volume is configured again (P5).
 */
void restore_archive_volume_record(struct core *c, const struct stored_volume_record *record);
void restore_unarchive_volume_record(struct core *c, uint16_t volume);
/* Returns the index of the node, or NODE_NONE. */
uint8_t restore_find_node(const struct core_config *cfg, const char name[NAME_SIZE]);

/* ---- agent/core/request_cluster.c: the cluster record, and requests about nodes and the whole
 * cluster ---- */
/* Merges the cluster record of `node`, whose timeout multiplier lasts for `ratio_left_us`. */
void cluster_merge_record(struct core *c, uint8_t node, const struct cluster_desired *record,
			  uint64_t ratio_left_us);
void cluster_recommit_record(struct core *c);
uint8_t cluster_handle_node_start(struct core *c, const struct request *r);
uint8_t cluster_handle_node_stop(struct core *c, const struct request *r);
/* These handlers begin or end standby (O7), and maintenance mode of a node or group (O8). */
uint8_t cluster_handle_standby(struct core *c, const struct request *r);
uint8_t cluster_handle_node_maintenance(struct core *c, const struct request *r);
uint8_t cluster_handle_group_maintenance(struct core *c, const struct request *r);
uint8_t cluster_handle_start_all(struct core *c, const struct request *r);
uint8_t cluster_handle_stop_all(struct core *c, const struct request *r);
uint8_t cluster_set_maintenance_mode(struct core *c, const struct request *r);
uint8_t cluster_set_timeout_ratio(struct core *c, const struct request *r);
uint8_t cluster_reset_timeout_ratio(struct core *c, const struct request *r);
uint8_t cluster_commit_config(struct core *c, const struct request *r);
bool cluster_request_is_applied(const struct core *c, const struct request *r);
void cluster_on_config_staged(struct core *c, const struct core_event *event);
void cluster_apply_agreed_config(struct core *c);
bool cluster_is_config_replaced(const struct core *c);
void cluster_release_reboot_locks(struct core *c);
void cluster_forget_replaced_config(struct core *c);

/* ---- agent/core/request.c: administrators' requests ---- */
void request_submit(struct core *c, const struct core_event *event);
/* Adds the pending request and the replies to a heartbeat header. */
void request_fill_heartbeat(const struct core *c, struct heartbeat_header *h);
void request_process_pending(struct core *c);
ha_time request_next_deadline(const struct core *c);
/*
 * Sets `target` as the next node of the group and of its colocated groups that have an owner.
 * Returns true if any record has changed.
 */
bool request_set_group_target(struct core *c, uint16_t group, uint8_t target, uint8_t cause);

/* ---- agent/core/persist.c: writing the durable state ---- */
void persist_start_write_if_needed(struct core *c);
void persist_on_write_done(struct core *c, uint64_t generation, int result);
void persist_on_system_disk_report(struct core *c, const struct core_event *event);

/* ---- agent/core/core.c: life cycle ---- */
_must_check_ int core_config_validate(const struct core_config *cfg);

/* ---- agent/core/reconfigure.c ---- */
/*
 * Maps each index in the new configuration to the index in the old one, or to UINT16_MAX for a new
 * object.
 */
struct index_map {
	uint16_t group[GROUPS_MAX], resource[RESOURCES_MAX], monitor[MONITORS_MAX],
		volume[VOLUMES_MAX];
};
void index_map_build(const struct core_config *old, const struct core_config *cfg,
		     struct index_map *map);
void remap_array(void *to, const void *from, size_t size, const uint16_t *map, uint16_t n);

/* ---- agent/core/invariants.c ---- */
/* Gives up the lease if this node might serve a group without the right to do so. */
void invariants_enforce_ownership(struct core *c);
/* Logs the first violation of any other invariant. Call this at the end of a step. */
void invariants_check(struct core *c);

#endif
