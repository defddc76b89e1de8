/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_NFS_H
#define HF_LIB_CONFIG_RESOURCE_NFS_H

#include "include/resource_type.h"

struct nfs_priv {
	char **exports;
	char *state_directory;
	uint64_t lease_us, grace_us;
};

/*
 * Reports a systemd resource `r` whose `unit` is the distribution's NFS server, because that unit
 * keeps its recovery state on the local disk. Does nothing for other units.
 */
void nfs_check_unit_resource(const struct config *config, const struct resource_config *r,
			     const char *unit, struct config_report *report);

#endif
