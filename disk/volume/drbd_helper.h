/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_VOLUME_DRBD_HELPER_H
#define HF_DISK_VOLUME_DRBD_HELPER_H

/* The usermode helper that the kernel runs for DRBD: its installation and its replies (U9). */

#include "include/ipc/volume.h"
#include "lib/util/cleanup.h"

/*
 * The minor number of a volume's DRBD device is VOLUME_MINOR_BASE + id % VOLUME_PORTS. The minor
 * number of its inter-site DRBD device is higher by VOLUME_PORTS.
 */
#define VOLUME_MINOR_BASE 7200

/*
 * Sets DRBD's usermode helper to holdfast-drbd, through a link in `directory`. Returns 1 if the
 * setting was changed, 0 if it was already right, or -errno.
 */
_must_check_ int drbd_helper_install(const char *directory);
/*
 * Allows the local replica to be promoted without its peer. Returns a lock descriptor or -errno.
 * While this process keeps the descriptor open, the usermode helper tells the kernel that the peer
 * is outdated.
 */
_must_check_ int drbd_helper_lock_standalone(const char *directory, const char *id);

/*
 * Handles a request from the kernel about the DRBD resource `object`, which is "hf-ID" or
 * "minor-N". Returns the helper's exit status, or -ENOENT if the resource is not Holdfast's.
 * *ret_site is set if it is a volume's inter-site resource.
 */
_must_check_ int drbd_helper_handle_request(const char *directory, const char *request,
					    const char *object, uint32_t *ret_id, bool *ret_site);

#endif
