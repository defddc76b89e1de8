/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides which groups can be parked, or can wait for their owner (docs/design/parking.md). */
#include "lib/config/internal.h"
#include "include/resource_type.h"

static bool is_blocked_by_filter(const struct resource_config *r)
{
	return r->fip || r->isolated || resource_is_plain_clone(r);
}

bool config_is_parking_hashed(const struct config *config, uint16_t group)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group &&
		    !is_blocked_by_filter(&config->resources[i]))
			return false;
	return config->groups[group].park_timeout_us && !config->groups[group].site;
}

static const struct resource_config *find_uncontained_resource(const struct config *config,
							       uint16_t group)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group == group && !is_blocked_by_filter(r) &&
		    !(r->type && r->type->is_contained && r->type->is_contained(r)))
			return r;
	}
	return NULL;
}

static const char *find_volume_obstacle(const struct config *config, uint16_t group)
{
	for (uint8_t v = 0; v < config->n_volumes; v++) {
		uint16_t i = config_get_volume_resource(config, v);

		if (i != UINT16_MAX && config->resources[i].group == group &&
		    config_is_volume_paired(config, v))
			return config->volumes[v].back
				       ? "a volume is being rolled back to a snapshot"
				       : "a volume is paired with another site";
	}
	return NULL;
}

bool config_is_volume_paired(const struct config *config, uint8_t volume)
{
	return config->volumes[volume].target || config->volumes[volume].back ||
	       config_get_volume_pair(config, volume);
}

/* Returns why no instance of the group can outlast a lease, or NULL. */
static const char *find_cluster_obstacle(const struct config *config, uint16_t group)
{
	if (config->groups[group].site)
		return "the group runs only at the active site";
	if (config->takeover == TAKEOVER_FENCE && config_count_nodes(config) == 2 &&
	    config_is_even_split_possible(config))
		return "one of the two nodes fences the other when they lose contact";
	if (config->quorum_loss != FINAL_STOP_GROUP)
		return "on_quorum_loss stops the node";
	if (config->n_nodes == NODES_MAX && !config_is_parking_hashed(config, group))
		return "the heartbeats of 32 nodes have no space for what the group would need";
	return NULL;
}

const char *config_find_delay_obstacle(const struct config *config, uint16_t group)
{
	if (config_has_arbiter(config))
		return "with an arbiter, the standby takes over when an address is silent";
	return find_cluster_obstacle(config, group);
}

const char *config_find_parking_obstacle(const struct config *config, uint16_t group,
					 char text[static CONFIG_OBSTACLE_SIZE])
{
	const struct resource_config *r = find_uncontained_resource(config, group);

	if (find_cluster_obstacle(config, group))
		return find_cluster_obstacle(config, group);
	if (config->kernel_support == KERNEL_SUPPORT_OFF)
		return "the eBPF lease filter is off";
	if (!r)
		return find_volume_obstacle(config, group);
	(void)snprintf(text, CONFIG_OBSTACLE_SIZE,
		       r->type == &resource_disk
			       ? "shared disk %s has no SCSI reservation"
			       : "resource %s is not blocked while its node has no quorum",
		       r->name);
	return text;
}

bool config_can_lose_quorum(const struct config *config)
{
	return config_count_nodes(config) > 1 &&
	       !(config_count_nodes(config) == 2 && config_fencing_breaks_tie(config));
}

bool config_can_park_group(const struct config *config, uint16_t group)
{
	char text[CONFIG_OBSTACLE_SIZE];

	return !config_find_parking_obstacle(config, group, text);
}

bool config_parks_group(const struct config *config, uint16_t group)
{
	return config->groups[group].park_timeout_us && config_can_park_group(config, group);
}

bool config_filters_primary(const struct config *config, const struct resource_config *resource)
{
	return resource_is_filtered_while_promoted(resource) &&
	       config_parks_group(config, resource->group);
}
