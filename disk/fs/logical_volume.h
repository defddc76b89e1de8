/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_FS_LOGICAL_VOLUME_H
#define HF_DISK_FS_LOGICAL_VOLUME_H

/*
 * Handles logical volumes whose metadata another node may have changed (docs/design/disk-paths.md,
 * E31, E32). A `volume` is a path, "/dev/GROUP/NAME" or "/dev/mapper/GROUP-NAME"; it need not be
 * active. Each call may block as long as a disk does. Failures return -errno and set `errmsg`.
 */

#include "include/scsi_pr.h"

/* Runs lvchange with one option, such as "-ay". Returns whether it succeeded. */
bool lv_run_lvchange(const char *volume, const char *option);

/*
 * Lists the disks of the volume's LVM volume group, like disk_list_add_volume_group(), but looks
 * for new partitions and LUNs if this node lacks a physical volume (E32).
 */
_must_check_ int lv_find_disks(const char *volume, struct disk_list *ret,
			       char errmsg[static DISK_ERRMSG_SIZE]);

/*
 * Locks the LVM volume group on this node, so that no other start or stop calls
 * lv_remove_mappings() between the activation of a volume and its mount. The lock file is in the
 * same directory as the file `beside`. Returns a descriptor, or -1 if no lock can be created.
 * Closing the descriptor releases the lock.
 */
int lv_lock_volume_group(const char *volume, const char *beside);
/*
 * Returns whether a thin pool or a pvmove is active in the LVM volume group. If neither is,
 * lv_remove_mappings() affects no other volume, and the volume group's lock may be released right
 * after the activation.
 */
bool lv_group_has_thin_pool_or_pvmove(const char *volume);

/*
 * Removes the device-mapper mappings of the logical volume, and of any thin pool or pvmove that the
 * volume may share with other volumes. Mappings that are in use on this node are kept. Returns the
 * number of mappings removed.
 */
_must_check_ int lv_remove_mappings(const char *volume, char errmsg[static DISK_ERRMSG_SIZE]);

/*
 * Removes the mappings of every unused thin pool and pvmove in the volume's LVM volume group. Use
 * this instead of lv_remove_mappings() on a node that cannot read the LVM metadata.
 */
_must_check_ int lv_remove_thin_pools_and_pvmoves(const char *volume,
						  char errmsg[static DISK_ERRMSG_SIZE]);

/* Activates the volume according to the metadata on the disks, whether or not it was active. */
_must_check_ int lv_activate(const char *volume, char errmsg[static DISK_ERRMSG_SIZE]);

/*
 * Reloads the device-mapper table of `device` if it is a logical volume. For any other device,
 * reloads the tables of the underlying logical volumes. Returns the number of volumes reloaded. Use
 * this for a device that Holdfast does not activate itself.
 */
_must_check_ int lv_reload_backing_volumes(const char *device,
					   char errmsg[static DISK_ERRMSG_SIZE]);

#endif
