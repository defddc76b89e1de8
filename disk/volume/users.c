/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds and kills the processes that use a volume whose writes are blocked (U7). */
#include "disk/volume/volume.h"
#include "lib/util/mountinfo.h"

#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

/*
 * Maximum number of passes that search for processes and kill them. The loop cannot wait until none
 * is left, because a killed process that is blocked in a write exits only when the write ends.
 */
#define KILL_ROUNDS 12

#define TARGETS "/sys/kernel/config/target/core/*/*/udev_path"
#define EXPORTS "/proc/fs/nfsd/exports"

/* Returns whether another device, such as a logical volume, is stacked on this device. */
static bool has_stacked_devices(dev_t device)
{
	char pattern[64];
	glob_t found;
	bool any;

	(void)snprintf(pattern, sizeof pattern, "/sys/dev/block/%u:%u/holders/*", major(device),
		       minor(device));
	any = glob(pattern, 0, NULL, &found) == 0;
	globfree(&found);
	return any;
}

/* Returns whether a line of `file` begins with a path that leads to the device. */
static bool file_lists_device(const char *file, dev_t device)
{
	_cleanup_free_ char *line = NULL;
	FILE *lines = fopen(file, "re");
	bool found = false;
	size_t size = 0;
	struct stat st;

	while (lines && !found && getline(&line, &size, lines) > 0) {
		line[strcspn(line, " \t\n")] = '\0';
		found = stat(line, &st) == 0 && S_ISBLK(st.st_mode) && st.st_rdev == device;
	}
	if (lines)
		(void)fclose(lines);
	return found;
}

/* Returns whether an iSCSI or Fibre Channel target in the kernel exports the device. */
static bool is_exported_as_scsi_target(dev_t device)
{
	bool found = false;
	glob_t targets;

	if (glob(TARGETS, 0, NULL, &targets) == 0)
		for (size_t i = 0; !found && i < targets.gl_pathc; i++)
			found = file_lists_device(targets.gl_pathv[i], device);
	globfree(&targets);
	return found;
}

/* Returns whether NFS exports a directory at or below `path`. */
static bool is_exported_by_nfs(const char *path)
{
	_cleanup_free_ char *line = NULL;
	FILE *exports = fopen(EXPORTS, "re");
	size_t size = 0, n = strlen(path);
	bool found = false;

	while (exports && !found && getline(&line, &size, exports) > 0)
		found = strncmp(line, path, n) == 0 && strchr("/ \t", line[n]);
	if (exports)
		(void)fclose(exports);
	return found;
}

static bool has_nfs_exported_mount(dev_t device)
{
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	const struct mountinfo_entry *mount;

	while ((mount = mountinfo_next(&table)))
		if (mount->device == device && is_exported_by_nfs(mount->target))
			return true;
	return false;
}

bool volume_kill_users(struct volume_op *op)
{
	struct proc_users users[] = {{.kind = PROC_USERS_OF_DEVICE, .urgent = true},
				     {.kind = PROC_USERS_OF_FILES, .urgent = true}};
	char path[DM_PATH_SIZE];
	struct stat st;

	dm_device_path(op->v, path);
	if (stat(path, &st) < 0)
		return true;
	if (has_stacked_devices(st.st_rdev) || is_exported_as_scsi_target(st.st_rdev) ||
	    has_nfs_exported_mount(st.st_rdev))
		return volume_op_fail(
			op, "writes are blocked, and NFS, iSCSI or LVM is holding the volume open. "
			    "Reboot this node");
	users[0].device = users[1].device = st.st_rdev;
	for (size_t i = 0; i < sizeof users / sizeof *users; i++)
		for (int k = 0; k < KILL_ROUNDS && proc_evict_device_users(&users[i]); k++)
			continue;
	return true;
}
