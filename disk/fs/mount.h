/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_FS_MOUNT_H
#define HF_DISK_FS_MOUNT_H

/*
 * Mounts, checks and unmounts a file system that one node at a time may use. An unmount also
 * terminates its users. Each call may block as long as the disk does, so the caller of this program
 * must set a timeout.
 */

#include "include/ipc/disk.h"
#include "include/proc.h"
#include "include/scsi_pr.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct mount_spec {
	const char *device; /* a path, or UUID=, LABEL=, PARTUUID=, PARTLABEL= */
	const char *mount_point;
	const char *filesystem;	 /* "": detect the type */
	const char *options;	 /* as for mount(8) */
	const char *record_path; /* file that names the device until it is released */
	/*
	 * If the cluster name is empty, the disks are not reserved (E1). `fenced` is used in either
	 * case.
	 */
	struct scsi_pr_node node;
	const char *quorum; /* the quorum disk, which must stay writable for all nodes */
	/*
	 * For a stop: the nodes, separated by commas, that may still have writes queued for the
	 * disks. NULL or "" if there are none.
	 */
	const char *unconfirmed;
	bool lvm;	  /* a logical volume that is active only where it is used */
	bool check;	  /* run fsck before mounting */
	bool urgent;	  /* stop: kill its users at once */
	bool non_hosting; /* the group never runs here, so any mount is not ours */
};

#define MOUNT_ERRMSG_SIZE DISK_ERRMSG_SIZE

/* The result of an operation, which is also the exit status. */
enum mount_result {
	MOUNT_DONE,
	MOUNT_FAILED = DISK_FAILED,
	MOUNT_GONE = DISK_GONE,
	MOUNT_IN_USE = DISK_IN_USE
};

/*
 * `errmsg` receives a message for the administrator, without final punctuation. After a success it
 * holds a remark, or "".
 */
enum mount_result mount_start(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
enum mount_result mount_stop(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/*
 * Fails the I/O that is queued for the disks for lack of a path (E14). `errmsg` names a map whose
 * queueing this call turned off, or is "". Never waits for a disk.
 */
enum mount_result mount_fail_queued_io(const struct mount_spec *spec,
				       char errmsg[static MOUNT_ERRMSG_SIZE]);
/* Tests whether the disks can be reserved. Returns MOUNT_GONE if they are not attached here. */
enum mount_result mount_test_reservation(const struct mount_spec *spec,
					 char errmsg[static MOUNT_ERRMSG_SIZE]);
/*
 * Probes whether this node has the file system mounted. Returns MOUNT_IN_USE if it was mounted
 * outside Holdfast, on another mount point; `errmsg` is then the command that unmounts it.
 */
enum mount_result mount_probe(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/*
 * Checks the health of the mount. With `read`, also reads a block from the device, bypassing the
 * page cache.
 */
enum mount_result mount_check_health(const struct mount_spec *spec, bool read,
				     char errmsg[static MOUNT_ERRMSG_SIZE]);

/*
 * Waits until the hash of the mounted block devices differs from `old_hash`, and prints the new
 * hash. Returns 0 or -errno.
 */
_must_check_ int mount_wait_for_change(const char *old_hash);

/* ---- superblock.c ---- */

/*
 * The mount replays the journal, so ext needs fsck only after errors. Returns true for other file
 * systems.
 */
bool ext_needs_fsck(const char *device);
/*
 * The multi-mount protection of ext4 delays the takeover from a node that died with the file system
 * mounted. This skips the delay if the last writer is in the list `fenced`, or if `fenced` is NULL,
 * which means that no other node can write. Returns 0 if the protection was cleared or is not in
 * use, or -errno if the mount may be slow.
 */
int ext_clear_mmp_if_safe(const char *device, const char *fenced);

/* Whether the device belongs to a btrfs file system with several devices. */
bool btrfs_is_multi_device(const char *device);

/* Runs a system program. Returns the result of proc_run_command(). */
static inline int run_system_program(char *const argv[])
{
	return proc_run_command(&(struct proc_program){.argv = argv}, NULL);
}

#endif
