/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs `holdfastd --fence` for one job. The process gets the active configuration in a memory file
 * on its standard input, and its output is parsed line by line. The process runs the daemon's own
 * executable, which is already in memory, so neither a broken disk nor an upgrade can prevent
 * fencing.
 */
#include "agent/daemon/fence/internal.h"

#include "include/resource.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

/* polling interval while a finished job waits for a heartbeat of its target */
#define HEARTBEAT_POLL_US (20 * USEC_PER_MSEC)
#define READS_MAX	  20 /* reads per loop iteration; enough to empty a full pipe */

/* ---- output ---- */

static void parse_output_line(struct fence_job *job)
{
	struct fence_line line;

	if (job->overlong || fence_parse_result_line(job->line, job->n_line, &line) < 0) {
		if (!job->bad_line)
			log_warning("ignoring malformed output from the fencing process");
		job->bad_line = true;
	} else if (line.is_end) {
		job->has_end = true;
		job->confirmed = line.confirmed;
		job->end = line.end;
		job->end.level = job->level;
	} else {
		line.step.level = job->level;
		fence_verify_record_step(job, &line.step);
		fence_job_add_step(job, &line.step);
	}
	job->n_line = 0;
	job->overlong = false;
}

static void split_output_into_lines(struct fence_job *job, const char *data, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (data[i] == '\n')
			parse_output_line(job);
		else if (job->n_line < sizeof job->line)
			job->line[job->n_line++] = data[i];
		else
			job->overlong = true;
	}
}

/*
 * Reads and parses the available output of the fencing process. Returns false at the end of the
 * output.
 */
static bool read_job_output(struct fence_job *job)
{
	char data[4096];

	for (int i = 0; i < READS_MAX; i++) {
		ssize_t n = read(job->fd, data, sizeof data);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return errno == EAGAIN;
		if (n == 0)
			return false;
		split_output_into_lines(job, data, (size_t)n);
	}
	return true;
}

static struct fence_job *find_job_by_fd(const struct fencing *fencing, int fd)
{
	for (struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->fd == fd)
			return job;
	return NULL;
}

static int on_job_output(sd_event_source *source, int fd, uint32_t, void *userdata)
{
	struct fencing *fencing = userdata;
	struct fence_job *job = find_job_by_fd(fencing, fd);

	if (!job || !read_job_output(job))
		(void)sd_event_source_set_enabled(source, SD_EVENT_OFF);
	return 0;
}

/* ---- life cycle ---- */

static int create_output_pipe(struct fencing *fencing, struct fence_job *job, int *ret_output)
{
	int fds[2], r;

	if (pipe2(fds, O_CLOEXEC) < 0)
		return -errno;
	job->fd = fds[0];
	*ret_output = fds[1];
	if (fcntl(job->fd, F_SETFL, O_NONBLOCK) < 0)
		return -errno;
	r = sd_event_add_io(fencing->ctx->event, &job->source, job->fd, EPOLLIN, on_job_output,
			    fencing);
	if (r >= 0)
		r = sd_event_source_set_priority(job->source, AGENT_PRIORITY_STREAM);
	return r < 0 ? r : 0;
}

static void on_fence_process_exit(uint32_t number, const struct proc_result *end, void *userdata);

static int spawn_fence_process(struct fencing *fencing, struct fence_job *job)
{
	struct daemon_context *ctx = fencing->ctx;
	_cleanup_close_ int output = -1;
	int r = create_output_pipe(fencing, job, &output);
	const struct fence_process process = {.config = ctx->config,
					      .config_text = ctx->config_text,
					      .self = ctx->self,
					      .target = job->target,
					      .level = job->level,
					      .op = job->action,
					      .output = output};

	if (r >= 0)
		r = fence_process_start(ctx->jobs, &process, on_fence_process_exit, fencing);
	if (r >= 0)
		job->number = (uint32_t)r;
	return r;
}

