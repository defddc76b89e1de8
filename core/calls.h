/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_CALLS_H
#define HF_CORE_CALLS_H

/*
 * The core's internal functions: one header for each subsystem, and below them the functions that
 * belong to none. Source files include core/internal.h, which defines the types and includes this
 * header.
 *
 * The files are layered across subsystems. Each calls only files that precede it in this list:
 *
 *   core/say.c, core/alone.c, core/hold.c, core/votes.c, core/clique.c,
 *   core/known.c, core/connectivity.c, core/rows.c, core/regroup.c,
 *   core/copies.c, core/ratio.c, core/right.c, core/pledge.c, core/site.c,
 *   core/restore.c, core/proof.c, core/waive.c, core/able.c, core/team.c,
 *   core/wait.c, core/pause.c, core/choose.c, core/retry.c, core/ask.c,
 *   core/found.c, core/final.c, core/volume.c, core/group.c,
 *   core/storage.c, core/recover.c, core/lease.c, core/lull.c,
 *   core/kernel.c, core/detect.c, core/mode.c, core/forget.c, core/half.c,
 *   core/beats.c, core/disk.c, core/view.c, core/execute.c, core/rouse.c,
 *   core/fence.c, core/monitor.c, core/operate.c, core/request.c,
 *   core/move.c, core/place.c, core/persist.c, core/vector.c, core/send.c,
 *   core/core.c
 */
#include "core/internal.h"

#include "core/membership.h"
#include "core/quorum.h"
#include "core/placement.h"
#include "core/groups.h"
#include "core/fencing.h"
#include "core/replica.h"
#include "core/sites.h"

/* ---- say.c: acting and saying, and what is left to be done (enum todo, as bits) ---- */
void core_set_pending(struct core *c, unsigned int work);
void core_clear_pending(struct core *c, unsigned int work);
bool core_is_pending(const struct core *c, enum pending_work work);
struct core_action *core_emit_action(struct core *c, enum core_action_type type);
/* An event with these arguments, as the catalogue has them. The caller may fill in more. */
#define core_log(c, id, node, ...) core_log_event(c, id, node, (const uint64_t[4]){__VA_ARGS__})
#define core_log_group(c, id, group, node, ...) \
	core_log_group_event(c, id, group, node, (const uint64_t[4]){__VA_ARGS__})
/* The monitor is the first argument. */
#define core_log_monitor(c, id, ...) core_log(c, id, (c)->self, __VA_ARGS__)
struct event *core_log_event(struct core *c, enum event_id id, uint8_t node, const uint64_t arg[4]);
struct event *core_log_group_event(struct core *c, enum event_id id, uint16_t group, uint8_t node,
			     const uint64_t arg[4]);
void core_set_event_text(struct event *e, const char *text); /* what there is room for; NULL: none */
struct event *core_log_resource_event(struct core *c, enum event_id id, uint16_t index);
uint32_t core_next_operation_id(struct core *c);

/* ---- known.c: questions about any node, this one included ---- */
/* What we tell of our configuration, and whose head this is. */
void core_init_local_header(struct core *c);
/* The newest vector of `node` has accepted exactly the view that is installed here. */
bool node_has_accepted_view(const struct core *c, unsigned int node);
/* Rule C3: rows of this peer mean what ours mean. */
bool node_has_same_objects(const struct core *c, unsigned int node);
bool core_in_maintenance_mode(const struct core *c);
/* Rule K11: what is taken away now would wait for that member to say that it has stopped. */
bool core_has_unresponsive_member(const struct core *c);
/* This node is the coordinator, and may write rows now (N2, N3). */
bool core_may_write_records(const struct core *c);
bool node_has_failed_group(const struct core *c, uint16_t group, unsigned int node);
node_mask node_set_where_group_failed(const struct core *c, uint16_t group); /* members where it failed */
/* A start has failed there for good, and what was started stays as it is (rule G14). */
bool node_gave_up_group_start(const struct core *c, uint16_t group, unsigned int node);
/* `node` leaves in good order, by its own word or by its row (rules S3, O2). */
bool node_is_leaving(const struct core *c, unsigned int node);
bool node_has_reboot_lock(const struct core *c, unsigned int node);
bool node_has_critical_error(const struct core *c, unsigned int node);
bool node_has_monitor_error(const struct core *c, unsigned int node);
bool node_local_groups_offline(const struct core *c); /* every group here is OFFLINE */
bool node_local_holds_nothing(const struct core *c);      /* so is every resource, and there is no lease */
/* `node` has a new head; a restart, ours too, changes whom all others hear. */
void view_update_reachability(struct core *c, uint8_t node, bool restarted);
/* The members of the newest installed view that anybody tells. */
node_mask view_newest_members(const struct core *c);
uint64_t node_newest_known_incarnation(const struct core *c, unsigned int n);
uint64_t lease_expiry_wait_us(const struct core *c, uint64_t lease_us);
/* Newest epoch accepted here without `node`: no older lease of that node is prolonged (L8). */
uint64_t lease_exclusion_epoch(const struct core *c, unsigned int node);

