/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The on-disk format of a quorum disk (docs/design/disk.md). */
#include "disk/quorum/layout.h"

#include "lib/util/codec.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define VERSION 1U
/*
 * Size of an encoded record or label. It fills only the first sector of its block, because a disk
 * writes one sector atomically.
 */
#define RECORD_BYTES 512
#define RECORD_LOAD  (RECORD_BYTES - 4) /* size of a record without its checksum */

static void codec_name_field(struct codec *c, char name[NAME_SIZE])
{
	codec_bytes(c, name, NAME_SIZE);
	codec_validate(c, !name[NAME_SIZE - 1] && (!*name || parse_object_name(name) == 0));
}

/* Ends a record with zero padding and the checksum. */
static void codec_padding_and_checksum(struct codec *c, const uint8_t *start)
{
	codec_zeros(c, RECORD_LOAD - (size_t)(c->at - start));
	codec_checksum(c, start);
}

/* ---- the label ---- */

#define LABEL_MAGIC "HFquorum"

static void codec_label_fields(struct codec *c, struct qdisk_label *label)
{
	const uint8_t *start = c->at;
	uint32_t version = VERSION;

	codec_magic(c, LABEL_MAGIC);
	codec_u32(c, &version);
	codec_zeros(c, 4);
	codec_u64(c, &label->id);
	codec_u64(c, &label->bytes);
	codec_name_field(c, label->cluster);
	codec_name_field(c, label->name);
	codec_validate(c, version == VERSION && label->bytes == QDISK_BYTES && *label->cluster &&
				  *label->name);
	codec_padding_and_checksum(c, start);
}

void qdisk_encode_label(const struct qdisk_label *label, uint8_t out[QDISK_BLOCK])
{
	struct codec c = codec_writer(out, RECORD_BYTES);

	memset(out, 0, QDISK_BLOCK);
	codec_label_fields(&c, codec_unconst(label));
}

int qdisk_decode_label(const uint8_t in[QDISK_BLOCK], struct qdisk_label *ret)
{
	struct codec c = codec_reader(in, RECORD_BYTES);
	struct qdisk_label label = {0};

	if (memcmp(in, LABEL_MAGIC, strlen(LABEL_MAGIC)) != 0)
		return -ENOENT;
	codec_label_fields(&c, &label);
	if (c.failed)
		return -EBADMSG;
	*ret = label;
	return 0;
}

char *qdisk_format_id(char buf[QDISK_ID_SIZE], uint64_t id)
{
	(void)snprintf(buf, QDISK_ID_SIZE, "%016" PRIx64, id);
	return buf;
}

int qdisk_parse_id(const char *text, uint64_t *ret)
{
	static const char digits[] = "0123456789abcdef";
	uint64_t id = 0;

	if (strlen(text) != QDISK_ID_SIZE - 1 || strspn(text, digits) != QDISK_ID_SIZE - 1)
		return -EINVAL;
	for (; *text; text++)
		id = id << 4 | (uint64_t)(strchr(digits, *text) - digits);
	*ret = id;
	return 0;
}

/* ---- records ---- */

static const struct {
	const char *magic;
	/* `at` is the offset of the first bank, and `apart` the distance between banks. */
	uint64_t at, apart;
	size_t bytes;
} kinds[] = {
	[QDISK_KIND_SLOT] = {"HFqs", 16ULL * QDISK_BLOCK, QDISK_BLOCK, QDISK_BLOCK},
	[QDISK_KIND_PILL] = {"HFqo", 128ULL * QDISK_BLOCK, QDISK_BLOCK, QDISK_BLOCK},
	[QDISK_KIND_STATE] = {"HFqt", 1ULL << 20, 128ULL << 10, QDISK_BANK_MAX},
};

size_t qdisk_bank_size(enum qdisk_record_kind kind)
{
	return kinds[kind].bytes;
}

uint64_t qdisk_bank_offset(enum qdisk_record_kind kind, unsigned int node, unsigned int bank)
{
	return kinds[kind].at + kinds[kind].apart * (2 * node + bank);
}

