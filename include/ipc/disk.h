/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_DISK_H
#define HF_IPC_DISK_H

/*
 * The interface between the disk driver (lib/resource/disk.c) and holdfast-disk, which mounts the
 * file systems.
 */

#define DISK_PROGRAM "holdfast-disk"
/* Prefix of the line on standard error that is shown to the administrator. */
#define DISK_REASON "reason: "
/* Path of the mount record, formatted from the run directory and the resource name. */
#define DISK_MOUNT_RECORD_FORMAT "%s/mounted-%s"
/*
 * Appended to the mount record's path to name the file that lists the multipath maps with I/O
 * queueing turned off (E15).
 */
#define DISK_QUEUEING_SUFFIX ":queueing"
/* Exit statuses. */
#define DISK_FAILED 1
#define DISK_GONE   7 /* the disk is not mounted, or no longer usable */
#define DISK_IN_USE 8 /* the disk is in use outside the cluster, on another mount point */
/* of `holdfast-disk reservable`: the disk cannot be reserved, and no repair would change that */
#define DISK_UNRESERVABLE 9

/*
 * The kinds of audit finding. `holdfast-disk audit` prints one line per finding: the kind's letter,
 * a space, and the text.
 */
enum disk_finding {
	/* The disk works, but has a setting that would cause trouble during a failure. */
	DISK_FINDING_ADVICE = 'a',
	DISK_FINDING_UNKNOWN = '?',   /* a tool did not respond */
	DISK_FINDING_NOT_READY = 'n', /* a start would fail until the node is repaired */
	DISK_FINDING_MISSING = 'm',   /* the device does not exist */
	DISK_FINDING_UNUSABLE = 'u',  /* the device exists, but a start can never succeed */
	DISK_FINDING_EXPOSED = 'x',   /* this node could write to the disk after a pause (E38) */
};

/*
 * `holdfast-disk paths TARGET...` checks the paths to shared disks (docs/design/disk-paths.md,
 * E20). A TARGET is NUMBER:FLAGS:DEVICE, with the flags l (logical volume) and r (reservation).
 * Once a second it sends a report to its standard input, a SOCK_SEQPACKET, with these lines:
 *
 *   disk ID WORKING TOTAL NAME           the paths to one disk
 *   lost NUMBER MILLISECONDS TEXT        a disk of the target has no working path, and
 *                                        last responded that long ago
 *   recovering NUMBER MILLISECONDS TEXT  the same, but a path that is not in use yet
 *                                        responds
 *   silent NUMBER TEXT                   no path responds promptly; a start would wait
 *   blocked NUMBER TEXT                  a start would fail for another reason
 *   warning NUMBER TEXT                  a problem that does not prevent a start
 *   machine pausable                     this node is not known to be a physical machine
 *
 * The receiver ignores unknown lines, because an upgrade replaces this program first.
 */
#define DISK_PATHS_REPORT_SIZE 65536
#define DISK_PATHS_DISKS_MAX   256

#endif
