/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reads one block from the disks with the state directory and the programs (P12). Nothing is
 * written, so a full or frozen file system passes, and the check causes no wear.
 */
#include "agent/helpers/worker/worker.h"

#include "include/store.h"
#include "lib/util/ext4.h"
#include "lib/util/mountinfo.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define BLOCK_BYTES 4096 /* a multiple of every sector size in use */

/* Returns 0 or an errno. */
static int read_uncached_block(const char *path, int flags)
{
	static uint8_t block[BLOCK_BYTES] __attribute__((aligned(BLOCK_BYTES)));
	_cleanup_close_ int fd = -1;

	flags |= O_CLOEXEC | O_NOCTTY | O_NONBLOCK | (geteuid() == 0 ? O_NOATIME : 0);
	fd = open(path, flags | O_DIRECT);
	if (fd < 0 && errno == EINVAL) /* Some file systems do not support O_DIRECT. */
		fd = open(path, flags);
	return fd < 0 || read(fd, block, sizeof block) < 0 ? errno : 0;
}

/* Btrfs has a device number of its own, which has no statistics. */
static dev_t find_block_device(const struct mountinfo_entry *mount)
{
	struct stat st;

	if (major(mount->device) == 0 && strncmp(mount->source, "/dev/", 5) == 0 &&
	    stat(mount->source, &st) == 0 && S_ISBLK(st.st_mode))
		return st.st_rdev;
	return mount->device;
}

static void describe_mount(const char *path, struct system_disk_reading *ret)
{
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	const struct mountinfo_entry *mount;
	struct statx st;

	if (statx(AT_FDCWD, path, 0, STATX_MNT_ID, &st) < 0 || !(st.stx_mask & STATX_MNT_ID))
		return;
	while ((mount = mountinfo_next(&table))) {
		if (mount->id != st.stx_mnt_id)
			continue;
		dev_t device = find_block_device(mount);

		ret->major = major(device);
		ret->minor = minor(device);
		(void)snprintf(ret->name, sizeof ret->name, "%s on %s", mount->source,
			       mount->target);
		return;
	}
}

void system_disk_read_all(const char *state_directory,
			  struct system_disk_reading ret[static SYSTEM_DISK_ROLE_COUNT_])
{
	/* This link stays valid while an upgrade replaces the program. */
	static const char program[] = "/proc/self/exe";
	char path[PATH_MAX];

	memset(ret, 0, SYSTEM_DISK_ROLE_COUNT_ * sizeof *ret);
	/* The first reading of a new node precedes its state file, but must find the device. */
	describe_mount(state_directory, &ret[SYSTEM_DISK_STATE]);
	describe_mount(program, &ret[SYSTEM_DISK_PROGRAMS]);
	(void)snprintf(path, sizeof path, "%s/" STATE_FILE, state_directory);
	/* A file system that has become read-only after an error refuses O_RDWR. */
	ret[SYSTEM_DISK_STATE].error = read_uncached_block(path, O_RDWR | O_NOFOLLOW);
	if (!ret[SYSTEM_DISK_STATE].error && ext4_has_aborted(path))
		ret[SYSTEM_DISK_STATE].error = EROFS;
	ret[SYSTEM_DISK_PROGRAMS].error = read_uncached_block(program, O_RDONLY);
}
