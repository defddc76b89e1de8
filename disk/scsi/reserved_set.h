/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_RESERVED_SET_H
#define HF_DISK_SCSI_RESERVED_SET_H

/*
 * Tracks the disks that a running resource has reserved (docs/design/disk-paths.md, E34). A disk
 * without a reservation has either lost the reservation or has just joined the volume group. A lost
 * reservation stops the resource (E7). A list of the reserved disks in the run directory tells the
 * two cases apart.
 */

#include "include/scsi_pr.h"

struct reserved_set {
	/* path of the resource's mount record; the list of disks is stored next to it */
	const char *record_path;
	const char *device; /* the mounted device */
	/* the device's LVM path if its whole volume group is reserved, else NULL */
	const char *volume;
	const struct scsi_pr_node *node;
};

/* Records the disks that a start has reserved. Returns 0, or -errno and `errmsg`. */
_must_check_ int reserved_set_save(const struct reserved_set *set, const struct disk_list *disks,
				   char errmsg[static DISK_ERRMSG_SIZE]);
/*
 * Adds to `disks` the disks that are recorded as reserved for a resource, if there are any. `note`
 * is the path of the resource's mount record. This does no I/O on the disks.
 */
void reserved_set_list_saved_disks(const char *note, struct disk_list *disks);
/*
 * Checks the reservations of the disks below the device, like scsi_pr_check_held(). A disk that has
 * newly joined the volume group does not count as having lost its reservation. If `update` is set,
 * also reserves the disks that have joined and releases those that have left.
 */
_must_check_ enum scsi_pr_result reserved_set_check(const struct reserved_set *set, bool update,
						    char errmsg[static DISK_ERRMSG_SIZE]);

#endif
