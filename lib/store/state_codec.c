/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Encodes and decodes the node's durable state and the slots of the state file. These functions
 * perform no I/O.
 */
#include "lib/store/internal.h"

#include "include/record_codec.h"

#include <errno.h>
#include <string.h>

/* Sizes of the parts of the payload (docs/design/disk-formats.md). */

#define HEADER_BYTES   96
#define GROUP_BYTES    (NAME_SIZE + 12 + 13 + 7)
#define NODE_BYTES     (NAME_SIZE + 12 + 13 + 10)
#define RESOURCE_BYTES (NAME_SIZE + 2)
#define MONITOR_BYTES  (NAME_SIZE + 12 + 13 + 8)
#define VOLUME_BYTES   (NAME_SIZE + 4 + 12 + 13 + 22 + 20)

/* This timeline marks the database fields of a volume record as holding stamps. */
#define TIMELINE_OF_STAMPS UINT32_MAX

_Static_assert(HEADER_BYTES + CLUSTER_VOTERS_BYTES +
			       GROUPS_MAX * (GROUP_BYTES + RESOURCES_MAX / 8) +
			       NODES_MAX * NODE_BYTES + RESOURCES_MAX * RESOURCE_BYTES +
			       MONITORS_MAX * MONITOR_BYTES + 1 + NODES_MAX * 17 + 2 +
			       VOLUMES_MAX * VOLUME_BYTES <=
		       STATE_PAYLOAD_BYTES,
	       "a full state does not fit into a slot");

/* Returns the oldest version that can express the record. */
static uint32_t choose_state_version(const struct cluster_desired *record)
{
	if (cluster_needs_voter_format(record))
		return STATE_VERSION;
	return cluster_needs_site_format(record) ? STATE_VERSION_ALL_VOTERS
						 : STATE_VERSION_NO_SITES;
}

/*
 * Encodes or decodes the first fields of the durable state: the format version, the incarnation,
 * the reserved epoch and the longest lease. Returns the format version.
 */
static uint32_t codec_state_epoch_header(struct codec *c, struct durable_state *state)
{
	uint32_t version = c->is_reader ? 0 : choose_state_version(&state->cluster);
	/*
	 * A placeholder for the payload's checksum, which is written and verified together with the
	 * slot.
	 */
	uint32_t checksum = 0;

	codec_u32(c, &version);
	codec_validate(c, version >= STATE_VERSION_NO_SITES && version <= STATE_VERSION);
	codec_u32(c, &checksum);
	codec_u64(c, &state->incarnation);
	codec_u64(c, &state->epoch_reserve);
	codec_u64(c, &state->lease_max_us);
	return version;
}

/* Encodes or decodes a count of records. Returns the count, or 0 if it exceeds `max`. */
static unsigned int codec_record_count(struct codec *c, uint16_t *n, unsigned int max)
{
	codec_u16(c, n);
	codec_validate(c, *n <= max);
	return *n <= max ? *n : 0;
}

/*
 * A record has either the fields of a database or the stamps of a DRBD volume (U18a). They share
 * their bytes, because a full state has no room for both.
 */
static void codec_volume_positions(struct codec *c, struct volume_desired *record)
{
	struct volume_desired stored = *record;

	if (!c->is_reader && (record->stamps[0] || record->stamps[1])) {
		stored.history = record->stamps[0];
		stored.acknowledged = (struct log_position){.timeline = TIMELINE_OF_STAMPS,
							    .lsn = record->stamps[1]};
	}
	codec_database_record(c, &stored);
	if (!c->is_reader)
		return;
	if (stored.acknowledged.timeline == TIMELINE_OF_STAMPS) {
		record->history = record->acknowledged.lsn = record->acknowledged.timeline = 0;
		record->stamps[0] = stored.history;
		record->stamps[1] = stored.acknowledged.lsn;
		codec_validate(c, record->stamps[0] || record->stamps[1]);
	} else {
		record->history = stored.history;
		record->acknowledged.timeline = stored.acknowledged.timeline;
		record->acknowledged.lsn = stored.acknowledged.lsn;
		record->stamps[0] = record->stamps[1] = 0;
	}
}