static void codec_heartbeat_fields(struct codec *c, struct qdisk_heartbeat *heartbeat)
{
	struct codec_bits bits;

	codec_u64(c, &heartbeat->incarnation);
	codec_u64(c, &heartbeat->number);
	codec_u64(c, &heartbeat->claim);
	codec_u64(c, &heartbeat->lock_us);
	codec_u64(c, &heartbeat->renewal);
	codec_u64(c, &heartbeat->epoch);
	codec_u64(c, &heartbeat->installed);
	codec_u32(c, &heartbeat->reachable);
	codec_u8(c, &heartbeat->mode);
	bits = codec_bits_begin(c);
	codec_bit(c, &bits, &heartbeat->empty);
	codec_bit(c, &bits, &heartbeat->eligible);
	codec_bits_end(c, &bits);
	/* Reject huge values, so that later arithmetic on them cannot overflow. */
	codec_validate(
		c, heartbeat->incarnation <= EPOCH_MAX && heartbeat->claim <= EPOCH_MAX &&
			   heartbeat->lock_us <= EVENT_TIME_MAX && heartbeat->epoch <= EPOCH_MAX &&
			   heartbeat->installed <= EPOCH_MAX && heartbeat->mode < NODE_MODE_COUNT_);
}

static void codec_record_fields(struct codec *c, uint64_t disk, enum qdisk_record_kind kind,
				struct qdisk_record *record)
{
	const uint8_t *start = c->at;
	uint64_t id = disk;

	codec_magic(c, kinds[kind].magic);
	codec_zeros(c, 4);
	codec_u64(c, &id);
	codec_u64(c, &record->serial);
	codec_u64(c, &record->wall_us);
	codec_u64(c, &record->timeout_us);
	codec_name_field(c, record->writer);
	codec_validate(c, id == disk && record->serial > 0 && record->wall_us <= EVENT_TIME_MAX &&
				  record->timeout_us <= EVENT_TIME_MAX);
	if (kind == QDISK_KIND_SLOT) {
		codec_heartbeat_fields(c, &record->heartbeat);
	} else if (kind == QDISK_KIND_PILL) {
		codec_u64(c, &record->pill.incarnation);
		codec_u8(c, &record->pill.by);
		codec_validate(c, record->pill.by < NODES_MAX);
	} else {
		codec_u32(c, &record->checksum);
	}
	codec_padding_and_checksum(c, start);
}

void qdisk_encode_record(uint64_t disk, enum qdisk_record_kind kind,
			 const struct qdisk_record *record, uint8_t *out)
{
	struct codec c = codec_writer(out, RECORD_BYTES);
	struct qdisk_record copy = *record;

	if (kind == QDISK_KIND_STATE)
		copy.checksum = crc32c(0, out + QDISK_BLOCK, STATE_SLOT_BYTES);
	memset(out, 0, QDISK_BLOCK);
	codec_record_fields(&c, disk, kind, &copy);
}

static bool is_all_zero(const uint8_t *in, size_t n)
{
	return in[0] == 0 && memcmp(in, in + 1, n - 1) == 0;
}

enum qdisk_record_status qdisk_decode_record(uint64_t disk, enum qdisk_record_kind kind,
					     const uint8_t *in, struct qdisk_record *ret)
{
	struct codec c = codec_reader(in, RECORD_BYTES);
	struct qdisk_record record;

	if (is_all_zero(in, RECORD_BYTES))
		return QDISK_RECORD_EMPTY;
	memset(&record, 0, sizeof record);
	codec_record_fields(&c, disk, kind, &record);
	if (c.failed || (kind == QDISK_KIND_STATE &&
			 record.checksum != crc32c(0, in + QDISK_BLOCK, STATE_SLOT_BYTES)))
		return QDISK_RECORD_DAMAGED;
	*ret = record;
	return QDISK_RECORD_VALID;
}
