/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Properties derived from a configuration: which mechanism stops the resources of a lost node, and
 * how long that takes.
 */
#include "lib/config/internal.h"
#include "include/resource_type.h"
#include "lib/util/hash.h"

/* ---- even splits ---- */

bool config_is_even_split_possible(const struct config *config)
{
	bool sum[NODES_MAX * 100 + 1] = {true};
	uint32_t total = 0;

	for (uint8_t i = 0; i < config->n_nodes; i++) {
		uint32_t votes = config->nodes[i].votes;

		for (uint32_t s = total + 1; votes && s-- > 0;)
			if (sum[s])
				sum[s + votes] = true;
		total += votes;
	}
	return total && total % 2 == 0 && sum[total / 2];
}

bool config_has_quorum_disk(const struct config *config)
{
	return config->quorum_disk.device;
}

/* Returns whether the cluster has two equal nodes, and neither fencing nor a quorum disk. */
static bool is_plain_pair(const struct config *config)
{
	const struct node_config *a = config_get_present_node(config, 0),
				 *b = config_get_present_node(config, 1);

	return !config_has_quorum_disk(config) && config->takeover == TAKEOVER_LEASE &&
	       config_count_nodes(config) == 2 && !a->witness && !b->witness && a->votes > 0 &&
	       a->votes == b->votes;
}

bool config_has_arbiter(const struct config *config)
{
	return config->arbiters && !config->manual_mode && is_plain_pair(config);
}

bool config_is_manual_mode(const struct config *config)
{
	return config->manual_mode && is_plain_pair(config);
}

bool config_pings_arbiter(const struct config *config)
{
	return config->arbiters && !config_has_quorum_disk(config) &&
	       config_count_nodes(config) > 1;
}

uint8_t config_storage_fence_levels(const struct config *config, uint8_t node)
{
	uint8_t levels = 0;

	for (uint8_t l = 0; l < config->nodes[node].n_fence_levels; l++) {
		const struct fence_level_config *level = &config->nodes[node].fence[l];
		bool power = false;

		for (uint8_t i = 0; i < level->n_devices; i++)
			power |= config->fencing.devices[level->devices[i].device].cuts ==
				 FENCE_CUTS_POWER;
		if (!power)
			levels |= (uint8_t)(1U << l);
	}
	return levels;
}

bool config_relies_on_leases(const struct config *config)
{
	bool leases = config->takeover == TAKEOVER_LEASE;

	for (uint8_t i = 0; i < config->n_nodes; i++)
		leases |= config_storage_fence_levels(config, i) != 0;
	for (uint16_t g = 0; g < config->n_groups; g++)
		leases |= config_group_needs_site_lease(config, g);
	return leases;
}

/*
 * Returns whether the safety of this group depends on nodes stopping it when a lease expires. This
 * is config_relies_on_leases() for a single group.
 */
static bool group_relies_on_leases(const struct config *config, uint16_t group)
{
	const struct group_config *g = &config->groups[group];
	bool leases =
		config->takeover == TAKEOVER_LEASE && !config_group_needs_fencing(config, group);

	for (uint8_t i = 0; i < g->n_nodes; i++)
		leases |= config_storage_fence_levels(config, g->nodes[i]) != 0;
	return (leases && g->n_nodes > 1) || config_group_needs_site_lease(config, group);
}

bool config_fencing_breaks_tie(const struct config *config)
{
	if (config->takeover != TAKEOVER_FENCE || config_has_quorum_disk(config))
		return false;
	for (uint8_t i = 0; i < config->n_nodes; i++)
		if (!config->nodes[i].removed &&
		    (!config->nodes[i].votes || config->nodes[i].n_fence_levels == 0 ||
		     config_storage_fence_levels(config, i)))
			return false; /* Each node needs a vote and power fencing (X8, X13). */
	return true;
}