/* ---- rows.c ---- */
int record_version_compare(const struct record_version *a, const struct record_version *b); /* -1, 0, 1 */
/* No view may be proposed with this epoch any more. */
void records_observe_epoch(struct core *c, uint64_t epoch);
void records_on_desired_change(struct core *c);
struct record_version records_next_version(struct core *c);
uint64_t records_newest_epoch(const struct core *c); /* the epoch of the newest one */
uint64_t records_desired_digest(const struct core *c);
/* Of the rows that this peer, or we, tell of its groups, resources and monitors. */
uint64_t records_observed_digest(const struct core *c, const struct peer *p);
bool records_peer_is_complete(struct core *c, unsigned int node);
/* Whether all rows that are known here are on the disk of every member (rule N4). */
enum durability { DURABLE_NOT_YET, DURABLE_EVERYWHERE, DURABLE_FAILED };
enum durability records_durability(const struct core *c);
/* The rows are on enough disks for every later view to know them (docs/volumes.md, U4a). */
bool records_survive_view_change(const struct core *c);

/* ---- restore.c: rows of a former run ---- */
void restore_initial_state(struct core *c, const struct durable_state *durable);
void restore_default_records(struct core *c);
/* Takes in what is newer of what another node has on the quorum disk (rule B12). */
void restore_merge_peer_state(struct core *c, const struct durable_state *durable);
/* By name; UINT16_MAX: none. */
uint16_t restore_find_group(const struct core_config *cfg, const char name[NAME_SIZE]);
uint16_t restore_find_monitor(const struct core_config *cfg, const char name[NAME_SIZE]);
uint16_t restore_find_volume(const struct core_config *cfg, const char name[NAME_SIZE],
			     uint32_t id);
/* Rule P5: the row of a volume that leaves the configuration, and may come back. */
void restore_archive_volume_record(struct core *c, const struct stored_volume_record *record);
void restore_unarchive_volume_record(struct core *c, uint16_t volume);

/* ---- operate.c: the cluster row, and commands about nodes and the whole cluster ---- */
void cluster_merge_peer_record(struct core *c, uint8_t node, const struct heartbeat_header *h);
void cluster_recommit_record(struct core *c);
uint8_t cluster_handle_node_start(struct core *c, const struct request *r);
uint8_t cluster_handle_node_stop(struct core *c, const struct request *r);
uint8_t cluster_handle_start_all(struct core *c, const struct request *r);
uint8_t cluster_handle_stop_all(struct core *c, const struct request *r);
uint8_t cluster_set_maintenance_mode(struct core *c, const struct request *r);
uint8_t cluster_set_timeout_ratio(struct core *c, const struct request *r);
uint8_t cluster_reset_timeout_ratio(struct core *c, const struct request *r);
uint8_t cluster_commit_config(struct core *c, const struct request *r);
bool cluster_request_is_applied(const struct core *c, const struct request *r);
void cluster_on_config_staged(struct core *c, const struct core_event *event);
void cluster_apply_agreed_config(struct core *c);

/* ---- request.c: admin commands ---- */
void request_submit(struct core *c, const struct core_event *event);
void request_fill_heartbeat(const struct core *c, struct heartbeat_header *h); /* in a heartbeat */
void request_process_pending(struct core *c);
ha_time request_next_deadline(const struct core *c);
/* The group and those of its team that have a node are sent to `target`. True if any is. */
bool request_set_group_target(struct core *c, uint16_t group, uint8_t target, uint8_t cause);

/* ---- persist.c: what goes to disk ---- */
void persist_start_write_if_needed(struct core *c);
void persist_on_write_done(struct core *c, uint64_t generation, int result);

/* ---- core.c ---- */
_must_check_ int core_config_validate(const struct core_config *cfg);

#endif
