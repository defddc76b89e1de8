/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs file operations in a worker process, so that they cannot block the daemon's event loop. */
#include "agent/daemon/worker_client.h"

#include "agent/daemon/context.h"
#include "agent/admin/admin.h"
#include "include/config_values.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"
#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define JOBS_MAX	 8 /* maximum number of jobs per queue */
#define REPLY_MAX	 (1024 * 1024 + 4096)
#define CHECK_TIMEOUT_US (30 * USEC_PER_SEC)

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

/* ---- start-up ---- */

int worker_check_config_sync(const char *name, const char *text, struct config_report *report)
{
	char path[PATH_MAX], lines[2 * sizeof *report] = "";
	_cleanup_close_ int input = file_create_memfd("holdfast-config", text, strlen(text));
	const struct proc_program program = {
		.argv = (char *[]){path, (char[]){"--check"}, (char *)(uintptr_t)name, NULL},
		.input = input,
		.timeout_us = CHECK_TIMEOUT_US,
		.dies_with_parent = true};
	struct proc_output output = {
		.inherit_stderr = true, .data = lines, .size = sizeof lines - 1};
	struct proc_watch check;
	int r = input < 0 ? input : program_find_executable(ADMIN_PROGRAM, path);

	if (r >= 0) {
		proc_watch_start(&check, &program, &output);
		proc_watch_wait(&check);
		if (proc_succeeded(&check.result))
			return 0;
		config_report_add_lines(report, lines);
		if (check.result.outcome == PROC_EXITED && check.result.code == EX_CONFIG)
			return -EINVAL;
	}
	log_err("cannot run " ADMIN_PROGRAM " to check %s: %s. Reinstall Holdfast", name,
		r < 0 ? strerror(-r) : check.result.text);
	return -ENOEXEC;
}

/* ---- config.applied ---- */

int worker_parse_config_hash(const char *text, uint64_t *ret)
{
	uint64_t hash = 0;

	if (strlen(text) != 16 || text[strspn(text, "0123456789abcdef")] != '\0')
		return -EINVAL;
	for (; *text; text++)
		hash = hash << 4 | (uint64_t)(*text <= '9' ? *text - '0' : *text - 'a' + 10);
	*ret = hash;
	return 0;
}

/* Parses the next line, which must be `key` followed by a value, and advances *text. */
static int parse_key_value_line(const char **text, const char *key, char *ret, size_t size)
{
	size_t n = strcspn(*text, "\n"), k = strlen(key);

	if ((*text)[n] != '\n' || n <= k || strncmp(*text, key, k) != 0 || (*text)[k] != ' ' ||
	    n - k - 1 >= size)
		return -EBADMSG;
	memcpy(ret, *text + k + 1, n - k - 1);
	ret[n - k - 1] = '\0';
	*text += n + 1;
	return 0;
}

int worker_parse_applied_marker(const char *text, struct config_applied *ret)
{
	char generation[24], hash[24], wall[24];
	struct config_applied applied;

	if (parse_key_value_line(&text, "generation", generation, sizeof generation) < 0 ||
	    parse_key_value_line(&text, "hash", hash, sizeof hash) < 0 ||
	    parse_key_value_line(&text, "wall_us", wall, sizeof wall) < 0 || *text ||
	    parse_u64(generation, 0, EPOCH_MAX, &applied.generation) < 0 ||
	    worker_parse_config_hash(hash, &applied.hash) < 0 ||
	    parse_u64(wall, 0, UINT64_MAX, &applied.wall_us) < 0)
		return -EBADMSG;
	*ret = applied;
	return 0;
}

int worker_read_applied_marker(const char *directory, struct config_applied *ret)
{
	char path[PATH_MAX], text[256];
	_cleanup_close_ int fd = -1;
	ssize_t n;

	if (snprintf(path, sizeof path, "%s/" CONFIG_APPLIED, directory) >= PATH_MAX)
		return -ENAMETOOLONG;
	fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	n = read(fd, text, sizeof text - 1);
	if (n < 0)
		return -errno;
	text[n] = '\0';
	return worker_parse_applied_marker(text, ret);
}
