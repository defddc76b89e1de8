/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The device mapper, for a stop that must not wait for a disk (docs/disk-stop.md). */
#include "disk/below.h"
#include "disk/queueing.h"

#include "include/proc.h"
#include "util/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define CLASS	   "/sys/class/block/"
#define REPLY_SIZE 16384
#define DEPTH_MAX  8 /* of internal logical volumes */

struct reply {
	struct dm_ioctl head;
	char data[REPLY_SIZE];
};

/* The parameters of the map's target, as `dmsetup status` or `dmsetup table` prints them. */
static int query(dev_t device, uint32_t flags, struct reply *reply, const char **ret_text)
{
	_cleanup_close_ int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	size_t text;

	*reply = (struct reply){.head = {.version = {DM_VERSION_MAJOR},
					 .data_size = sizeof *reply - 1,
					 .data_start = sizeof reply->head,
					 .flags = flags | DM_NOFLUSH_FLAG,
					 .dev = device}};
	if (fd < 0 || ioctl(fd, DM_TABLE_STATUS, reply) < 0)
		return -errno;
	text = reply->head.data_start + sizeof(struct dm_target_spec);
	if (reply->head.flags & DM_BUFFER_FULL_FLAG || text >= sizeof *reply)
		return -ENOBUFS;
	if (reply->head.target_count == 0)
		return -ENXIO;
	*ret_text = (const char *)reply + text;
	return 0;
}

/* A path is "MAJOR:MINOR A" or "MAJOR:MINOR F". A path group has an "A" too, after a number. */
unsigned int dm_map_count_working(const char *status)
{
	unsigned int n = 0;

	while ((status = strchr(status, ':'))) {
		status += 1 + strspn(status + 1, "0123456789");
		n += strncmp(status, " A ", 3) == 0;
	}
	return n;
}

int dm_map_read(const char *name, struct dm_map *ret)
{
	static struct reply reply;
	const char *text = "";
	char path[PATH_MAX];
	struct stat st;
	int r;

	*ret = (struct dm_map){0};
	(void)snprintf(path, sizeof path, "/dev/%s", name);
	if (!disk_is_multipath(name) || stat(path, &st) < 0)
		return -ENXIO;
	r = query(st.st_rdev, 0, &reply, &text);
	if (r < 0)
		return r;
	ret->working_paths = dm_map_count_working(text);
	r = query(st.st_rdev, DM_STATUS_TABLE_FLAG, &reply, &text);
	if (r < 0)
		return r;
	ret->queueing = strstr(text, "queue_if_no_path") != NULL;
	(void)snprintf(ret->alias, sizeof ret->alias, "%.127s", reply.head.name);
	return 0;
}

int dm_map_for_each(int (*each)(const char *name))
{
	DIR *all = opendir(CLASS);
	const struct dirent *entry;
	int r = 0;

	while (all && r == 0 && (entry = readdir(all)))
		if (strncmp(entry->d_name, "dm-", 3) == 0 && disk_is_multipath(entry->d_name))
			r = each(entry->d_name);
	if (all)
		(void)closedir(all);
	return r;
}

/* ---- logical volumes ---- */

/* Adds the entries of the directory `path`. */
static void list(const char *path, struct reserve_disks *ret)
{
	DIR *dir = opendir(path);
	const struct dirent *entry;

	while (dir && ret->n < RESERVE_DISKS_MAX && (entry = readdir(dir)))
		if (entry->d_name[0] != '.')
			(void)snprintf(ret->name[ret->n++], RESERVE_NAME_SIZE, "%.31s",
				       entry->d_name);
	if (dir)
		(void)closedir(dir);
}

/* Whether `name` is an unused device of the volume group that `uuid` belongs to. */
static bool is_unused_part(const char *name, const char *uuid)
{
	const size_t group = strlen("LVM-") + 32;
	struct reserve_disks holders = {0};
	char path[PATH_MAX], own[DM_UUID_LEN] = "";

	(void)snprintf(path, sizeof path, CLASS "%s/holders", name);
	list(path, &holders);
	(void)snprintf(path, sizeof path, CLASS "%s/dm/uuid", name);
	return holders.n == 0 && file_line(path, own, sizeof own) && strncmp(own, "LVM-", 4) == 0 &&
	       strncmp(own, uuid, group) == 0;
}

/* The mirror of a pvmove and the legs of a RAID volume write on their own, so they go as well. */
static int remove_tree(const char *device, unsigned int depth)
{
	/* udev workers may be waiting for a map without paths */
	const char *argv[] = {"dmsetup", "remove", "--retry", "--noudevsync", device, NULL};
	char path[PATH_MAX], uuid[DM_UUID_LEN] = "";
	struct reserve_disks below = {0};
	struct stat st;

	if (stat(device, &st) < 0)
		return errno == ENOENT ? 0 : -errno;
	(void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/dm/uuid", major(st.st_rdev),
		       minor(st.st_rdev));
	(void)file_line(path, uuid, sizeof uuid);
	(void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/slaves", major(st.st_rdev),
		       minor(st.st_rdev));
	list(path, &below);
	if (proc_run(&(struct proc_program){.argv = (char *const *)(uintptr_t)argv}, NULL) != 0)
		return -EBUSY;
	for (size_t i = 0; depth < DEPTH_MAX && i < below.n; i++) {
		int r;

		(void)snprintf(path, sizeof path, "/dev/%s", below.name[i]);
		r = is_unused_part(below.name[i], uuid) ? remove_tree(path, depth + 1) : 0;
		if (r < 0)
			return r;
	}
	return 0;
}

int dm_volume_remove(const char *device)
{
	return remove_tree(device, 0);
}
