/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_LVM_H
#define HF_INCLUDE_LVM_H

/*
 * LVM helpers for processes that may block (lib/proc/lvm.c). LVM scans every disk that it finds, so
 * a replicated volume with suspended writes would hang LVM (docs/design/volumes.md, U9c).
 */

#define LVM_FILTER_SIZE 20480

/* Patterns for the minor numbers of the DRBD devices to hide. */
#define LVM_HIDE_ALL  "[0-9]+"
#define LVM_HIDE_OURS "7[2-7][0-9][0-9]"

/*
 * Builds the `--config` argument for an LVM command. The argument hides the DRBD devices that match
 * `minors`, our devices on top of them, and all devices that the administrator has hidden. Runs
 * `lvmconfig`, which reads no disk.
 */
void lvm_build_filter_config(const char *minors, char ret[static LVM_FILTER_SIZE]);

#define LVM_NAME_SIZE 128
/*
 * Extracts the volume group name and the logical volume name from "/dev/GROUP/NAME" or
 * "/dev/mapper/GROUP-NAME". In the second form, hyphens within a name are doubled.
 */
void lvm_split_path(const char *volume, char ret_group[static LVM_NAME_SIZE],
		    char ret_name[static LVM_NAME_SIZE]);

#endif
