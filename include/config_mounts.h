/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_MOUNTS_H
#define HF_CONFIG_MOUNTS_H

/* The file systems that the resources of a configuration mount. */

#include "include/config.h"

/* The mount point of each resource, or NULL. */
struct config_mounts {
	char *path[RESOURCES_MAX];
};
struct config_mounts *config_collect_mounts(const struct config *config);
void config_free_mounts(struct config_mounts **m);
bool config_path_is_inside(const char *path, const char *outer);
/* Returns whether `path` is inside `directory`, or is that directory. */
bool config_path_is_within(const char *path, const char *directory);

#endif
