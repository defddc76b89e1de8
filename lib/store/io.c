/* SPDX-License-Identifier: GPL-3.0-or-later */
/* System calls on the state directory, and the lock on it. */
#include "lib/store/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/*
 * Opens a regular file in the state directory. This and the following io_ functions are the real
 * implementations of struct store_io.
 */

static int io_open_regular_file(void *userdata, const char *name, int flags)
{
	int fd = openat(*(const int *)userdata, name, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
	struct stat st;

	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode)) {
		(void)close(fd);
		return -EINVAL;
	}
	return fd;
}

static ssize_t io_pread(void *, int fd, void *buf, size_t n, uint64_t offset)
{
	ssize_t r = pread(fd, buf, n, (off_t)offset);

	return r < 0 ? -errno : r;
}

static ssize_t io_pwrite(void *, int fd, const void *buf, size_t n, uint64_t offset)
{
	ssize_t r = pwrite(fd, buf, n, (off_t)offset);

	return r < 0 ? -errno : r;
}

static int io_sync(void *, int fd)
{
	return fdatasync(fd) < 0 ? -errno : 0;
}

static int io_get_file_size(void *, int fd, uint64_t *ret_bytes)
{
	struct stat st;

	if (fstat(fd, &st) < 0)
		return -errno;
	*ret_bytes = (uint64_t)st.st_size;
	return 0;
}

static int io_rename(void *userdata, const char *from, const char *to)
{
	int directory = *(const int *)userdata;

	return renameat(directory, from, directory, to) < 0 ? -errno : 0;
}

static int io_link(void *userdata, const char *from, const char *to)
{
	int directory = *(const int *)userdata;

	return linkat(directory, from, directory, to, 0) < 0 ? -errno : 0;
}

static int io_sync_directory(void *userdata)
{
	return fsync(*(const int *)userdata) < 0 ? -errno : 0;
}

static void io_close(void *, int fd)
{
	/* Ignore errors, because writers have already called fdatasync() and checked its result. */
	(void)close(fd);
}

void store_io_init(struct store_io *io, const int *directory_fd)
{
	*io = (struct store_io){
		.open = io_open_regular_file,
		.pread = io_pread,
		.pwrite = io_pwrite,
		.sync = io_sync,
		.size = io_get_file_size,
		.rename = io_rename,
		.link = io_link,
		.sync_directory = io_sync_directory,
		.close = io_close,
		.userdata = (void *)directory_fd,
	};
}

void store_file_close(const struct store_file *file)
{
	if (file->fd >= 0)
		file->io->close(file->io->userdata, file->fd);
}

struct io_range {
	int fd;
	void *data;
	size_t n;
	uint64_t offset;
};

/* Reads or writes the whole range. */
static int transfer_full_range(const struct store_io *io, const struct io_range *range, bool writes)
{
	uint8_t *p = range->data;

	for (size_t done = 0; done < range->n;) {
		size_t left = range->n - done;
		uint64_t at = range->offset + done;
		ssize_t r = writes ? io->pwrite(io->userdata, range->fd, p + done, left, at)
				   : io->pread(io->userdata, range->fd, p + done, left, at);

		if (r == 0)
			return -EIO;
		if (r < 0 && r != -EINTR)
			return (int)r;
		done += r > 0 ? (size_t)r : 0;
	}
	return 0;
}

int store_io_read(const struct store_io *io, int fd, void *buf, size_t n, uint64_t offset)
{
	return transfer_full_range(io, &(struct io_range){fd, buf, n, offset}, false);
}

int store_io_write(const struct store_io *io, int fd, const void *buf, size_t n, uint64_t offset)
{
	return transfer_full_range(io, &(struct io_range){fd, codec_unconst(buf), n, offset}, true);
}

int store_io_commit_rename(const struct store_io *io, int fd, const char *from, const char *to)
{
	int r = io->sync(io->userdata, fd);

	if (r >= 0)
		r = io->rename(io->userdata, from, to);
	return r < 0 ? r : io->sync_directory(io->userdata);
}

/* ---- the lock ---- */

/*
 * The lock prevents two daemons from using the same state directory. The store process shares the
 * daemon's lock, so even after the daemon is killed, the directory stays locked until the last
 * write has finished. Only the flock() matters; the text in the file is informational.
 */

#define WAIT_STEP_NS (20 * 1000 * 1000)
#define WAIT_STEPS   250 /* The number of 20 ms waits for the lock, 5 s in total. */

/*
 * The positions of the two PIDs in the lock file, whose only line is "agent %10d store %10d". The
 * line has a fixed length, so the file never needs truncating.
 */
#define AGENT_PID_OFFSET 6
#define STORE_PID_OFFSET 23

struct holder {
	int64_t agent, store; /* The PIDs of the daemon and its store process, or 0 if unknown. */
};

static struct holder read_lock_holder(int fd)
{
	struct holder holder = {0};
	char text[64];
	ssize_t n = pread(fd, text, sizeof text - 1, 0);

	if (n > STORE_PID_OFFSET) {
		text[n] = '\0';
		/* strtol() yields 0, meaning unknown, if the text is not a number. */
		holder.agent = strtol(text + AGENT_PID_OFFSET, NULL, 10);
		holder.store = strtol(text + STORE_PID_OFFSET, NULL, 10);
	}
	return holder;
}

static bool is_process_alive(int64_t pid)
{
	return pid > 0 && pid <= INT32_MAX && (kill((pid_t)pid, 0) == 0 || errno == EPERM);
}

static int format_lock_busy_error(const struct holder *holder, const char *name,
				  char error[STORE_ERROR_SIZE])
{
	if (is_process_alive(holder->agent) || holder->store == 0)
		return store_error(error, -EBUSY,
				   "another holdfastd (process %" PRId64
				   ") is running on this node and holds the lock on '%s'",
				   holder->agent, name);
	return store_error(
		error, -EBUSY,
		"the disk is not responding: holdfastd (process %" PRId64 ") has exited, but "
		"its child process %" PRId64 " is still blocked on I/O and holds the lock on '%s'",
		holder->agent, holder->store, name);
}

int store_lock_directory(int directory_fd, const char *name, int *ret_fd,
			 char error[STORE_ERROR_SIZE])
{
	_cleanup_close_ int fd =
		openat(directory_fd, name, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	struct holder holder;
	int r;

	if (fd < 0)
		return store_error(error, -errno, "cannot open the lock file '%s': %s", name,
				   strerror(errno));
	for (int step = 0; flock(fd, LOCK_EX | LOCK_NB) < 0; step++) {
		const struct timespec pause = {.tv_nsec = WAIT_STEP_NS};

		r = -errno;
		if (r != -EWOULDBLOCK && r != -EINTR)
			return store_error(error, r, "cannot lock '%s': %s", name, strerror(-r));
		/*
		 * Wait only if the previous daemon is dead and its store process still holds the
		 * lock. That process exits after its last write.
		 */
		holder = read_lock_holder(fd);
		if (step == WAIT_STEPS || is_process_alive(holder.agent))
			return format_lock_busy_error(&holder, name, error);
		(void)nanosleep(&pause, NULL);
	}
	*ret_fd = TAKE_FD(fd);
	return 0;
}

void store_write_lock_holder(int lock_fd, pid_t agent, pid_t child)
{
	char text[64];
	int n = snprintf(text, sizeof text, "agent %10d store %10d\n", (int)agent, (int)child);

	/*
	 * Ignore a failure, such as a full disk. It only makes the error message of a second daemon
	 * less precise.
	 */
	if (n > 0 && pwrite(lock_fd, text, (size_t)n, 0) < 0)
		return;
}
