/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for PostgreSQL. The database runs on all nodes of its group, and is the primary on the
 * node that owns the group (docs/design/postgres.md). holdfast-postgres does the work.
 */
#include "include/ipc/postgres.h"
#include "include/ipc/disk.h"
#include "agent/resource/env.h"
#include "agent/resource/types.h"
#include "lib/util/hash.h"
#include "lib/util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define DATABASE_ID_FLAG 0x80000000U /* never set in the ID of a volume */

struct postgres_priv {
	char *data_directory, *config_file, *user;
	uint16_t port;
	uint32_t id;
	uint64_t standby_timeout_us;
	bool strict;
};

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("data_directory", path), PRIV_AT(postgres_priv, data_directory), .required = true,
	 .help = "data directory of PostgreSQL, the same on all nodes"},
	{KEY("config_file", path), PRIV_AT(postgres_priv, config_file)},
	{KEY("port", number16), PRIV_AT(postgres_priv, port), .min = 1, .max = UINT16_MAX,
	 .default_value = "5432"},
	{KEY("user", account), PRIV_AT(postgres_priv, user), .default_value = "postgres"},
	{KEY("id", number32), PRIV_AT(postgres_priv, id), .max = INT32_MAX, .default_value = "0"},
	{KEY("standby_timeout", duration), PRIV_AT(postgres_priv, standby_timeout_us), .live = true,
	 .min = MS(500), .max = HOURS(1), .default_value = "3s"},
	{KEY("synchronous_strict", bool), PRIV_AT(postgres_priv, strict), .live = true,
	 .default_value = "false"},
	RESOURCE_TIMEOUT_KEYS(SECONDS(15), HOURS(24), "30m"),
	{.name = NULL},
};
/* clang-format on */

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

static int run_postgres_helper(const struct resource_command *cmd)
{
	static const char *const actions[] = {"start", "stop", "promote", "demote"};
	const struct config *config = resources_get_context(cmd->resources)->config;
	const struct postgres_priv *priv = cmd->priv;
	struct env_builder b = env_builder_init(NULL); /* the helper's arguments */
	char **argv, **env = exec_env_new(&cmd->context), path[PATH_MAX] = "";
	struct proc_program program = {.env = env, .reason_prefix = DISK_REASON};
	int r = program_find_executable(POSTGRES_PROGRAM, path);

	env_add(&b, "%s", path);
	env_add(&b, "%s", actions[2 * cmd->role_change + cmd->stop]);
	env_add(&b, "name=%s", cmd->config->name);
	env_add(&b, "node=%s", config->nodes[cmd->context.node].name);
	env_add(&b, "run_directory=%s", config->run_directory);
	env_add(&b, "data_directory=%s", priv->data_directory);
	env_add(&b, "port=%u", priv->port);
	env_add(&b, "user=%s", priv->user);
	env_add(&b, "id=%" PRIu32, get_database_config(cmd->config).id);
	if (config->access_group[VARLINK_ACCESS_ADMIN])
		env_add(&b, "admin_group=%s", config->access_group[VARLINK_ACCESS_ADMIN]);
	if (priv->config_file)
		env_add(&b, "config_file=%s", priv->config_file);
	if (cmd->context.force)
		env_add(&b, "force=true");
	if (cmd->context.urgent)
		env_add(&b, "urgent=true");
	program.argv = argv = env_builder_finish(&b);
	if (r >= 0)
		r = argv ? resources_run_program(cmd, &program) : -ENOMEM;
	(void)exec_env_free(env);
	(void)exec_env_free(argv);
	return r;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct postgres_priv *priv = r->priv;

	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "postgresql:%u", priv->port);
}

const struct resource_type resource_postgres = {
	.name = "postgres",
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct postgres_priv),
	.check = check_postgres_config,
	.database = get_database_config,
	.is_self_fencing = always_true, /* a former primary cannot acknowledge commits (U21) */
	.is_promotable = always_true,
	.start_stop = run_postgres_helper,
	.error_prefix = {"cannot run " POSTGRES_PROGRAM, "cannot run " POSTGRES_PROGRAM},
	.kill = resources_kill_program,
	.watches_processes = always_true,
};
