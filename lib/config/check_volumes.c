/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks that the rest of the configuration meets the needs of replicated volumes
 * (docs/design/volumes.md).
 */
#include "lib/config/internal.h"
#include "include/ipc/volume.h"

#include <string.h>

/*
 * Checks that the volume's ID has been allocated (it is at most last_id), and that it does not map
 * to the TCP port of another volume.
 */
static void check_volume_id(const struct config *config, const struct volume_config *volume,
			    struct config_report *report)
{
	if (volume->id > config->managed.last_id)
		config_error(report, CONFIG_VOLUME, volume,
			     "id must not be greater than last_id in the managed section");
	for (const struct volume_config *other = config->volumes; other < volume; other++)
		if (other->id % VOLUME_PORTS == volume->id % VOLUME_PORTS)
			config_error(report, CONFIG_VOLUME, volume,
				     "the replication port, which is derived from id, is already "
				     "used by volume \"%s\"",
				     other->name);
}

static void check_volume_storage(const struct config *config, const struct volume_config *volume,
				 struct config_report *report)
{
	const struct storage_config *storage = &config->storage;

	if (!storage->volume_group)
		config_error(report, CONFIG_VOLUME, volume,
			     "needs an LVM volume group on its nodes. Set storage = { "
			     "volume_group = \"vg0\"; };");
	else if (volume->thin && !storage->thin_pool)
		config_error(report, CONFIG_VOLUME, volume,
			     "needs a thin pool. Set thin_pool in the storage section");
}

static void check_site_replication(const struct config *config, const struct pair_config *pair,
				   struct config_report *report)
{
	int volume = config_find_object(config, CONFIG_VOLUME, pair->name);

	if (volume < 0)
		config_error(report, CONFIG_PAIR, pair, "there is no such volume");
	else if (config->volumes[volume].back &&
		 strcmp(config->volumes[volume].back, VOLUME_ROLLBACK_NONE) != 0)
		config_error(report, CONFIG_PAIR, pair,
			     "volume \"%s\" has a pending rollback to snapshot \"%s\". Start its "
			     "group and wait for the rollback to finish",
			     pair->name, config->volumes[volume].back);
	if (pair->site[0] && config_find_object(config, CONFIG_SITE, pair->site) < 0)
		config_error(report, CONFIG_PAIR, pair, "there is no site \"%s\"", pair->site);
}

/*
 * Rejects replicated volumes in a cluster that uses an arbiter. The nodes must never disagree about
 * which replica is in sync, and an arbiter cannot guarantee that (rule U11).
 */
static void check_no_arbiter_with_volumes(const struct config *config, struct config_report *report)
{
	if (config_has_arbiter(config) && config_count_core_volumes(config))
		config_report_error(
			report, config_cluster_key_line(config, "arbiter"),
			"arbiter: with an arbiter alone, both nodes could write to a %s while "
			"they cannot reach each other. Use a quorum_disk, fencing, or a third "
			"node (witness = true) instead, or set manual_mode = true",
			config->n_volumes     ? "volume"
			: config->n_databases ? "database"
					      : "promotable clone");
}

/*
 * Checks that at least one node can both run the resource's group and access a local replica of its
 * volume.
 */
static void check_group_has_replica_node(const struct config *config,
					 const struct resource_config *r,
					 struct config_report *report)
{
	const struct group_config *group = &config->groups[r->group];
	const struct volume_config *volume = &config->volumes[r->volume];
	bool found = false;

	for (uint8_t i = 0; i < group->n_nodes; i++)
		found |= memchr(volume->nodes, group->nodes[i], volume->n_nodes) != NULL;
	if (!found)
		config_error(report, CONFIG_RESOURCE, r,
			     "no node of group \"%s\" has a replica of volume \"%s\"", group->name,
			     volume->name);
}

/* A file system on a volume must depend on the resource that starts the volume. */
static void check_mount_depends_on_volume(const struct config *config, uint16_t index,
					  struct config_report *report)
{
	const struct resource_config *r = &config->resources[index], *backing;
	const struct volume_config *volume = config_get_resource_volume(config, index);
	uint16_t i =
		volume ? config_get_volume_resource(config, (uint8_t)(volume - config->volumes))
		       : UINT16_MAX;

	if (!volume || r->volume != UINT8_MAX || i == UINT16_MAX)
		return;
	backing = &config->resources[i];
	for (uint8_t k = 0; k < r->n_deps; k++)
		if (r->deps[k] == i)
			return;
	if (backing->group == r->group)
		config_error(report, CONFIG_RESOURCE, r,
			     "the device is on volume \"%s\", which must start first. Set depends "
			     "= \"%s\"",
			     volume->name, backing->name);
	else
		config_error(report, CONFIG_RESOURCE, r,
			     "the device is on volume \"%s\". Add { name = \"%s-volume\"; type = "
			     "\"volume\"; volume = \"%s\"; } to its group, and set depends = "
			     "\"%s-volume\"",
			     volume->name, r->name, volume->name, r->name);
}

void config_check_volumes(const struct config *config, struct config_report *report)
{
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		check_volume_id(config, &config->volumes[i], report);
		check_volume_storage(config, &config->volumes[i], report);
	}
	for (uint8_t i = 0; i < config->n_pairs; i++)
		check_site_replication(config, &config->pairs[i], report);
	if (config->storage.volume_group && config->storage.link > config->n_links)
		config_report_error(report, config->storage.line,
				    "storage: replication_link = %u, but the number of links per "
				    "node is only %u",
				    config->storage.link, config->n_links);
	check_no_arbiter_with_volumes(config, report);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		if (config->resources[i].volume != UINT8_MAX)
			check_group_has_replica_node(config, &config->resources[i], report);
		check_mount_depends_on_volume(config, i, report);
	}
}
