/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RECORD_CODEC_H
#define HF_RECORD_CODEC_H

/*
 * Serialization of desired-state records, shared by heartbeats (docs/design/wire.md), the state
 * file (docs/design/disk-formats.md) and traces. These functions define only the layout. The caller
 * checks value ranges, because it knows the number of nodes and resources.
 */

#include "include/cluster.h"
#include "lib/util/codec.h"

/* Flags that share a byte with the target state of a group or node. */
enum { RECORD_MAINTENANCE = 0x10, RECORD_STANDBY = 0x20, RECORD_RESTARTING = 0x40 };
/* In the same byte: a group's enum leak_kind, and whether the owner field has a former owner. */
enum { RECORD_LEAK_SHIFT = 2, RECORD_LEAK = 0x0c, RECORD_FORMER_OWNER = 0x80 };

static inline void codec_record_version(struct codec *c, struct record_version *v)
{
	codec_u64(c, &v->epoch);
	codec_u32(c, &v->counter);
}

static inline void codec_request_id(struct codec *c, struct request_id *id)
{
	codec_u64(c, &id->incarnation);
	codec_u32(c, &id->number);
	codec_u8(c, &id->node);
}

/*
 * Returns true if the record uses the fields for sites or membership changes, which the formats
 * without sites lack.
 */
static inline bool cluster_needs_site_format(const struct cluster_desired *record)
{
	return record->site || record->site_term || record->changes_members ||
	       record->changes_takeover;
}

/* Encodes or decodes the cluster record. `sites` selects the format that has the site fields. */
static inline void codec_cluster_record(struct codec *c, struct cluster_desired *record, bool sites)
{
	uint8_t modes = c->is_reader ? 0
				     : (uint8_t)(record->site << 4 | record->changes_members << 3 |
						 record->changes_takeover << 2 | record->mode);

	codec_record_version(c, &record->version);
	codec_request_id(c, &record->request);
	codec_u8(c, &modes);
	if (c->is_reader) {
		record->mode = modes & 3;
		record->changes_takeover = modes >> 2 & 1;
		record->changes_members = modes >> 3 & 1;
		record->site = modes >> 4;
	}
	codec_u16(c, &record->ratio);
	codec_u64(c, &record->config_generation);
	codec_u64(c, &record->config_hash);
	codec_validate(
		c, sites || !(record->site || record->changes_members || record->changes_takeover));
	if (sites)
		codec_u32(c, &record->site_term);
	else if (c->is_reader)
		record->site_term = 0;
}

/* Returns true if the record uses the fields of V10 and V17, which version 0.10.0 cannot read. */
static inline bool cluster_needs_voter_format(const struct cluster_desired *record)
{
	return cluster_has_reduced_voters(record) || record->may_lack_records;
}

#define CLUSTER_VOTERS_BYTES 9

/* Encodes or decodes these fields. A format has them only if they are `present` and in use. */
static inline void codec_cluster_voters(struct codec *c, struct cluster_desired *record,
					bool present)
{
	if (present) {
		uint8_t flags = c->is_reader ? 0
					     : (uint8_t)(record->may_lack_records |
							 record->start_needs_all << 1);

		codec_u32(c, &record->voters);
		codec_u32(c, &record->next_voters);
		codec_u8(c, &flags);
		if (c->is_reader) {
			record->may_lack_records = flags & 1;
			record->start_needs_all = flags & 2;
		}
		codec_validate(c, flags < 4 && cluster_needs_voter_format(record));
	} else if (c->is_reader) {
		record->voters = record->next_voters = 0;
		record->may_lack_records = record->start_needs_all = false;
	}
}

/* Returns the length of `stopped` in bytes, without trailing zeros. */
static inline uint8_t stopped_bitmap_length(const struct group_desired *record)
{
	uint64_t bits;
	size_t n = sizeof record->stopped;

	for (; n > 0; n -= sizeof bits) {
		memcpy(&bits, record->stopped + n - sizeof bits, sizeof bits);
		if (bits)
			break;
	}
	while (n > 0 && !record->stopped[n - 1])
		n--;
	return (uint8_t)n;
}

/*
 * Encodes or decodes the bitmap `stopped`. Trailing zero bytes are omitted, so that each state has
 * exactly one encoding. Returns the index of the highest set bit plus 1, or 0 if no bit is set.
 */
static inline unsigned int codec_stopped_bitmap(struct codec *c, struct group_desired *record)
{
	uint8_t n = c->is_reader ? 0 : stopped_bitmap_length(record);
	unsigned int last;

	codec_u8(c, &n);
	if (c->is_reader)
		memset(record->stopped, 0, sizeof record->stopped);
	codec_validate(c, n <= sizeof record->stopped);
	if (n == 0 || n > sizeof record->stopped)
		return 0;
	codec_bytes(c, record->stopped, n);
	last = record->stopped[n - 1];
	codec_validate(c, last > 0);
	return last ? 8U * n + 24U - (unsigned int)__builtin_clz(last) : 0;
}

/* The largest record just fits into a datagram, so `restarting` shares the space of `stopped`. */
static inline bool has_room_for_restart_marks(const struct group_desired *record)
{
	return stopped_bitmap_length(record) + sizeof record->restarting <= sizeof record->stopped;
}

