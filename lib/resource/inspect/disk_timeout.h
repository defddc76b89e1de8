/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_INSPECT_DISK_TIMEOUT_H
#define HF_LIB_RESOURCE_INSPECT_DISK_TIMEOUT_H

/*
 * Determines how long I/O to a disk blocks after the disk has disappeared. During that time its
 * file system cannot be unmounted, and no other node may mount it.
 */

#include <stdint.h>

#define DISK_TIMEOUT_INFINITE UINT64_MAX

struct disk_io_timeout {
	uint64_t longest_s; /* longest time for which I/O blocks, in seconds; 0: unknown */
	char setting[256];  /* path of the sysfs file whose timeout determines `longest_s` */
	/* how many times the timeout in `setting` must expire before the kernel fails the I/O */
	unsigned int tries;
};

/*
 * Finds the longest timeout of block device `name` and all devices below it. `sys` is normally
 * "/sys".
 */
void disk_find_io_timeout(const char *sys, const char *name, struct disk_io_timeout *ret);

#endif
