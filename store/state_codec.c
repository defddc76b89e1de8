/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The state as it is written. Pure. */
#include "store/internal.h"

#include "include/rows.h"

#include <errno.h>
#include <string.h>

/* What the sectors of a slot hold in a row: the state (docs/disk-formats.md). Pure. */

#define HEAD_BYTES     96
#define GROUP_BYTES    (NAME_SIZE + 12 + 13 + 7)
#define NODE_BYTES     (NAME_SIZE + 12 + 13 + 10)
#define RESOURCE_BYTES (NAME_SIZE + 2)
#define MONITOR_BYTES  (NAME_SIZE + 12 + 13 + 8)
#define VOLUME_BYTES   (NAME_SIZE + 4 + 12 + 13 + 22)

_Static_assert(HEAD_BYTES + GROUPS_MAX * (GROUP_BYTES + RESOURCES_MAX / 8) +
			       NODES_MAX * NODE_BYTES + RESOURCES_MAX * RESOURCE_BYTES +
			       MONITORS_MAX * MONITOR_BYTES + 1 + NODES_MAX * 17 + 2 +
			       VOLUMES_MAX * VOLUME_BYTES <=
		       STATE_PAYLOAD_BYTES,
	       "a full state does not fit into a slot");

/* How the state begins, see state_code(). Returns the version of the format. */
static uint32_t state_code_promises(struct codec *c, struct durable_state *state)
{
	bool sites = !c->reads && cluster_says_site(&state->cluster);
	uint32_t version = sites ? STATE_VERSION : STATE_BEFORE_SITES;
	uint32_t checksum = 0; /* which is the slot's business */

	codec_u32(c, &version);
	codec_check(c, version == STATE_VERSION || version == STATE_BEFORE_SITES);
	codec_u32(c, &checksum);
	codec_u64(c, &state->incarnation);
	codec_u64(c, &state->epoch_reserve);
	codec_u64(c, &state->lease_max_us);
	return version;
}

/* Returns how many rows there are. */
static unsigned int code_count(struct codec *c, uint16_t *n, unsigned int max)
{
	codec_u16(c, n);
	codec_check(c, *n <= max);
	return *n <= max ? *n : 0;
}

static void code_volumes(struct codec *c, struct durable_state *state)
{
	unsigned int volumes = code_count(c, &state->n_volumes, VOLUMES_MAX);

	for (unsigned int i = 0; i < volumes; i++) {
		codec_bytes(c, state->volumes[i].name, NAME_SIZE);
		codec_u32(c, &state->volumes[i].id);
		code_volume_intent(c, &state->volumes[i].intent);
	}
}

void state_code(struct codec *c, struct durable_state *state)
{
	unsigned int groups, nodes, monitors, resources;
	uint32_t version = state_code_promises(c, state);

	groups = code_count(c, &state->n_groups, GROUPS_MAX);
	nodes = code_count(c, &state->n_nodes, NODES_MAX);
	monitors = code_count(c, &state->n_monitors, MONITORS_MAX);
	resources = code_count(c, &state->n_resources, RESOURCES_MAX);
	codec_u64(c, &state->ratio_left_us);
	code_cluster_intent(c, &state->cluster, version != STATE_BEFORE_SITES);
	for (unsigned int i = 0; i < groups; i++) {
		codec_bytes(c, state->group_names[i], NAME_SIZE);
		(void)code_group_intent(c, &state->group_intents[i]);
	}
	for (unsigned int i = 0; i < nodes; i++) {
		codec_bytes(c, state->node_names[i], NAME_SIZE);
		code_node_intent(c, &state->node_intents[i]);
	}
	for (unsigned int i = 0; i < resources; i++) {
		codec_bytes(c, state->resource_names[i], NAME_SIZE);
		codec_u16(c, &state->resource_groups[i]);
	}
	for (unsigned int i = 0; i < monitors; i++) {
		codec_bytes(c, state->monitor_names[i], NAME_SIZE);
		code_monitor_intent(c, &state->monitor_intents[i]);
	}
	codec_bool(c, &state->forgetful);
	for (unsigned int i = 0; i < nodes; i++) {
		codec_u64(c, &state->known[i]);
		codec_u64(c, &state->known_stamp[i].us);
		codec_bool(c, &state->known_blank[i]);
	}
	code_volumes(c, state);
	codec_zeros(c, codec_left(c));
	codec_check(c, !c->bad && state_valid(state));
}

