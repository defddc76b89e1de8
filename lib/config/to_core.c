/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Converts a configuration into the form that the core uses, and computes the hashes by which nodes
 * compare configurations.
 */
#include "lib/config/internal.h"
#include "include/resource_type.h"
#include "lib/util/digest.h"
#include "lib/util/hash.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#define OFFLOAD_US		(250 * USEC_PER_MSEC)
#define OFFLOAD_INTERVAL_MAX_US (20 * USEC_PER_MSEC)

/* ---- hashes ---- */

static uint64_t hash_text(uint64_t hash, const char *text)
{
	return hash64(hash, text, strlen(text) + 1);
}

/*
 * Hashes the settings that determine the votes, how a node is confirmed to be down, and how
 * heartbeats are exchanged. Nodes that differ in these settings must not be members of the same
 * view (rule C3).
 */
static uint64_t compute_safety_hash(const struct config *config)
{
	uint64_t hash = hash_text(HASH64_INIT, config->cluster_name);

	hash = hash64_u64(hash, config->port);
	hash = hash64_u64(hash, config->takeover);
	hash = hash64_u64(hash, config_fencing_breaks_tie(config));
	/*
	 * All nodes must use the same quorum disk. With two different disks, each half of a split
	 * cluster could win a disk vote. The timeout of the disk lock is stored on the disk itself,
	 * so it need not be hashed.
	 */
	hash = hash_text(hash, config->quorum_disk.id);
	/*
	 * Nodes must agree on the lease margin, because it is the time that a takeover allows for
	 * the failed node's watchdog reset (rule W3).
	 */
	hash = hash64_u64(hash,
			  config_relies_on_watchdogs(config) ? config->timing.lease_margin_us : 0);
	/* Without such groups, the hash must equal that of version 0.11.0 (rule Q8). */
	if (config_has_group_needing_fencing(config))
		hash = hash64_u64(hash, config_hash_fenced_groups(config));
	hash = hash64_u64(hash, config->n_links);
	hash = hash64_u64(hash, config->n_nodes);
	for (uint8_t i = 0; i < config->n_nodes; i++) {
		hash = hash_text(hash, config->nodes[i].name);
		hash = hash64_u64(hash, config->nodes[i].votes);
		hash = hash64_u64(hash, config->nodes[i].witness);
		hash = hash64_u64(hash, config_storage_fence_levels(config, i));
		/* Without such a witness, the hash must equal that of earlier versions. */
		if (config_is_keyless(config, i))
			hash = hash_text(hash, "keyless");
	}
	return hash;
}

/*
 * Hashes the names and order of the groups, resources, monitors and volumes. Heartbeats refer to
 * these objects by index, so nodes must agree on the order (rule C3).
 */
static uint64_t compute_objects_hash(const struct config *config)
{
	uint64_t hash = hash64_u64(HASH64_INIT, config->n_groups);

	for (uint16_t i = 0; i < config->n_groups; i++)
		hash = hash_text(hash, config->groups[i].name);
	hash = hash64_u64(hash, config->n_resources);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		hash = hash_text(hash, config->resources[i].name);
		hash = hash64_u64(hash, config->resources[i].group);
	}
	hash = hash64_u64(hash, config->n_monitors);
	for (uint16_t i = 0; i < config->n_monitors; i++)
		hash = hash_text(hash, config->monitors[i].name);
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		hash = hash_text(hash, config->volumes[i].name);
		/* The ID distinguishes a new volume from an earlier one with the same name. */
		hash = hash64_u64(hash, config->volumes[i].id);
	}
	for (uint8_t i = 0; i < config->n_databases; i++)
		hash = hash64_u64(hash, config->databases[i].id);
	for (uint8_t i = 0; i < config->n_promotable; i++)
		hash = hash64_u64(hash, config->promotable[i]);
	/* In a cluster of 32 nodes, only this hash shows which groups may be parked (L35). */
	for (uint16_t i = 0; i < config->n_groups; i++)
		if (config_is_parking_hashed(config, i))
			hash = hash_text(hash64_u64(hash, i), "park");
	return hash;
}

/*
 * The configure role chooses a part of the text and sees its hash, from which it could compute the
 * secrets in the rest if that were FNV-1a. Without the role, version 0.11.0 uses FNV-1a.
 */
