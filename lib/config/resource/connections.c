/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type connections: the tracked connections of a firewall or NAT router. */
#include "lib/config/resource/connections.h"

#include "include/schema/as_table.h"
#include "include/schema/resource_connections.h"

static bool depends_directly_on(const struct resource_config *resource, uint16_t index)
{
	for (uint8_t i = 0; i < resource->n_deps; i++)
		if (resource->deps[i] == index)
			return true;
	return false;
}

static void check_connections_config(const struct config *config, uint16_t index,
				     struct config_report *report)
{
	const struct resource_config *resource = &config->resources[index];
	const struct connections_priv *values = resource->priv;

	if (values->wait_us >= resource->start_timeout_us)
		config_error(report, CONFIG_RESOURCE, resource,
			     "\"wait\" must be shorter than \"start_timeout\"");
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->fip && r->group == resource->group && !depends_directly_on(r, index))
			config_error(report, CONFIG_RESOURCE, r,
				     "packets would arrive before the connection tracking state "
				     "is restored. Add depends = \"%s\"",
				     resource->name);
		if (r->type == resource->type && i < index)
			config_error(report, CONFIG_RESOURCE, resource,
				     "resource \"%s\" already has this type. A node has only one "
				     "connection tracking table, so put all floating IPs into "
				     "that resource's group",
				     r->name);
	}
}

/*
 * Always returns true: the connection entries that remain on a node that has lost its floating IPs
 * cannot harm the next owner.
 */
static bool is_self_fencing(const struct resource_config *)
{
	return true;
}

const struct resource_type resource_connections = {
	.name = "connections",
	.keys = keys,
	.priv_size = sizeof(struct connections_priv),
	.starts_quickly = true,
	.check = check_connections_config,
	.is_self_fencing = is_self_fencing,
};
