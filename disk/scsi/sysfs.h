/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_SYSFS_H
#define HF_DISK_SCSI_SYSFS_H

/* Block devices in sysfs. A `name` is the kernel's name of a device, such as "sdb" or "dm-3". */

#include "include/scsi_pr.h"

#include <dirent.h>
#include <limits.h>
#include <stdint.h>

#define SYSFS_BLOCK	"/sys/class/block/"
#define SYSFS_TEXT_SIZE 272 /* enough for the name or UUID of a mapping, and for a WWID */

/* A prefix for the paths that these functions read: "" unless a test has built a fake tree. */
extern const char *sysfs_root;

/*
 * Builds in `buf` the sysfs path of a file or directory of the device `name` in a device class such
 * as "block". Returns `buf`.
 */
const char *sysfs_path(const char *class, const char *name, const char *file,
		       char buf[static PATH_MAX]);
/* Like sysfs_read_text(), for a device of another class, such as "iscsi_session". */
const char *sysfs_class_text(const char *class, const char *name, const char *attribute,
			     char buf[static SYSFS_TEXT_SIZE]);
/*
 * Reads the first line of a block device's attribute, such as "dm/uuid", into `buf`. Returns `buf`,
 * which is "" if the attribute cannot be read.
 */
const char *sysfs_read_text(const char *name, const char *attribute,
			    char buf[static SYSFS_TEXT_SIZE]);
/*
 * Returns the value of a decimal attribute, or 0 if it cannot be read. Sizes and offsets are in
 * units of 512 bytes.
 */
uint64_t sysfs_read_number(const char *name, const char *attribute);
/*
 * Returns whether the device is a device-mapper device whose UUID begins with `prefix`, such as
 * "LVM-".
 */
bool sysfs_dm_uuid_has_prefix(const char *name, const char *prefix);
/*
 * Stores in `buf` the name by which an administrator knows the device: its device-mapper name if it
 * has one, or else `name`. Returns `buf`.
 */
const char *sysfs_display_name(const char *name, char buf[static SYSFS_TEXT_SIZE]);
/*
 * Finds the kernel name of the device at `path`. Returns false if the path is not a block device.
 */
bool sysfs_kernel_name(const char *path, char ret[static DISK_NAME_SIZE]);
/* Writes to a file, given by its full path. Returns 0 or -errno. */
int sysfs_write(const char *path, const char *text);

struct sysfs_list {
	struct dirent **entry;
	int n;
};
/*
 * Returns the sorted entries of a device's sysfs subdirectory, such as "slaves". The list is empty
 * if the directory cannot be read. If both arguments are "", lists all block devices. The caller
 * frees the list with sysfs_list_free().
 */
struct sysfs_list sysfs_list_directory(const char *name, const char *directory);
void sysfs_list_free(const struct sysfs_list *list);
#define _cleanup_list_ _cleanup_(sysfs_list_free)

/*
 * Lists the SCSI devices through which a disk is reached: the paths of a multipath map, or the disk
 * itself. Paths that the kernel has blocked or taken offline are omitted.
 */
void sysfs_list_running_paths(const char *disk, struct disk_list *ret);

#endif
