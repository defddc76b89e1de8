/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Read-only access from other processes to the event ring of lib/store/event_memory.c. */
#include "lib/store/internal.h"

#include <errno.h>
#include <linux/futex.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>

int event_ring_open(int fd, const struct event_ring **ret)
{
	const struct event_ring *ring;
	struct stat st;
	size_t size;

	if (fstat(fd, &st) < 0)
		return -errno;
	size = (size_t)st.st_size;
	if (size < sizeof *ring)
		return -EBADMSG;
	ring = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
	if (ring == MAP_FAILED)
		return -errno;
	if (ring->record_size != sizeof *ring->items || ring->capacity > size ||
	    event_ring_size_bytes(ring->capacity) != size) {
		(void)munmap((void *)(uintptr_t)ring, size);
		return -EBADMSG;
	}
	*ret = ring;
	return 0;
}

void event_ring_close(const struct event_ring *ring)
{
	(void)munmap((void *)(uintptr_t)ring, event_ring_size_bytes(ring->capacity));
}

uint64_t event_ring_end_position(const struct event_ring *ring)
{
	return __atomic_load_n(&ring->next, __ATOMIC_ACQUIRE);
}

uint64_t event_ring_first_position(const struct event_ring *ring)
{
	uint64_t end = event_ring_end_position(ring);

	return end >= ring->capacity ? end - ring->capacity + 1 : 0;
}

bool event_ring_read(const struct event_ring *ring, uint64_t position, struct event_record *ret)
{
	*ret = ring->items[position % ring->capacity];
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	return position >= event_ring_first_position(ring);
}

uint64_t event_ring_find_above(const struct event_ring *ring, uint64_t number)
{
	uint64_t low = event_ring_first_position(ring), high = event_ring_end_position(ring);
	struct event_record record;

	while (low < high) {
		uint64_t middle = low + (high - low) / 2;

		if (!event_ring_read(ring, middle, &record) || record.number <= number)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

void event_ring_wait(const struct event_ring *ring, uint64_t position)
{
	for (;;) {
		uint32_t wakeups = __atomic_load_n(&ring->wakeups, __ATOMIC_ACQUIRE);

		if (event_ring_end_position(ring) > position)
			return;
		(void)syscall(SYS_futex, &ring->wakeups, FUTEX_WAIT, wakeups, NULL, NULL, 0);
	}
}
