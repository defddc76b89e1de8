/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "disk/area.h"

#include "util/codec.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define VERSION 1U
/* Of each block only so much is used: a sector, which a disk writes whole or not at all. */
#define RECORD_BYTES 512
#define RECORD_LOAD  (RECORD_BYTES - 4) /* without its checksum */

static void code_name(struct codec *c, char name[NAME_SIZE])
{
	codec_bytes(c, name, NAME_SIZE);
	codec_check(c, !name[NAME_SIZE - 1] && (!*name || parse_name(name) == 0));
}

/* Whatever is not yet used of a record: zeros, and the checksum. */
static void code_end(struct codec *c, const uint8_t *start)
{
	codec_zeros(c, RECORD_LOAD - (size_t)(c->at - start));
	codec_checksum(c, start);
}

/* ---- the label ---- */

#define LABEL_MAGIC "HFquorum"

static void code_label(struct codec *c, struct area_label *label)
{
	const uint8_t *start = c->at;
	uint32_t version = VERSION;

	codec_magic(c, LABEL_MAGIC);
	codec_u32(c, &version);
	codec_zeros(c, 4);
	codec_u64(c, &label->id);
	codec_u64(c, &label->bytes);
	code_name(c, label->cluster);
	code_name(c, label->name);
	codec_check(c, version == VERSION && label->bytes == AREA_BYTES && *label->cluster &&
			       *label->name);
	code_end(c, start);
}

void area_encode_label(const struct area_label *label, uint8_t out[AREA_BLOCK])
{
	struct codec c = codec_writer(out, RECORD_BYTES);

	memset(out, 0, AREA_BLOCK);
	code_label(&c, codec_source(label));
}

int area_decode_label(const uint8_t in[AREA_BLOCK], struct area_label *ret)
{
	struct codec c = codec_reader(in, RECORD_BYTES);
	struct area_label label = {0};

	if (memcmp(in, LABEL_MAGIC, strlen(LABEL_MAGIC)) != 0)
		return -ENOENT;
	code_label(&c, &label);
	if (c.bad)
		return -EBADMSG;
	*ret = label;
	return 0;
}

char *area_format_id(char buf[AREA_ID_SIZE], uint64_t id)
{
	(void)snprintf(buf, AREA_ID_SIZE, "%016" PRIx64, id);
	return buf;
}

int area_parse_id(const char *text, uint64_t *ret)
{
	static const char digits[] = "0123456789abcdef";
	uint64_t id = 0;

	if (strlen(text) != AREA_ID_SIZE - 1 || strspn(text, digits) != AREA_ID_SIZE - 1)
		return -EINVAL;
	for (; *text; text++)
		id = id << 4 | (uint64_t)(strchr(digits, *text) - digits);
	*ret = id;
	return 0;
}

/* ---- places ---- */

static const struct {
	const char *magic;
	uint64_t at, apart; /* of the first place; from one to the next */
	size_t bytes;
} kinds[] = {
	[AREA_SLOT] = {"HFqs", 16ULL * AREA_BLOCK, AREA_BLOCK, AREA_BLOCK},
	[AREA_ORDER] = {"HFqo", 128ULL * AREA_BLOCK, AREA_BLOCK, AREA_BLOCK},
	[AREA_STATE] = {"HFqt", 1ULL << 20, 128ULL << 10, AREA_PLACE_MAX},
};

size_t area_place_bytes(enum area_kind kind)
{
	return kinds[kind].bytes;
}

uint64_t area_place_at(enum area_kind kind, unsigned int node, unsigned int place)
{
	return kinds[kind].at + kinds[kind].apart * (2 * node + place);
}

static void code_beat(struct codec *c, struct disk_beat *beat)
{
	struct codec_bits bits;

	codec_u64(c, &beat->incarnation);
	codec_u64(c, &beat->number);
	codec_u64(c, &beat->claim);
	codec_u64(c, &beat->hold_us);
	codec_u64(c, &beat->renewal);
	codec_u64(c, &beat->epoch);
	codec_u64(c, &beat->installed);
	codec_u32(c, &beat->heard);
	codec_u8(c, &beat->mode);
	bits = codec_bits(c);
	codec_bit(c, &bits, &beat->empty);
	codec_bit(c, &bits, &beat->fit);
	codec_bits_end(c, &bits);
	/* limits, so that adding to these numbers cannot overflow */
	codec_check(c, beat->incarnation <= EPOCH_MAX && beat->claim <= EPOCH_MAX &&
			       beat->hold_us <= EVENT_TIME_MAX && beat->epoch <= EPOCH_MAX &&
			       beat->installed <= EPOCH_MAX && beat->mode < NODE_MODE_COUNT_);
}

static void code_record(struct codec *c, uint64_t disk, enum area_kind kind,
			struct area_record *record)
{
	const uint8_t *start = c->at;
	uint64_t id = disk;

	codec_magic(c, kinds[kind].magic);
	codec_zeros(c, 4);
	codec_u64(c, &id);
	codec_u64(c, &record->serial);
	codec_u64(c, &record->wall_us);
	codec_u64(c, &record->timeout_us);
	code_name(c, record->writer);
	codec_check(c, id == disk && record->serial > 0 && record->wall_us <= EVENT_TIME_MAX &&
			       record->timeout_us <= EVENT_TIME_MAX);
	if (kind == AREA_SLOT) {
		code_beat(c, &record->beat);
	} else if (kind == AREA_ORDER) {
		codec_u64(c, &record->order.incarnation);
		codec_u8(c, &record->order.by);
		codec_check(c, record->order.by < NODES_MAX);
	} else {
		codec_u32(c, &record->checksum);
	}
	code_end(c, start);
}

void area_encode(uint64_t disk, enum area_kind kind, const struct area_record *record, uint8_t *out)
{
	struct codec c = codec_writer(out, RECORD_BYTES);
	struct area_record copy = *record;

	if (kind == AREA_STATE)
		copy.checksum = crc32c(0, out + AREA_BLOCK, STATE_SLOT_BYTES);
	memset(out, 0, AREA_BLOCK);
	code_record(&c, disk, kind, &copy);
}

static bool is_zero(const uint8_t *in, size_t n)
{
	return in[0] == 0 && memcmp(in, in + 1, n - 1) == 0;
}

enum area_found area_decode(uint64_t disk, enum area_kind kind, const uint8_t *in,
			    struct area_record *ret)
{
	struct codec c = codec_reader(in, RECORD_BYTES);
	struct area_record record;

	if (is_zero(in, RECORD_BYTES))
		return AREA_EMPTY;
	memset(&record, 0, sizeof record);
	code_record(&c, disk, kind, &record);
	if (c.bad ||
	    (kind == AREA_STATE && record.checksum != crc32c(0, in + AREA_BLOCK, STATE_SLOT_BYTES)))
		return AREA_DAMAGED;
	*ret = record;
	return AREA_WHOLE;
}
