/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Driver for resources that are started and stopped by configured commands. */
#include "agent/resource/env.h"
#include "agent/resource/driver.h"
#include "lib/config/resource/exec.h"

static int run_configured_command(const struct resource_command *cmd)
{
	const struct exec_priv *priv = cmd->priv;
	struct exec_context context = cmd->context;
	char *const *const argv[] = {priv->start, priv->stop, priv->promote, priv->demote};
	struct proc_program program = {.argv = argv[2 * cmd->role_change + cmd->stop],
				       .user = priv->user};
	char **env;
	int r;

	context.user = priv->user;
	program.env = env = exec_env_new(&context);
	r = resources_run_program(cmd, &program);
	(void)exec_env_free(env);
	return r;
}

static bool watches_processes(const struct resource_config *resource)
{
	return ((const struct exec_priv *)resource->priv)->watch_processes;
}

static void add_footprint_options(const struct resource_config *resource, const void *,
				  struct env_builder *options)
{
	const struct exec_priv *priv = resource->priv;
	char *const *command = priv->promote ? priv->promote : priv->start;

	env_add(options, "script=%s", command[0]);
	for (char *const *arg = command + 1; *arg; arg++)
		env_add(options, "word=%s", *arg);
}

const struct resource_driver exec_driver = {
	.type = &resource_exec,
	.start_stop = run_configured_command,
	.error_prefix = {"cannot start a process", "cannot start a process"},
	.kill = resources_kill_program,
	.watches_processes = watches_processes,
	.footprint = add_footprint_options,
};