static uint64_t compute_settings_hash(const struct config *config, const char *text)
{
	uint8_t digest[DIGEST_BYTES];
	uint64_t hash = 0;

	if (!config->configure_group)
		return hash64(HASH64_INIT, text, strlen(text));
	digest_sha256(text, strlen(text), digest);
	for (size_t i = 0; i < sizeof hash; i++)
		hash = hash << 8 | digest[i];
	return hash;
}

/*
 * Computes the three configuration hashes. Keys that have their default value are left out of the
 * hashed text, so a later version of Holdfast that adds a key computes the same hash as long as
 * that key is not set.
 */
int config_compute_hashes(struct config *config)
{
	struct config_printer printer = {
		.config = config, .shared_only = true, .omit_defaults = true};
	_cleanup_free_ char *text = config_print_with_options(&printer, CONFIG_FILE, config);

	if (!text)
		return -ENOMEM;
	config->hash = compute_settings_hash(config, text);
	config->safety_hash = compute_safety_hash(config);
	config->objects_hash = compute_objects_hash(config);
	return 0;
}

/* ---- building the configuration that core_new() takes ---- */

static void fencing_to_core(const struct config *config, struct core_config *ret)
{
	const struct fencing_config *fencing = &config->fencing;

	ret->fence_tie = config_fencing_breaks_tie(config);
	ret->fence_reboot = !fencing->off;
	ret->fence_retries = fencing->retries;
	ret->fence_retry_wait_us = fencing->retry_wait_us;
	ret->fence_priority_us = fencing->priority_us;
	ret->fence_former_priority_us = fencing->priority_is_auto ? CONFIG_FORMER_PRIORITY_US : 0;
	ret->fence_power_on_us = CONFIG_FENCE_POWER_ON_US;
	ret->fence_grace_us = CONFIG_FENCE_GRACE_US;
	ret->quorum_loss = config->quorum_loss;
	for (uint8_t i = 0; i < config->n_nodes; i++) {
		const struct node_config *node = &config->nodes[i];

		ret->nodes[i].fence_delay_us = node->fence_delay_us;
		ret->nodes[i].n_fence_levels = node->n_fence_levels;
		ret->nodes[i].unverified_levels = (uint8_t)((1U << node->n_fence_levels) - 1);
		ret->nodes[i].storage_levels = config_storage_fence_levels(config, i);
		for (uint8_t l = 0; l < node->n_fence_levels; l++)
			ret->nodes[i].fence_timeout_us[l] =
				config_fence_level_timeout_us(config, i, l);
	}
}

static void monitor_to_core(const struct config *config, const struct monitor_config *monitor,
			    struct core_monitor_config *ret)
{
	memcpy(ret, monitor, sizeof *ret);
	ret->gated_group = config_get_monitor_group(config, monitor);
	/*
	 * Nodes do not run a monitor at the same moment, so one node's result can lag behind
	 * another's by a whole interval.
	 */
	ret->lag_us = monitor->interval_us + USEC_PER_SEC;
	/* A monitor that controls placement triggers no recovery (rules M8, M9). */
	if (ret->gate) {
		ret->recovery = RECOVER_NOTHING;
		ret->final = FINAL_NONE;
	}
	ret->scripts = (uint8_t)((monitor->before_restart ? 1 << RECOVERY_RESTART : 0) |
				 (monitor->before_failover ? 1 << RECOVERY_FAILOVER : 0) |
				 (monitor->before_final ? 1 << RECOVERY_FINAL : 0));
}

static enum resource_recheck choose_recheck(const struct resource_config *resource)
{
	if (resource->fip || resource->everywhere || resource_is_self_fencing(resource) ||
	    !resource->type)
		return RECHECK_NONE;
	return resource_has_probe(resource) ? RECHECK_PROBE : RECHECK_STOP;
}

/*
 * After a panic, the other nodes fence this node, and power it on again (U15c, X15). Without
 * fencing, a reset ends a failed stop only if the group relies on the watchdog (Q4).
 */
static uint8_t choose_reset_action(const struct config *config, uint16_t group)
{
	if (!config_group_has_volume(config, group) && !config_fences_for_group(config, group) &&
	    !config_group_has_watched_services(config, group))
		return FINAL_NONE;
	if (config->watchdog.device)
		return FINAL_WATCHDOG_RESET;
	return config_fences_for_group(config, group) ? FINAL_PANIC : FINAL_NONE;
}

