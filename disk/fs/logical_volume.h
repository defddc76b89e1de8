/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_FS_LOGICAL_VOLUME_H
#define HF_DISK_FS_LOGICAL_VOLUME_H

/*
 * Handles logical volumes whose metadata another node may have changed (docs/storage-changes.md,
 * E31, E32). A `volume` is a path, "/dev/GROUP/NAME" or "/dev/mapper/GROUP-NAME"; it need not be
 * active. Each call may block as long as a disk does. Failures return -errno and set `errmsg`.
 */

#include "include/scsi_pr.h"

/* Runs lvchange with one option, such as "-ay". Returns whether it succeeded. */
bool lv_run_lvchange(const char *volume, const char *option);

/*
 * Like disk_list_add_volume_group(), but scans for new LUNs if this node lacks a physical volume.
 */
_must_check_ int lv_find_disks(const char *volume, struct disk_list *ret,
			       char errmsg[static DISK_ERRMSG_SIZE]);

/*
 * Keeps other starts and stops in the volume group from calling lv_remove_mappings() between an
 * activation and its mount. The lock file is next to the file `beside`. Returns a descriptor whose
 * closing releases the lock, or -1 if no lock can be created.
 */
int lv_lock_volume_group(const char *volume, const char *beside);
/*
 * Whether a thin pool or a pvmove is active in the volume group. Otherwise lv_remove_mappings()
 * affects no other volume, and the lock may be released after the activation.
 */
bool lv_group_has_shared_layer(const char *volume);

/* Removes the mappings of the volume, and of a thin pool or pvmove that it may share with other
 * volumes, unless they are in use on this node. Returns how many it removed. */
_must_check_ int lv_remove_mappings(const char *volume, char errmsg[static DISK_ERRMSG_SIZE]);

/*
 * Like lv_remove_mappings(), for a node that cannot read LVM metadata: removes every unused thin
 * pool and pvmove of the volume's group.
 */
_must_check_ int lv_remove_shared_layers(const char *volume, char errmsg[static DISK_ERRMSG_SIZE]);

/* Activates the volume according to the metadata on the disks, whether or not it was active. */
_must_check_ int lv_activate(const char *volume, char errmsg[static DISK_ERRMSG_SIZE]);

/*
 * For a device that Holdfast does not activate: reloads the device, or each device below it, that
 * is a logical volume. Returns their number.
 */
_must_check_ int lv_reload_backing_volumes(const char *device,
					   char errmsg[static DISK_ERRMSG_SIZE]);

#endif
