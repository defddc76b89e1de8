/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type probe_port: a TCP port by which a load balancer finds the group's owner. */
#include "lib/config/resource/probe_port.h"

#include "include/schema/as_table.h"
#include "include/schema/resource_probe_port.h"

static uint16_t get_port(const struct resource_config *r)
{
	return ((const struct probe_port_priv *)r->priv)->port;
}

static void check_probe_port(const struct config *config, uint16_t index,
			     struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];

	if (get_port(r) == config->channel_port)
		config_error(report, CONFIG_RESOURCE, r,
			     "the nodes use port %u to reach each other. Choose another port",
			     config->channel_port);
	for (const struct resource_config *other = config->resources; other < r; other++)
		if (other->type == r->type && get_port(other) == get_port(r))
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same port. Choose another port",
				     other->name);
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "port %u", get_port(r));
}

/* The responder reads the lease itself, and writes no data. */
static bool is_silent_without_lease(const struct resource_config *)
{
	return true;
}

const struct resource_type resource_probe_port = {
	.name = "probe_port",
	.keys = keys,
	.priv_size = sizeof(struct probe_port_priv),
	.starts_last = true,
	.starts_quickly = true,
	.check = check_probe_port,
	.describe = describe_resource,
	.is_self_fencing = is_silent_without_lease,
	.is_contained = is_silent_without_lease,
	.has_probe = true,
};
