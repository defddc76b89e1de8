/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The in-memory event log, with lookups by event number and by originating node. */
#include "lib/store/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <sys/mman.h>
#include <sys/syscall.h>

/*
 * The newest event records are kept in a ring, in order of arrival. Each record has a number that
 * was assigned by its origin, the node on which the event occurred. Records from different origins
 * are interleaved, so these numbers cannot be searched directly. An index therefore stores each
 * origin's highest number at the end of every block of records. All memory is allocated once. The
 * records are in a memfd, which other processes can read at any time; see event_ring_open().
 */

#define BLOCK_RECORDS 32 /* The number of event records covered by one index block. */

struct event_block {
	/* For each originating node, its highest event number up to the end of this block. */
	uint64_t newest[NODES_MAX];
};

/*
 * Creates and maps the memfd that holds the event ring. All pages are allocated now, because
 * running out of memory at a later page fault would kill the daemon.
 */
static int create_shared_ring(struct event_memory *memory)
{
	size_t size = event_ring_size_bytes(memory->capacity);
	struct event_ring *ring;
	int r;

	memory->fd = memfd_create("holdfast-events", MFD_CLOEXEC);
	if (memory->fd < 0)
		return -errno;
	r = posix_fallocate(memory->fd, 0, (off_t)size);
	if (r > 0)
		return -r;
	ring = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, memory->fd, 0);
	if (ring == MAP_FAILED)
		return -errno;
	ring->record_size = sizeof(struct event_record);
	ring->capacity = memory->capacity;
	memory->ring = ring;
	memory->items = ring->items;
	return 0;
}

int event_memory_new(uint32_t capacity, struct event_memory **ret)
{
	struct event_memory *memory = calloc(1, sizeof *memory);
	int r;

	if (!memory)
		return -ENOMEM;
	memory->capacity = capacity;
	/*
	 * Allocate two extra index blocks, because the first and the last may be only partly used.
	 */
	memory->n_blocks = capacity / BLOCK_RECORDS + 2;
	memory->blocks = calloc(memory->n_blocks, sizeof *memory->blocks);
	r = memory->blocks ? create_shared_ring(memory) : -ENOMEM;
	if (r < 0) {
		event_memory_free(memory);
		return r;
	}
	*ret = memory;
	return 0;
}

struct event_memory *event_memory_free(struct event_memory *memory)
{
	if (!memory)
		return NULL;
	if (memory->ring)
		(void)munmap(memory->ring, event_ring_size_bytes(memory->capacity));
	if (memory->fd > 0)
		(void)close(memory->fd);
	free(memory->blocks);
	free(memory);
	return NULL;
}

const struct event_record *event_memory_get_record(const struct event_memory *memory,
						   uint64_t index)
{
	if (index < memory->first || index >= memory->next)
		return NULL;
	return &memory->items[index % memory->capacity];
}

static struct event_block *get_index_block(const struct event_memory *memory, uint64_t block)
{
	return &memory->blocks[block % memory->n_blocks];
}

void event_memory_append(struct event_memory *memory, const struct event_record *record)
{
	struct event_block *block = get_index_block(memory, memory->next / BLOCK_RECORDS);
	uint8_t origin = record->event.origin;

	if (memory->next % BLOCK_RECORDS == 0 && memory->next > 0)
		*block = *get_index_block(memory, memory->next / BLOCK_RECORDS - 1);
	if (origin < NODES_MAX && record->origin_number > block->newest[origin])
		block->newest[origin] = record->origin_number;
	memory->items[memory->next % memory->capacity] = *record;
	memory->next++;
	if (memory->next - memory->first > memory->capacity)
		memory->first++;
	__atomic_store_n(&memory->ring->next, memory->next, __ATOMIC_RELEASE);
}

/*
 * Finds the first record whose event number is above `number`. A binary search works, because
 * records are stored in ascending order of their numbers.
 */
uint64_t event_memory_find_above(const struct event_memory *memory, uint64_t number)
{
	uint64_t low = memory->first, high = memory->next;

	while (low < high) {
		uint64_t middle = low + (high - low) / 2;

		if (event_memory_get_record(memory, middle)->number <= number)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

uint64_t event_memory_origin_newest(const struct event_memory *memory, uint8_t origin)
{
	if (origin >= NODES_MAX || memory->next == 0)
		return 0;
	return get_index_block(memory, (memory->next - 1) / BLOCK_RECORDS)->newest[origin];
}

/*
 * Returns the first index block that covers an event from the node `origin` with a number above
 * `after`. The caller guarantees that such a block exists.
 */
static uint64_t find_block_for_origin(struct event_memory *memory, uint8_t origin, uint64_t after)
{
	uint64_t low = memory->first / BLOCK_RECORDS, high = (memory->next - 1) / BLOCK_RECORDS;

	while (low < high) {
		uint64_t middle = low + (high - low) / 2;

		memory->search_steps++;
		if (get_index_block(memory, middle)->newest[origin] <= after)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const struct event_record *event_memory_origin_next(struct event_memory *memory, uint8_t origin,
						    uint64_t after)
{
	while (after < event_memory_origin_newest(memory, origin)) {
		uint64_t block = find_block_for_origin(memory, origin, after);

		for (uint64_t i = block * BLOCK_RECORDS; i < (block + 1) * BLOCK_RECORDS; i++) {
			const struct event_record *record = event_memory_get_record(memory, i);

			memory->search_steps++;
			if (record && record->event.origin == origin &&
			    record->origin_number > after)
				return record;
		}
		/*
		 * The node's records in this block have already been overwritten, so continue with
		 * the next block.
		 */
		after = get_index_block(memory, block)->newest[origin];
	}
	return NULL;
}

void event_memory_wake_readers(struct event_memory *memory)
{
	(void)__atomic_add_fetch(&memory->ring->wakeups, 1, __ATOMIC_RELEASE);
	(void)syscall(SYS_futex, &memory->ring->wakeups, FUTEX_WAKE, INT_MAX, NULL, NULL, 0);
}
