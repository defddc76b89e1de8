/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Direct access to the device mapper, for a stop that must not wait for a disk
 * (docs/design/disk-paths.md).
 */
#include "disk/scsi/backing.h"
#include "disk/scsi/queueing.h"
#include "disk/scsi/sysfs.h"

#include "include/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#define REPLY_SIZE 16384
#define DEPTH_MAX  8 /* maximum nesting depth of internal logical volumes */

struct reply {
	struct dm_ioctl header;
	char data[REPLY_SIZE];
};

/*
 * Queries the parameters of a device-mapper target, as `dmsetup status` or `dmsetup table` prints
 * them.
 */
static int query_dm_target(dev_t device, uint32_t flags, struct reply *reply, const char **ret_text)
{
	_cleanup_close_ int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	size_t text;

	*reply = (struct reply){.header = {.version = {DM_VERSION_MAJOR},
					   .data_size = sizeof *reply - 1,
					   .data_start = sizeof reply->header,
					   .flags = flags | DM_NOFLUSH_FLAG,
					   .dev = device}};
	if (fd < 0 || ioctl(fd, DM_TABLE_STATUS, reply) < 0)
		return -errno;
	text = reply->header.data_start + sizeof(struct dm_target_spec);
	if (reply->header.flags & DM_BUFFER_FULL_FLAG || text >= sizeof *reply)
		return -ENOBUFS;
	if (reply->header.target_count == 0)
		return -ENXIO;
	*ret_text = (const char *)reply + text;
	return 0;
}

/*
 * Counts the active paths in the status line of a multipath target. A path appears as "MAJOR:MINOR
 * A" if active, or "MAJOR:MINOR F" if failed. The colon distinguishes it from a path group, whose
 * state may also be "A".
 */
unsigned int dm_map_count_working_paths(const char *status)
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
	r = query_dm_target(st.st_rdev, 0, &reply, &text);
	if (r < 0)
		return r;
	ret->working_paths = dm_map_count_working_paths(text);
	r = query_dm_target(st.st_rdev, DM_STATUS_TABLE_FLAG, &reply, &text);
	if (r < 0)
		return r;
	ret->queueing = strstr(text, "queue_if_no_path") != NULL;
	(void)snprintf(ret->alias, sizeof ret->alias, "%.127s", reply.header.name);
	return 0;
}

int dm_map_for_each(int (*each)(const char *name))
{
	_cleanup_list_ struct sysfs_list all = sysfs_list_directory("", "");
	int r = 0;

	for (int i = 0; r == 0 && i < all.n; i++)
		if (disk_is_multipath(all.entry[i]->d_name))
			r = each(all.entry[i]->d_name);
	return r;
}

/* ---- logical volumes ---- */

/* Returns whether `name` is an unused device of the LVM volume group that `uuid` belongs to. */
static bool is_unused_internal_volume(const char *name, const char *uuid)
{
	const size_t group = strlen("LVM-") + 32;
	_cleanup_list_ struct sysfs_list holders = sysfs_list_directory(name, "holders");
	char own_uuid[SYSFS_TEXT_SIZE];

	return holders.n == 0 && sysfs_dm_uuid_has_prefix(name, "LVM-") &&
	       strncmp(sysfs_read_text(name, "dm/uuid", own_uuid), uuid, group) == 0;
}

/*
 * Removes a device-mapper mapping and the unused internal volumes below it. The internal volumes
 * must be removed too, because the mirror of a pvmove and the legs of a RAID volume write on their
 * own.
 */
static int remove_mapping_tree(const char *device, unsigned int depth)
{
	/* Do not wait for udev, whose workers may be blocked on a multipath map without paths. */
	const char *argv[] = {"dmsetup", "remove", "--retry", "--noudevsync", device, NULL};
	char path[PATH_MAX], name[DISK_NAME_SIZE], uuid[SYSFS_TEXT_SIZE] = "";
	_cleanup_list_ struct sysfs_list below = {0};

	if (access(device, F_OK) < 0)
		return errno == ENOENT ? 0 : -errno;
	if (sysfs_kernel_name(device, name)) {
		(void)sysfs_read_text(name, "dm/uuid", uuid);
		below = sysfs_list_directory(name, "slaves");
	}
	if (proc_run_command(&(struct proc_program){.argv = (char *const *)(uintptr_t)argv},
			     NULL) != 0)
		return -EBUSY;
	for (int i = 0; depth < DEPTH_MAX && i < below.n; i++) {
		int r;

		(void)snprintf(path, sizeof path, "/dev/%s", below.entry[i]->d_name);
		r = is_unused_internal_volume(below.entry[i]->d_name, uuid)
			    ? remove_mapping_tree(path, depth + 1)
			    : 0;
		if (r < 0)
			return r;
	}
	return 0;
}

int dm_volume_remove(const char *device)
{
	return remove_mapping_tree(device, 0);
}
