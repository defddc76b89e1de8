/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_BACKING_H
#define HF_DISK_SCSI_BACKING_H

/* Finds the disks that back a file system, and their other users. See also include/scsi_pr.h. */

#include "include/scsi_pr.h"

/* Returns whether anything on this disk is mounted or opened exclusively on this node. */
bool disk_is_in_use(const char *name);
bool disk_is_multipath(const char *name);
/* Counts the paths of a multipath device, including failed ones. */
unsigned int disk_count_paths(const char *name);
/* Returns a disk that is in both lists, or NULL. */
const char *disk_list_find_common(const struct disk_list *a, const struct disk_list *b);
bool disk_list_contains(const struct disk_list *disks, const char *name);
/* Adds a disk name to the list, unless it is already there. Returns 0 or -E2BIG. */
int disk_list_add(struct disk_list *disks, const char *name);

#define LVM_GROUP_SIZE 128
/* Extracts the name of the volume group from the path of a logical volume. */
void lvm_volume_group_name(const char *volume, char ret[static LVM_GROUP_SIZE]);
/*
 * Returns the value for the option --config of LVM commands, in static memory. The value hides
 * Holdfast's replicated volumes from LVM. It also disables LVM's cached list of physical volumes
 * (the hints), because another node may have added or removed a physical volume.
 */
const char *lvm_config_argument(void);
/*
 * Reads the system ID of a volume group, which restricts the group to one host (lvmsystemid(7)).
 * Returns false if the group has none, or if LVM does not answer within `limit_us` (0: no limit).
 */
bool lvm_read_system_id(const char *group, uint64_t limit_us, char ret[static LVM_GROUP_SIZE]);
/* Like disk_list_add_volume_group(), with a timeout in microseconds; 0 means none. */
_must_check_ int disk_list_add_vg_with_timeout(struct disk_list *disks, const char *volume,
					       uint64_t limit_us,
					       char errmsg[static DISK_ERRMSG_SIZE]);

#endif
