/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_NFS_H
#define HF_LIB_RESOURCE_NFS_H

/* The parts of the nfs driver that health checks and `config check` use. */

#include "include/resource.h"

/*
 * Builds the argument vector of holdfast-nfs, to be freed with exec_env_free(). `r` must be an
 * element of config->resources. Returns NULL if the program is missing or memory is short.
 */
char **nfs_build_argv(const struct resource_config *r, const char *action,
		      const struct config *config);

#endif
