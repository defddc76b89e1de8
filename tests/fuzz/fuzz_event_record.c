/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes event records and the event ring. The first byte selects the form of the input: a raw
 * record, a record whose checksum is corrected, or a ring file. The ring file is built from three
 * fields of each slot: the sequence number, `confirmed` and the event number. Accepted input must
 * be in range and encode to the same bytes.
 */
#include "tests/fuzz/fuzz_file.h"
#include "tests/unit/store_sample.h"
#include "lib/util/hash.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

#define RING_RECORDS STORE_RING_MIN

static void check_record_round_trip(const uint8_t bytes[EVENT_RECORD_BYTES])
{
	uint8_t again[EVENT_RECORD_BYTES];
	struct ring_record placed;
	struct event_record record;
	char text[64];

	if (event_record_decode(bytes, &record) < 0)
		return;
	assert(record.number > 0 && record.event.epoch <= EPOCH_MAX);
	assert(record.event.node < NODES_MAX || record.event.node == NODE_NONE);
	assert(record.event.origin < NODES_MAX || record.event.origin == NODE_NONE);
	assert(record.event.group < GROUPS_MAX || record.event.group == UINT16_MAX);
	assert(record.event.resource < RESOURCES_MAX || record.event.resource == UINT16_MAX);
	assert(memchr(record.event.text, 0, sizeof record.event.text));
	assert(ring_record_decode(bytes, &placed) == 0);
	ring_record_encode(&placed, again);
	assert(memcmp(bytes, again, sizeof again) == 0);
	(void)event_format_message(&record.event, NULL, text, sizeof text);
	assert(strlen(text) < sizeof text);
	/* Sanitizing an accepted record must not change it. */
	event_record_sanitize(&record);
	event_record_encode(&record, again);
	assert(event_record_decode(again, &record) == 0);
}

static void check_ring_image(const struct ring_image *image)
{
	assert(image->records == RING_RECORDS && image->n <= RING_RECORDS);
	assert(image->last >= image->confirmed && image->last - image->confirmed <= STORE_BATCH);
	for (uint32_t i = 1; i < image->n; i++)
		assert(image->items[i].number > image->items[i - 1].number);
}

/*
 * Builds and reads a ring file. Four input bytes describe each slot: its sequence number and its
 * event number (both relative to an intact ring), its `confirmed` field, and a byte to corrupt.
 */
static void fuzz_ring_file(const uint8_t *data, size_t n)
{
	static uint8_t bytes[RING_HEADER_BYTES + RING_RECORDS * EVENT_RECORD_BYTES];
	struct fuzz_file file = {bytes, sizeof bytes};
	char error[STORE_ERROR_SIZE] = "";
	struct ring_image image;
	struct store_io io;
	int r;

	if (n == 0)
		return;
	memset(bytes, 0, sizeof bytes);
	ring_header_encode(RING_RECORDS, bytes);
	for (size_t i = 0; 4 * i + 5 <= n && i < RING_RECORDS; i++) {
		const uint8_t *p = data + 1 + 4 * i;
		struct ring_record record = {
			.record.event = {.group = UINT16_MAX, .resource = UINT16_MAX},
			.record.number = 1 + i + p[1],
			.sequence = 1 + i + (uint64_t)p[0] * RING_RECORDS,
			.confirmed = i + (uint64_t)p[0] * RING_RECORDS - p[2],
		};

		if (data[0] & 1) /* very large sequence numbers */
			record.sequence += UINT64_MAX / 2 / RING_RECORDS * RING_RECORDS;
		ring_record_encode(&record, bytes + RING_HEADER_BYTES + i * EVENT_RECORD_BYTES);
		bytes[RING_HEADER_BYTES + i * EVENT_RECORD_BYTES + p[3]] ^= p[3] > 200;
	}
	fuzz_file_init_io(&io, &file);
	r = ring_file_load(&io, &image, error);
	assert(r == 1 || (r < 0 && error[0]));
	if (r < 0)
		return;
	check_ring_image(&image);
	ring_image_free_items(&image);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	uint8_t bytes[EVENT_RECORD_BYTES] = {0};
	uint32_t crc;

	if (n < 2)
		return 0;
	if (data[0] % 3 == 2) {
		fuzz_ring_file(data + 1, n - 1);
		return 0;
	}
	memcpy(bytes, data + 1, n - 1 < sizeof bytes ? n - 1 : sizeof bytes);
	if (data[0] % 3 == 1) {
		crc = crc32c(0, bytes, EVENT_RECORD_BYTES - 4);
		for (int i = 0; i < 4; i++)
			bytes[EVENT_RECORD_BYTES - 4 + i] = (uint8_t)(crc >> (24 - 8 * i));
	}
	check_record_round_trip(bytes);
	return 0;
}
