/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_MOUNT_H
#define HF_DISK_MOUNT_H

/*
 * A file system that is on one node at a time: mounted, looked at, and unmounted with all that uses
 * it. Each call may wait as long as the disk does: whoever runs this program gives it a time limit.
 */

#include "include/disk.h"
#include "include/proc.h"
#include "include/reserve.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct mount_spec {
	const char *device; /* a path, or UUID=, LABEL=, PARTUUID=, PARTLABEL= */
	const char *mount_point;
	const char *filesystem; /* "": what is found on it */
	const char *options;	/* of mount(8) */
	const char *record_path;	/* a file that names the device, until it is free again */
	/* No cluster: nobody else is kept from writing to its disks (rule E1). `off` counts in any
	 * case. */
	struct scsi_pr_node node;
	const char *quorum; /* the quorum disk, which all nodes must be able to write to */
	/* stop: nodes, with commas, that may still have writes for its disks; NULL or "": none */
	const char *unconfirmed;
	bool lvm;    /* it is a logical volume, which is active only where it is used */
	bool check;  /* the file system, before it is mounted */
	bool urgent; /* stop: what uses it is killed at once */
	bool non_hosting;  /* its group never runs on this node: whoever mounts it is somebody else */
};

#define MOUNT_ERRMSG_SIZE DISK_ERRMSG_SIZE

/* What became of it. */
enum mount_result {
	MOUNT_DONE,
	MOUNT_FAILED = DISK_FAILED,
	MOUNT_GONE = DISK_GONE,
	MOUNT_IN_USE = DISK_IN_USE
};

/* `why`: for people, without an end; also what there is to say of a success, or "". */
enum mount_result mount_start(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
enum mount_result mount_stop(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/* Rule E14: fails the I/O that is queued for its disks for lack of a path. `why` names a map whose
 * queueing was turned off by this call, or is "". Never waits for a disk. */
enum mount_result mount_fail_queued_io(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/* Whether its disks can be kept for one node. GONE: they are not here. */
enum mount_result mount_test_reservation(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/* Whether this node has it mounted. IN_USE: others have, and not on its mount point; `why` is the
 * command that ends that. */
enum mount_result mount_probe(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/* `read`: reads a block of the device as well, past the page cache. */
enum mount_result mount_check_health(const struct mount_spec *spec, bool read,
			     char errmsg[static MOUNT_ERRMSG_SIZE]);

/* Waits until the disks that are mounted on this node are others than `former` tells, and prints
 * what tells them now. -errno */
_must_check_ int mount_wait_for_change(const char *old_hash);

/* ---- superblock.c ---- */

/* The mount replays the journal, so ext needs a check only after errors. True if it is not ext. */
bool ext_needs_fsck(const char *device);
/* ext4's protection against two mounts makes a node wait that takes a file system over from one
 * that died with it. That is not needed if the last who wrote is one of `off`; NULL: if nobody else
 * can write. 0: it was told so, or does not protect itself; -errno: the mount may take its time. */
int ext_clear_mmp_if_safe(const char *device, const char *fenced);

/* The file system on this device has other devices, too. */
bool btrfs_is_multi_device(const char *device);

/* Runs a program of the system. As proc_run(). */
static inline int run_system_program(char *const argv[])
{
	return proc_run_command(&(struct proc_program){.argv = argv}, NULL);
}

#endif
