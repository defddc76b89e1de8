/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the decoders of the quorum disk, whose content is untrusted. The first byte selects a
 * label or a kind of record, and whether the checksums are corrected first. Accepted input must
 * encode to the same bytes.
 */
#include "disk/quorum/layout.h"
#include "lib/util/codec.h"

#include <assert.h>

#define RECORD_SIZE 512
#define DISK_ID	    0x0123456789abcdefULL

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fix_checksums(uint8_t *slot, enum qdisk_record_kind kind)
{
	struct codec c = codec_writer(slot, RECORD_SIZE);

	if (kind == QDISK_KIND_STATE) {
		struct codec sum = codec_writer(slot + 72, 4);

		codec_put_u32(&sum, crc32c(0, slot + QDISK_BLOCK, STATE_SLOT_BYTES));
	}
	(void)codec_advance(&c, RECORD_SIZE - 4);
	codec_checksum(&c, slot);
}

static void check_label_round_trip(const uint8_t *slot)
{
	static uint8_t again[QDISK_BLOCK];
	struct qdisk_label label;

	if (qdisk_decode_label(slot, &label) < 0)
		return;
	qdisk_encode_label(&label, again);
	assert(memcmp(slot, again, RECORD_SIZE) == 0);
}

static void check_record_round_trip(const uint8_t *slot, enum qdisk_record_kind kind)
{
	static uint8_t again[QDISK_BANK_MAX];
	struct qdisk_record record;

	if (qdisk_decode_record(DISK_ID, kind, slot, &record) != QDISK_RECORD_VALID)
		return;
	assert(!record.writer[NAME_SIZE - 1]);
	memcpy(again, slot, qdisk_bank_size(kind));
	qdisk_encode_record(DISK_ID, kind, &record, again);
	assert(memcmp(slot, again, RECORD_SIZE) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t slot[QDISK_BANK_MAX];
	enum qdisk_record_kind kind;

	if (size < 1 || size > sizeof slot)
		return 0;
	memset(slot, 0, sizeof slot);
	memcpy(slot, data + 1, size - 1);
	kind = (data[0] >> 1) % (QDISK_KIND_COUNT_ + 1U);
	if (data[0] & 1)
		fix_checksums(slot, kind);
	if (kind == QDISK_KIND_COUNT_)
		check_label_round_trip(slot);
	else
		check_record_round_trip(slot, kind);
	return 0;
}
