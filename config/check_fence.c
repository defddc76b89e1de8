/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether the fencing that is configured can prove what takeovers wait for (docs/fencing.md). */
#include "config/internal.h"

#include <string.h>

/* Whether another node may be asked to take over what this one holds. */
static bool has_heirs(const struct config *config, uint8_t node)
{
	for (uint16_t g = 0; g < config->n_groups; g++)
		for (uint8_t k = 0; k < config->groups[g].n_nodes; k++)
			if (config->groups[g].nodes[k] == node && config->groups[g].n_nodes > 1)
				return true;
	return false;
}

/* ---- devices ---- */

/* The value of a parameter that is no secret; NULL: not set. */
static const char *parameter_of(const struct fence_device_config *device, const char *name)
{
	size_t n = strlen(name);

	for (size_t i = 0; device->parameters && device->parameters[i]; i++)
		if (strncmp(device->parameters[i], name, n) == 0 && device->parameters[i][n] == '=')
			return device->parameters[i] + n + 1;
	return NULL;
}

static bool is_by(const struct fence_device_config *device, const char *agent)
{
	const char *slash = device->agent ? strrchr(device->agent, '/') : NULL;
	const char *name = slash ? slash + 1 : device->agent;

	return name && strcmp(name, agent) == 0;
}

/* Metadata do not tell it of these. Any value of network_fencing switches it on, even "0". */
static void check_power(const struct fence_device_config *device, struct config_report *report)
{
	if (is_by(device, "fence_aws_vpc_net"))
		config_error(report, CONFIG_DEVICE, device,
			     "fence_aws_vpc_net cuts off only the network, which never proves that "
			     "a node is off. Use fence_aws");
	else if (is_by(device, "fence_azure_arm") && (parameter_of(device, "network_fencing") ||
						      parameter_of(device, "network-fencing")))
		config_error(report, CONFIG_DEVICE, device,
			     "network_fencing cuts off only the network, which never proves that a "
			     "node is off. Without that key fence_azure_arm switches the power");
}

/* A device that fences by reservations would find no key of the node, and cut off nobody. */
static void check_reservations(const struct config *config,
			       const struct fence_device_config *device,
			       struct config_report *report)
{
	const char *name = parameter_of(device, "cluster");

	if (is_by(device, "fence_holdfast_scsi") && name && strcmp(name, config->cluster_name) != 0)
		config_error(report, CONFIG_DEVICE, device,
			     "parameter cluster must be \"%s\", the name of this cluster",
			     config->cluster_name);
}

static void check_device(const struct config *config, uint8_t i, struct config_report *report)
{
	const struct fence_device_config *device = &config->fencing.devices[i];

	check_power(device, report);
	check_reservations(config, device, report);
}

/* ---- levels ---- */

/* What one device of a level acts on. */
struct target {
	const struct fence_device_config *device;
	const char *plug, *address, *port; /* NULL: not said */
};

static const char *first_of(const struct fence_device_config *device, const char *const *names)
{
	const char *value = NULL;

	for (size_t i = 0; !value && names[i]; i++)
		value = parameter_of(device, names[i]);
	return value;
}

static struct target target_of(const struct config *config, const struct fence_use_config *use)
{
	/* `port` is the old name of `plug`, and `ipport` what others call a port. */
	static const char *const plugs[] = {"plug", "port", NULL},
				 *const addresses[] = {"ip", "ipaddr", NULL},
				 *const ports[] = {"ipport", NULL};
	const struct fence_device_config *device = &config->fencing.devices[use->device];

	return (struct target){
		.device = device,
		.plug = use->plug ? use->plug : first_of(device, plugs),
		.address = first_of(device, addresses),
		.port = first_of(device, ports),
	};
}

static bool same_text(const char *a, const char *b)
{
	return strcmp(a ? a : "", b ? b : "") == 0;
}

/* Whether an order to one certainly acts on what the other stands for. */
static bool same_target(const struct target *a, const struct target *b)
{
	if (a->plug || b->plug)
		return a->plug && b->plug && strcmp(a->plug, b->plug) == 0 &&
		       a->device == b->device;
	return a->address && b->address && strcmp(a->address, b->address) == 0 &&
	       same_text(a->port, b->port) && same_text(a->device->agent, b->device->agent);
}

struct use_at {
	const struct node_config *node;
	const struct fence_level_config *level;
	struct target target;
};

static void compare_uses(const struct use_at *a, const struct use_at *b,
			 struct config_report *report)
{
	const struct fence_device_config *da = a->target.device, *db = b->target.device;

	if (da == db && is_by(da, "fence_holdfast_ipmi"))
		config_report_error(
			report, b->level->line,
			"node \"%s\": device \"%s\" is also used for node \"%s\", but a BMC "
			"switches only one node. Configure a device for each node",
			b->node->name, db->name, a->node->name);
	else if (same_target(&a->target, &b->target) && a->target.plug)
		config_report_error(
			report, b->level->line,
			"node \"%s\": plug \"%.60s\" of device \"%s\" is also used for node "
			"\"%s\". Fencing one node would switch off both",
			b->node->name, b->target.plug, db->name, a->node->name);
	else if (same_target(&a->target, &b->target))
		config_report_error(
			report, b->level->line,
			"node \"%s\": device \"%s\" has the same address (%.60s) as device \"%s\" "
			"of node \"%s\", so fencing could switch off the wrong node. Correct the "
			"address, or give each node its own plug",
			b->node->name, db->name, b->target.address, da->name, a->node->name);
}

static void compare_levels(const struct config *config, const struct use_at *a,
			   const struct use_at *b, struct config_report *report)
{
	for (uint8_t i = 0; i < a->level->n_devices; i++)
		for (uint8_t k = 0; k < b->level->n_devices; k++) {
			struct use_at x = *a, y = *b;

			x.target = target_of(config, &a->level->devices[i]);
			y.target = target_of(config, &b->level->devices[k]);
			compare_uses(&x, &y, report);
		}
}

static void compare_fencing(const struct config *config, const struct node_config *a,
			    const struct node_config *b, struct config_report *report)
{
	for (uint8_t i = 0; i < a->n_fence_levels; i++)
		for (uint8_t k = 0; k < b->n_fence_levels; k++)
			compare_levels(config, &(struct use_at){a, &a->fence[i], {NULL}},
				       &(struct use_at){b, &b->fence[k], {NULL}}, report);
}

/* ---- all of it ---- */

/* Without one of these, takeover = "fence" would wait for a person for ever. */
static void check_levels_there(const struct config *config, struct config_report *report)
{
	for (uint8_t i = 0; i < config->n_nodes; i++) {
		const struct node_config *node = &config->nodes[i];

		if (node->n_fence_levels > 0 || !has_heirs(config, i))
			continue;
		config_error(report, CONFIG_NODE, node,
			     "without a fencing device, the groups of this node could never fail "
			     "over (takeover = \"fence\"). Set fence for this node");
	}
}

void config_check_fencing(const struct config *config, struct config_report *report)
{
	for (uint8_t i = 0; i < config->fencing.n_devices; i++)
		check_device(config, i, report);
	for (uint8_t a = 0; a < config->n_nodes; a++)
		for (uint8_t b = (uint8_t)(a + 1); b < config->n_nodes; b++)
			compare_fencing(config, &config->nodes[a], &config->nodes[b], report);
	if (config->takeover == TAKEOVER_FENCE)
		check_levels_there(config, report);
}
