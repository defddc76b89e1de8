/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * pid: the process that a pid file names lives. A pidfd is held, so its end is noticed at once. A
 * number that the kernel has given to another process meanwhile is told by its start time: with
 * the file unchanged, it must be the one that was there before.
 */
#include "monitor/process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/pidfd.h>
#include <sys/stat.h>

#define PID_FILE_SIZE 64

/* What a pid file said, and which file it was. */
struct pid_file {
	int32_t pid;
	uint64_t inode, changed_ns;
};

/* The process that was taken for the one that the file means. */
struct watched {
	struct pid_file file;
	uint64_t start_ticks;
	int pidfd; /* -1: it has ended, or the monitor was stopped */
	sd_event_source *source;
};

/* ---- the process ---- */

static void let_go(struct watched *watched)
{
	watched->source = sd_event_source_disable_unref(watched->source);
	cleanup_closep(&watched->pidfd);
	watched->pidfd = -1;
}

static bool has_ended(int pidfd)
{
	struct pollfd p = {.fd = pidfd, .events = POLLIN};

	return poll(&p, 1, 0) != 0;
}

static int on_end(sd_event_source *, int, uint32_t, void *userdata)
{
	struct monitor *m = userdata;

	let_go(m->keep);
	worker_hurry(m);
	return 0;
}

static bool same_file(const struct pid_file *a, const struct pid_file *b)
{
	return a->pid == b->pid && a->inode == b->inode && a->changed_ns == b->changed_ns;
}

/* Takes the process that the file names. A text says why not. */
static const char *take_process(struct monitor *m, const struct pid_file *file)
{
	struct watched *watched = m->keep;
	_cleanup_close_ int pidfd = pidfd_open(file->pid, 0);
	struct proc_stat stat;
	int r;

	if (pidfd < 0)
		return errno == ESRCH || errno == EINVAL ? "is not running" : error_words(errno);
	r = process_read_stat(file->pid, &stat);
	/* The descriptor says that the number meant the same process until after the reading. */
	if (r < 0 || has_ended(pidfd))
		return "is not running";
	if (watched->start_ticks && same_file(&watched->file, file) &&
	    watched->start_ticks != stat.start_ticks)
		return "has ended; another process has its number now";
	let_go(watched);
	watched->file = *file;
	watched->start_ticks = stat.start_ticks;
	watched->pidfd = TAKE_FD(pidfd);
	r = sd_event_add_io(m->worker->event, &watched->source, watched->pidfd, EPOLLIN, on_end, m);
	return r < 0 ? error_words(-r) : NULL;
}

static void judge_process(struct monitor *m, const struct pid_file *file)
{
	struct watched *watched = m->keep;
	const char *fault = NULL;

	if (watched->pidfd >= 0 && watched->file.pid == file->pid && !has_ended(watched->pidfd))
		watched->file = *file; /* perhaps written anew */
	else
		fault = take_process(m, file);
	if (fault)
		worker_failed(m, "process %d of %.40s %s", file->pid, m->config->pid_file, fault);
	else
		worker_good(m);
}

/* ---- the file, in another process ---- */

static void read_file(const struct monitor *m, struct job_result *ret)
{
	const char *path = m->config->pid_file;
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	char text[PID_FILE_SIZE];
	struct stat st = {0};
	int32_t pid = 0;
	ssize_t n = fd < 0 ? -1 : fstat(fd, &st);

	if (n == 0 && S_ISREG(st.st_mode))
		n = read(fd, text, sizeof text);
	ret->outcome = MONITOR_FAILED;
	if (n < 0)
		(void)snprintf(ret->text, sizeof ret->text, "%.50s: %s", path, error_words(errno));
	else if (pid_file_parse(text, (size_t)n, &pid) < 0)
		(void)snprintf(ret->text, sizeof ret->text, "%.60s has no process number", path);
	else
		ret->outcome = MONITOR_GOOD;
	ret->value[0] = (uint64_t)pid;
	ret->value[1] = st.st_ino;
	ret->value[2] = (uint64_t)st.st_mtim.tv_sec * 1000000000ULL + (uint64_t)st.st_mtim.tv_nsec;
}

static void file_was_read(struct monitor *m, const struct job_result *result)
{
	const struct pid_file file = {.pid = (int32_t)result->value[0],
				      .inode = result->value[1],
				      .changed_ns = result->value[2]};

	if (result->outcome == MONITOR_GOOD)
		judge_process(m, &file);
	else
		worker_failed(m, "%s", result->text);
}

static const struct job read_job = {
	.run = read_file, .done = file_was_read, .waits_for = "the pid file could not be read"};

/* ---- the check ---- */

static void pid_begin(struct monitor *m)
{
	struct watched *watched = m->keep;

	if (!watched) {
		watched = calloc(1, sizeof *watched);
		if (!watched) {
			worker_failed(m, "no memory");
			return;
		}
		watched->pidfd = -1;
		m->keep = watched;
	}
	worker_start_job(m, &read_job);
}

/* What is known of the process stays: after the next start, another process that has got its number
 * is still recognized. */
static void pid_stop(struct monitor *m)
{
	if (m->keep)
		let_go(m->keep);
}

const struct monitor_driver monitor_driver_pid = {.begin = pid_begin, .stop = pid_stop};
