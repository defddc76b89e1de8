/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_EXT4_H
#define HF_LIB_UTIL_EXT4_H

/*
 * After a failed journal write, ext4 rejects all changes. The kernels of Debian 12 and 13 then show
 * the mount as "rw" without any other mark, and stat(2) succeeds.
 */

#include <stdbool.h>

/*
 * Returns whether `path`, a directory or a regular file, is on an ext4 that is mounted writable but
 * rejects changes. Returns false for other file systems, and if the state cannot be determined.
 * Nothing is changed. Only if the file system has recorded an error since its last check by e2fsck,
 * the call may block like a write, for example during a freeze.
 */
bool ext4_has_aborted(const char *path);

#endif