/*
 * Lets the group's `failovers` replace the limits of its resources and monitors. Those limits also
 * enforce a value of 0, which would mean "no limit" as the group's `failover_limit` (G10).
 */
static void apply_failover_limit(const struct config *config, uint16_t group,
				 struct core_config *ret)
{
	uint8_t limit = config->groups[group].failovers;

	ret->groups[group].failover_limit = limit;
	for (uint16_t i = 0; i < ret->n_resources; i++)
		if (ret->resources[i].group == group)
			ret->resources[i].failovers = limit;
	for (uint16_t i = 0; i < ret->n_monitors; i++) {
		struct core_monitor_config *m = &ret->monitors[i];

		if ((m->recovery == RECOVER_GROUP && m->target == group) ||
		    (m->recovery == RECOVER_RESOURCE && ret->resources[m->target].group == group))
			m->failovers = limit;
	}
}

/*
 * Copies the groups, resources, monitors and exclusions into the core's configuration. memcpy()
 * works because each configuration struct begins with the corresponding struct of the core.
 */
static void objects_to_core(const struct config *config, struct core_config *ret)
{
	ret->n_groups = config->n_groups;
	ret->n_resources = config->n_resources;
	ret->n_monitors = config->n_monitors;
	ret->n_exclusions = config->n_exclusions;
	for (uint16_t i = 0; i < config->n_groups; i++) {
		memcpy(&ret->groups[i], &config->groups[i], sizeof ret->groups[i]);
		ret->groups[i].needs_watchdog = config_group_has_watched_services(config, i);
		ret->groups[i].needs_fencing = config_group_needs_fencing(config, i);
		if (!config_can_park_group(config, i) && !config_is_parking_hashed(config, i))
			ret->groups[i].park_timeout_us = 0;
		/* With these tie-breakers, the word of version 0.10.0 covers no group (L35). */
		ret->groups[i].parking_hashed = config_is_parking_hashed(config, i) &&
						!ret->arbiter && !ret->disk_timeout_us;
		ret->groups[i].lease_suffices = config_lease_suffices(config, i);
		ret->groups[i].reset_action = choose_reset_action(config, i);
		if (config_find_delay_obstacle(config, i))
			ret->groups[i].failover_delay_us = 0;
	}
	for (uint16_t i = 0; i < config->n_resources; i++) {
		memcpy(&ret->resources[i], &config->resources[i], sizeof ret->resources[i]);
		ret->resources[i].address = config->resources[i].fip;
		ret->resources[i].recheck = choose_recheck(&config->resources[i]);
		ret->resources[i].restart_if_found =
			config->resources[i].isolated && !config->resources[i].type->get_unit;
		ret->resources[i].parks_only_checked =
			config->resources[i].best_effort_isolation &&
			!config_fences_for_group(config, config->resources[i].group);
		ret->resources[i].reserved = resource_uses_reservation(&config->resources[i]);
		ret->resources[i].reset_if_blocking = ret->resources[i].reserved &&
						      config->watchdog.device &&
						      config->resources[i].stop_final == FINAL_NONE;
	}
	config_derive_purposes(config, ret);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		struct core_resource_config *r = &ret->resources[i];

		if (config->resources[i].type && config->resources[i].type->starts_last)
			r->n_deps = (uint8_t)MIN(
				config_find_last_dependencies(config, r->group, r->deps), DEPS_MAX);
	}
	for (uint16_t i = 0; i < config->n_monitors; i++)
		monitor_to_core(config, &config->monitors[i], &ret->monitors[i]);
	for (uint16_t i = 0; i < config->n_groups; i++)
		if (config->groups[i].limits_failovers)
			apply_failover_limit(config, i, ret);
	for (uint8_t i = 0; i < config->n_exclusions; i++) {
		ret->exclusions[i].absolute = config->exclusions[i].absolute;
		memcpy(ret->exclusions[i].groups, config->exclusions[i].groups,
		       sizeof ret->exclusions[i].groups);
	}
}

