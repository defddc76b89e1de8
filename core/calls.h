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
void todo(struct core *c, unsigned int what);
void todo_done(struct core *c, unsigned int what);
bool todo_is(const struct core *c, enum todo what);
struct core_action *core_act(struct core *c, enum core_action_type type);
/* An event with these arguments, as the catalogue has them. The caller may fill in more. */
#define core_say(c, id, node, ...) core_say_with(c, id, node, (const uint64_t[4]){__VA_ARGS__})
#define group_say(c, id, group, node, ...) \
	group_say_with(c, id, group, node, (const uint64_t[4]){__VA_ARGS__})
/* The monitor is the first argument. */
#define monitor_say(c, id, ...) core_say(c, id, (c)->self, __VA_ARGS__)
struct event *core_say_with(struct core *c, enum event_id id, uint8_t node, const uint64_t arg[4]);
struct event *group_say_with(struct core *c, enum event_id id, uint16_t group, uint8_t node,
			     const uint64_t arg[4]);
void core_say_text(struct event *e, const char *text); /* what there is room for; NULL: none */
struct event *resource_say(struct core *c, enum event_id id, uint16_t index);
uint32_t operation_next(struct core *c);

/* ---- known.c: questions about any node, this one included ---- */
/* What we tell of our configuration, and whose head this is. */
void core_identify(struct core *c);
/* The newest vector of `node` has accepted exactly the view that is installed here. */
bool core_settled(const struct core *c, unsigned int node);
/* Rule C3: rows of this peer mean what ours mean. */
bool core_same_objects(const struct core *c, unsigned int node);
bool core_suspended(const struct core *c);
/* Rule K11: what is taken away now would wait for that member to say that it has stopped. */
bool core_any_stalled(const struct core *c);
/* This node is the coordinator, and may write rows now (N2, N3). */
bool core_decides(const struct core *c);
bool place_failed(const struct core *c, uint16_t group, unsigned int node);
node_mask place_failed_on(const struct core *c, uint16_t group); /* members where it failed */
/* A start has failed there for good, and what was started stays as it is (rule G14). */
bool place_gave_up(const struct core *c, uint16_t group, unsigned int node);
/* `node` leaves in good order, by its own word or by its row (rules S3, O2). */
bool place_leaves(const struct core *c, unsigned int node);
bool place_has_permit(const struct core *c, unsigned int node);
bool monitor_critical_error(const struct core *c, unsigned int node);
bool monitor_any_error(const struct core *c, unsigned int node);
bool mode_holds_nothing(const struct core *c); /* every group here is OFFLINE */
bool mode_is_empty(const struct core *c);      /* so is every resource, and there is no lease */
/* `node` has a new head; a restart, ours too, changes whom all others hear. */
void view_heard(struct core *c, uint8_t node, bool restarted);
/* The members of the newest installed view that anybody tells. */
node_mask view_newest_members(const struct core *c);
uint64_t waive_newest_known(const struct core *c, unsigned int n);
uint64_t lease_clear_us(const struct core *c, uint64_t lease_us);
/* Newest epoch accepted here without `node`: no older lease of that node is prolonged (L8). */
uint64_t lease_excluded(const struct core *c, unsigned int node);

/* ---- rows.c ---- */
int version_compare(const struct version *a, const struct version *b); /* -1, 0, 1 */
/* No view may be proposed with this epoch any more. */
void epoch_heard(struct core *c, uint64_t epoch);
void intent_changed(struct core *c);
struct version intent_next_version(struct core *c);
uint64_t rows_newest(const struct core *c); /* the epoch of the newest one */
uint64_t intent_digest(const struct core *c);
/* Of the rows that this peer, or we, tell of its groups, resources and monitors. */
uint64_t actual_digest(const struct core *c, const struct peer *p);
bool peer_actual_complete(struct core *c, unsigned int node);
/* Whether all rows that are known here are on the disk of every member (rule N4). */
enum durability { DURABLE_NOT_YET, DURABLE_EVERYWHERE, DURABLE_FAILED };
enum durability rows_durability(const struct core *c);
/* The rows are on enough disks for every later view to know them (docs/volumes.md, U4a). */
bool rows_are_kept(const struct core *c);

/* ---- restore.c: rows of a former run ---- */
void restore_intents(struct core *c, const struct durable_state *durable);
void restore_defaults(struct core *c);
/* Takes in what is newer of what another node has on the quorum disk (rule B12). */
void restore_merge(struct core *c, const struct durable_state *durable);
/* By name; UINT16_MAX: none. */
uint16_t restore_find_group(const struct core_config *cfg, const char name[NAME_SIZE]);
uint16_t restore_find_monitor(const struct core_config *cfg, const char name[NAME_SIZE]);
uint16_t restore_find_volume(const struct core_config *cfg, const char name[NAME_SIZE],
			     uint32_t id);
/* Rule P5: the row of a volume that leaves the configuration, and may come back. */
void restore_put_away(struct core *c, const struct volume_row *row);
void restore_take_out(struct core *c, uint16_t volume);

/* ---- operate.c: the cluster row, and commands about nodes and the whole cluster ---- */
void operate_merge(struct core *c, uint8_t node, const struct vector_head *h);
void operate_reaffirm(struct core *c);
uint8_t operate_node_come(struct core *c, const struct request *r);
uint8_t operate_node_leave(struct core *c, const struct request *r);
uint8_t operate_cluster_come(struct core *c, const struct request *r);
uint8_t operate_cluster_leave(struct core *c, const struct request *r);
uint8_t operate_set_mode(struct core *c, const struct request *r);
uint8_t operate_set_ratio(struct core *c, const struct request *r);
uint8_t operate_reset_ratio(struct core *c, const struct request *r);
uint8_t operate_set_config(struct core *c, const struct request *r);
bool operate_written(const struct core *c, const struct request *r);
void operate_config_ready(struct core *c, const struct core_event *event);
void operate_config_step(struct core *c);

/* ---- request.c: admin commands ---- */
void request_enter(struct core *c, const struct core_event *event);
void request_tell(const struct core *c, struct vector_head *h); /* in a heartbeat */
void request_step(struct core *c);
ha_time request_deadline(const struct core *c);
/* The group and those of its team that have a node are sent to `target`. True if any is. */
bool command_set_target(struct core *c, uint16_t group, uint8_t target, uint8_t cause);

/* ---- persist.c: what goes to disk ---- */
void persist_step(struct core *c);
void persist_done(struct core *c, uint64_t generation, int result);

/* ---- core.c ---- */
_must_check_ int core_config_validate(const struct core_config *cfg);

#endif
