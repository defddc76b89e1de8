/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_NFS_H
#define HF_AGENT_RESOURCE_NFS_H

/* The parts of the nfs driver that health checks, `config check` and other drivers use. */

#include "include/resource.h"

extern const struct resource_type resource_nfs;

/*
 * Builds the argument vector of holdfast-nfs, to be freed with exec_env_free(). `r` must be an
 * element of config->resources. Returns NULL if the program is missing or memory is short.
 */
char **nfs_build_argv(const struct resource_config *r, const char *action,
		      const struct config *config);

/*
 * Reports a systemd resource `r` whose `unit` is the distribution's NFS server, because that unit
 * keeps its recovery state on the local disk. Does nothing for other units.
 */
void nfs_check_unit_resource(const struct config *config, const struct resource_config *r,
			     const char *unit, struct config_report *report);

#endif
