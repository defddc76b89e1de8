/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_WRITER_H
#define HF_WITNESS_WRITER_H

/*
 * Threads that write state files, so that the event loop never waits for the disk. Writes begin in
 * the order of submission. A cluster has at most one write at a time, so it can occupy only one of
 * the threads.
 */

#include "witness/state_file.h"

struct witness_write {
	struct witness_write *next;
	char id[WITNESS_ID_SIZE];
	enum witness_file_kind kind;
	void *userdata;
	uint64_t generation;
	int result; /* 0 or -errno, once the write is finished */
	size_t n;
	uint8_t data[];
};

struct witness_writer;

/* Starts the threads, which run until the process exits. Returns 0 or -errno. */
_must_check_ int witness_writer_new(struct witness_writer **ret);
/* Returns a descriptor that is readable when a write has finished. */
int witness_writer_get_fd(const struct witness_writer *writer);
/* The writer owns `job` until witness_writer_take_finished() returns it. */
void witness_writer_submit(struct witness_writer *writer, struct witness_write *job);
/* Returns a finished write, which the caller frees, or NULL. */
struct witness_write *witness_writer_take_finished(struct witness_writer *writer);

#endif