uint64_t config_fence_level_timeout_us(const struct config *config, uint8_t node, uint8_t level)
{
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	uint64_t longest = 0;
	uint8_t n;

	if (node >= config->n_nodes || level >= config->nodes[node].n_fence_levels)
		return 0;
	n = config_list_fence_outlets(config, &config->nodes[node].fence[level], outlets);
	for (uint8_t i = 0; i < n; i++) {
		uint64_t us = 0;

		for (uint8_t k = 0; k < n; k++)
			if (outlets[k].device == outlets[i].device)
				us += outlets[k].device->timeout_us;
		if (us > longest)
			longest = us;
	}
	return longest;
}

/* ---- resources that only the daemon or a watchdog can stop ---- */

bool config_relies_on_isolation(const struct resource_config *resource)
{
	return resource->isolated && !resource->best_effort_isolation;
}

/*
 * Returns whether the kernel's lease filter alone makes a takeover of an isolated resource safe
 * (rule K18). The filter acts only when the node's own lease expires. The filter is insufficient
 * with an arbiter, where two nodes can hold a lease at once (rule A5). It is also insufficient for
 * groups that must stop when the site lease expires (rule Z3).
 */
bool config_isolation_counts(const struct config *config, uint16_t group)
{
	return config->kernel_support != KERNEL_SUPPORT_OFF && !config_has_arbiter(config) &&
	       !config_group_needs_site_lease(config, group);
}

/* Returns the kinds of resources that would keep running after lease expiry if the daemon hung. */
static struct config_unenforced find_resources_outlasting_lease(const struct config *config,
								uint16_t group)
{
	struct config_unenforced found = {false, false};

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (resource->group != group || resource_is_self_fencing(resource) ||
		    (config_relies_on_isolation(resource) &&
		     config_isolation_counts(config, group)))
			continue;
		if (!resource->fip)
			found.programs = true;
		else if (config->kernel_support == KERNEL_SUPPORT_OFF)
			/*
			 * Floating IPs need a watchdog only if BPF is off. With BPF, the lease
			 * filter drops their packets when the lease expires (rule K3).
			 */
			found.addresses = true;
	}
	return found;
}

static struct config_unenforced find_resources_needing_watchdog(const struct config *config,
								uint16_t group)
{
	return group_relies_on_leases(config, group)
		       ? find_resources_outlasting_lease(config, group)
		       : (struct config_unenforced){false, false};
}

/* ---- groups that a lease does not protect (Q8) ---- */

static bool can_power_off_every_host(const struct config *config)
{
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		const struct node_config *node = &config->nodes[n];

		if (!node->witness && !node->removed &&
		    (!node->n_fence_levels || config_storage_fence_levels(config, n)))
			return false;
	}
	return true;
}

static bool may_run_on_virtual_machine(const struct config *config, uint16_t group)
{
	const struct group_config *g = &config->groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (config->nodes[g->nodes[i]].machine == MACHINE_VIRTUAL)
			return true;
	return false;
}

bool config_group_needs_fencing(const struct config *config, uint16_t group)
{
	const struct group_config *g = &config->groups[group];

	if (config->takeover != TAKEOVER_LEASE || !can_power_off_every_host(config) ||
	    is_plain_pair(config) || g->n_nodes < 2 || g->accept_split_brain_risk ||
	    config_group_needs_site_lease(config, group))
		return false;
	struct config_unenforced found = find_resources_outlasting_lease(config, group);

	return may_run_on_virtual_machine(config, group) ||
	       (!config->watchdog.device && (found.addresses || found.programs));
}

bool config_has_group_needing_fencing(const struct config *config)
{
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (config_group_needs_fencing(config, g))
			return true;
	return false;
}

bool config_fences_for_group(const struct config *config, uint16_t group)
{
	return config->takeover == TAKEOVER_FENCE || config_group_needs_fencing(config, group);
}

uint64_t config_hash_fenced_groups(const struct config *config)
{
	uint64_t sum = 0;

	for (uint16_t g = 0; g < config->n_groups; g++) {
		const char *name = config->groups[g].name;

		if (config_group_needs_fencing(config, g))
			sum += hash64(HASH64_INIT, name, strlen(name));
	}
	return sum;
}

bool config_could_take_over_by_lease(const struct config *config)
{
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].witness && config->nodes[n].machine == MACHINE_VIRTUAL)
			return false;
	return config_has_quorum_disk(config) || !config_is_even_split_possible(config);
}

