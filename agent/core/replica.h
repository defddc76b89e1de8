/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_REPLICA_H
#define HF_AGENT_CORE_REPLICA_H

/* The replicas of volumes. */

#include "agent/core/state.h"

/* ---- agent/core/replica/replica_set.c: which replicas of a volume have the current data ---- */
/* Whether the volume stands for a promotable clone, whose replicas are its instances. */
bool replicas_is_clone(const struct core *c, unsigned int volume);
/* Whether `v` is a volume of the group, and neither a database nor a clone. */
bool replicas_is_drbd_volume_of(const struct core *c, unsigned int v, uint16_t group);
/* Returns a volume of the group that is promoted here and whose disk hangs, or n_volumes. */
unsigned int replicas_find_hung_volume(const struct core *c, uint16_t group);
bool replicas_disk_hangs(const struct core *c, uint16_t group);
/* Whether the record is from this view and names this node as the volume's last owner. */
bool replicas_is_assigned_locally(const struct core *c, unsigned int volume);
/* Whether the record is assigned locally, and contains this node's newest report (U4). */
bool replicas_record_matches_report(const struct core *c, unsigned int volume);
/*
 * Returns whether a replica in this state is neither outdated nor partly written, according to its
 * own metadata.
 */
bool replica_is_consistent(uint8_t state);
/*
 * Whether the replica on `node` is consistent, or an administrator has allowed its use anyway
 * (U12).
 */
bool replicas_usable_on(const struct core *c, unsigned int volume, unsigned int node);
/*
 * Whether `node`, or at least one of `nodes`, has up-to-date replicas of all volumes of the group
 * (U5).
 */
bool replicas_up_to_date_on(const struct core *c, uint16_t group, unsigned int node);
bool replicas_up_to_date_on_any(const struct core *c, uint16_t group, node_mask nodes);
/* Whether a volume of the group is neither up to date nor already promoted on `node`. */
bool replicas_unavailable_on(const struct core *c, uint16_t group, unsigned int node);
/* Whether `node` has not yet reported a replica that the group needs, or is still creating it. */
bool replicas_unreported_on(const struct core *c, uint16_t group, unsigned int node);
/*
 * Returns whether another site may be using a volume of the group. In that case, only the group's
 * volume resources run on this site (Y5).
 */
bool replicas_used_by_other_site(const struct core *c, uint16_t group);
/* Whether a volume of the group is replicated to another site. */
bool replicas_span_sites(const struct core *c, uint16_t group);
/* Whether this resource promotes a volume. */
bool replicas_resource_is_volume(const struct core *c, uint16_t resource);
/* What the installed view says about the replicas that a group has promoted on this node. */
enum replicas_assignment {
	REPLICAS_ASSIGNED,    /* Each record of this view names this node as the last owner. */
	REPLICAS_UNCONFIRMED, /* A record of this view has not arrived yet. */
	REPLICAS_LOST,	      /* A record names another node, or may be stale (U11a). */
};
enum replicas_assignment replicas_check_assignment(const struct core *c, uint16_t group);
/* Whether the writes to a replica of the group are suspended on this node (U2). */
bool replicas_writes_are_suspended(const struct core *c, uint16_t group);
/* Whether a member uses the volume, or may be using it. */
bool replicas_volume_in_use(const struct core *c, unsigned int volume);
/*
 * Converts the volume event `e` into the equivalent database event if the volume that it names in
 * arg[0] is a database. Returns `e`.
 */
struct event *replicas_adapt_database_event(const struct core *c, struct event *e);
/*
 * Marks all volume records as possibly stale, because this node may have lost newer versions of
 * them (U11).
 */
void replicas_mark_records_stale(struct core *c);
/* Builds the stored form of the volume's record. Returns false if there is nothing to store. */
bool replicas_export_record(const struct core *c, unsigned int volume,
			    struct stored_volume_record *ret);
/*
 * Clears the "possibly stale" mark of each volume record that this node has since learned from its
 * peers. Called in every step of the core.
 */
void replicas_update_staleness(struct core *c);
/* Returns whether this node's record of the volume may be stale, as an enum record_staleness. */
uint8_t replicas_local_staleness(const struct core *c, unsigned int volume);
/* Returns whether all volume records were written in the epoch of the installed view. */
bool replicas_records_are_current(const struct core *c);
/* Returns whether the volume's record may have a newer version that no member knows (U11). */
bool replicas_record_maybe_stale(const struct core *c, unsigned int volume);
/*
 * Whether the local record shows that the volume was never assigned, and that no administrator has
 * chosen a replica.
 */
bool replicas_never_assigned(const struct core *c, unsigned int volume);
/*
 * On the coordinator: rewrites the volume records in this epoch and applies the owners' reports.
 * Returns true if a record has changed.
 */
bool replicas_update_records(struct core *c);
/* Assigns the group's volumes to its new owner `node`, except for volumes whose records may be
 * stale. */
void replicas_assign_to_node(struct core *c, uint16_t group, uint8_t node);
/* Overwrites the volume's record, except for the remembered stamps, which never go back (U18a). */
void replicas_replace_record(struct core *c, unsigned int volume,
			     const struct volume_desired *record);
uint8_t replicas_handle_promote_request(struct core *c, const struct request *r);
/*
 * Returns whether the volume's record was already written for this request, which must not be
 * executed twice (N4).
 */
bool replicas_request_is_applied(const struct core *c, const struct request *r);

