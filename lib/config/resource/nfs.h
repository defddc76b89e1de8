/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_NFS_H
#define HF_LIB_CONFIG_RESOURCE_NFS_H

#include "include/resource_type.h"

struct nfs_priv {
#include "include/schema/as_members.h"
#include "include/schema/resource_nfs.h"
};

/*
 * Reports a systemd resource `r` whose `unit` is the distribution's NFS server, because that unit
 * keeps its recovery state on the local disk. Does nothing for other units.
 */
void nfs_check_unit_resource(const struct config *config, const struct resource_config *r,
			     const char *unit, struct config_report *report);

#endif