/* Encodes or decodes `restarting`, which must be a non-empty subset of `stopped`. */
static inline void codec_restart_marks(struct codec *c, struct group_desired *record)
{
	codec_u64(c, &record->restarting);
	codec_validate(c, record->restarting && has_room_for_restart_marks(record));
	for (size_t i = 0; i < sizeof record->restarting; i++)
		codec_validate(c, !((uint8_t)(record->restarting >> 8 * i) & ~record->stopped[i]));
}

/* The record has no room for `leak_on`, which differs from the owner only if there is none. */
static inline void codec_group_owner(struct codec *c, struct group_desired *record, bool former)
{
	uint8_t node = c->is_reader ? 0 : former ? record_get_leak_node(record) : record->owner;

	codec_u8(c, &node);
	codec_validate(c, record->leak < LEAK_KIND_COUNT_ &&
				  (!former || (record->leak && node < NODES_MAX)));
	if (!c->is_reader)
		return;
	record->owner = former ? (uint8_t)NODE_NONE : node;
	record_set_leak_node(record, record->leak ? node : (uint8_t)NODE_NONE);
}

/*
 * Encodes or decodes a group's record. Returns the highest index in the bitmap of stopped resources
 * plus 1, or 0 if the bitmap is empty, so that the caller can check the range.
 */
static inline unsigned int codec_group_record(struct codec *c, struct group_desired *record)
{
	bool restarting = !c->is_reader && record->restarting && has_room_for_restart_marks(record);
	bool former = !c->is_reader && record->leak_on && record->owner == NODE_NONE;
	uint8_t target_state = c->is_reader
				       ? 0
				       : (uint8_t)(record->target_state | record->paused << 1 |
						   (record->maintenance ? RECORD_MAINTENANCE : 0) |
						   record->leak << RECORD_LEAK_SHIFT |
						   (former ? RECORD_FORMER_OWNER : 0) |
						   (restarting ? RECORD_RESTARTING : 0));
	unsigned int resources;

	codec_record_version(c, &record->version);
	codec_request_id(c, &record->request);
	codec_u8(c, &target_state);
	if (c->is_reader) {
		restarting = target_state & RECORD_RESTARTING;
		record->restarting = 0;
		record->maintenance = target_state & RECORD_MAINTENANCE;
		record->leak = (target_state & RECORD_LEAK) >> RECORD_LEAK_SHIFT;
		former = target_state & RECORD_FORMER_OWNER;
		target_state &= (uint8_t) ~(RECORD_MAINTENANCE | RECORD_RESTARTING | RECORD_LEAK |
					    RECORD_FORMER_OWNER);
		record->paused = target_state == (TARGET_ONLINE | 1 << 1);
		record->target_state = record->paused ? (uint8_t)TARGET_ONLINE : target_state;
	}
	codec_group_owner(c, record, former);
	codec_u8(c, &record->target);
	codec_u8(c, &record->cause);
	codec_u8(c, &record->attempt);
	codec_u8(c, &record->failovers);
	resources = codec_stopped_bitmap(c, record);
	if (restarting)
		codec_restart_marks(c, record);
	return resources;
}

static inline void codec_node_record(struct codec *c, struct node_desired *record)
{
	uint8_t state = c->is_reader ? 0
				     : (uint8_t)(record->target_state |
						 (record->standby ? RECORD_STANDBY : 0) |
						 (record->maintenance ? RECORD_MAINTENANCE : 0));

	codec_record_version(c, &record->version);
	codec_request_id(c, &record->request);
	codec_u64(c, &record->incarnation);
	codec_u8(c, &state);
	if (c->is_reader) {
		record->standby = state & RECORD_STANDBY;
		record->maintenance = state & RECORD_MAINTENANCE;
		record->target_state = state & (uint8_t) ~(RECORD_STANDBY | RECORD_MAINTENANCE);
	}
	codec_u8(c, &record->power);
}

static inline void codec_monitor_record(struct codec *c, struct monitor_desired *record)
{
	codec_record_version(c, &record->version);
	codec_request_id(c, &record->request);
	codec_u32(c, &record->suspended);
	codec_u32(c, &record->failing);
}

static inline void codec_volume_record(struct codec *c, struct volume_desired *record)
{
	codec_record_version(c, &record->version);
	codec_request_id(c, &record->request);
	codec_u32(c, &record->up_to_date);
	codec_u8(c, &record->last_owner);
	codec_u64(c, &record->report_seq);
	codec_u64(c, &record->lost_s);
	codec_bool(c, &record->force);
}

static inline void codec_log_position(struct codec *c, struct log_position *position)
{
	codec_u32(c, &position->timeline);
	codec_u64(c, &position->lsn);
}

/* The fields of a volume record that only a database uses. */
static inline void codec_database_record(struct codec *c, struct volume_desired *record)
{
	codec_u64(c, &record->history);
	codec_log_position(c, &record->acknowledged);
}

/* The fields of a volume record that only a DRBD volume uses. */
static inline void codec_replica_stamps(struct codec *c, struct volume_desired *record)
{
	codec_u64(c, &record->stamps[0]);
	codec_u64(c, &record->stamps[1]);
}

#endif
