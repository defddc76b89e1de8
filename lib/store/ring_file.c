/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Creates, writes and loads the event ring file. */
#include "lib/store/internal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

/*
 * In the event ring file, the record with sequence number s is in slot (s - 1) % records. A batch
 * of records is written only after all earlier batches are on disk, and each record stores the
 * highest sequence number that was then on disk (`confirmed`). A power cut can thus damage only the
 * last batch, which lies in the STORE_BATCH slots after the highest `confirmed` value. All other
 * slots must be valid and contain the expected sequence number.
 */

/* The number of records written per system call when the file is created. */
#define CREATE_RECORDS 64
/* The highest valid sequence number, chosen so that additions to it cannot overflow. */
#define SEQUENCE_MAX (UINT64_MAX / 2)

#define HISTORY_ONLY                                                                     \
	"The file contains only the event history. Rename it and start holdfastd again " \
	"to create a new file (see RECOVERY in holdfastd(8))"

static uint32_t slot_for_sequence(uint64_t sequence, uint32_t records)
{
	assert(records > 0);
	return (uint32_t)((sequence - 1) % records);
}

static uint64_t slot_file_offset(uint32_t slot)
{
	return RING_HEADER_BYTES + (uint64_t)slot * EVENT_RECORD_BYTES;
}

static uint64_t ring_file_size(uint32_t records)
{
	return slot_file_offset(records);
}

/* ---- writing ---- */

static int write_initial_records(const struct store_io *io, int fd, uint32_t records,
				 const struct event_record *items, uint32_t n)
{
	uint8_t chunk[CREATE_RECORDS * EVENT_RECORD_BYTES];

	for (uint32_t slot = 0; slot < records; slot += CREATE_RECORDS) {
		uint32_t count = records - slot < CREATE_RECORDS ? records - slot : CREATE_RECORDS;
		struct codec w = codec_writer(chunk, sizeof chunk);
		int r;

		memset(chunk, 0, sizeof chunk);
		for (uint32_t i = 0; i < count && slot + i < n; i++) {
			struct ring_record record = {.record = items[slot + i],
						     .sequence = (uint64_t)slot + i + 1,
						     .confirmed = (uint64_t)slot + i};

			codec_ring_record(&w, &record);
		}
		r = store_io_write(io, fd, chunk, (size_t)count * EVENT_RECORD_BYTES,
				   slot_file_offset(slot));
		if (r < 0)
			return r;
	}
	return 0;
}

int ring_file_create(const struct store_io *io, uint32_t records, const struct event_record *items,
		     uint32_t n)
{
	_cleanup_(store_file_close) struct store_file file = {.io = io, .fd = -1};
	uint8_t header[RING_HEADER_BYTES];
	int r;

	file.fd = io->open(io->userdata, EVENTS_FILE_NEW, O_RDWR | O_CREAT | O_TRUNC);
	if (file.fd < 0)
		return file.fd;
	ring_header_encode(records, header);
	r = store_io_write(io, file.fd, header, sizeof header, 0);
	if (r < 0)
		return r;
	r = write_initial_records(io, file.fd, records, items, n);
	if (r < 0)
		return r;
	return store_io_commit_rename(io, file.fd, EVENTS_FILE_NEW, EVENTS_FILE);
}

int ring_file_write_batch(const struct store_io *io, const struct ring_batch *batch)
{
	_cleanup_(store_file_close) struct store_file file = {.io = io, .fd = -1};
	uint8_t data[STORE_BATCH * EVENT_RECORD_BYTES];
	struct codec w = codec_writer(data, sizeof data);
	uint32_t slot = slot_for_sequence(batch->first, batch->records);
	uint32_t before_wrap = batch->records - slot < batch->n ? batch->records - slot : batch->n;
	uint64_t size;
	int r;

	for (uint32_t i = 0; i < batch->n; i++) {
		struct ring_record record = {.record = batch->items[i],
					     .sequence = batch->first + i,
					     .confirmed = batch->first - 1};

		codec_ring_record(&w, &record);
	}
	file.fd = io->open(io->userdata, EVENTS_FILE, O_RDWR);
	if (file.fd < 0)
		return file.fd;
	r = io->size(io->userdata, file.fd, &size);
	if (r < 0)
		return r;
	if (size != ring_file_size(batch->records))
		return -EBADMSG;
	r = store_io_write(io, file.fd, data, (size_t)before_wrap * EVENT_RECORD_BYTES,
			   slot_file_offset(slot));
	if (r < 0)
		return r;
	r = store_io_write(io, file.fd, data + (size_t)before_wrap * EVENT_RECORD_BYTES,
			   (size_t)(batch->n - before_wrap) * EVENT_RECORD_BYTES,
			   slot_file_offset(0));
	if (r < 0)
		return r;
	return io->sync(io->userdata, file.fd);
}

