/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_DISK_WAITS_H
#define HF_RESOURCE_DISK_WAITS_H

/*
 * How long reads and writes of a disk wait when it has gone. For so long its file system cannot be
 * unmounted, and no other node may mount it.
 */

#include <stdint.h>

#define DISK_TIMEOUT_INFINITE UINT64_MAX

struct disk_io_timeout {
	uint64_t longest_s; /* 0: nothing is known of it */
	char setting[256];  /* the file with the time limit that makes it so long */
	unsigned int tries; /* how often that time is waited */
};

/* Of a block device and of all that it is made of. `sys`: "/sys". */
void disk_find_io_timeout(const char *sys, const char *name, struct disk_io_timeout *ret);

#endif
