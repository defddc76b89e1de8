/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type postgres: a replicated PostgreSQL database (docs/design/postgres.md). */
#include "lib/config/resource/postgres.h"

#include "include/config_systemd.h"
#include "lib/util/hash.h"

#include <string.h>

#define DATABASE_ID_FLAG 0x80000000U /* never set in the ID of a volume */

#include "include/schema/as_table.h"
#include "include/schema/resource_postgres.h"

/*
 * Returns the configuration of the database. The database ID is derived from the name and the data
 * directory. If either changes, the cluster no longer knows which replica is the newest.
 */
static struct database_config get_database_config(const struct resource_config *r)
{
	const struct postgres_priv *priv = r->priv;
	uint32_t id = crc32c(priv->id, r->name, strlen(r->name));

	return (struct database_config){
		.data_directory = priv->data_directory,
		.config_file = priv->config_file,
		.user = priv->user,
		.id = DATABASE_ID_FLAG |
		      crc32c(id, priv->data_directory, strlen(priv->data_directory)),
		.timeout_us = priv->standby_timeout_us,
		.strict = priv->strict};
}

static bool is_safe_path(const char *path)
{
	return !path || (!strpbrk(path, "'\\") && path[strlen(path) - 1] != '/');
}

static bool groups_share_node(const struct group_config *a, const struct group_config *b)
{
	for (uint8_t i = 0; i < a->n_nodes; i++)
		if (memchr(b->nodes, a->nodes[i], b->n_nodes))
			return true;
	return false;
}

static void check_postgres_config(const struct config *config, uint16_t index,
				  struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct postgres_priv *priv = r->priv;

	if (!is_safe_path(priv->data_directory) || !is_safe_path(priv->config_file))
		config_error(
			report, CONFIG_RESOURCE, r,
			"data_directory and config_file must not end with /, or contain ' or \\");
	if (strcmp(priv->user, "root") == 0)
		config_error(report, CONFIG_RESOURCE, r,
			     "user must be an unprivileged account, such as \"postgres\"");
	if (!is_safe_path(config->run_directory) || strchr(config->run_directory, ' '))
		config_error(report, CONFIG_RESOURCE, r,
			     "run_directory must not contain spaces, ' or \\, or end with /");
	for (uint16_t i = 0; i < index; i++) {
		const struct resource_config *other = &config->resources[i];
		const struct postgres_priv *other_priv = other->priv;
		const struct group_config *a = &config->groups[r->group];
		const struct group_config *b = &config->groups[other->group];

		if (other->type == r->type && groups_share_node(a, b) &&
		    (other_priv->port == priv->port ||
		     strcmp(other_priv->data_directory, priv->data_directory) == 0))
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same port or data_directory",
				     other->name);
	}
}

static bool always_true(const struct resource_config *)
{
	return true;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct postgres_priv *priv = r->priv;

	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "postgresql:%u", priv->port);
}

const struct resource_type resource_postgres = {
	.name = "postgres",
	.purpose = PURPOSE_SERVICE,
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct postgres_priv),
	.check = check_postgres_config,
	.database = get_database_config,
	.is_self_fencing = always_true, /* a former primary cannot acknowledge commits (U21) */
	.is_contained = always_true,	/* and the lease filter hides it from clients (L40) */
	.is_promotable = always_true,
};
