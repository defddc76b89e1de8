/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for the tracked connections of a firewall or NAT router. The connections of the previous
 * owner are loaded into the kernel before the floating IPs come up. conntrackd replicates the
 * connections, and this driver controls conntrackd through a helper program.
 */
#include "include/ipc/disk.h"
#include "lib/resource/env.h"
#include "lib/resource/driver.h"
#include "lib/config/resource/connections.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static int run_connections_helper(const struct resource_command *cmd)
{
	const struct connections_priv *priv = cmd->priv;
	char path[PATH_MAX], limit[32];
	char *argv[] = {path, cmd->stop ? "stop" : "start", limit, NULL};
	char **env = exec_env_new(&cmd->context);
	struct proc_program program = {
		.argv = argv, .env = env, .reason_prefix = DISK_REASON, .reason_on_success = true};
	int r = program_find_executable(CONNECTIONS_PROGRAM, path);

	(void)snprintf(limit, sizeof limit, "%.3f", (double)priv->wait_us / USEC_PER_SEC);
	if (r >= 0)
		r = resources_run_program(cmd, &program);
	(void)exec_env_free(env);
	return r;
}

const struct resource_driver connections_driver = {
	.type = &resource_connections,
	.start_stop = run_connections_helper,
	.error_prefix = {"cannot run " CONNECTIONS_PROGRAM, "cannot run " CONNECTIONS_PROGRAM},
	.kill = resources_kill_program,
};