/* ---- reading ---- */

enum ring_slot_state { RING_SLOT_EMPTY, RING_SLOT_CORRUPT, RING_SLOT_VALID };

struct scan {
	uint32_t records;
	uint64_t confirmed;  /* The highest `confirmed` value in any valid record. */
	const uint8_t *data; /* Points to slot 0. */
};

static enum ring_slot_state decode_ring_slot(const struct scan *scan, uint32_t slot,
					     struct ring_record *record)
{
	const uint8_t *p = scan->data + (size_t)slot * EVENT_RECORD_BYTES;
	struct codec r = codec_reader(p, EVENT_RECORD_BYTES);

	codec_ring_record(&r, record);
	if (!r.failed && record->sequence > record->confirmed && record->sequence <= SEQUENCE_MAX &&
	    slot_for_sequence(record->sequence, scan->records) == slot)
		return RING_SLOT_VALID;
	for (size_t i = 0; i < EVENT_RECORD_BYTES; i++)
		if (p[i])
			return RING_SLOT_CORRUPT;
	return RING_SLOT_EMPTY;
}

static int format_damage_error(char error[STORE_ERROR_SIZE], uint32_t slot, const char *problem)
{
	return store_error(error, -EBADMSG,
			   "the event file '" EVENTS_FILE "' is damaged: record %" PRIu32
			   " (byte %" PRIu64 "): %s. " HISTORY_ONLY,
			   slot, slot_file_offset(slot), problem);
}

static bool ring_has_sequence(const struct scan *scan, uint64_t sequence)
{
	struct ring_record record;

	return decode_ring_slot(scan, slot_for_sequence(sequence, scan->records), &record) ==
		       RING_SLOT_VALID &&
	       record.sequence == sequence;
}

/*
 * Returns the sequence number of the oldest record in the ring file. The last batch may have
 * overwritten some of the oldest records, depending on how much of it was written.
 */
static uint64_t find_oldest_sequence(const struct scan *scan)
{
	/* The highest sequence number that the last batch can have written. */
	uint64_t batch_end = scan->confirmed + STORE_BATCH;
	uint64_t sequence = batch_end > scan->records ? batch_end - scan->records + 1 : 1;

	while (sequence > 1 && ring_has_sequence(scan, sequence - 1))
		sequence--;
	return sequence;
}

/* Loads the records up to `confirmed`, oldest first. All of them must be intact. */
static int load_confirmed_records(const struct scan *scan, struct ring_image *image,
				  char error[STORE_ERROR_SIZE])
{
	uint64_t sequence = find_oldest_sequence(scan);
	struct ring_record record;

	for (; sequence <= scan->confirmed; sequence++) {
		uint32_t slot = slot_for_sequence(sequence, scan->records);

		if (decode_ring_slot(scan, slot, &record) != RING_SLOT_VALID)
			return format_damage_error(error, slot, "wrong checksum");
		if (record.sequence != sequence)
			return format_damage_error(error, slot,
						   "the record is in the wrong position");
		if (image->n && record.record.number <= image->items[image->n - 1].number)
			return format_damage_error(error, slot,
						   "the event number is out of sequence");
		image->items[image->n++] = record.record;
	}
	image->last = scan->confirmed;
	return 0;
}

/*
 * Loads the records of the last batch, which a power cut may have interrupted, up to the first
 * record that is missing or corrupt.
 */
static void load_last_batch(const struct scan *scan, struct ring_image *image)
{
	uint32_t present = 0, taken = 0;
	bool contiguous = true;

	for (uint64_t i = 1; i <= STORE_BATCH; i++) {
		uint64_t sequence = scan->confirmed + i;
		uint32_t slot = slot_for_sequence(sequence, scan->records);
		struct ring_record record;
		enum ring_slot_state condition = decode_ring_slot(scan, slot, &record);

		present += condition == RING_SLOT_CORRUPT;
		if (condition != RING_SLOT_VALID || record.sequence != sequence) {
			contiguous = false;
			continue;
		}
		present++;
		contiguous &= !image->n || record.record.number > image->items[image->n - 1].number;
		if (!contiguous)
			continue;
		image->items[image->n++] = record.record;
		image->last = sequence;
		taken++;
	}
	image->dropped = present - taken;
}

