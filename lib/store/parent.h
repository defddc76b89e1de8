/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STORE_PARENT_H
#define HF_LIB_STORE_PARENT_H

/* State shared by lib/store/store.c (start-up) and lib/store/parent.c (writing through the
 * child). */

#include "lib/store/internal.h"

struct store {
	int directory_fd, lock_fd;
	struct store_io io;
	/*
	 * The descriptor that the caller polls, which stays the same for the life of the store. It
	 * watches `report_fd` and, while a child process exists, `socket`.
	 */
	int epoll_fd;
	/*
	 * An eventfd that becomes readable when the death of the child process has to be reported.
	 */
	int report_fd;
	int socket;   /* The socket to the child process, or -1 if there is no child. */
	pid_t child;  /* The PID of the child process, or 0 if there is none. */
	pid_t zombie; /* A previous child that has not been reaped yet, or 0. */
	/* The child has died, and store_dispatch() has not yet reported that with -EPIPE. */
	bool death_unreported;
	ha_time starts_since;
	unsigned int starts; /* Children started since `starts_since`. */

	/* Fields for writing the state file. */
	struct state_position position;
	struct state_target target; /* The slot to which the state write in flight goes. */
	/* The generation of the state that is being written, or 0 if no write is in flight. */
	uint64_t sent_generation;
	/* The highest state generation that has been sent to the child or loaded from disk. */
	uint64_t newest_generation;
	/*
	 * The child died while writing `sent_generation`, so that write will never be acknowledged.
	 */
	bool lost_state;

	/* Fields for writing events. The indexes refer to positions in `memory`. */
	uint32_t ring_records;
	struct event_memory *memory;
	uint64_t next_number;
	/* The index of the oldest event record that is not known to be on disk. */
	uint64_t unconfirmed;
	/* The sequence number that the record at `unconfirmed` will get in the ring file. */
	uint64_t next_sequence;
	uint32_t in_flight; /* Number of records in flight, starting at flight_first. */
	uint64_t flight_first;
	/* Events stay in memory until the state file has been written for the first time. */
	bool defer_events;
	uint64_t lost;
};

_must_check_ int store_create_poll_fds(struct store *store);
_must_check_ int store_start_child(struct store *store);
/*
 * Sends the event records that are not on disk yet to the child process, unless a batch is already
 * in flight.
 */
void store_send_events(struct store *store);

#endif
