/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A node's lock for `service add` (../service/lock.c). A step ends before the command does, so it
 * only records the holder. The record counts while that process has its memfd open, which rules out
 * a zombie and a reused process ID.
 */
#include "agent/operations/steps/start.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* Other steps wait until the descriptor is closed. */
static int open_record(const char *run_directory)
{
	const char *path = message_format("%s/service-add.lock", run_directory);
	int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0 || flock(fd, LOCK_EX) < 0)
		step_fail("cannot lock %s: %s", path, strerror(errno));
	return fd;
}

static bool is_running(const struct lock_holder *holder)
{
	char target[PATH_MAX] = "";

	if (readlink(message_format("/proc/%lld/fd/%lld", holder->pid, holder->fd), target,
		     sizeof target - 1) < 0)
		return errno != ENOENT; /* A process that cannot be inspected may be the holder. */
	return strcmp(target, message_format("/memfd:%s (deleted)", holder->name)) == 0;
}

/* The name is empty if the lock is free. */
static struct lock_holder read_holder(int fd)
{
	const json_t *record = message_keep(json_loadfd(fd, 0, NULL) ?: json_object());
	const struct lock_holder holder = message_decode(lock_holder, record);

	return *holder.name && is_running(&holder) ? holder : message_empty(lock_holder);
}

json_t *lock_describe(const char *run_directory)
{
	_cleanup_close_ int fd = open_record(run_directory);
	const struct lock_holder holder = read_holder(fd);

	return message_encode(lock_holder, &holder);
}

json_t *lock_take(const char *run_directory, const struct lock_holder *candidate)
{
	_cleanup_close_ int fd = open_record(run_directory);
	const struct lock_holder holder = read_holder(fd);
	json_t *record = message_encode(lock_holder, *holder.name ? &holder : candidate);

	if (!*holder.name &&
	    (ftruncate(fd, 0) < 0 || lseek(fd, 0, SEEK_SET) < 0 || json_dumpfd(record, fd, 0) < 0))
		step_fail("cannot record the lock in %s: %s", run_directory, strerror(errno));
	return record;
}
