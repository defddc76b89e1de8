/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lets a file system follow the size of its volume. The kernel does the work, with its journal. */
#include "disk/fs/grow.h"

#include "lib/util/mountinfo.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define TYPE_SIZE    32
#define SIZE_POLLS   50
#define SIZE_POLL_MS 100

/* A bind mount may be hidden or read-only, so any writable mount of the device will do. */
static bool find_writable_mount(const char *device, char target[static PATH_MAX],
				char type[static TYPE_SIZE])
{
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	const struct mountinfo_entry *mount;
	struct stat node, top;
	struct statvfs fs;

	if (stat(device, &node) < 0 || !S_ISBLK(node.st_mode))
		return false;
	while ((mount = mountinfo_next(&table))) {
		/* Btrfs has a device number of its own. */
		bool is_btrfs =
			strcmp(mount->type, "btrfs") == 0 && strcmp(mount->source, device) == 0;

		if (mount->device != node.st_rdev && !is_btrfs)
			continue;
		(void)snprintf(type, TYPE_SIZE, "%s", mount->type);
		if (stat(mountinfo_unescape(mount->target, target), &top) == 0 &&
		    (top.st_dev == node.st_rdev || is_btrfs) && statvfs(target, &fs) == 0 &&
		    !(fs.f_flag & ST_RDONLY))
			return true;
	}
	return false;
}

enum mount_result mount_grow(const char *device, bool skip_other_types,
			     char errmsg[static MOUNT_ERRMSG_SIZE])
{
	char target[PATH_MAX], type[TYPE_SIZE];
	const char *ext[] = {"resize2fs", device, NULL}, *xfs[] = {"xfs_growfs", target, NULL};
	char text[1024] = "";
	struct proc_output output = {.data = text, .size = sizeof text - 1};
	const char **argv, *reason;
	int r;

	if (!find_writable_mount(device, target, type))
		return MOUNT_GONE;
	if (strcmp(type, "ext4") == 0 || strcmp(type, "ext3") == 0) {
		argv = ext;
	} else if (strcmp(type, "xfs") == 0) {
		argv = xfs;
	} else if (skip_other_types) {
		return MOUNT_DONE;
	} else {
		(void)snprintf(errmsg, MOUNT_ERRMSG_SIZE,
			       "Holdfast cannot grow a file system of type %s", type);
		return MOUNT_FAILED;
	}
	r = proc_run_command(&(struct proc_program){.argv = (char *const *)(uintptr_t)argv},
			     &output);
	if (r == 0)
		return MOUNT_DONE;
	reason = strstr(text, argv == ext ? "resize2fs: " : "xfs_growfs: ");
	if (reason)
		(void)snprintf(errmsg, MOUNT_ERRMSG_SIZE, "%.*s", (int)strcspn(reason, "\n"),
			       reason);
	else
		(void)snprintf(errmsg, MOUNT_ERRMSG_SIZE, "%s %s", argv[0],
			       r == -ENOENT ? "is not installed" : "has failed");
	return MOUNT_FAILED;
}

void mount_await_device_size(const char *device, uint64_t bytes)
{
	for (int i = 0; i < SIZE_POLLS; i++) {
		_cleanup_close_ int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		uint64_t size;

		if (fd < 0 || ioctl(fd, BLKGETSIZE64, &size) < 0 || size >= bytes)
			return;
		(void)poll(NULL, 0, SIZE_POLL_MS);
	}
}
