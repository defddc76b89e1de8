/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_DISK_H
#define HF_RESOURCE_DISK_H

#include "include/resource.h"
#include "include/volume.h"

#include <string.h>

struct disk_priv {
	char *device, *mount_point, *filesystem, *options;
	bool lvm, check, reservation;
};

/* A volume shows only on the node that has it in use (docs/volumes.md). */
static inline bool disk_is_on_volume(const struct disk_priv *priv)
{
	return strncmp(priv->device, VOLUME_DEVICES, strlen(VOLUME_DEVICES)) == 0;
}

/* Of holdfast-disk; made as environments are. `order` NULL: a look while it is online. */
char **disk_build_argv(const struct resource_config *r, const char *action,
		      const struct config *config, const struct resource_command *cmd);

#endif
