/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Makes a directory of a mounted disk appear under the path that a service expects. */
#include "disk/fs/bind.h"

#include "lib/util/cleanup.h"
#include "lib/util/mountinfo.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define FD_PATH_SIZE (32 + NAME_MAX)

#define fail(...) ((void)snprintf(errmsg, MOUNT_ERRMSG_SIZE, __VA_ARGS__), MOUNT_FAILED)

enum occupant { NOTHING, OUR_SOURCE, OTHER_MOUNT };

struct mounts {
	bool has_disk;
	enum occupant on_mount_point; /* the uppermost mount there */
};

static bool has_suffix(const char *text, const char *suffix)
{
	return strlen(text) >= strlen(suffix) &&
	       strcmp(text + strlen(text) - strlen(suffix), suffix) == 0;
}

/* Reads nothing from the disk, so that a hung disk delays no probe. Returns 0 or -errno. */
static int read_mounts(const struct bind_spec *spec, struct mounts *ret)
{
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	const struct mountinfo_entry *mount;
	char text[PATH_MAX], disk[PATH_MAX];
	dev_t disk_device = 0, bound_device = 0;

	*ret = (struct mounts){0};
	/* The mount point of a disk may be named through a link. */
	if (!realpath(spec->disk, disk))
		(void)snprintf(disk, sizeof disk, "%s", spec->disk);
	while ((mount = mountinfo_next(&table))) {
		(void)mountinfo_unescape(mount->target, text);
		if (strcmp(text, disk) == 0) {
			ret->has_disk = true;
			disk_device = mount->device;
		} else if (strcmp(text, spec->mount_point) == 0) {
			/* The root of a btrfs mount begins with the name of its subvolume. */
			bool is_ours =
				has_suffix(mountinfo_unescape(mount->root, text), spec->source);

			ret->on_mount_point = is_ours ? OUR_SOURCE : OTHER_MOUNT;
			bound_device = mount->device;
		}
	}
	if (ret->on_mount_point == OUR_SOURCE && ret->has_disk && bound_device != disk_device)
		ret->on_mount_point = OTHER_MOUNT;
	return table.error;
}

static bool is_controlled_by_root(int directory)
{
	struct stat st;

	return fstat(directory, &st) == 0 && st.st_uid == 0 && !(st.st_mode & (S_IWGRP | S_IWOTH));
}

enum walk { SOURCE, EXISTING_TARGET, NEW_TARGET };

/*
 * Opens `path` below `top` without following a link. An account that could replace the source would
 * choose what root reads at the mount point, so a SOURCE with such a parent gives -EPERM. Returns
 * an O_PATH descriptor or -errno.
 */
static int open_below(const char *top, const char *path, enum walk walk)
{
	_cleanup_close_ int directory = open(top, O_PATH | O_DIRECTORY | O_CLOEXEC);
	_cleanup_free_ char *copy = strdup(path);
	const char *name;

	if (directory < 0 || !copy)
		return -errno;
	for (char *rest = copy; (name = strsep(&rest, "/"));) {
		int next;

		if (!*name)
			continue;
		if (walk == SOURCE && !is_controlled_by_root(directory))
			return -EPERM;
		if (walk == NEW_TARGET)
			(void)mkdirat(directory, name, 0755);
		next = openat(directory, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		if (next < 0)
			return -errno;
		(void)close(directory);
		directory = next;
	}
	return TAKE_FD(directory);
}

enum mount_result bind_probe(const struct bind_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE])
{
	struct mounts mounts;

	if (read_mounts(spec, &mounts) < 0)
		return fail("cannot read the list of mounts");
	if (mounts.on_mount_point == OUR_SOURCE)
		return MOUNT_DONE;
	(void)snprintf(errmsg, MOUNT_ERRMSG_SIZE,
		       mounts.on_mount_point == NOTHING ? "it is not mounted"
							: "another mount is in its place");
	return MOUNT_GONE;
}

enum mount_result bind_start(const struct bind_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_close_ int source = -1, target = -1;
	char from[FD_PATH_SIZE], to[FD_PATH_SIZE];
	struct mounts mounts;

	if (read_mounts(spec, &mounts) < 0)
		return fail("cannot read the list of mounts");
	if (!mounts.has_disk)
		return fail("no disk is mounted on %.60s", spec->disk);
	if (mounts.on_mount_point == OUR_SOURCE)
		return MOUNT_DONE;
	if (mounts.on_mount_point == OTHER_MOUNT)
		return fail("something else is mounted on %.60s", spec->mount_point);
	source = open_below(spec->disk, spec->source, SOURCE);
	if (source == -EPERM)
		return fail("only root may be able to write to the directories above the source");
	if (source < 0)
		return fail("cannot open %.36s on the disk: %.32s", spec->source,
			    strerror(-source));
	target = open_below("/", spec->mount_point, NEW_TARGET);
	if (target == -ENOTDIR)
		return fail("the path of the mount point contains a file or a symbolic link");
	if (target < 0)
		return fail("cannot create the mount point: %.48s", strerror(-target));
	(void)snprintf(from, sizeof from, "/proc/self/fd/%d", source);
	(void)snprintf(to, sizeof to, "/proc/self/fd/%d", target);
	if (mount(from, to, NULL, MS_BIND, NULL) < 0)
		return fail("cannot mount it: %.48s", strerror(errno));
	return MOUNT_DONE;
}

/*
 * The users of one bind mount cannot be told from those of the disk's other directories, whose
 * services may still run. The stop of the disk ends them all, and succeeds only when the kernel has
 * released the device (E13). A lazy unmount would hide some of those users from it.
 */
enum mount_result bind_stop(const struct bind_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE])
{
	const char *name = strrchr(spec->mount_point, '/');
	_cleanup_free_ char *above = strndup(spec->mount_point, (size_t)(name - spec->mount_point));
	_cleanup_close_ int parent = above ? open_below("/", above, EXISTING_TARGET) : -ENOMEM;
	char path[FD_PATH_SIZE];
	struct mounts mounts;

	(void)snprintf(path, sizeof path, "/proc/self/fd/%d%s", parent, name);
	while (read_mounts(spec, &mounts) == 0) {
		if (mounts.on_mount_point != OUR_SOURCE)
			return MOUNT_DONE;
		if (umount2(path, UMOUNT_NOFOLLOW) == 0)
			continue;
		(void)snprintf(errmsg, MOUNT_ERRMSG_SIZE,
			       "it stays mounted until its disk stops: %.40s", strerror(errno));
		return MOUNT_DONE;
	}
	return fail("cannot read the list of mounts");
}
