/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type bind: a directory of a disk resource that also appears under another path. */
#include "include/config_mounts.h"
#include "lib/config/resource/disk.h"

#include "include/schema/as_table.h"
#include "include/schema/resource_bind.h"

const struct resource_config *bind_find_disk(const struct config *config,
					     const struct resource_config *bind)
{
	const struct bind_priv *priv = bind->priv;
	const struct resource_config *found = NULL;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->type != &resource_disk || r->group != bind->group ||
		    !config_path_is_inside(priv->source, disk_get_mount_point(r)))
			continue;
		if (!found ||
		    config_path_is_inside(disk_get_mount_point(r), disk_get_mount_point(found)))
			found = r;
	}
	return found;
}

static void check_bind_config(const struct config *config, uint16_t index,
			      struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct bind_priv *priv = r->priv;

	disk_check_mount_point(config, r, priv->mount_point, report);
	if (!bind_find_disk(config, r))
		config_error(report, CONFIG_RESOURCE, r,
			     "source must be below the mount_point of a disk resource of the same "
			     "group");
	if (strcmp(priv->source, priv->mount_point) == 0 ||
	    config_path_is_inside(priv->source, priv->mount_point))
		config_error(report, CONFIG_RESOURCE, r, "mount_point would hide the source");
}

/* Every write goes to the disk resource, which is in the same group and answers for itself. */
static bool adds_no_writer(const struct resource_config *)
{
	return true;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct bind_priv *priv = r->priv;

	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "%s", priv->mount_point);
}

const struct resource_type resource_bind = {
	.name = "bind",
	.purpose = PURPOSE_STORAGE,
	.precedes_units = true,
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct bind_priv),
	.check = check_bind_config,
	.is_self_fencing = adds_no_writer,
	.is_contained = adds_no_writer,
	.has_monitor = true,
	.has_probe = true,
};
