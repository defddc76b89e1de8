/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_DISK_H
#define HF_LIB_RESOURCE_DISK_H

#include "include/resource.h"
#include "lib/config/resource/disk.h"

/*
 * Builds the argument vector of holdfast-disk, to be freed with exec_env_free(). `cmd` is NULL
 * outside an operation, as in a health check. Returns NULL if the program is missing or memory is
 * short.
 */
char **disk_build_argv(const struct resource_config *r, const char *action,
		       const struct config *config, const struct resource_command *cmd);
/* Likewise for a resource of type bind. */
char **bind_build_argv(const struct resource_config *r, const char *action,
		       const struct config *config);

#endif