void fence_job_free(struct fencing *fencing, struct fence_job *job)
{
	struct fence_job **at = &fencing->jobs;

	while (*at && *at != job)
		at = &(*at)->next;
	if (*at)
		*at = job->next;
	sd_event_source_disable_unref(job->source);
	if (job->fd >= 0)
		(void)close(job->fd);
	free(job);
}

int fence_job_start(struct fencing *fencing, const struct fence_job *from)
{
	struct fence_job *job = malloc(sizeof *job);
	struct core_peer_info info;
	int r;

	if (!job)
		return -ENOMEM;
	*job = *from;
	job->fd = -1;
	job->reachable_incarnation =
		fence_peer_is_reachable(fencing, job->target, &info) ? info.incarnation : 0;
	job->started = clock_boottime();
	job->wall_us = clock_wall_us();
	job->end = (struct fence_end){.level = job->level};
	job->next = fencing->jobs;
	fencing->jobs = job;
	r = spawn_fence_process(fencing, job);
	if (r < 0)
		fence_job_free(fencing, job);
	return r;
}

struct fence_job *fence_job_find_by_target(const struct fencing *fencing, uint8_t target)
{
	for (struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->target == target && job->kind != FENCE_JOB_CHECK)
			return job;
	return NULL;
}

bool fence_job_any_non_check(const struct fencing *fencing)
{
	for (const struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind != FENCE_JOB_CHECK)
			return true;
	return false;
}

bool fencing_is_busy(const struct fencing *fencing)
{
	return fence_job_any_non_check(fencing) || fencing->power_test.phase != POWER_TEST_NONE;
}

/*
 * Updates job->end from the exit status of the fencing process. The job succeeds only if the
 * process has both reported success and exited cleanly.
 */
static void apply_exit_status(struct fence_job *job, const struct proc_result *how)
{
	struct fence_end *end = &job->end;

	job->aborted = how->aborted;
	end->took_us = how->elapsed_us;
	if (proc_succeeded(how) && job->has_end && end->ok &&
	    job->confirmed == (job->action == FENCE_OP_OFF))
		return;
	end->ok = false;
	job->confirmed = false;
	if (job->action == FENCE_OP_OFF)
		end->power = FENCE_READ_UNKNOWN;
	if (how->aborted)
		(void)snprintf(end->text, sizeof end->text, "timed out or was cancelled");
	else if (!job->has_end || !end->text[0])
		(void)snprintf(end->text, sizeof end->text, "the fencing process failed: %s",
			       how->text[0] ? how->text : "no result");
}

/*
 * Evaluates a finished job, frees it and returns true. Returns false if the job must still wait for
 * a heartbeat of its target, or for the silence of its kernel.
 */
static bool try_complete_job(struct fencing *fencing, struct fence_job *job, ha_time now)
{
	if (fence_verify_must_wait(fencing, job, now) ||
	    !fence_verify_settle_off(fencing, job, now)) {
		fencing->settle_at = ha_time_add(now, HEARTBEAT_POLL_US);
		return false;
	}
	fence_verify_evaluate_job(fencing, job);
	fencing->job_ended(fencing, job, job->result);
	fence_job_free(fencing, job);
	return true;
}

void fence_job_complete_finished(struct fencing *fencing, ha_time now)
{
	struct fence_job *job = fencing->jobs;

	fencing->settle_at = HA_TIME_NEVER;
	while (job) /* start over after each completion, which may change the list */
		job = job->finished.us && try_complete_job(fencing, job, now) ? fencing->jobs
									      : job->next;
}

static void on_fence_process_exit(uint32_t number, const struct proc_result *end, void *userdata)
{
	struct fencing *fencing = userdata;
	struct fence_job *job = fencing->jobs;

	while (job->number != number || job->finished.us)
		job = job->next;
	(void)read_job_output(job); /* the process has exited, so the pipe holds all its output */
	apply_exit_status(job, end);
	job->finished = clock_boottime();
	job->result = resource_result_from_exit(end);
	(void)try_complete_job(fencing, job, job->finished);
	fencing->ctx->run_iteration(fencing->ctx);
}
