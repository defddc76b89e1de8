/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_FS_MOUNT_H
#define HF_DISK_FS_MOUNT_H

/*
 * Mounts, checks and unmounts a file system that one node at a time may use. An unmount also
 * terminates the processes that use the file system. Each call may block for as long as the disk
 * hangs, so the caller of this program must set a timeout.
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
	const char *filesystem; /* file system type, or "" to detect it */
	const char *options;	/* as for mount(8) */
	/* file in which the mounted device is recorded until it has been released */
	const char *record_path;
	/*
	 * This node's identity for SCSI reservations. An empty cluster name turns reservations off
	 * (E1). `node.fenced` is needed even then, to clear ext4's multi-mount protection.
	 */
	struct scsi_pr_node node;
	const char *quorum; /* path of the quorum disk, which must not be reserved for one node */
	/*
	 * For a stop: the nodes, separated by commas, that may still have writes queued for the
	 * disks. NULL or "" if there are none.
	 */
	const char *unconfirmed;
	uint64_t volume_bytes; /* the configured size if the device is a volume; otherwise 0 */
	bool lvm; /* the device is a logical volume that is active only on the node that uses it */
	bool check;  /* run fsck before mounting */
	bool urgent; /* for a stop: kill the processes that use the file system at once */
	/* the group never runs on this node, so Holdfast has made no mount here */
	bool non_hosting;
	bool was_in_use; /* the previous probe found the device in use on this node */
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
 * Mount and unmount the file system. `errmsg` receives a message for the administrator, without
 * final punctuation. After a success it holds a remark, or "".
 */
enum mount_result mount_start(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
enum mount_result mount_stop(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/*
 * Fails all I/O that multipath has queued for disks without a working path (E14). If this call has
 * turned off queueing for a multipath map, `errmsg` names that map; otherwise `errmsg` is "". This
 * function never waits for a disk.
 */
enum mount_result mount_fail_queued_io(const struct mount_spec *spec,
				       char errmsg[static MOUNT_ERRMSG_SIZE]);
/*
 * Tests whether the disks can be reserved or, with `persistence`, whether they keep a reservation
 * through a power loss. Returns MOUNT_GONE if they are not attached here.
 */
enum mount_result mount_test_reservation(const struct mount_spec *spec, bool persistence,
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
 * Checks the mount of a parked group, and changes nothing. The disks must be reserved for this
 * node, and the reservations must persist through a power loss (L43).
 */
enum mount_result mount_check_held(const struct mount_spec *spec,
				   char errmsg[static MOUNT_ERRMSG_SIZE]);
/* Writes the page cache of the file system to its disks. */
enum mount_result mount_flush(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);

/*
 * Waits until a block device is mounted or unmounted. `old_hash` is the hash of the mount table
 * that the previous call printed; the new hash is printed to stderr. Returns 0 or -errno.
 */
_must_check_ int mount_wait_for_change(const char *old_hash);

/* ---- superblock.c ---- */

/*
 * Returns whether fsck should run before the mount. An ext file system needs it only after errors,
 * because the mount replays the journal. For other file systems, the result is always true.
 */
bool ext_needs_fsck(const char *device);
/*
 * Clears the multi-mount protection (MMP) of ext4, which delays the takeover from a node that died
 * with the file system mounted. MMP is cleared only if the last writer is in the list `fenced`.
 * Pass NULL for `fenced` to clear it unconditionally, when no other node can write to the disk.
 * Returns 0 if the protection was cleared or is not in use, or -errno if the mount may be slow.
 */
int ext_clear_mmp_if_safe(const char *device, const char *fenced);

/* Returns whether the device belongs to a btrfs file system with several devices. */
bool btrfs_is_multi_device(const char *device);

/* Runs a system program. Returns the result of proc_run_command(). */
static inline int run_system_program(char *const argv[])
{
	return proc_run_command(&(struct proc_program){.argv = argv}, NULL);
}

#endif
