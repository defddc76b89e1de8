/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What stands on a quorum disk, byte for byte (docs/disk.md, "On the disk"). */
#include "disk/area.h"
#include "tests/unit/test.h"
#include "util/codec.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#define ID 0x0123456789abcdefULL

static const struct area_label label = {
	.id = ID, .bytes = AREA_BYTES, .cluster = "demo", .name = "q"};

static void expect_bytes(const uint8_t *at, const char *hex)
{
	for (size_t i = 0; hex[2 * i]; i++) {
		unsigned int byte = 0;

		assert_int_equal(sscanf(hex + 2 * i, "%2x", &byte), 1);
		assert_int_equal(at[i], byte);
	}
}

/* Puts the checksum right that ends a record. */
static void sign(uint8_t *block)
{
	struct codec c = codec_writer(block, 512);

	(void)codec_take(&c, 508);
	codec_checksum(&c, block);
}

TEST(label)
{
	uint8_t block[AREA_BLOCK];
	struct area_label got;

	area_encode_label(&label, block);
	expect_bytes(block, "484671756f72756d"
			    "0000000100000000"
			    "0123456789abcdef"
			    "0000000001000000"
			    "64656d6f00");
	expect_bytes(block + 64, "7100");
	assert_int_equal(area_decode_label(block, &got), 0);
	assert_memory_equal(&got, &label, sizeof got);

	for (size_t i = 0; i < 512; i++) {
		block[i] ^= 0x40;
		assert_int_equal(area_decode_label(block, &got), i < 8 ? -ENOENT : -EBADMSG);
		block[i] ^= 0x40;
	}
	block[11] = 2; /* of a later version */
	sign(block);
	assert_int_equal(area_decode_label(block, &got), -EBADMSG);
}

TEST(id)
{
	static const char *const bad[] = {"",
					  "123",
					  "0x23456789abcdef",
					  "0123456789ABCDEF",
					  "0123456789abcdefa",
					  " 123456789abcdef",
					  "-123456789abcdef",
					  "0123456789abcdeg"};
	char text[AREA_ID_SIZE];
	uint64_t id = 1;

	assert_int_equal(area_parse_id("0123456789abcdef", &id), 0);
	assert_true(id == ID);
	assert_string_equal(area_format_id(text, id), "0123456789abcdef");
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		assert_int_equal(area_parse_id(bad[i], &id), -EINVAL);
	assert_true(id == ID);
}

/* None lies over another one, nor over the label. */
TEST(places)
{
	static bool used[AREA_BYTES / AREA_BLOCK] = {true};

	for (enum area_kind kind = 0; kind < AREA_KIND_COUNT_; kind++)
		for (unsigned int i = 0; i < 2 * NODES_MAX; i++) {
			uint64_t at = area_place_at(kind, i / 2, i % 2);
			size_t n = area_place_bytes(kind);

			assert_int_equal(at % AREA_BLOCK, 0);
			assert_int_equal(n % AREA_BLOCK, 0);
			for (size_t k = at / AREA_BLOCK; k < (at + n) / AREA_BLOCK; k++) {
				assert_in_range(k, 1, sizeof used - 1);
				assert_false(used[k]);
				used[k] = true;
			}
		}
	assert_int_equal(area_place_at(AREA_SLOT, 31, 1), 4096 * (16 + 63));
	assert_int_equal(area_place_at(AREA_ORDER, 1, 0), 4096 * (128 + 2));
	assert_int_equal(area_place_at(AREA_STATE, 1, 1), (1 << 20) + (3 << 17));
}

static const struct area_record slot = {
	.serial = 0x0102,
	.wall_us = 0x0304,
	.timeout_us = 0x0506,
	.writer = "alpha",
	.beat = {.incarnation = 0x10,
		 .number = 0x11,
		 .claim = 0x12,
		 .hold_us = 0x13,
		 .renewal = 0x14,
		 .epoch = 0x15,
		 .installed = 0x16,
		 .heard = 0x17,
		 .mode = NODE_MODE_ONLINE,
		 .fit = true},
};

TEST(slot)
{
	uint8_t block[AREA_BLOCK], none[AREA_BLOCK] = {0};
	struct area_record got;

	memset(block, 0xff, sizeof block);
	area_encode(ID, AREA_SLOT, &slot, block);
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
	assert_memory_equal(block + 512, none, AREA_BLOCK - 512);
	assert_int_equal(area_decode(ID, AREA_SLOT, block, &got), AREA_WHOLE);
	assert_memory_equal(&got, &slot, sizeof got);

	assert_int_equal(area_decode(ID + 1, AREA_SLOT, block, &got), AREA_DAMAGED);
	assert_int_equal(area_decode(ID, AREA_ORDER, block, &got), AREA_DAMAGED);
	assert_int_equal(area_decode(ID, AREA_SLOT, none, &got), AREA_EMPTY);
	for (size_t i = 0; i < 512; i++) {
		block[i] ^= 1;
		assert_int_equal(area_decode(ID, AREA_SLOT, block, &got), AREA_DAMAGED);
		block[i] ^= 1;
	}
	assert_memory_equal(&got, &slot, sizeof got);
}

/* Whoever made the checksum right: nothing of it makes the core go round to 0. */
TEST(values)
{
	static const size_t high[] = {24, 32, 72, 88, 96, 112, 120}; /* numbers with a limit */
	uint8_t block[AREA_BLOCK];
	struct area_record got;

	for (size_t i = 0; i < sizeof high / sizeof *high; i++) {
		area_encode(ID, AREA_SLOT, &slot, block);
		block[high[i]] = 0x80;
		sign(block);
		assert_int_equal(area_decode(ID, AREA_SLOT, block, &got), AREA_DAMAGED);
	}
	area_encode(ID, AREA_SLOT, &slot, block);
	block[40] = '\n'; /* the name of a node */
	sign(block);
	assert_int_equal(area_decode(ID, AREA_SLOT, block, &got), AREA_DAMAGED);
}

TEST(order_and_state)
{
	static uint8_t place[AREA_PLACE_MAX];
	struct area_record order = {.serial = 1, .order = {.incarnation = 5, .by = 3}};
	struct area_record got;

	area_encode(ID, AREA_ORDER, &order, place);
	expect_bytes(place, "4846716f");
	expect_bytes(place + 72, "00000000000000050300");
	assert_int_equal(area_decode(ID, AREA_ORDER, place, &got), AREA_WHOLE);
	assert_memory_equal(&got.order, &order.order, sizeof got.order);

	memset(place + AREA_BLOCK, 7, STATE_SLOT_BYTES);
	area_encode(ID, AREA_STATE, &slot, place);
	expect_bytes(place, "48467174");
	assert_int_equal(area_decode(ID, AREA_STATE, place, &got), AREA_WHOLE);
	assert_int_equal(got.serial, slot.serial);
	place[AREA_PLACE_MAX - 1]++;
	assert_int_equal(area_decode(ID, AREA_STATE, place, &got), AREA_DAMAGED);
}
