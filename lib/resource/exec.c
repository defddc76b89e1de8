/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Driver for resources that are started and stopped by configured commands. */
#include "lib/resource/env.h"
#include "lib/resource/driver.h"
#include "lib/config/resource/exec.h"

/* The status action of an LSB init script exits with 1 to 3 if the service is dead or stopped. */
enum { LSB_NOT_RUNNING = 3, SHELL_CANNOT_EXECUTE = 126, SHELL_NOT_FOUND = 127 };

static int run_command(const struct resource_command *cmd, char *const *argv)
{
	const struct exec_priv *priv = cmd->priv;
	struct exec_context context = cmd->context;
	struct proc_program program = {.argv = argv, .user = priv->user};
	char **env;
	int r;

	context.user = priv->user;
	program.env = env = exec_env_new(&context);
	r = resources_run_program(cmd, &program);
	(void)exec_env_free(env);
	return r;
}

static int run_configured_command(const struct resource_command *cmd)
{
	const struct exec_priv *priv = cmd->priv;
	char *const *const argv[] = {priv->start, priv->stop, priv->promote, priv->demote};

	return run_command(cmd, argv[2 * cmd->role_change + cmd->stop]);
}

static int run_status_command(const struct resource_command *cmd)
{
	return run_command(cmd, ((const struct exec_priv *)cmd->priv)->status);
}

static bool is_unusable_status(int status)
{
	return status == SHELL_CANNOT_EXECUTE || status == SHELL_NOT_FOUND;
}

static enum resource_probe_result evaluate_status_exit(const struct proc_result *end)
{
	if (end->code == 0)
		return RESOURCE_PROBE_RUNNING;
	return end->code <= LSB_NOT_RUNNING || is_unusable_status(end->code)
		       ? RESOURCE_PROBE_STOPPED
		       : RESOURCE_PROBE_UNKNOWN;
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
	.probe = run_status_command,
	.evaluate_probe = evaluate_status_exit,
	.is_unusable_status = is_unusable_status,
	.watches_processes = watches_processes,
	.footprint = add_footprint_options,
};
