/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_DISK_H
#define HF_AGENT_RESOURCE_DISK_H

#include "include/resource.h"
#include "include/ipc/volume.h"

#include <string.h>

struct disk_priv {
	char *device, *mount_point, *filesystem, *options;
	bool lvm, check, reservation;
};

/*
 * Returns whether the device is a replicated volume. Such a device exists only on the node that
 * uses it (docs/design/volumes.md).
 */
static inline bool disk_is_on_volume(const struct disk_priv *priv)
{
	return strncmp(priv->device, VOLUME_DEVICES, strlen(VOLUME_DEVICES)) == 0;
}

/*
 * Builds the argument vector of holdfast-disk, to be freed with exec_env_free(). `cmd` is NULL
 * outside an operation, as in a health check. Returns NULL if the program is missing or memory is
 * short.
 */
char **disk_build_argv(const struct resource_config *r, const char *action,
		       const struct config *config, const struct resource_command *cmd);

#endif
