/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_LVM_H
#define HF_INCLUDE_LVM_H

/*
 * LVM reads every disk that it finds: a replicated volume whose writes wait would hold it up
 * (docs/volumes.md, U9c). For those who may wait (proc/lvm.c).
 */

#define LVM_FILTER_SIZE 20480

/* Which devices of DRBD are hidden: the pattern of their minor numbers. */
#define LVM_HIDE_ALL  "[0-9]+"
#define LVM_HIDE_OURS "7[2-7][0-9][0-9]"

/* For `--config` of a program of LVM: it hides these, our devices on top of them, and all that the
 * administrator has hidden. Runs `lvmconfig`, which reads no disk. */
void lvm_build_filter_config(const char *minors, char ret[static LVM_FILTER_SIZE]);

#define LVM_NAME_SIZE 128
/* Splits "/dev/GROUP/NAME", or "/dev/mapper/GROUP-NAME" with "--" for each "-" of a name. */
void lvm_split_path(const char *volume, char ret_group[static LVM_NAME_SIZE],
		    char ret_name[static LVM_NAME_SIZE]);

#endif
