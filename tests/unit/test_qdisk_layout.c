/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the on-disk format of the quorum disk byte by byte (docs/design/disk.md). */
#include "disk/quorum/layout.h"
#include "tests/unit/test.h"
#include "lib/util/codec.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#define ID 0x0123456789abcdefULL

static const struct qdisk_label label = {
	.id = ID, .bytes = QDISK_BYTES, .cluster = "demo", .name = "q"};

static void expect_bytes(const uint8_t *at, const char *hex)
{
	for (size_t i = 0; hex[2 * i]; i++) {
		unsigned int byte = 0;

		assert_int_equal(sscanf(hex + 2 * i, "%2x", &byte), 1);
		assert_int_equal(at[i], byte);
	}
}

/* Recomputes the checksum at the end of a record. */
static void fix_checksum(uint8_t *block)
{
	struct codec c = codec_writer(block, 512);

	(void)codec_advance(&c, 508);
	codec_checksum(&c, block);
}

TEST(label_encoding)
{
	uint8_t block[QDISK_BLOCK];
	struct qdisk_label got;

	qdisk_encode_label(&label, block);
	expect_bytes(block, "484671756f72756d"
			    "0000000100000000"
			    "0123456789abcdef"
			    "0000000001000000"
			    "64656d6f00");
	expect_bytes(block + 64, "7100");
	assert_int_equal(qdisk_decode_label(block, &got), 0);
	assert_memory_equal(&got, &label, sizeof got);

	for (size_t i = 0; i < 512; i++) {
		block[i] ^= 0x40;
		assert_int_equal(qdisk_decode_label(block, &got), i < 8 ? -ENOENT : -EBADMSG);
		block[i] ^= 0x40;
	}
	block[11] = 2; /* A later format version. */
	fix_checksum(block);
	assert_int_equal(qdisk_decode_label(block, &got), -EBADMSG);
}

TEST(id_parse_and_format)
{
	static const char *const bad[] = {"",
					  "123",
					  "0x23456789abcdef",
					  "0123456789ABCDEF",
					  "0123456789abcdefa",
					  " 123456789abcdef",
					  "-123456789abcdef",
					  "0123456789abcdeg"};
	char text[QDISK_ID_SIZE];
	uint64_t id = 1;

	assert_int_equal(qdisk_parse_id("0123456789abcdef", &id), 0);
	assert_true(id == ID);
	assert_string_equal(qdisk_format_id(text, id), "0123456789abcdef");
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		assert_int_equal(qdisk_parse_id(bad[i], &id), -EINVAL);
	assert_true(id == ID);
}

/* No region overlaps another region or the label. */
TEST(regions_do_not_overlap)
{
	static bool used[QDISK_BYTES / QDISK_BLOCK] = {true};

	for (enum qdisk_record_kind kind = 0; kind < QDISK_KIND_COUNT_; kind++)
		for (unsigned int i = 0; i < 2 * NODES_MAX; i++) {
			uint64_t at = qdisk_bank_offset(kind, i / 2, i % 2);
			size_t n = qdisk_bank_size(kind);

			assert_int_equal(at % QDISK_BLOCK, 0);
			assert_int_equal(n % QDISK_BLOCK, 0);
			for (size_t k = at / QDISK_BLOCK; k < (at + n) / QDISK_BLOCK; k++) {
				assert_in_range(k, 1, sizeof used - 1);
				assert_false(used[k]);
				used[k] = true;
			}
		}
	assert_int_equal(qdisk_bank_offset(QDISK_KIND_SLOT, 31, 1), 4096 * (16 + 63));
	assert_int_equal(qdisk_bank_offset(QDISK_KIND_PILL, 1, 0), 4096 * (128 + 2));
	assert_int_equal(qdisk_bank_offset(QDISK_KIND_STATE, 1, 1), (1 << 20) + (3 << 17));
}

