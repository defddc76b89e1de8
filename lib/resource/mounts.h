/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_MOUNTS_H
#define HF_LIB_RESOURCE_MOUNTS_H

#include "include/event.h"
#include "lib/util/mountinfo.h"

#include <stdbool.h>
#include <sys/types.h>

/* Which writable shared file systems count as a leak. */
enum share_policy {
	SHARES_VISIBLE, /* all that the process can access */
	SHARES_PROTECT, /* those that cannot be made read-only for it, which is tried first (K24) */
	SHARES_WRITTEN, /* those on which it has a file open for writing */
};

/*
 * Returns whether the process can write to a file system that other machines may also have mounted.
 * If so, `ret` describes the file system. May block and fork.
 */
bool mounts_find_writable_shared(pid_t process, enum share_policy policy,
				 char ret[static EVENT_TEXT_SIZE]);
/* Returns whether this is a writable mount of a file system that other machines may share. */
bool mounts_is_writable_shared(const struct mountinfo_entry *mount);

#endif
