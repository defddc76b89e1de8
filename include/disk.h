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

#endif