static const struct qdisk_record slot = {
	.serial = 0x0102,
	.wall_us = 0x0304,
	.timeout_us = 0x0506,
	.writer = "alpha",
	.heartbeat = {.incarnation = 0x10,
		      .number = 0x11,
		      .claim = 0x12,
		      .lock_us = 0x13,
		      .renewal = 0x14,
		      .epoch = 0x15,
		      .installed = 0x16,
		      .reachable = 0x17,
		      .mode = NODE_MODE_ONLINE,
		      .eligible = true},
};

TEST(slot_encoding)
{
	uint8_t block[QDISK_BLOCK], none[QDISK_BLOCK] = {0};
	struct qdisk_record got;

	memset(block, 0xff, sizeof block);
	qdisk_encode_record(ID, QDISK_KIND_SLOT, &slot, block);
	expect_bytes(block, "4846717300000000"
			    "0123456789abcdef"
			    "0000000000000102"
			    "0000000000000304"
			    "0000000000000506"
			    "616c70686100");
	expect_bytes(block + 72, "0000000000000010"
				 "0000000000000011"
				 "0000000000000012"
				 "0000000000000013"
				 "0000000000000014"
				 "0000000000000015"
				 "0000000000000016"
				 "00000017"
				 "02"
				 "02"
				 "0000");
	assert_memory_equal(block + 512, none, QDISK_BLOCK - 512);
	assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_SLOT, block, &got), QDISK_RECORD_VALID);
	assert_memory_equal(&got, &slot, sizeof got);

	assert_int_equal(qdisk_decode_record(ID + 1, QDISK_KIND_SLOT, block, &got),
			 QDISK_RECORD_DAMAGED);
	assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_PILL, block, &got),
			 QDISK_RECORD_DAMAGED);
	assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_SLOT, none, &got), QDISK_RECORD_EMPTY);
	for (size_t i = 0; i < 512; i++) {
		block[i] ^= 1;
		assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_SLOT, block, &got),
				 QDISK_RECORD_DAMAGED);
		block[i] ^= 1;
	}
	assert_memory_equal(&got, &slot, sizeof got);
}

/*
 * Even with a valid checksum, a record is rejected if its values could make a counter in the core
 * wrap around.
 */
TEST(out_of_range_values_are_rejected)
{
	/* Offsets of the fields that have an upper limit. */
	static const size_t high[] = {24, 32, 72, 88, 96, 112, 120};
	uint8_t block[QDISK_BLOCK];
	struct qdisk_record got;

	for (size_t i = 0; i < sizeof high / sizeof *high; i++) {
		qdisk_encode_record(ID, QDISK_KIND_SLOT, &slot, block);
		block[high[i]] = 0x80;
		fix_checksum(block);
		assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_SLOT, block, &got),
				 QDISK_RECORD_DAMAGED);
	}
	qdisk_encode_record(ID, QDISK_KIND_SLOT, &slot, block);
	block[40] = '\n'; /* Corrupt the node name. */
	fix_checksum(block);
	assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_SLOT, block, &got),
			 QDISK_RECORD_DAMAGED);
}

TEST(command_and_state_encoding)
{
	static uint8_t place[QDISK_BANK_MAX];
	struct qdisk_record order = {.serial = 1, .pill = {.incarnation = 5, .by = 3}};
	struct qdisk_record got;

	qdisk_encode_record(ID, QDISK_KIND_PILL, &order, place);
	expect_bytes(place, "4846716f");
	expect_bytes(place + 72, "00000000000000050300");
	assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_PILL, place, &got), QDISK_RECORD_VALID);
	assert_memory_equal(&got.pill, &order.pill, sizeof got.pill);

	memset(place + QDISK_BLOCK, 7, STATE_SLOT_BYTES);
	qdisk_encode_record(ID, QDISK_KIND_STATE, &slot, place);
	expect_bytes(place, "48467174");
	assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_STATE, place, &got),
			 QDISK_RECORD_VALID);
	assert_int_equal(got.serial, slot.serial);
	place[QDISK_BANK_MAX - 1]++;
	assert_int_equal(qdisk_decode_record(ID, QDISK_KIND_STATE, place, &got),
			 QDISK_RECORD_DAMAGED);
}
