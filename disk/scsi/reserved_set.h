/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_RESERVED_SET_H
#define HF_DISK_SCSI_RESERVED_SET_H

/*
 * The disks that a running resource has reserved (docs/storage-changes.md, E34). A disk without a
 * reservation has either lost it, which stops the resource (E7), or has just joined the volume
 * group. A record in the run directory tells the two apart.
 */

#include "include/scsi_pr.h"

struct reserved_set {
	const char *record_path; /* the resource's mount record; the list of disks is next to it */
	const char *device;	 /* the mounted device */
	const char *volume;	 /* its LVM path if the whole volume group is reserved, else NULL */
	const struct scsi_pr_node *node;
};

/* Records the disks that a start has reserved. Returns 0, or -errno and `errmsg`. */
_must_check_ int reserved_set_save(const struct reserved_set *set, const struct disk_list *disks,
				   char errmsg[static DISK_ERRMSG_SIZE]);
/* Adds the recorded disks of the resource with this note, if there is a record. Reads no disk. */
void reserved_set_add_to(const char *note, struct disk_list *disks);
/*
 * Like scsi_pr_check_held() for the disks below the device, but a disk that has joined does not
 * count as lost. With `update`, reserves the disks that have joined and releases those that have
 * left.
 */
_must_check_ enum scsi_pr_result reserved_set_check(const struct reserved_set *set, bool update,
						    char errmsg[static DISK_ERRMSG_SIZE]);

#endif
