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
#define STACK_FOREVER	0xffffffffU /* as a number of seconds */

enum stack_transport { STACK_OTHER, STACK_ISCSI, STACK_FIBRE_CHANNEL };

/* How long I/O waits on a path that has failed before the kernel returns it to multipath. */
struct stack_stall {
	unsigned int seconds;  /* 0: unknown, because the path is not a SCSI device */
	unsigned int detect_s; /* the part of that time until the failure is detected */
	enum stack_transport transport;
	char path[STACK_NAME_SIZE];
};

/* A multipath map, or a disk that is used without one. */
struct stack_lun {
	char name[STACK_NAME_SIZE];
	char map[SYSFS_TEXT_SIZE];  /* its name in /dev/mapper; "": not a map */
	char wwid[SYSFS_TEXT_SIZE]; /* of a map */
	/* Without a map: the name of the map that has claimed this disk as a path, or "". */
	char claimed_by[SYSFS_TEXT_SIZE];
	/* Paths of the map, working or not. Without a map: disks with the same WWID, at least 1. */
	unsigned int n_paths;
	struct stack_stall stall; /* of the slowest path */
};

struct stack {
	struct stack_lun lun[STACK_LUNS_MAX]; /* further ones are ignored */
	size_t n;
	bool has_logical_volume;
};

/* Adds the LUNs below the path `device` to `stack`, which starts zeroed. Returns -ENOTBLK, or the
 * -errno of stat(2). */
_must_check_ int stack_add_device(struct stack *stack, const char *device);

/* The longest stall that the failure of one path causes on any map of the stack, in seconds.
 * 0: there is no map, or its timeouts are unknown. */
unsigned int stack_max_stall_s(const struct stack *stack);

#endif
