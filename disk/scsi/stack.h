/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_STACK_H
#define HF_DISK_SCSI_STACK_H

/*
 * The storage stack below a block device, as sysfs describes it. Nothing here opens a device, so
 * nothing waits for a dead path. Devices are identified by their kernel names, such as "sdb" and
 * "dm-3".
 */

#include "disk/scsi/sysfs.h"
#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>

#define STACK_NAME_SIZE 32
#define STACK_LUNS_MAX	64
#define STACK_FOREVER	0xffffffffU /* a number of seconds that means "no limit" */

enum stack_transport { STACK_OTHER, STACK_ISCSI, STACK_FIBRE_CHANNEL };

/* How long I/O stalls on a failed path before the kernel hands the I/O back to multipath. */
struct stack_stall {
	/* total time that I/O waits; 0 if unknown, because the path is not a SCSI device */
	unsigned int seconds;
	unsigned int detect_s; /* time until the failure is detected; included in `seconds` */
	enum stack_transport transport;
	char path[STACK_NAME_SIZE];
};

/* A multipath map, or a disk that is used without multipath. */
struct stack_lun {
	char name[STACK_NAME_SIZE];
	/* name of the multipath map in /dev/mapper; "": the LUN is a plain disk */
	char map[SYSFS_TEXT_SIZE];
	char wwid[SYSFS_TEXT_SIZE]; /* WWID of the multipath map */
	/* For a plain disk: the name of the multipath map that uses this disk as a path, or "". */
	char claimed_by[SYSFS_TEXT_SIZE];
	/*
	 * For a multipath map, the number of its paths, working or not. For a plain disk, the
	 * number of disks with the same WWID, which is at least 1.
	 */
	unsigned int n_paths;
	struct stack_stall stall; /* how long I/O stalls on the path that is slowest to fail */
};

struct stack {
	struct stack_lun lun[STACK_LUNS_MAX]; /* LUNs beyond STACK_LUNS_MAX are ignored */
	size_t n;
	bool has_logical_volume;
};

/*
 * Adds the LUNs below the device with the path `device` to `stack`, which must initially be zeroed.
 * Returns 0, -ENOTBLK, or the -errno of stat(2).
 */
_must_check_ int stack_add_device(struct stack *stack, const char *device);

/*
 * Returns the longest time in seconds for which the failure of one path stalls I/O on any multipath
 * map of the stack. Returns 0 if there is no map, or if its timeouts are unknown.
 */
unsigned int stack_max_stall_s(const struct stack *stack);

#endif