/* ---- values ---- */

static bool node_valid(uint8_t node)
{
	return node < NODES_MAX || node == NODE_NONE;
}

static bool row_valid(const struct version *version, const struct request_id *request)
{
	return version->epoch <= EPOCH_MAX && node_valid(request->node);
}

/* Ended and filled up with zeros; which characters a name may have is the configuration's rule. */
static bool name_valid(const char name[NAME_SIZE])
{
	size_t n = strnlen(name, NAME_SIZE);

	for (size_t i = n; i < NAME_SIZE; i++)
		if (name[i] != '\0')
			return false;
	return n > 0 && n < NAME_SIZE;
}

static bool head_valid(const struct durable_state *state)
{
	const struct cluster_intent *row = &state->cluster;

	return state->generation > 0 && state->incarnation <= EPOCH_MAX &&
	       state->epoch_reserve <= EPOCH_MAX && state->n_groups <= GROUPS_MAX &&
	       state->n_nodes <= NODES_MAX && state->n_monitors <= MONITORS_MAX &&
	       state->n_resources <= RESOURCES_MAX && state->n_volumes <= VOLUMES_MAX &&
	       state->ratio_left_us <= RATIO_TIME_MAX_US &&
	       row_valid(&row->version, &row->request) && row->mode < CLUSTER_MODE_COUNT_ &&
	       row->ratio <= RATIO_MAX && row->config_generation <= EPOCH_MAX &&
	       row->site < SITE_ROLE_COUNT_;
}

static bool group_valid(const struct durable_state *state, unsigned int i)
{
	const struct group_intent *row = &state->group_intents[i];

	return name_valid(state->group_names[i]) && row_valid(&row->version, &row->request) &&
	       row->wanted < WANTED_COUNT_ && row->cause < CAUSE_COUNT_ && node_valid(row->owner) &&
	       node_valid(row->target);
}

static bool node_row_valid(const struct durable_state *state, unsigned int i)
{
	const struct node_intent *row = &state->node_intents[i];

	return name_valid(state->node_names[i]) && row_valid(&row->version, &row->request) &&
	       state->known[i] <= EPOCH_MAX && state->known_stamp[i].us <= EPOCH_MAX &&
	       row->wanted < WANTED_COUNT_ && row->power < POWER_ACTION_COUNT_;
}

static bool resource_valid(const struct durable_state *state, unsigned int i)
{
	return name_valid(state->resource_names[i]) && state->resource_groups[i] < state->n_groups;
}

static bool monitor_valid(const struct durable_state *state, unsigned int i)
{
	const struct monitor_intent *row = &state->monitor_intents[i];

	return name_valid(state->monitor_names[i]) && row_valid(&row->version, &row->request);
}

static bool volume_valid(const struct volume_row *volume)
{
	const struct volume_intent *row = &volume->intent;

	return name_valid(volume->name) && row_valid(&row->version, &row->request) &&
	       node_valid(row->by) && row->word <= EPOCH_MAX;
}

bool state_valid(const struct durable_state *state)
{
	bool ok = head_valid(state);

	for (unsigned int i = 0; ok && i < state->n_groups; i++)
		ok = group_valid(state, i);
	for (unsigned int i = 0; ok && i < state->n_nodes; i++)
		ok = node_row_valid(state, i);
	for (unsigned int i = 0; ok && i < state->n_resources; i++)
		ok = resource_valid(state, i);
	for (unsigned int i = 0; ok && i < state->n_monitors; i++)
		ok = monitor_valid(state, i);
	for (unsigned int i = 0; ok && i < state->n_volumes; i++)
		ok = volume_valid(&state->volumes[i]);
	return ok;
}

/* ---- slots ---- */

/*
 * A slot of the state file. Each 512-byte sector is sound or not by itself, and says which write
 * it belongs to; the payloads of all sectors in a row are the state. Pure.
 */

