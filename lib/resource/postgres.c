/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for PostgreSQL. The database runs on all nodes of its group, and is the primary on the
 * node that owns the group (docs/design/postgres.md). holdfast-postgres does the work.
 */
#include "include/ipc/postgres.h"
#include "include/ipc/disk.h"
#include "lib/resource/env.h"
#include "lib/resource/driver.h"
#include "lib/config/resource/postgres.h"
#include "lib/util/program.h"

#include <errno.h>
#include <inttypes.h>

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
	env_add(&b, "id=%" PRIu32, resource_postgres.database(cmd->config).id);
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

static bool watches_processes(const struct resource_config *)
{
	return true;
}

const struct resource_driver postgres_driver = {
	.type = &resource_postgres,
	.start_stop = run_postgres_helper,
	.error_prefix = {"cannot run " POSTGRES_PROGRAM, "cannot run " POSTGRES_PROGRAM},
	.kill = resources_kill_program,
	.watches_processes = watches_processes,
};