static void codec_volume_records(struct codec *c, struct durable_state *state)
{
	unsigned int volumes = codec_record_count(c, &state->n_volumes, VOLUMES_MAX);

	for (unsigned int i = 0; i < volumes; i++) {
		codec_bytes(c, state->volumes[i].name, NAME_SIZE);
		codec_u32(c, &state->volumes[i].id);
		codec_volume_record(c, &state->volumes[i].desired);
	}
	for (unsigned int i = 0; i < volumes; i++)
		codec_volume_positions(c, &state->volumes[i].desired);
}

void codec_unpadded_state(struct codec *c, struct durable_state *state)
{
	unsigned int groups, nodes, monitors, resources;
	uint32_t version = codec_state_epoch_header(c, state);

	groups = codec_record_count(c, &state->n_groups, GROUPS_MAX);
	nodes = codec_record_count(c, &state->n_nodes, NODES_MAX);
	monitors = codec_record_count(c, &state->n_monitors, MONITORS_MAX);
	resources = codec_record_count(c, &state->n_resources, RESOURCES_MAX);
	codec_u64(c, &state->ratio_left_us);
	codec_cluster_record(c, &state->cluster, version != STATE_VERSION_NO_SITES);
	codec_cluster_voters(c, &state->cluster, version == STATE_VERSION);
	for (unsigned int i = 0; i < groups; i++) {
		codec_bytes(c, state->group_names[i], NAME_SIZE);
		(void)codec_group_record(c, &state->desired_groups[i]);
	}
	for (unsigned int i = 0; i < nodes; i++) {
		codec_bytes(c, state->node_names[i], NAME_SIZE);
		codec_node_record(c, &state->desired_nodes[i]);
	}
	for (unsigned int i = 0; i < resources; i++) {
		codec_bytes(c, state->resource_names[i], NAME_SIZE);
		codec_u16(c, &state->resource_groups[i]);
	}
	for (unsigned int i = 0; i < monitors; i++) {
		codec_bytes(c, state->monitor_names[i], NAME_SIZE);
		codec_monitor_record(c, &state->desired_monitors[i]);
	}
	codec_bool(c, &state->lost_state);
	for (unsigned int i = 0; i < nodes; i++) {
		codec_u64(c, &state->last_seen[i]);
		codec_u64(c, &state->last_seen_stamp[i].us);
		codec_bool(c, &state->last_seen_never_joined[i]);
	}
	codec_volume_records(c, state);
	codec_validate(c, !c->failed && state_is_valid(state));
}

void codec_durable_state(struct codec *c, struct durable_state *state)
{
	codec_unpadded_state(c, state);
	codec_zeros(c, codec_bytes_left(c));
}

/* ---- values ---- */

static bool is_valid_node_index(uint8_t node)
{
	return node < NODES_MAX || node == NODE_NONE;
}

static bool is_record_header_valid(const struct record_version *version,
				   const struct request_id *request)
{
	return version->epoch <= EPOCH_MAX && is_valid_node_index(request->node);
}

/*
 * Returns whether a stored name is non-empty, NUL-terminated and padded with zeros. The characters
 * themselves are not checked here; the configuration code does that.
 */
static bool is_stored_name_valid(const char name[NAME_SIZE])
{
	size_t n = strnlen(name, NAME_SIZE);

	for (size_t i = n; i < NAME_SIZE; i++)
		if (name[i] != '\0')
			return false;
	return n > 0 && n < NAME_SIZE;
}

static bool is_state_header_valid(const struct durable_state *state)
{
	const struct cluster_desired *record = &state->cluster;

	return state->generation > 0 && state->incarnation <= EPOCH_MAX &&
	       state->epoch_reserve <= EPOCH_MAX && state->n_groups <= GROUPS_MAX &&
	       state->n_nodes <= NODES_MAX && state->n_monitors <= MONITORS_MAX &&
	       state->n_resources <= RESOURCES_MAX && state->n_volumes <= VOLUMES_MAX &&
	       state->ratio_left_us <= RATIO_TIME_MAX_US &&
	       is_record_header_valid(&record->version, &record->request) &&
	       record->mode < CLUSTER_MODE_COUNT_ && record->ratio <= RATIO_MAX &&
	       record->config_generation <= EPOCH_MAX && record->site < SITE_ROLE_COUNT_;
}

