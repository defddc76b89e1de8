/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the state file. The first byte selects the form of the input: a raw slot, the payload of a
 * slot with correct checksums, or a whole file of two such slots with some sectors mixed up.
 * Accepted input must be valid and encode to the same bytes.
 */
#include "tests/fuzz/fuzz_file.h"
#include "lib/util/hash.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

#define SECTOR_HEADER_BYTES  24
#define SECTOR_PAYLOAD_BYTES STATE_SECTOR_PAYLOAD

static void put_u32(uint8_t *p, uint32_t v)
{
	for (int i = 0; i < 4; i++)
		p[i] = (uint8_t)(v >> (24 - 8 * i));
}

/* Builds a slot with correct checksums. The payload is `data`, padded with zeros. */
static void make_slot(const uint8_t *data, size_t n, uint8_t generation, uint8_t *slot)
{
	static uint8_t payload[STATE_PAYLOAD_BYTES];
	const size_t all = sizeof payload;

	memset(payload, 0, all);
	if (n)
		memcpy(payload, data, n < all ? n : all);
	put_u32(payload + 4, crc32c(crc32c(0, payload, 4), payload + 8, all - 8));
	for (unsigned int i = 0; i < STATE_SECTORS; i++) {
		uint8_t *p = slot + (size_t)i * STATE_SECTOR_BYTES;

		memset(p, 0, SECTOR_HEADER_BYTES);
		put_u32(p, 0x48467374);
		p[5] = (uint8_t)i;
		p[15] = generation;
		p[23] = (uint8_t)(generation ? generation - 1 : 0);
		memcpy(p + SECTOR_HEADER_BYTES, payload + (size_t)i * SECTOR_PAYLOAD_BYTES,
		       SECTOR_PAYLOAD_BYTES);
		put_u32(p + STATE_SECTOR_BYTES - 4, crc32c(0, p, STATE_SECTOR_BYTES - 4));
	}
}

static void check_slot_round_trip(const uint8_t *slot)
{
	static uint8_t again[STATE_SLOT_BYTES];
	struct salvaged_values remains;
	static struct durable_state state;
	struct slot_info info;
	int r = state_decode_slot(slot, &state);
	bool intact = state_salvage_sector(slot, &remains);

	state_slot_inspect(slot, &info);
	assert((r == 0) == (info.condition == SLOT_VALID));
	if (r < 0)
		return;
	assert(state_is_valid(&state) && intact);
	assert(remains.generation == state.generation);
	assert(remains.epoch_reserve == state.epoch_reserve);
	state_encode_slot(&state, info.base, again);
	assert(memcmp(slot, again, sizeof again) == 0);
}

/*
 * Builds and reads a state file with two slots. The input bytes before the payload select which
 * sectors of slot 1 are overwritten with those of slot 0.
 */
static void fuzz_state_file(const uint8_t *data, size_t n)
{
	static uint8_t bytes[STATE_FILE_BYTES];
	struct state_position position;
	struct fuzz_file file = {bytes, sizeof bytes};
	static struct durable_state state;
	struct store_io io;
	char error[STORE_ERROR_SIZE] = "";
	size_t swaps = n > 2 ? data[2] % 40U : 0;
	int r;

	if (n < 3 + swaps)
		return;
	make_slot(data + 3 + swaps, n - 3 - swaps, data[0], bytes);
	make_slot(data + 3 + swaps, n - 3 - swaps, data[1], bytes + STATE_SLOT_BYTES);
	for (size_t i = 0; i < swaps; i++) {
		size_t at = (size_t)(data[3 + i] % STATE_SECTORS) * STATE_SECTOR_BYTES;

		memcpy(bytes + STATE_SLOT_BYTES + at, bytes + at, STATE_SECTOR_BYTES);
	}
	if (swaps == 39)
		file.n = data[1] * 200U;
	fuzz_file_init_io(&io, &file);
	r = state_file_load(&io, &state, &position, error);
	assert(r == 1 || (r < 0 && error[0]));
	if (r == 1)
		assert(state_is_valid(&state) && position.slot < STATE_SLOTS &&
		       position.confirmed == state.generation);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	static uint8_t slot[STATE_SLOT_BYTES];

	if (n < 2)
		return 0;
	switch (data[0] % 3) {
	case 0:
		memset(slot, 0, sizeof slot);
		memcpy(slot, data + 1, n - 1 < sizeof slot ? n - 1 : sizeof slot);
		check_slot_round_trip(slot);
		break;
	case 1:
		make_slot(data + 2, n - 2, data[1], slot);
		check_slot_round_trip(slot);
		break;
	default:
		fuzz_state_file(data + 1, n - 1);
		break;
	}
	return 0;
}
