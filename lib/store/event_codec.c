/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Encodes and decodes event records and the header of the event ring file. */
#include "lib/store/internal.h"

#include <errno.h>
#include <string.h>

#define RING_VERSION 2U

static bool is_valid_node_index(uint8_t node)
{
	return node < NODES_MAX || node == NODE_NONE;
}

static bool is_valid_group_index(uint16_t group)
{
	return group < GROUPS_MAX || group == UINT16_MAX;
}

static bool is_valid_resource_index(uint16_t resource)
{
	return resource < RESOURCES_MAX || resource == UINT16_MAX;
}

static bool is_text_zero_padded(const char text[EVENT_TEXT_SIZE])
{
	for (size_t i = strnlen(text, EVENT_TEXT_SIZE); i < EVENT_TEXT_SIZE; i++)
		if (text[i])
			return false;
	return text[EVENT_TEXT_SIZE - 1] == '\0';
}

static bool are_event_times_valid(const struct event_record *record)
{
	return record->event.at.us <= EVENT_TIME_MAX && record->wall_us <= EVENT_TIME_MAX &&
	       record->local_wall_us <= EVENT_TIME_MAX &&
	       record->local_us <= (int64_t)EVENT_TIME_MAX &&
	       record->local_us >= -(int64_t)EVENT_TIME_MAX;
}

static bool is_event_record_valid(const struct event_record *record)
{
	const struct event *event = &record->event;

	return record->number > 0 && are_event_times_valid(record) && event->epoch <= EPOCH_MAX &&
	       is_valid_node_index(event->origin) && is_valid_node_index(event->node) &&
	       is_valid_group_index(event->group) && is_valid_resource_index(event->resource) &&
	       is_text_zero_padded(event->text);
}

static uint64_t clamp_event_time(uint64_t us)
{
	return us < EVENT_TIME_MAX ? us : EVENT_TIME_MAX;
}

void event_record_sanitize(struct event_record *record)
{
	struct event *event = &record->event;
	size_t n = strnlen(event->text, EVENT_TEXT_SIZE - 1);

	event->at.us = clamp_event_time(event->at.us);
	record->wall_us = clamp_event_time(record->wall_us);
	record->local_wall_us = clamp_event_time(record->local_wall_us);
	if (!are_event_times_valid(record))
		record->local_us = 0;
	if (event->epoch > EPOCH_MAX)
		event->epoch = EPOCH_MAX;
	if (!is_valid_node_index(event->origin))
		event->origin = NODE_NONE;
	if (!is_valid_node_index(event->node))
		event->node = NODE_NONE;
	if (!is_valid_group_index(event->group))
		event->group = UINT16_MAX;
	if (!is_valid_resource_index(event->resource))
		event->resource = UINT16_MAX;
	memset(event->text + n, 0, EVENT_TEXT_SIZE - n);
}

void codec_ring_record(struct codec *c, struct ring_record *record)
{
	const uint8_t *start = c->at;
	struct event_record *er = &record->record;
	struct event *event = &er->event;
	/* The signed value is encoded in two's complement. */
	uint64_t here_us = (uint64_t)er->local_us;

	codec_magic(c, "HFev");
	codec_u16(c, &event->id);
	codec_u16(c, &event->group);
	codec_u16(c, &event->resource);
	codec_u8(c, &event->origin);
	codec_u8(c, &event->node);
	codec_zeros(c, 4);
	codec_u64(c, &record->sequence);
	codec_u64(c, &record->confirmed);
	codec_u64(c, &er->number);
	codec_u64(c, &er->origin_number);
	codec_u64(c, &er->origin_incarnation);
	codec_u64(c, &er->wall_us);
	codec_u64(c, &event->at.us);
	codec_u64(c, &event->epoch);
	for (size_t i = 0; i < 4; i++)
		codec_u64(c, &event->arg[i]);
	codec_bytes(c, event->text, sizeof event->text);
	codec_u64(c, &er->local_wall_us);
	codec_u64(c, &here_us);
	codec_u64(c, &er->local_incarnation);
	codec_bytes(c, er->names, sizeof er->names);
	codec_checksum(c, start);
	if (c->is_reader)
		er->local_us = (int64_t)here_us;
	codec_validate(c, is_event_record_valid(er));
}

void codec_event_record(struct codec *c, struct event_record *record)
{
	struct ring_record placed = {0};

	if (!c->is_reader)
		placed.record = *record;
	codec_ring_record(c, &placed);
	if (c->is_reader)
		*record = placed.record;
}

static void codec_ring_header(struct codec *c, uint32_t *version, uint32_t *records)
{
	uint32_t header_bytes = RING_HEADER_BYTES, record_bytes = EVENT_RECORD_BYTES;
	const uint8_t *start = c->at;

	codec_magic(c, "HFevring");
	codec_u32(c, version);
	codec_u32(c, &header_bytes);
	codec_u32(c, &record_bytes);
	codec_u32(c, records);
	codec_zeros(c, codec_bytes_left(c) - 4);
	codec_checksum(c, start);
	codec_validate(c, *version != RING_VERSION ||
				  (header_bytes == RING_HEADER_BYTES &&
				   record_bytes == EVENT_RECORD_BYTES &&
				   *records >= STORE_RING_MIN && *records <= STORE_RING_MAX));
}

void ring_header_encode(uint32_t records, uint8_t out[RING_HEADER_BYTES])
{
	struct codec w = codec_writer(out, RING_HEADER_BYTES);
	uint32_t version = RING_VERSION;

	codec_ring_header(&w, &version, &records);
}

int ring_header_decode(const uint8_t in[RING_HEADER_BYTES], uint32_t *ret_records)
{
	struct codec r = codec_reader(in, RING_HEADER_BYTES);
	uint32_t version, records;

	codec_ring_header(&r, &version, &records);
	if (r.failed)
		return -EBADMSG;
	if (version != RING_VERSION)
		return -EPROTONOSUPPORT;
	*ret_records = records;
	return 0;
}