/*
 * Checks that all slots beyond the last possible write are empty, and that no record has a sequence
 * number beyond the last batch.
 */
static int check_unwritten_slots(const struct scan *scan, char error[STORE_ERROR_SIZE])
{
	uint64_t batch_end = scan->confirmed + STORE_BATCH;
	struct ring_record record;

	for (uint32_t slot = 0; slot < scan->records; slot++) {
		enum ring_slot_state condition = decode_ring_slot(scan, slot, &record);

		if (condition == RING_SLOT_VALID && record.sequence > batch_end)
			return format_damage_error(error, slot,
						   "the record is newer than the end of the log");
		if (slot >= batch_end && condition != RING_SLOT_EMPTY)
			return format_damage_error(error, slot,
						   "the record is beyond the end of the log");
	}
	return 0;
}

static int load_ring_records(struct scan *scan, struct ring_image *image,
			     char error[STORE_ERROR_SIZE])
{
	struct ring_record record;
	int r;

	image->items = calloc(scan->records, sizeof *image->items);
	if (!image->items)
		return -ENOMEM;
	for (uint32_t slot = 0; slot < scan->records; slot++)
		if (decode_ring_slot(scan, slot, &record) == RING_SLOT_VALID &&
		    record.confirmed > scan->confirmed)
			scan->confirmed = record.confirmed;
	r = check_unwritten_slots(scan, error);
	if (r < 0)
		return r;
	r = load_confirmed_records(scan, image, error);
	if (r < 0)
		return r;
	load_last_batch(scan, image);
	image->records = scan->records;
	image->confirmed = scan->confirmed;
	return 0;
}

static int read_ring_header(const struct store_io *io, int fd, uint32_t *ret_records,
			    char error[STORE_ERROR_SIZE])
{
	uint8_t header[RING_HEADER_BYTES];
	uint64_t size;
	int r;

	r = io->size(io->userdata, fd, &size);
	if (r < 0)
		return r;
	if (size < RING_HEADER_BYTES)
		r = -EBADMSG;
	else
		r = store_io_read(io, fd, header, sizeof header, 0);
	if (r >= 0)
		r = ring_header_decode(header, ret_records);
	if (r >= 0 && size == ring_file_size(*ret_records))
		return 0;
	if (r >= 0)
		r = -EBADMSG;
	return store_error(error, r,
			   "the event file '" EVENTS_FILE "' (%" PRIu64 " bytes) %s. " HISTORY_ONLY,
			   size,
			   r == -EBADMSG	   ? "has a damaged header or the wrong size"
			   : r == -EPROTONOSUPPORT ? "has an unsupported format version"
						   : "cannot be read");
}

void ring_image_free_items(struct ring_image *image)
{
	free(image->items);
	image->items = NULL;
}

int ring_file_load(const struct store_io *io, struct ring_image *ret, char error[STORE_ERROR_SIZE])
{
	_cleanup_(store_file_close) struct store_file file = {.io = io, .fd = -1};
	_cleanup_(ring_image_free_items) struct ring_image image = {0};
	_cleanup_free_ uint8_t *data = NULL;
	struct scan scan = {0};
	int r;

	error[0] = '\0';
	file.fd = io->open(io->userdata, EVENTS_FILE, O_RDONLY);
	if (file.fd == -ENOENT)
		return 0;
	r = file.fd < 0 ? file.fd : read_ring_header(io, file.fd, &scan.records, error);
	if (r >= 0) {
		data = malloc((size_t)scan.records * EVENT_RECORD_BYTES);
		r = data ? store_io_read(io, file.fd, data,
					 (size_t)scan.records * EVENT_RECORD_BYTES,
					 RING_HEADER_BYTES)
			 : -ENOMEM;
	}
	if (r >= 0) {
		scan.data = data;
		r = load_ring_records(&scan, &image, error);
	}
	if (r < 0)
		return error[0] ? r
				: store_fail(error, r,
					     "cannot read the event file '" EVENTS_FILE "'");
	*ret = image;
	image.items = NULL;
	return 1;
}