/* ---- volumes and shared disks ---- */

bool config_group_has_volume(const struct config *config, uint16_t group)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group &&
		    config->resources[i].type == &resource_volume)
			return true;
	return false;
}

static bool is_on_volume(const struct config *config, const struct resource_config *r)
{
	bool below[RESOURCES_MAX] = {false};
	size_t index = (size_t)(r - config->resources);

	below[index] = true;
	for (size_t i = index + 1; i-- > 0;) { /* Dependencies have lower indexes. */
		const struct resource_config *at = &config->resources[i];

		if (below[i] && at->type == &resource_volume)
			return true;
		for (uint8_t k = 0; below[i] && k < at->n_deps; k++)
			below[at->deps[k]] = true;
	}
	return false;
}

bool config_is_disk_exposed(const struct config *config, const struct resource_config *resource)
{
	const struct group_config *group = &config->groups[resource->group];
	struct shared_disk disk;

	/* In manual mode, an administrator confirms that the former owner is off. */
	if (config_fences_for_group(config, resource->group) || config_is_manual_mode(config) ||
	    group->n_nodes < 2 || group->accept_split_brain_risk)
		return false;
	if (!resource->type || is_on_volume(config, resource))
		return false;
	if (resource->type->get_mounted_device)
		return resource->type->get_mounted_device(resource);
	return resource->type->shared_disk && resource->type->shared_disk(resource, &disk) &&
	       !disk.reservation;
}

bool config_lease_suffices(const struct config *config, uint16_t group)
{
	struct config_unenforced found = find_resources_needing_watchdog(config, group);

	/* The storage may lose a reservation, so a stop must release such a disk (E13). */
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group &&
		    resource_uses_reservation(&config->resources[i]))
			return false;
	return !config_fences_for_group(config, group) && config_group_has_volume(config, group) &&
	       !found.addresses && !found.programs;
}

/* ---- watchdogs ---- */

bool config_waits_for_watchdogs(const struct config *config)
{
	/* Enabling the cluster's watchdog must not slow down a failover that needs none (W7). */
	bool only_if_needed = config->cluster_watchdog.device;

	if (!config_relies_on_leases(config))
		return false;
	for (uint16_t i = 0; i < config->n_resources; i++)
		only_if_needed |= config_relies_on_isolation(&config->resources[i]);
	for (uint16_t g = 0; only_if_needed && g < config->n_groups; g++) {
		struct config_unenforced found = find_resources_needing_watchdog(config, g);

		/*
		 * This group needs a watchdog. accept_split_brain_risk is deliberately ignored
		 * here: if a watchdog exists, waiting for it avoids the risk.
		 */
		if (found.addresses || found.programs)
			return true;
	}
	/*
	 * Without isolated resources, agent.watchdog remains the fallback for a node on which the
	 * BPF lease filter is unavailable (rule K15).
	 */
	return !only_if_needed;
}

/*
 * Returns the smallest safe lease_margin for this watchdog, or 0 if none is needed. A node may feed
 * its watchdog just before its lease expires. The other nodes must then wait until the watchdog has
 * reset that node (rule W3). The result allows for drift of the watchdog's clock.
 */
uint64_t config_watchdog_margin_us(const struct config *config,
				   const struct watchdog_config *watchdog)
{
	/*
	 * Allow twice the timeout, because the kernel restarts the watchdog timer when the last
	 * descriptor is closed without the magic character. That happens if the daemon is killed
	 * and systemd holds no copy of the descriptor.
	 */
	uint64_t us = 2 * watchdog->timeout_us;

	if (!watchdog->device || !config_waits_for_watchdogs(config))
		return 0;
	return us + us / 1000000 * config->timing.drift_ppm;
}

bool config_watchdog_enforces(const struct config *config)
{
	uint64_t min_margin = config_watchdog_margin_us(config, &config->watchdog);

	return min_margin && config->timing.lease_margin_us >= min_margin;
}

struct config_unenforced config_find_unenforced(const struct config *config, uint16_t group)
{
	struct config_unenforced found = find_resources_needing_watchdog(config, group);