static void volumes_to_core(const struct config *config, struct core_config *ret)
{
	ret->n_volumes = config_count_core_volumes(config);
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		const struct volume_config *volume = &config->volumes[i];

		memcpy(ret->volumes[i].name, volume->name, sizeof ret->volumes[i].name);
		for (uint8_t k = 0; k < volume->n_nodes; k++)
			ret->volumes[i].replica_nodes |= node_bit(volume->nodes[k]);
		ret->volumes[i].resource = config_get_volume_resource(config, i);
		ret->volumes[i].paired = config_is_volume_paired(config, i);
		ret->volumes[i].descending = volume->nodes[0] > volume->nodes[1];
		ret->volumes[i].id = volume->id;
	}
	for (uint8_t i = 0; i < config->n_databases; i++)
		ret->volumes[config->n_volumes + i] =
			(struct core_volume_config){.database = true,
						    .strict = config->databases[i].strict,
						    .id = config->databases[i].id};
	for (uint8_t v = config->n_volumes; v < ret->n_volumes; v++) {
		struct core_volume_config *volume = &ret->volumes[v];
		uint16_t resource = config_replicated_resource(config, v);
		const struct resource_config *r = &config->resources[resource];
		const struct group_config *group = &config->groups[r->group];

		volume->resource = resource;
		memcpy(volume->name, r->name, sizeof volume->name);
		for (uint8_t k = 0; k < group->n_nodes; k++)
			volume->replica_nodes |= node_bit(group->nodes[k]);
	}
}

static void site_to_core(const struct config *config, struct core_config *ret)
{
	const struct site_config *other = config_get_paired_site(config);
	const struct local_site_config *site = &config->site;

	if (!other || !site->address)
		return;
	ret->site = true;
	ret->site_odd = strcmp(config->managed.uuid, other->cluster_uuid) > 0;
	ret->site_wait_us = site->start_wait_us;
	if (!site->etcd)
		return;
	ret->site_lease_us = site->lease_us;
	ret->site_margin_us = config_site_margin_us(config);
	ret->site_failover_us = site->failover_after_us;
}

/*
 * Returns the longer heartbeat interval that applies during heartbeat offload, when kernel probes
 * replace most heartbeats. Returns 0 if heartbeats are already so infrequent that offload is not
 * worthwhile (docs/design/kernel.md, K19). This interval delays the detection of a daemon that
 * hangs while idle, so it must be small compared with stall_timeout.
 */
static uint64_t compute_offload_period_us(const struct core_config *core)
{
	uint64_t us =
		core->stall_timeout_us / 4 < OFFLOAD_US ? core->stall_timeout_us / 4 : OFFLOAD_US;

	return core->interval_us <= OFFLOAD_INTERVAL_MAX_US && us >= 2 * core->timeout_us ? us : 0;
}

void config_to_core(const struct config *config, uint8_t self, struct core_config *ret)
{
	memset(ret, 0, sizeof *ret);
	memcpy(ret, &config->timing, sizeof(struct core_timing));
	ret->n_nodes = config->n_nodes;
	ret->self = self;
	ret->n_links = config->n_links;
	ret->takeover = (uint8_t)config->takeover;
	ret->arbiter = config_has_arbiter(config);
	ret->pings_arbiter = config_pings_arbiter(config);
	ret->manual_mode = config_is_manual_mode(config);
	if (config_has_quorum_disk(config))
		ret->disk_timeout_us = config->quorum_disk.timeout_us;
	ret->probes = config->kernel_support != KERNEL_SUPPORT_OFF;
	ret->offload_interval_us = compute_offload_period_us(ret);
	ret->config_hash = config->hash;
	ret->safety_hash = config->safety_hash;
	ret->objects_hash = config->objects_hash;
	for (uint8_t i = 0; i < config->n_nodes; i++) {
		memcpy(ret->nodes[i].name, config->nodes[i].name, sizeof ret->nodes[i].name);
		ret->nodes[i].votes = config->nodes[i].votes;
		ret->nodes[i].hosts = !config->nodes[i].witness;
		ret->nodes[i].keyless = config_is_keyless(config, i);
		ret->nodes[i].removed = config->nodes[i].removed;
	}
	fencing_to_core(config, ret);
	objects_to_core(config, ret);
	volumes_to_core(config, ret);
	site_to_core(config, ret);
}