/* ---- agent/core/replica/replica_local.c: this node's replicas ---- */
void replica_on_drbd_report(struct core *c, const struct core_event *event);
void replica_update_all_local(struct core *c);
/*
 * Returns whether resource `index` may start now. The result is always true for a resource that
 * promotes no volume. If the volume is not ready for promotion, begins to prepare it and returns
 * false (U6).
 */
bool replica_prepare_promotion(struct core *c, uint16_t index);
/* Sets `standalone` and `force` in the action that starts a volume's resource. */
void replica_set_promotion_flags(const struct core *c, uint16_t index, struct core_action *start);

/* ---- agent/core/replica/clone_record.c: the record of a promotable clone (G71 to G78) ---- */
/* Returns the in-sync set that this node reports as the primary, or 0 if it reports none. */
node_mask clone_record_compute_in_sync(struct core *c, unsigned int volume);
/*
 * Applies the positions that holdfast-ocf has reported, and discards its report. Returns true if
 * this node's observed state has changed.
 */
bool clone_record_update_local(struct core *c, unsigned int volume);
bool clone_record_allows_promotion(const struct core *c, unsigned int volume);

/* ---- agent/core/replica/stamp.c: detecting a DRBD replica that was rolled back (U18) ---- */
/* Raises the remembered stamps to those of `record`, whatever its version. */
void stamp_merge_record(struct core *c, unsigned int volume, const struct volume_desired *record);
/* Notes that a heartbeat of `node` has carried `record`. */
void stamp_on_peer_record(struct core *c, unsigned int volume, unsigned int node,
			  const struct volume_desired *record);
/* Notes that the snapshot of node `witness` has been merged (WT6). */
void stamp_on_witness_snapshot(struct core *c, unsigned int witness);
/* Whether the stamps that `node` remembers have arrived for all local replicas (U18b). */
bool stamp_has_heard_node(const struct core *c, unsigned int node);
/* Whether the local replica's stamp is lower than the remembered one. False for a database. */
bool stamp_is_behind(const struct core *c, unsigned int volume);
/* Whether the local replica's stamp is not behind the one that any member remembers. */
bool stamp_is_verified(const struct core *c, unsigned int volume);
/* Returns the reported enum replica_state of the local replica, or REPLICA_ROLLED_BACK. */
uint8_t stamp_adjust_replica_state(const struct core *c, unsigned int volume);
/* Publishes the local replica's stamp, and logs a rollback that is not yet published. */
void stamp_update_local(struct core *c, unsigned int volume);
/* Sets `stamp_action` and `required_stamp`. `durable`: the records are safely stored (U4a). */
void stamp_fill_directive(const struct core *c, unsigned int volume, bool durable,
			  struct replica_directive *directive);
/*
 * Makes the peer of the replica on `chosen` count as rolled back, so that it needs a full resync.
 * DRBD's bitmap does not cover the differences to a replica that was rolled back (U18d).
 */
void stamp_invalidate_other_replica(struct core *c, unsigned int volume, unsigned int chosen);

/* ---- agent/core/replica/database.c: the WAL positions of a database's replicas ---- */
/*
 * Stores the peer's `record` if `newer` is true. In either case, keeps the higher of the two
 * acknowledged WAL positions, and the higher stamps.
 */
void database_merge_record(struct core *c, unsigned int volume, const struct volume_desired *record,
			   bool newer);
/* Raises the record's acknowledged position. Returns false if it was at least that high. */
bool database_raise_acknowledged(struct core *c, unsigned int volume, struct log_position position);
/*
 * Schedules a write of the state file if an acknowledged WAL position or a stamp has advanced. Such
 * writes happen at most once a second.
 */
void database_store_positions(struct core *c);
/*
 * Returns whether the WAL positions known so far rule out promoting the replica on `node`. Always
 * false for a DRBD volume.
 */
bool database_rules_out_node(const struct core *c, unsigned int volume, unsigned int node);
/* Returns whether the local replica is known to have every acknowledged commit (U29). */
bool database_may_promote(struct core *c, unsigned int volume);
/*
 * Returns a mask with the one node from which the local replica may stream WAL, or 0 if there is
 * none (U28).
 */
node_mask database_primary_to_follow(const struct core *c, unsigned int volume);
/* Publishes the state of the local replica. Returns true if it has changed. */
bool database_update_local(struct core *c, unsigned int volume);
/* Returns which of the `available` nodes may run a group that has `standby_of` set (U34). */
node_mask database_nodes_for_readers(const struct core *c, uint16_t group, node_mask available);
/* These return the sets of the same names in struct core_volume_info. */
node_mask database_out_of_service_nodes(const struct core *c, unsigned int volume);
node_mask database_reserve_standbys(const struct core *c, unsigned int volume);
/* Returns the standbys that lack a failover slot of a database in the group (U43). */
node_mask database_standbys_without_slots(const struct core *c, uint16_t group);

/*
 * Returns whether this record only stands in for one that is lost or in doubt. That is recognizable
 * because no coordinator uses epoch 0. `holdfast restore` writes one to say that the volume has
 * been used (BK8), and a node stores one to keep the stamps (U18a). It counts as possibly stale
 * even after it has been written to disk.
 */
static inline bool replicas_record_is_placeholder(const struct volume_desired *record)
{
	return !record->version.epoch && record->report_seq;
}

/* ---- agent/core/replica/hung_disk.c: an owner whose disk hangs (U15b, U15c) ---- */
void hung_disk_update_groups(struct core *c);

#endif
