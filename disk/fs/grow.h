/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_FS_GROW_H
#define HF_DISK_FS_GROW_H

#include "disk/fs/mount.h"

/*
 * Grows the mounted ext3, ext4 or XFS file system of `device` to the size of that device (E37).
 * Returns MOUNT_GONE if it is not mounted for writing. After MOUNT_FAILED, `errmsg` has the reason.
 * With `skip_other_types`, another type of file system is no failure.
 */
enum mount_result mount_grow(const char *device, bool skip_other_types,
			     char errmsg[static MOUNT_ERRMSG_SIZE]);

/*
 * Waits a few seconds at most until the device has this size. DRBD grows a volume only after its
 * promotion, and only while both replicas are connected.
 */
void mount_await_device_size(const char *device, uint64_t bytes);

#endif
