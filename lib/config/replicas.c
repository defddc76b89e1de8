/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Queries about the replicas of volumes and databases, and the links they use
 * (docs/design/volumes.md). */
#include "lib/config/internal.h"
#include "include/config_replicas.h"
#include "include/resource_type.h"
#include "include/ipc/volume.h"

#include <string.h>

const struct volume_config *config_get_resource_volume(const struct config *config,
						       uint16_t resource)
{
	const struct resource_config *r = &config->resources[resource];
	const struct config_key *key = config_key_find(CONFIG_RESOURCE, r, "device");
	const char *device = key ? *(char **)config_get_field(key, (void *)(uintptr_t)r) : NULL;
	size_t n = strlen(VOLUME_DEVICES);
	int i = r->volume;

	if (i == UINT8_MAX && device && strncmp(device, VOLUME_DEVICES, n) == 0)
		i = config_find_object(config, CONFIG_VOLUME, device + n);
	return i >= 0 && i < config->n_volumes ? &config->volumes[i] : NULL;
}

uint16_t config_get_volume_resource(const struct config *config, uint8_t volume)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].volume == volume)
			return i;
	return UINT16_MAX;
}

static bool node_has_name(const struct config *config, uint8_t node, const char *name)
{
	return name && strcmp(config->nodes[node].name, name) == 0;
}

enum config_replica_role config_get_replica_role(const struct config *config,
						 const struct volume_config *volume, uint8_t node)
{
	if (memchr(volume->nodes, node, volume->n_nodes))
		return CONFIG_REPLICA_ACTIVE;
	if (node_has_name(config, node, volume->to))
		return CONFIG_REPLICA_INCOMING;
	return node_has_name(config, node, volume->from) ? CONFIG_REPLICA_OUTGOING
							 : CONFIG_REPLICA_NONE;
}

enum config_move_phase config_get_move_phase(const struct config *config,
					     const struct volume_config *volume)
{
	if (!volume->from)
		return CONFIG_MOVE_NONE;
	for (uint8_t i = 0; volume->to && i < volume->n_nodes; i++)
		if (node_has_name(config, volume->nodes[i], volume->to))
			return CONFIG_MOVE_SYNCING;
	return volume->to ? CONFIG_MOVE_CREATING : CONFIG_MOVE_REMOVING;
}

const struct pair_config *config_get_volume_pair(const struct config *config, uint8_t volume)
{
	int i = config_find_object(config, CONFIG_PAIR, config->volumes[volume].name);

	return i >= 0 && config->pairs[i].site[0] ? &config->pairs[i] : NULL;
}

static void resolve_standby_of(const struct config *config, struct group_config *group,
			       struct config_report *report)
{
	for (const struct database_config *d = config->databases;
	     d < config->databases + config->n_databases; d++) {
		const struct resource_config *r = &config->resources[d->resource];

		if (strcmp(r->name, group->standby_of_name) == 0 &&
		    &config->groups[r->group] != group)
			group->standby_of = (uint8_t)(1 + config_database_volume_index(config, d));
	}
	if (!group->standby_of)
		config_error(report, CONFIG_GROUP, group,
			     "standby_of: no other group has a resource \"%s\" of type postgres",
			     group->standby_of_name);
}

void config_collect_databases(struct config *config, struct config_report *report)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (!r->type->database && r->replication == REPLICATION_NONE)
			continue;
		if (r->type->database &&
		    (config->groups[r->group].n_nodes < 2 ||
		     config->groups[r->group].n_nodes > DATABASE_REPLICAS_MAX)) {
			config_error(
				report, CONFIG_RESOURCE, r,
				"a database needs a primary and one to four standbys. List two to "
				"five nodes in group \"%s\", for example nodes = [ \"n1\", \"n2\" "
				"];",
				config->groups[r->group].name);
		} else if (config_find_object(config, CONFIG_VOLUME, r->name) >= 0) {
			config_error(report, CONFIG_RESOURCE, r, "a volume has the same name");
		} else if (config_count_core_volumes(config) == VOLUMES_MAX) {
			config_error(report, CONFIG_RESOURCE, r,
				     "a cluster can have at most %d volumes, databases and "
				     "promotable clones",
				     VOLUMES_MAX);
		} else if (!r->type->database) {
			config->promotable[config->n_promotable++] = i;
		} else {
			config->databases[config->n_databases] = r->type->database(r);
			config->databases[config->n_databases++].resource = i;
		}
	}
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (config->groups[g].standby_of_name[0])
			resolve_standby_of(config, &config->groups[g], report);
}

/* ---- replication links ---- */

/*
 * Two addresses whose common prefix is shorter than this number of bits are assumed to be in
 * different networks.
 */
#define SAME_NETWORK_BITS 16

static unsigned int common_prefix_bits(const struct sockaddr_storage *link,
				       const struct net_fip_config *fip)
{
	const uint8_t *a = link->ss_family == AF_INET6
				   ? ((const struct sockaddr_in6 *)link)->sin6_addr.s6_addr
				   : (const uint8_t *)&((const struct sockaddr_in *)link)->sin_addr;
	const uint8_t *b = (const uint8_t *)&fip->address;
	unsigned int n = 0, all = fip->family == AF_INET6 ? 128 : 32;

	if (link->ss_family != fip->family)
		return 0;
	while (n < all && !((a[n / 8] ^ b[n / 8]) & 0x80 >> n % 8))
		n++;
	return n;
}

/*
 * Returns a bit mask of the links that appear to carry client traffic, because their address is in
 * the same network as a floating IP.
 */
static uint8_t find_links_shared_with_clients(const struct config *config, uint8_t node)
{
	uint8_t mask = 0;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct net_fip_config *fip = config->resources[i].fip;
		unsigned int most = SAME_NETWORK_BITS - 1, at = LINKS_MAX;

		for (uint8_t k = 0; fip && k < config->n_links; k++) {
			unsigned int n = common_prefix_bits(&config->nodes[node].link[k], fip);

			if (n > most) {
				most = n;
				at = k;
			}
		}
		mask |= (uint8_t)(1U << at);
	}
	return mask;
}

uint8_t config_rank_replica_links(const struct config *config, const struct volume_config *volume,
				  uint8_t ret[static LINKS_MAX])
{
	uint8_t clients = find_links_shared_with_clients(config, volume->nodes[0]), n = 0;
	int first = config->storage.link - 1;

	if (first >= 0)
		ret[n++] = (uint8_t)first;
	for (int shared = 0; shared < 2; shared++)
		for (uint8_t k = 0; k < config->n_links; k++)
			if (k != first && (clients >> k & 1) == shared)
				ret[n++] = k;
	return n;
}