#define PAYLOAD_CRC 4 /* where its own checksum is, after the version */

struct sector {
	uint16_t index;
	uint64_t generation, base;
	uint8_t *load; /* STATE_SECTOR_LOAD bytes */
};

static void code_sector(struct codec *c, struct sector *sector)
{
	const uint8_t *start = c->at;

	codec_magic(c, "HFst");
	codec_u16(c, &sector->index);
	codec_zeros(c, 2);
	codec_u64(c, &sector->generation);
	codec_u64(c, &sector->base);
	codec_bytes(c, sector->load, STATE_SECTOR_LOAD);
	codec_checksum(c, start);
	codec_check(c, sector->generation > 0);
}

static uint32_t payload_crc(const uint8_t payload[STATE_PAYLOAD_BYTES])
{
	uint32_t crc = crc32c(0, payload, PAYLOAD_CRC);

	return crc32c(crc, payload + PAYLOAD_CRC + 4, STATE_PAYLOAD_BYTES - PAYLOAD_CRC - 4);
}

void state_encode(const struct durable_state *state, uint64_t base, uint8_t out[STATE_SLOT_BYTES])
{
	uint8_t payload[STATE_PAYLOAD_BYTES];
	struct codec w = codec_writer(payload, sizeof payload);
	struct codec crc = codec_writer(payload + PAYLOAD_CRC, 4);

	state_code(&w, codec_source(state));
	codec_put_u32(&crc, payload_crc(payload));
	w = codec_writer(out, STATE_SLOT_BYTES);
	for (uint16_t i = 0; i < STATE_SECTORS; i++)
		code_sector(&w, &(struct sector){i, state->generation, base,
						 payload + (size_t)i * STATE_SECTOR_LOAD});
}

/* Inspects, and gives the state if the slot is whole. */
static void slot_read(const uint8_t in[STATE_SLOT_BYTES], struct slot_info *info,
		      struct durable_state *state)
{
	uint8_t payload[STATE_PAYLOAD_BYTES];
	struct codec r = codec_reader(payload, sizeof payload);
	bool mixed = false, damaged = false;

	memset(info, 0, sizeof *info);
	memset(state, 0, sizeof *state);
	for (unsigned int i = 0; i < STATE_SECTORS; i++) {
		struct codec c =
			codec_reader(in + (size_t)i * STATE_SECTOR_BYTES, STATE_SECTOR_BYTES);
		struct sector sector = {.load = payload + (size_t)i * STATE_SECTOR_LOAD};

		code_sector(&c, &sector);
		if (c.bad || sector.index != i) {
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
	if (codec_get_u32(&r) != payload_crc(payload))
		return; /* two writes of one generation */
	r = codec_reader(payload, sizeof payload);
	state->generation = info->generation;
	state_code(&r, state);
	info->condition = r.bad ? SLOT_FOREIGN : SLOT_WHOLE;
}

void state_slot_inspect(const uint8_t in[STATE_SLOT_BYTES], struct slot_info *ret)
{
	struct durable_state state;

	slot_read(in, ret, &state);
}

int state_decode(const uint8_t in[STATE_SLOT_BYTES], struct durable_state *ret)
{
	struct durable_state state;
	struct slot_info info;

	slot_read(in, &info, &state);
	if (info.condition != SLOT_WHOLE)
		return -EBADMSG;
	*ret = state;
	return 0;
}

bool state_sector_remains(const uint8_t in[STATE_SECTOR_BYTES], struct slot_remains *ret)
{
	uint8_t load[STATE_SECTOR_LOAD];
	struct codec c = codec_reader(in, STATE_SECTOR_BYTES);
	struct sector sector = {.load = load};
	struct durable_state state;

	code_sector(&c, &sector);
	if (c.bad)
		return false;
	*ret = (struct slot_remains){.generation = sector.generation};
	c = codec_reader(load, sizeof load);
	(void)state_code_promises(&c, &state);
	if (sector.index > 0 || c.bad)
		return true;
	ret->incarnation = state.incarnation;
	ret->epoch_reserve = state.epoch_reserve;
	ret->lease_max_us = state.lease_max_us;
	return true;
}
