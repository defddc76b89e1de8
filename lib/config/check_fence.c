/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks that the configured fencing can confirm that a node is down, as failover requires
 * (docs/design/fencing.md).
 */
#include "lib/config/internal.h"

#include "include/fence_agents.h"

#include <string.h>

/* Returns true if the node can run a group that could fail over to another node. */
static bool node_has_failover_groups(const struct config *config, uint8_t node)
{
	for (uint16_t g = 0; g < config->n_groups; g++)
		for (uint8_t k = 0; k < config->groups[g].n_nodes; k++)
			if (config->groups[g].nodes[k] == node && config->groups[g].n_nodes > 1)
				return true;
	return false;
}

/* ---- devices ---- */

/* Reports a device whose "off" does not always prove that the node is off (X25 to X27). */
static void check_meaning_of_off(const struct fence_device_config *device,
				 struct config_report *report)
{
	const struct fence_known_agent *known = fence_agent_find(device);
	char reason[FENCE_REJECTION_SIZE];

	if (fence_agent_is_rejected(device, reason))
		config_error(report, CONFIG_DEVICE, device, "%s", reason);
	else if (config_fence_agent_is(device, "fence_azure_arm") &&
		 fence_switch_is_set(device, "network_fencing"))
		config_error(
			report, CONFIG_DEVICE, device,
			"network_fencing only blocks network access and cannot confirm that a "
			"node is off. Remove that parameter, so that fence_azure_arm powers the "
			"node off");
	else if (known && known->off == FENCE_OFF_AMBIGUOUS)
		config_warning(
			report, CONFIG_DEVICE, device,
			"known fault of agent %s (fence-agents %s): it %s. If a node %s, its "
			"groups stay down until it returns or you run 'holdfast fence confirm'%s%s",
			device->agent, known->version, known->behaviour,
			config_fence_agent_is(device, "fence_vmware_rest") ? "is suspended"
									   : "already reads off",
			known->advice ? ". " : "", known->advice ? known->advice : "");
	if (fence_switch_is_set(device, "missing_as_off"))
		config_warning(
			report, CONFIG_DEVICE, device,
			"with missing_as_off, a machine that the device cannot find counts as "
			"off, although it may be running elsewhere. Remove that parameter");
}

/*
 * Checks the cluster name of a SCSI fence device. With a wrong name, fencing would not find the
 * node's reservation key, and the node could still write to the disk.
 */
static void check_scsi_cluster_name(const struct config *config,
				    const struct fence_device_config *device,
				    struct config_report *report)
{
	const char *name = config_get_fence_parameter(device, "cluster");

	if (config_fence_agent_is(device, "fence_holdfast_scsi") && name &&
	    strcmp(name, config->cluster_name) != 0)
		config_error(report, CONFIG_DEVICE, device,
			     "parameter cluster must be \"%s\", the name of this cluster",
			     config->cluster_name);
}

/*
 * Checks that a fence_pve device says which Proxmox host to use. Without one of these parameters,
 * fence_pve assumes that the Proxmox host has the name of the node to be fenced.
 */
static void check_proxmox_host_set(const struct fence_device_config *device,
				   struct config_report *report)
{
	static const char *const keys[] = {"pve_node", "pve-node", "nodename", "node_name"};

	if (!config_fence_agent_is(device, "fence_pve") ||
	    fence_switch_is_set(device, "pve_node_auto"))
		return;
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (config_get_fence_parameter(device, keys[i]))
			return;
	config_error(
		report, CONFIG_DEVICE, device,
		"fence_pve needs the name of the Proxmox host that runs the virtual machine. Set "
		"the parameter pve_node, or pve_node_auto = \"1\"");
}

static void check_fence_device(const struct config *config, uint8_t i, struct config_report *report)
{
	const struct fence_device_config *device = &config->fencing.devices[i];

	check_meaning_of_off(device, report);
	check_proxmox_host_set(device, report);
	check_scsi_cluster_name(config, device, report);
}

