/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_WORKER_CLIENT_H
#define HF_AGENT_DAEMON_WORKER_CLIENT_H

/* Runs the file jobs of include/ipc/worker.h, which the daemon's loop must not wait for. */

#include "include/config.h"
#include "include/ipc/worker.h"

/* Job queues. Each queue runs one job at a time. */
enum worker_queue_id {
	WORKER_QUEUE_DISK,
	WORKER_QUEUE_NETWORK,
	WORKER_QUEUE_CHECK,	  /* periodic checks, which must not delay a configuration change */
	WORKER_QUEUE_SYSTEM_DISK, /* its check must neither wait for other jobs nor hold them up */
	WORKER_QUEUE_COUNT_
};

#define WORKER_ARGS_MAX 6

struct daemon_context;

struct worker_job {
	enum worker_queue_id queue;
	uint64_t limit_us;
	const char *args[WORKER_ARGS_MAX + 1]; /* job name and arguments; copied */
	const char *text;		       /* the job's input text, of length `n`; NULL: none */
	size_t n;
	/* The reply is NUL-terminated. If `ok` is false, it is the error message. */
	void (*done)(void *userdata, bool ok, const char *answer, size_t n);
	void *userdata;
};

struct worker_client;
_must_check_ int worker_client_new(struct daemon_context *ctx, struct worker_client **ret);
struct worker_client *worker_client_free(struct worker_client *files);
/*
 * Queues a job. The jobs of one queue run in order. Returns -EBUSY if the queue is full, or another
 * -errno; `done` is then not called.
 */
_must_check_ int worker_submit_job(struct worker_client *files, const struct worker_job *job);

#endif
