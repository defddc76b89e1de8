/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type volume: a replicated volume (docs/design/volumes.md). */
#include "include/resource_type.h"

#include "include/schema/as_table.h"
#include "include/schema/resource_volume.h"

static void check_volume_config(const struct config *config, uint16_t index,
				struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];

	for (uint16_t i = 0; i < index; i++)
		if (config->resources[i].type == r->type &&
		    config->resources[i].volume == r->volume)
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same volume",
				     config->resources[i].name);
}

/*
 * Always returns true: a node that no longer owns the volume cannot complete a write to it (U10).
 */
static bool is_self_fencing(const struct resource_config *)
{
	return true;
}

static void describe_resource(const struct config *config, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "/dev/holdfast/volume/%s",
		       config->volumes[r->volume].name);
}

const struct resource_type resource_volume = {
	.name = "volume",
	.purpose = PURPOSE_STORAGE,
	.describe = describe_resource,
	.keys = keys,
	.check = check_volume_config,
	.is_self_fencing = is_self_fencing,
	.is_contained = is_self_fencing,
	.has_monitor = true,
	.has_probe = true,
};