/* ---- fencing levels ---- */

/* The machine or power outlet on which one device of a fencing level acts. */
struct target {
	const struct fence_device_config *device;
	const char *plug, *address, *port; /* Each is NULL if the parameter is not set. */
};

static const char *first_set_parameter(const struct fence_device_config *device,
				       const char *const *names)
{
	const char *value = NULL;

	for (size_t i = 0; !value && names[i]; i++)
		value = config_get_fence_parameter(device, names[i]);
	return value;
}

static struct target resolve_outlet_target(const struct fence_outlet *outlet)
{
	/* `port` is the old name of `plug`; the network port is called `ipport`. */
	static const char *const plugs[] = {"plug", "port", NULL},
				 *const addresses[] = {"ip", "ipaddr", NULL},
				 *const ports[] = {"ipport", NULL};
	const struct fence_device_config *device = outlet->device;

	return (struct target){
		.device = device,
		.plug = outlet->plug[0] ? outlet->plug : first_set_parameter(device, plugs),
		.address = first_set_parameter(device, addresses),
		.port = first_set_parameter(device, ports),
	};
}

static bool strings_equal(const char *a, const char *b)
{
	return strcmp(a ? a : "", b ? b : "") == 0;
}

/*
 * Compares two paths and ignores a trailing slash, so that "/redfish/v1/Systems/1/" equals
 * "/redfish/v1/Systems/1".
 */
static bool paths_equal(const char *a, const char *b)
{
	size_t n = strlen(a), k = strlen(b);

	n -= n > 0 && a[n - 1] == '/';
	k -= k > 0 && b[k - 1] == '/';
	return n == k && strncmp(a, b, n) == 0;
}

/*
 * Returns whether two fence devices at the same address explicitly select different machines. Both
 * devices must set the selecting parameter. If only one device sets it, the result is false,
 * because the other device's default could be the same machine.
 */
static bool selects_different_machines(const struct target *a, const struct target *b)
{
	static const char *const selectors[][3] = {
		{"systems_uri", "systems-uri"}, /* Redfish */
		{"target"},			/* bridged IPMI */
		{"uuid"},			/* hypervisors */
		{"managed"},			/* IBM Power partitions (fence_lpar) */
		{"switch"},			/* chained PDUs */
		{"unit"},			/* Modbus */
	};

	for (size_t i = 0; i < sizeof selectors / sizeof *selectors; i++) {
		const char *x = first_set_parameter(a->device, selectors[i]);
		const char *y = first_set_parameter(b->device, selectors[i]);

		if (x && y && !paths_equal(x, y))
			return true;
	}
	return false;
}

/* Returns whether fencing one of the two targets would certainly affect the other as well. */
static bool is_same_fence_target(const struct target *a, const struct target *b)
{
	if (!strings_equal(a->plug, b->plug))
		return false;
	if (a->plug && a->device == b->device)
		return true;
	return a->address && b->address && strcmp(a->address, b->address) == 0 &&
	       strings_equal(a->port, b->port) &&
	       strings_equal(a->device->agent, b->device->agent) &&
	       !selects_different_machines(a, b);
}

struct node_target {
	const struct node_config *node;
	const struct fence_level_config *level;
	struct target target;
};

static void check_fence_target_not_shared(const struct node_target *a, const struct node_target *b,
					  struct config_report *report)
{
	const struct fence_device_config *da = a->target.device, *db = b->target.device;

