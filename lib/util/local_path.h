/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_LOCAL_PATH_H
#define HF_LIB_UTIL_LOCAL_PATH_H

/* Tells a node's own files from those on the disks of the cluster (G16a). Lists end with NULL. */

#include <limits.h>
#include <stdbool.h>

/* Returns whether `path` is one of the directories, or is inside one. Only compares the texts. */
bool local_path_is_in_any(char *const *directories, const char *path);
/*
 * Resolves the symbolic links of an absolute path that need not exist. Returns false as soon as the
 * path enters one of the resolved `mounts`, where an access could hang or delay an unmount, or if
 * the path cannot be resolved.
 */
bool local_path_resolve(char *const *mounts, const char *path, char ret[static PATH_MAX]);

#endif
