/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_VOLUME_DRBD_HELPER_H
#define HF_DISK_VOLUME_DRBD_HELPER_H

/* The usermode helper that the kernel runs for DRBD: its installation and its replies (U9). */

#include "include/ipc/volume.h"
#include "lib/util/cleanup.h"

/*
 * The minor number of a volume's device is this + id % VOLUME_PORTS. That of its inter-site device
 * is VOLUME_PORTS higher.
 */
#define VOLUME_MINOR_BASE 7200

/*
 * Makes the kernel run holdfast-drbd, through a link in this directory. Returns 1 if that is a
 * change, 0 if not, or -errno.
 */
_must_check_ int drbd_helper_install(const char *directory);
/*
 * Returns a lock descriptor or -errno. While this process keeps it open, the helper tells the
 * kernel that the peer is outdated, which allows promoting the local replica.
 */
_must_check_ int drbd_helper_lock_standalone(const char *directory, const char *id);

/*
 * Returns the exit status for the kernel's request about "hf-ID" or "minor-N", or -ENOENT if the
 * resource is not ours. *ret_site is set if it is the inter-site resource.
 */
_must_check_ int drbd_helper_handle_request(const char *directory, const char *request,
					    const char *object, uint32_t *ret_id, bool *ret_site);

#endif
