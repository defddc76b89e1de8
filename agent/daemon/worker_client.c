/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs file operations in a worker process, so that they cannot block the daemon's event loop. */
#include "agent/daemon/worker_client.h"

#include "agent/daemon/context.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define JOBS_MAX  8 /* maximum number of jobs per queue */
#define REPLY_MAX (1024 * 1024 + 4096)

struct queued_job {
	char *args[WORKER_ARGS_MAX + 1];
	uint64_t limit_us;
	int memfd;
	void (*done)(void *userdata, bool ok, const char *reply, size_t n);
	void *userdata;
};

struct job_queue {
	struct worker_client *files;
	struct queued_job job[JOBS_MAX]; /* job[0] is the one that is running */
	unsigned int n;
	uint32_t running; /* ID of the running process; 0: none */
};

struct worker_client {
	struct daemon_context *ctx;
	struct job_queue queues[WORKER_QUEUE_COUNT_];
};

int worker_client_new(struct daemon_context *ctx, struct worker_client **ret)
{
	*ret = calloc(1, sizeof **ret);
	if (!*ret)
		return -ENOMEM;
	(*ret)->ctx = ctx;
	for (int i = 0; i < WORKER_QUEUE_COUNT_; i++)
		(*ret)->queues[i].files = *ret;
	return 0;
}

static void free_queued_job(struct queued_job *job)
{
	for (char **arg = job->args; *arg; arg++)
		free(*arg);
	if (job->memfd > 0)
		(void)close(job->memfd);
	*job = (struct queued_job){0};
}

struct worker_client *worker_client_free(struct worker_client *files)
{
	if (!files)
		return NULL;
	for (int i = 0; i < WORKER_QUEUE_COUNT_; i++)
		for (unsigned int k = 0; k < files->queues[i].n; k++)
			free_queued_job(&files->queues[i].job[k]);
	free(files);
	return NULL;
}

/* ---- starting ---- */

static void on_worker_job_exit(uint32_t job, const struct proc_result *end, void *userdata);

static int spawn_first_job(struct job_queue *queue)
{
	char *argv[WORKER_ARGS_MAX + 2] = {(char[]){"files"}};
	struct worker_client *files = queue->files;
	const struct queued_job *first = &queue->job[0];
	struct proc_program program = {.name = "files",
				       .argv = argv,
				       .input = first->memfd,
				       .timeout_us = first->limit_us};
	int r;

	for (size_t i = 0; first->args[i]; i++)
		argv[1 + i] = first->args[i];
	r = proc_job_start(files->ctx->worker, &program, on_worker_job_exit, files);
	if (r >= 0)
		queue->running = (uint32_t)r;
	return r;
}

/* Removes the first job from the queue and calls its callback. */
static void complete_first_job(struct job_queue *queue, bool ok, const char *reply, size_t n)
{
	struct queued_job job = queue->job[0];

	queue->n--;
	memmove(queue->job, queue->job + 1, queue->n * sizeof *queue->job);
	queue->job[queue->n] = (struct queued_job){0};
	job.done(job.userdata, ok, reply, n);
	free_queued_job(&job);
}

static void start_next_job(struct job_queue *queue)
{
	while (queue->n > 0 && !queue->running) {
		int r = spawn_first_job(queue);

		if (r < 0)
			complete_first_job(queue, false, strerror(-r), strlen(strerror(-r)));
	}
}

static int copy_job(const struct worker_job *from, struct queued_job *to)
{
	int r;

	for (size_t i = 0; from->args[i]; i++) {
		to->args[i] = strdup(from->args[i]);
		if (!to->args[i])
			return -ENOMEM;
	}
	r = file_create_memfd("holdfast-config", from->text, from->n);
	if (r < 0)
		return r;
	to->memfd = r;
	to->limit_us = from->limit_us;
	to->done = from->done;
	to->userdata = from->userdata;
	return 0;
}

int worker_submit_job(struct worker_client *files, const struct worker_job *job)
{
	struct job_queue *queue = &files->queues[job->queue];
	struct queued_job waiting = {0};
	int r;

	if (queue->n == JOBS_MAX)
		return -EBUSY;
	r = copy_job(job, &waiting);
	if (r >= 0) {
		queue->job[queue->n++] = waiting;
		if (queue->running || queue->n > 1)
			return 0;
		r = spawn_first_job(queue);
		if (r >= 0)
			return 0;
		queue->n--;
		waiting = queue->job[queue->n];
		queue->job[queue->n] = (struct queued_job){0};
	}
	free_queued_job(&waiting);
	return r;
}

/* ---- completion ---- */

static void read_reply_and_complete(struct job_queue *queue, const struct proc_result *end)
{
	const char *text = end->aborted ? "it timed out" : end->text;
	_cleanup_free_ char *reply = NULL;
	bool ok = proc_succeeded(end);
	int memory = queue->job[0].memfd;
	size_t n = 0;

	if (lseek(memory, 0, SEEK_SET) < 0 || file_read_all(memory, REPLY_MAX, &reply, &n) < 0)
		complete_first_job(queue, false, "out of memory", 9);
	else if (ok || (n > 0 && end->outcome == PROC_EXITED && !end->aborted))
		/* if the job failed, its reply is the error message */
		complete_first_job(queue, ok, reply, n);
	else
		complete_first_job(queue, false, text, strlen(text));
}

static void on_worker_job_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct worker_client *files = userdata;

	for (int i = 0; i < WORKER_QUEUE_COUNT_; i++) {
		struct job_queue *queue = &files->queues[i];

		if (queue->running != job)
			continue;
		queue->running = 0;
		read_reply_and_complete(queue, end);
		start_next_job(queue);
		files->ctx->run_iteration(files->ctx);
		return;
	}
}
