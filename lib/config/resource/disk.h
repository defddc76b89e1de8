/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_DISK_H
#define HF_LIB_CONFIG_RESOURCE_DISK_H

#include "include/resource_type.h"
#include "include/ipc/volume.h"

#include <string.h>

struct disk_priv {
#include "include/schema/as_members.h"
#include "include/schema/resource_disk.h"
};

/*
 * Returns whether the device is a replicated volume. Such a device exists only on the node that
 * uses it (docs/design/volumes.md).
 */
static inline bool disk_is_on_volume(const struct disk_priv *priv)
{
	return strncmp(priv->device, VOLUME_DEVICES, strlen(VOLUME_DEVICES)) == 0;
}

static inline const char *disk_get_mount_point(const struct resource_config *disk)
{
	return ((const struct disk_priv *)disk->priv)->mount_point;
}

/* A full path, which is normalized. */
extern const struct config_type disk_path_type;
/* Reports an error if the mount point would hide a directory that the node always needs. */
void disk_check_mount_point(const struct config *config, const struct resource_config *r,
			    const char *path, struct config_report *report);
/*
 * Returns the devices to which other nodes may write while this node runs `group`, one on each
 * line. The caller frees the text, which is NULL if memory is short.
 */
char *disk_list_foreign_devices(const struct config *config, uint16_t group);

struct bind_priv {
#include "include/schema/as_members.h"
#include "include/schema/resource_bind.h"
};

/* Returns the disk that has the source of a bind mount. In a valid configuration, there is one. */
const struct resource_config *bind_find_disk(const struct config *config,
					     const struct resource_config *bind);

#endif