	/*
	 * The watchdog resets a hung node before any takeover (rule W3), which also removes the
	 * node's floating IPs. With an arbiter, however, two healthy nodes can lose contact and
	 * both run the services. A watchdog does not prevent that (rule A1).
	 */
	if (config_watchdog_enforces(config))
		found = (struct config_unenforced){.programs = found.programs &&
							       config_has_arbiter(config)};
	return found;
}

bool config_is_group_unenforced(const struct config *config, uint16_t group)
{
	struct config_unenforced found = config_find_unenforced(config, group);

	return found.addresses || found.programs;
}

bool config_group_needs_watchdog(const struct config *config, uint16_t group)
{
	struct config_unenforced found = find_resources_needing_watchdog(config, group);

	return config->watchdog.device && !config->groups[group].accept_split_brain_risk &&
	       (found.addresses || found.programs);
}

bool config_group_has_watched_services(const struct config *config, uint16_t group)
{
	return !config->groups[group].accept_split_brain_risk &&
	       find_resources_needing_watchdog(config, group).programs;
}

bool config_relies_on_watchdogs(const struct config *config)
{
	for (uint16_t i = 0; i < config->n_groups; i++) {
		struct config_unenforced found = find_resources_needing_watchdog(config, i);

		if ((found.addresses || found.programs) &&
		    !config->groups[i].accept_split_brain_risk)
			return true;
	}
	return false;
}

bool config_changes_takeover(const struct config *from, const struct config *to)
{
	if (from->takeover != to->takeover ||
	    config_hash_fenced_groups(from) != config_hash_fenced_groups(to))
		return true;
	return from->timing.lease_margin_us != to->timing.lease_margin_us &&
	       (config_relies_on_watchdogs(from) || config_relies_on_watchdogs(to));
}

const char *config_get_watchdog_device(const struct config *config, uint8_t node)
{
	return config->nodes[node].witness ? config->agent_watchdog.device
					   : config->watchdog.device;
}

bool config_group_needs_bpf(const struct config *config, uint16_t group)
{
	if (!group_relies_on_leases(config, group) || config->kernel_support == KERNEL_SUPPORT_OFF)
		return false;
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group && config->resources[i].fip)
			return true;
	return false;
}

/* ---- two sites, of which one is active (docs/design/sites.md) ---- */

const struct site_config *config_get_paired_site(const struct config *config)
{
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (config->sites[i].cluster_uuid && config->managed.uuid)
			return &config->sites[i];
	return NULL;
}

bool config_group_needs_site_lease(const struct config *config, uint16_t group)
{
	return config->groups[group].site && config->site.etcd;
}

uint64_t config_site_margin_us(const struct config *config)
{
	uint64_t watchdog = 2 * config->watchdog.timeout_us,
		 margin = config->timing.lease_margin_us;

	return config->watchdog.device && watchdog > margin ? watchdog : margin;
}

/*
 * Returns how long a site waits before it takes over from an unreachable active site. The
 * calculation is the same as in agent/core/site/site_role.c, with a timeout multiplier of 1.
 */
uint64_t config_site_takeover_wait_us(const struct config *config)
{
	const struct timing_config *t = &config->timing;
	uint64_t both = config->site.lease_us + t->lease_us;

	return both + both / 1000000 * t->drift_ppm + config_site_margin_us(config) +
	       t->lease_margin_us + t->stall_timeout_us;
}

/* ---- monitors ---- */

uint16_t config_get_monitor_group(const struct config *config, const struct monitor_config *m)
{
	if (m->active_resource != UINT16_MAX)
		return config->resources[m->active_resource].group;
	if (m->active_group != UINT16_MAX)
		return m->active_group;
	if (m->recovery == RECOVER_RESOURCE)
		return config->resources[m->target].group;
	return m->recovery == RECOVER_GROUP ? m->target : UINT16_MAX;
}

const char *config_get_monitored_unit(const struct config *config, const struct monitor_config *m)
{
	const struct resource_config *r =
		m->active_resource != UINT16_MAX ? &config->resources[m->active_resource] : NULL;

	return r && r->type->get_unit ? r->type->get_unit(r) : NULL;
}