static bool is_group_record_valid(const struct durable_state *state, unsigned int i)
{
	const struct group_desired *record = &state->desired_groups[i];

	return is_stored_name_valid(state->group_names[i]) &&
	       is_record_header_valid(&record->version, &record->request) &&
	       record->target_state < TARGET_STATE_COUNT_ && record->cause < CAUSE_COUNT_ &&
	       is_valid_node_index(record->owner) && is_valid_node_index(record->target);
}

static bool is_node_record_valid(const struct durable_state *state, unsigned int i)
{
	const struct node_desired *record = &state->desired_nodes[i];

	return is_stored_name_valid(state->node_names[i]) &&
	       is_record_header_valid(&record->version, &record->request) &&
	       state->last_seen[i] <= EPOCH_MAX && state->last_seen_stamp[i].us <= EPOCH_MAX &&
	       record->target_state < TARGET_STATE_COUNT_ && record->power < POWER_ACTION_COUNT_;
}

static bool is_resource_entry_valid(const struct durable_state *state, unsigned int i)
{
	return is_stored_name_valid(state->resource_names[i]) &&
	       state->resource_groups[i] < state->n_groups;
}

static bool is_monitor_record_valid(const struct durable_state *state, unsigned int i)
{
	const struct monitor_desired *record = &state->desired_monitors[i];

	return is_stored_name_valid(state->monitor_names[i]) &&
	       is_record_header_valid(&record->version, &record->request);
}

static bool is_volume_record_valid(const struct stored_volume_record *volume)
{
	const struct volume_desired *record = &volume->desired;

	return is_stored_name_valid(volume->name) &&
	       is_record_header_valid(&record->version, &record->request) &&
	       is_valid_node_index(record->last_owner) && record->report_seq <= EPOCH_MAX;
}

bool state_is_valid(const struct durable_state *state)
{
	bool ok = is_state_header_valid(state);

	for (unsigned int i = 0; ok && i < state->n_groups; i++)
		ok = is_group_record_valid(state, i);
	for (unsigned int i = 0; ok && i < state->n_nodes; i++)
		ok = is_node_record_valid(state, i);
	for (unsigned int i = 0; ok && i < state->n_resources; i++)
		ok = is_resource_entry_valid(state, i);
	for (unsigned int i = 0; ok && i < state->n_monitors; i++)
		ok = is_monitor_record_valid(state, i);
	for (unsigned int i = 0; ok && i < state->n_volumes; i++)
		ok = is_volume_record_valid(&state->volumes[i]);
	return ok;
}

/* ---- slots ---- */

/*
 * Each 512-byte sector of a slot has its own checksum and identifies the write that it belongs to.
 * The concatenated payloads of all sectors form the state.
 */

#define PAYLOAD_CRC_OFFSET 4 /* Offset of the payload's checksum, which follows the version. */

struct sector {
	uint16_t index;
	uint64_t generation, base;
	uint8_t *payload; /* Points to the sector's STATE_SECTOR_PAYLOAD bytes of payload. */
};

static void codec_state_sector(struct codec *c, struct sector *sector)
{
	const uint8_t *start = c->at;

	codec_magic(c, "HFst");
	codec_u16(c, &sector->index);
	codec_zeros(c, 2);
	codec_u64(c, &sector->generation);
	codec_u64(c, &sector->base);
	codec_bytes(c, sector->payload, STATE_SECTOR_PAYLOAD);
	codec_checksum(c, start);
	codec_validate(c, sector->generation > 0);
}

static uint32_t compute_payload_crc(const uint8_t payload[STATE_PAYLOAD_BYTES])
{
	uint32_t crc = crc32c(0, payload, PAYLOAD_CRC_OFFSET);

	return crc32c(crc, payload + PAYLOAD_CRC_OFFSET + 4,
		      STATE_PAYLOAD_BYTES - PAYLOAD_CRC_OFFSET - 4);
}

