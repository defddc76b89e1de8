/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_FS_REFRESH_H
#define HF_DISK_FS_REFRESH_H

/*
 * Refreshes what this node's kernel has cached about shared disks (docs/design/disk-paths.md). Each
 * call may block as long as a disk does.
 */

#include "include/scsi_pr.h"

/*
 * Updates the kernel's view of the size and the partitions of each disk (E30). Returns 0, or -errno
 * and `errmsg` if a size or partition is known to be out of date and cannot be updated.
 */
_must_check_ int refresh_sizes_and_partitions(const struct disk_list *disks,
					      char errmsg[static DISK_ERRMSG_SIZE]);

/*
 * Updates the size and the partitions of every disk that is reachable and not in use on this node,
 * and waits for udev (E32). Failures are only logged, because most of these disks are unrelated.
 */
void refresh_unused_disks(void);

/* Rule E32: scans the iSCSI, Fibre Channel and SAS adapters for new LUNs, and waits for udev.
 * Returns whether a block device appeared. */
bool refresh_scan_for_luns(void);

#endif
