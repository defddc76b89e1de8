/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_WITNESSES_H
#define HF_AGENT_CORE_WITNESSES_H

/*
 * Internal functions for the witness without the cluster key (docs/design/witness.md). They do
 * nothing in a cluster that has no such witness.
 */

/* ---- agent/core/witness/witness_held.c: what a data node knows about the snapshot ---- */
/* Whether this incarnation of this node has offered the snapshot `id`. */
bool snapshot_is_of_this_run(const struct core *c, const struct snapshot_id *id);
/* Whether the witness has taken an offer that this node has made since it last read a snapshot. */
bool snapshot_is_local_offer(const struct core *c);
/* Whether this node has fetched the snapshot that the witness names. */
bool snapshot_was_read(const struct core *c);
/* Whether this node has the records of the snapshot that the witness names (WT6). */
bool snapshot_is_merged(const struct core *c);
/* Whether the witness names a snapshot whose seal this node has found invalid (WT9). */
bool snapshot_is_unreadable(const struct core *c);

/* ---- agent/core/witness/witness_snapshot.c: a data node reads and replaces the snapshot ---- */
/* Makes this node fetch the snapshot again. */
void snapshot_forget(struct core *c);
void snapshot_on_fetched(struct core *c, const struct core_event *event);
void snapshot_on_keys_changed(struct core *c);
/* Emits a fetch or an offer if one is due. Call it after the last pass of a step. */
void snapshot_exchange_if_due(struct core *c);
ha_time snapshot_next_deadline(const struct core *c);

/* ---- agent/core/witness/witness_peer.c: what a data node believes a witness ---- */
/*
 * Builds in *ret the header that takes the place of `claimed`, which the witness has sent (WT10).
 * Returns false if the heartbeat must be ignored.
 */
bool witness_filter_header(struct core *c, const struct heartbeat_header *claimed,
			   struct heartbeat_header *ret);
/* Supplies the observed state of the witness `node`, which runs nothing and has no replica. */
void witness_fill_observed(struct core *c, uint8_t node);
void witness_on_new_incarnation(struct core *c, uint8_t node);
/* Call it for each verified heartbeat of the witness, in place of merging its records. */
void witness_on_heartbeat(struct core *c, uint8_t node);
/* Decides whether the data nodes continue without the witness (WT9, WT11, WT13). */
void witness_update_exclusion(struct core *c);
ha_time witness_next_deadline(const struct core *c);
void witness_after_reconfigure(struct core *c);

/* ---- agent/core/witness/witness_label.c: the snapshot on the witness itself ---- */
/* Adopts the label's cluster record, and saves new stamps and WAL positions in time. */
void label_update(struct core *c);
ha_time label_next_deadline(const struct core *c);

#endif