void state_encode_slot(const struct durable_state *state, uint64_t base,
		       uint8_t out[STATE_SLOT_BYTES])
{
	uint8_t payload[STATE_PAYLOAD_BYTES];
	struct codec w = codec_writer(payload, sizeof payload);
	struct codec crc = codec_writer(payload + PAYLOAD_CRC_OFFSET, 4);

	codec_durable_state(&w, codec_unconst(state));
	codec_put_u32(&crc, compute_payload_crc(payload));
	w = codec_writer(out, STATE_SLOT_BYTES);
	for (uint16_t i = 0; i < STATE_SECTORS; i++)
		codec_state_sector(&w,
				   &(struct sector){i, state->generation, base,
						    payload + (size_t)i * STATE_SECTOR_PAYLOAD});
}

/* Classifies the slot, and decodes the state if the slot is valid. */
static void inspect_and_decode_slot(const uint8_t in[STATE_SLOT_BYTES], struct slot_info *info,
				    struct durable_state *state)
{
	uint8_t payload[STATE_PAYLOAD_BYTES] = {0};
	struct codec r = codec_reader(payload, sizeof payload);
	bool mixed = false, damaged = false;

	memset(info, 0, sizeof *info);
	memset(state, 0, sizeof *state);
	for (unsigned int i = 0; i < STATE_SECTORS; i++) {
		struct codec c =
			codec_reader(in + (size_t)i * STATE_SECTOR_BYTES, STATE_SECTOR_BYTES);
		struct sector sector = {.payload = payload + (size_t)i * STATE_SECTOR_PAYLOAD};

		codec_state_sector(&c, &sector);
		if (c.failed || sector.index != i) {
			info->sector = damaged ? info->sector : i;
			damaged = true;
			continue;
		}
		mixed |= info->generation &&
			 (sector.generation != info->generation || sector.base != info->base);
		if (sector.generation > info->generation) {
			info->generation = sector.generation;
			info->base = sector.base;
		}
	}
	info->condition = damaged ? SLOT_DAMAGED : SLOT_TORN;
	if (damaged || mixed)
		return;
	info->version = codec_get_u32(&r);
	if (codec_get_u32(&r) != compute_payload_crc(payload))
		/*
		 * Every sector is intact but the overall checksum is wrong, so the slot mixes two
		 * writes that had the same generation. The slot stays classified as torn.
		 */
		return;
	r = codec_reader(payload, sizeof payload);
	state->generation = info->generation;
	codec_durable_state(&r, state);
	info->condition = r.failed ? SLOT_UNSUPPORTED : SLOT_VALID;
}

void state_slot_inspect(const uint8_t in[STATE_SLOT_BYTES], struct slot_info *ret)
{
	struct durable_state state;

	inspect_and_decode_slot(in, ret, &state);
}

int state_decode_slot(const uint8_t in[STATE_SLOT_BYTES], struct durable_state *ret)
{
	struct durable_state state;
	struct slot_info info;

	inspect_and_decode_slot(in, &info, &state);
	if (info.condition != SLOT_VALID)
		return -EBADMSG;
	*ret = state;
	return 0;
}

bool state_salvage_sector(const uint8_t in[STATE_SECTOR_BYTES], struct salvaged_values *ret)
{
	uint8_t payload[STATE_SECTOR_PAYLOAD];
	struct codec c = codec_reader(in, STATE_SECTOR_BYTES);
	struct sector sector = {.payload = payload};
	struct durable_state state;

	codec_state_sector(&c, &sector);
	if (c.failed)
		return false;
	*ret = (struct salvaged_values){.generation = sector.generation};
	c = codec_reader(payload, sizeof payload);
	(void)codec_state_epoch_header(&c, &state);
	if (sector.index > 0 || c.failed)
		return true;
	ret->incarnation = state.incarnation;
	ret->epoch_reserve = state.epoch_reserve;
	ret->lease_max_us = state.lease_max_us;
	return true;
}
