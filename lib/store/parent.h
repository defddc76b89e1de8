/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STORE_PARENT_H
#define HF_LIB_STORE_PARENT_H

/* State shared by lib/store/store.c (start-up) and lib/store/parent.c (writing through the
 * child). */

#include "lib/store/internal.h"

struct store {
	int directory_fd, lock_fd;
	struct store_io io;
	/* Never changes. Contains `report_fd`, and `socket` while there is a child. */
	int epoll_fd;
	int report_fd; /* An eventfd that signals a pending report when there is no child. */
	int socket;    /* -1: no child */
	pid_t child;   /* 0: none */
	pid_t zombie;  /* A previous child that has not been reaped yet, or 0. */
	bool death_unreported; /* store_dispatch() has to return -EPIPE */
	ha_time starts_since;
	unsigned int starts; /* Children started since `starts_since`. */

	/* state */
	struct state_position position;
	struct state_target target; /* Target of the write in flight. */
	uint64_t sent_generation;   /* Generation of the write in flight, or 0. */
	uint64_t newest_generation; /* The highest generation that was ever sent or read. */
	bool lost_state;	    /* The write of sent_generation will never be acknowledged. */

	/* events; indexes are those of `memory` */
	uint32_t ring_records;
	struct event_memory *memory;
	uint64_t next_number;
	uint64_t unconfirmed;	/* index of the oldest record that is not on disk */
	uint64_t next_sequence; /* The sequence that this record will get. */
	uint32_t in_flight;	/* Number of records in flight, starting at flight_first. */
	uint64_t flight_first;
	bool defer_events; /* Set until the first state is on disk. */
	uint64_t lost;
};

_must_check_ int store_create_poll_fds(struct store *store);
_must_check_ int store_start_child(struct store *store);
/* Sends queued records to the child, unless a batch is already in flight. */
void store_send_events(struct store *store);

#endif