	if (da == db && config_fence_agent_is(da, "fence_holdfast_ipmi"))
		config_report_error(
			report, b->level->line,
			"node \"%s\": device \"%s\" is also used for node \"%s\", but a BMC "
			"switches only one node. Configure a device for each node",
			b->node->name, db->name, a->node->name);
	else if (is_same_fence_target(&a->target, &b->target) && a->target.plug)
		config_report_error(
			report, b->level->line,
			"node \"%s\": plug \"%.60s\" of device \"%s\" is also used for node "
			"\"%s\". Fencing one node would switch off both",
			b->node->name, b->target.plug, db->name, a->node->name);
	else if (is_same_fence_target(&a->target, &b->target))
		config_report_error(
			report, b->level->line,
			"node \"%s\": device \"%s\" has the same address (%.60s) as device \"%s\" "
			"of node \"%s\", so fencing could switch off the wrong node. Correct the "
			"address, or give each node its own %s",
			b->node->name, db->name, b->target.address, da->name, a->node->name,
			db->agent && strstr(db->agent, "redfish") ? "device with a systems_uri"
								  : "plug");
}

static void check_levels_share_no_outlet(const struct config *config, const struct node_target *a,
					 const struct node_target *b, struct config_report *report)
{
	struct fence_outlet of_a[FENCE_LEVEL_DEVICES_MAX], of_b[FENCE_LEVEL_DEVICES_MAX];
	uint8_t n_a = config_list_fence_outlets(config, a->level, of_a);
	uint8_t n_b = config_list_fence_outlets(config, b->level, of_b);

	for (uint8_t i = 0; i < n_a; i++)
		for (uint8_t k = 0; k < n_b; k++) {
			struct node_target x = *a, y = *b;

			x.target = resolve_outlet_target(&of_a[i]);
			y.target = resolve_outlet_target(&of_b[k]);
			check_fence_target_not_shared(&x, &y, report);
		}
}

static void check_nodes_fenced_separately(const struct config *config, const struct node_config *a,
					  const struct node_config *b, struct config_report *report)
{
	for (uint8_t i = 0; i < a->n_fence_levels; i++)
		for (uint8_t k = 0; k < b->n_fence_levels; k++)
			check_levels_share_no_outlet(
				config, &(struct node_target){a, &a->fence[i], {NULL}},
				&(struct node_target){b, &b->fence[k], {NULL}}, report);
}

static void check_outlet_limits(const struct config *config, const struct node_config *node,
				struct config_report *report)
{
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];

	for (uint8_t l = 0; l < node->n_fence_levels; l++)
		if (node->fence[l].n_devices &&
		    config_list_fence_outlets(config, &node->fence[l], outlets) == 0)
			config_report_error(
				report, node->fence[l].line,
				"node \"%s\": a fencing level can have at most %d outlets, and "
				"each plug must be 1 to %d bytes long",
				node->name, FENCE_LEVEL_DEVICES_MAX, FENCE_PLUG_MAX);
}

/* ---- entry point ---- */

/*
 * Reports each node that has groups to fail over but no fencing level. With takeover = "fence", the
 * failure of such a node would block failover until an administrator intervenes.
 */
static void check_nodes_have_fencing(const struct config *config, struct config_report *report)
{
	for (uint8_t i = 0; i < config->n_nodes; i++) {
		const struct node_config *node = &config->nodes[i];

		if (node->n_fence_levels > 0 || !node_has_failover_groups(config, i))
			continue;
		config_error(report, CONFIG_NODE, node,
			     "without a fencing device, the groups of this node could never fail "
			     "over (takeover = \"fence\"). Add a fence setting to this node");
	}
}

void config_check_fencing(const struct config *config, struct config_report *report)
{
	for (uint8_t i = 0; i < config->fencing.n_devices; i++)
		check_fence_device(config, i, report);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		check_outlet_limits(config, &config->nodes[n], report);
	for (uint8_t a = 0; a < config->n_nodes; a++)
		for (uint8_t b = (uint8_t)(a + 1); b < config->n_nodes; b++)
			check_nodes_fenced_separately(config, &config->nodes[a], &config->nodes[b],
						      report);
	if (config->takeover == TAKEOVER_FENCE)
		check_nodes_have_fencing(config, report);
}
