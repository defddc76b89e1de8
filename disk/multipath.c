/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reservations through all paths of a disk (docs/disk.md, rule E9): by mpathpersist, which also
 * tells multipathd, so that a path has the key before it comes back into use. What both of them
 * miss is made up for here.
 */
#include "disk/below.h"
#include "disk/scsi.h"

#include "include/disk.h"
#include "include/proc.h"
#include "util/why.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#define KEYS	   "/etc/multipath/prkeys"
#define BAD_CONFIG 1 /* exit status of mpathpersist: multipath.conf has another key, or none */

/* multipathd adds keys without flushing them. After a power cut there may be zeros in their place,
 * behind which it finds none, and so it refuses every key from then on. */
int multipath_mend_keys(const char *path)
{
	struct flock lock = {.l_type = F_WRLCK}; /* as multipathd has it */
	_cleanup_close_ int fd = open(path, O_RDWR | O_CLOEXEC);
	char block[4096], *zero;
	int mended = 0;
	ssize_t n;

	if (fd < 0 || fcntl(fd, F_SETLKW, &lock) < 0)
		return -errno;
	for (off_t at = 0; (n = pread(fd, block, sizeof block, at)) > 0; at += n) {
		if (!memchr(block, '\0', (size_t)n))
			continue;
		while ((zero = memchr(block, '\0', (size_t)n)))
			*zero = '\n';
		if (pwrite(fd, block, (size_t)n, at) != n)
			return -EIO;
		mended = 1;
	}
	return fsync(fd) < 0 ? -errno : mended;
}

/* What it says first is the cause, sometimes behind a time and " | ". */
static const char *find_cause(char *said)
{
	const char *bar;

	said[strcspn(said, "\n")] = '\0';
	bar = strstr(said, "| ");
	return bar ? bar + 2 : *said ? said : "failed";
}

static int call(const struct scsi_disk *disk, const struct scsi_order *order,
		char why[static RESERVE_WHY_SIZE])
{
	static const char *const words[] = {[SCSI_RESERVE] = "--reserve",
					    [SCSI_PREEMPT] = "--preempt-abort",
					    [SCSI_REGISTER] = "--register-ignore"};
	char key[40], other[40], said[1024];
	const char *argv[] = {MULTIPATH_PROGRAM,
			      "--out",
			      words[order->action],
			      key,
			      other,
			      order->lasts ? "--param-aptpl" : "--prout-type=5",
			      disk->path,
			      NULL};
	struct proc_output output = {.data = said, .size = sizeof said - 1};
	int answer;

	(void)snprintf(key, sizeof key, "--param-rk=%" PRIx64, order->key);
	(void)snprintf(other, sizeof other, "--param-sark=%" PRIx64, order->other);
	answer = proc_run(&(struct proc_program){.argv = (char *const *)(uintptr_t)argv}, &output);
	said[output.n] = '\0';
	if (answer == 0)
		return 0;
	if (answer == -ENOENT)
		return say_why(why, RESERVE_WHY_SIZE, answer,
			       "%s: " MULTIPATH_PROGRAM " is not installed", disk->path);
	if (answer == BAD_CONFIG)
		return say_why(why, RESERVE_WHY_SIZE, -EINVAL,
			       "%s: multipath.conf needs \"reservation_key file\"", disk->path);
	return say_why(why, RESERVE_WHY_SIZE, -EIO, "%s: " MULTIPATH_PROGRAM ": %.42s", disk->path,
		       find_cause(said));
}

/* Whether a path came while the key was registered: nobody has given it one. One that does not work
 * is missing, too. */
static bool misses_path(const struct scsi_disk *disk, uint64_t key)
{
	char why[RESERVE_WHY_SIZE];
	struct scsi_holders now;
	unsigned int n = 0;

	if (scsi_ask(disk, true, &now, why) < 0)
		return false;
	for (size_t i = 0; i < now.n; i++)
		n += now.key[i] == key;
	return n < disk_count_paths(disk->path + strlen("/dev/"));
}

static int enter(const struct scsi_disk *disk, const struct scsi_order *order,
		 char why[static RESERVE_WHY_SIZE])
{
	int r;

	if (multipath_mend_keys(KEYS) > 0)
		(void)fprintf(stderr,
			      DISK_REASON KEYS " was damaged by a power cut and is repaired\n");
	r = call(disk, order, why);
	return r == 0 && order->other && misses_path(disk, order->other) ? call(disk, order, why)
									 : r;
}

int multipath_order(const struct scsi_disk *disk, const struct scsi_order *order,
		    char why[static RESERVE_WHY_SIZE])
{
	struct scsi_order mine = {.action = SCSI_REGISTER, .other = order->key, .lasts = true};
	char ignored[RESERVE_WHY_SIZE];
	int r;

	if (order->action == SCSI_REGISTER)
		return enter(disk, order, why);
	r = call(disk, order, why);
	if (r == 0)
		return 0;
	/* it may have chosen a path that has just come back without a key: not the next time */
	if (enter(disk, &mine, ignored) < 0) {
		mine.lasts = false;
		(void)enter(disk, &mine, ignored);
	}
	return r;
}
