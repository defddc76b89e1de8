/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The disk monitor checks the free space of a file system, reads a block, or writes a small file.
 * It runs in a child process, because a hung disk must not block the other monitors.
 */
#include "agent/helpers/monitor/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define BLOCK 4096 /* size of a read or write; a multiple of every sector size in use */

/*
 * The buffer for reads and writes. One is enough, because a child process runs one check at a time.
 */
static uint8_t block[BLOCK] __attribute__((aligned(BLOCK)));

static int fail_with_errno(const struct monitor *m, struct job_result *ret, const char *what,
			   int error)
{
	return job_failed(ret, "%.40s: %s: %s", m->config->path, what, lowercase_strerror(error));
}

/*
 * Fails the check if the file system is at least as full as the configured limit. As in df(1),
 * space reserved for root counts as neither used nor free.
 */
static int check_free_space(const struct monitor *m, struct job_result *ret)
{
	struct statvfs fs;
	uint64_t used, all;
	unsigned int percent;

	if (statvfs(m->config->path, &fs) < 0)
		return fail_with_errno(m, ret, "cannot read its free space", errno);
	used = fs.f_blocks - fs.f_bfree;
	all = used + fs.f_bavail;
	if (all == 0) /* a pseudo file system such as proc */
		return fail_with_errno(m, ret, "reports a size of zero", ENOTSUP);
	percent = (unsigned int)((used * 100 + all - 1) / all);
	if (percent < m->config->limit_percent)
		return MONITOR_GOOD;
	return job_failed(ret, "%.50s: %u%% used, the limit is %u%%", m->config->path, percent,
			  m->config->limit_percent);
}

static int check_block_readable(const struct monitor *m, struct job_result *ret)
{
	const int flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;
	_cleanup_close_ int fd = -1;
	ssize_t n;

	fd = open(m->config->path, flags | O_DIRECT);
	if (fd < 0 && errno == EINVAL) /* in-memory file systems do not support O_DIRECT */
		fd = open(m->config->path, flags);
	if (fd < 0)
		return fail_with_errno(m, ret, "cannot be opened", errno);
	n = read(fd, block, BLOCK);
	if (n < 0)
		return fail_with_errno(m, ret, "cannot be read", errno);
	return n == 0 ? job_failed(ret, "%.60s: empty", m->config->path) : MONITOR_GOOD;
}

/*
 * Creates, writes and flushes a test file. Returns NULL on success, or a description of the failed
 * step, with the reason in `errno`.
 */
static const char *write_test_file(int directory, const char *name)
{
	_cleanup_close_ int fd = -1;
	ssize_t n;

	/* Remove the file of an aborted check. O_EXCL ensures that no symbolic link is followed. */
	if (unlinkat(directory, name, 0) < 0 && errno != ENOENT)
		return "cannot remove the previous test file";
	fd = openat(directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return "cannot create a file";
	/*
	 * Unlink at once, so that nothing remains if the check is aborted while it waits for the
	 * disk.
	 */
	if (unlinkat(directory, name, 0) < 0)
		return "cannot remove a file";
	n = write(fd, block, BLOCK);
	if (n < 0)
		return "cannot write a file";
	errno = ENOSPC;
	if (n < BLOCK)
		return "cannot write a file";
	if (fdatasync(fd) < 0)
		return "cannot flush a file to the disk";
	return NULL;
}

static int check_directory_writable(const struct monitor *m, struct job_result *ret)
{
	_cleanup_close_ int directory = -1;
	char name[NAME_SIZE + 32];
	const char *fault;

	directory = open(m->config->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		return fail_with_errno(m, ret, "cannot be opened as a directory", errno);
	(void)snprintf(name, sizeof name, ".holdfast-%s.check", m->config->name);
	fault = write_test_file(directory, name);
	return fault ? fail_with_errno(m, ret, fault, errno) : MONITOR_GOOD;
}

static void run_disk_check(const struct monitor *m, struct job_result *ret)
{
	if (m->config->method == DISK_READ)
		ret->outcome = check_block_readable(m, ret);
	else if (m->config->method == DISK_WRITE)
		ret->outcome = check_directory_writable(m, ret);
	else
		ret->outcome = check_free_space(m, ret);
}

static const struct check_job disk_job = {.run = run_disk_check,
					  .timeout_text = "the disk did not answer"};

const struct monitor_driver monitor_driver_disk = {.job = &disk_job};
