/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_DISK_H
#define HF_INCLUDE_DISK_H

/* How resources of type disk (resource/disk.c) and the program that mounts them (disk/) agree. */

#define DISK_PROGRAM "holdfast-disk"
/* Marks what the program has to say to people, on standard error. */
#define DISK_REASON "reason: "
/* Exit statuses. */
#define DISK_FAILED 1
#define DISK_GONE   7 /* it is not mounted, or of no use any more */
#define DISK_IN_USE 8 /* by others, on another mount point */

/* `holdfast-disk audit` prints one line for each finding: one of these, a space, and the text. */
enum disk_finding {
	DISK_FINDING_ADVICE = 'a',    /* the disk works, but handles some failure badly */
	DISK_FINDING_UNKNOWN = '?',   /* a tool did not answer */
	DISK_FINDING_NOT_READY = 'n', /* a start would fail until the node is repaired */
	DISK_FINDING_MISSING = 'm',   /* the device does not exist */
	DISK_FINDING_UNUSABLE = 'u',  /* the device exists, but a start can never succeed */
};

#endif
