/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for the tracked connections of a firewall or NAT router. The connections of the previous
 * owner are loaded into the kernel before the floating IPs come up. conntrackd replicates the
 * connections, and this driver controls conntrackd through a helper program.
 */
#include "include/ipc/disk.h"
#include "agent/resource/env.h"
#include "agent/resource/types.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct connections_priv {
	uint64_t wait_us;
};

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("wait", duration), PRIV_AT(connections_priv, wait_us), .live = true, .min = MS(10),
	 .max = SECONDS(60), .default_value = "1s"},
	RESOURCE_TIMEOUT_KEYS(SECONDS(1), HOURS(1), "15s"),
	{.name = NULL},
};
/* clang-format on */

static bool depends_directly_on(const struct resource_config *resource, uint16_t index)
{
	for (uint8_t i = 0; i < resource->n_deps; i++)
		if (resource->deps[i] == index)
			return true;
	return false;
}

static void check_connections_config(const struct config *config, uint16_t index,
				     struct config_report *report)
{
	const struct resource_config *resource = &config->resources[index];
	const struct connections_priv *values = resource->priv;

	if (values->wait_us >= resource->start_timeout_us)
		config_error(report, CONFIG_RESOURCE, resource,
			     "\"wait\" must be shorter than \"start_timeout\"");
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->fip && r->group == resource->group && !depends_directly_on(r, index))
			config_error(report, CONFIG_RESOURCE, r,
				     "packets would arrive before the connection tracking state "
				     "is restored. Add depends = \"%s\"",
				     resource->name);
		if (r->type == resource->type && i < index)
			config_error(report, CONFIG_RESOURCE, resource,
				     "resource \"%s\" already has this type. A node has only one "
				     "connection tracking table, so put all floating IPs into "
				     "that resource's group",
				     r->name);
	}
}

/*
 * Always returns true: the connection entries that remain on a node that has lost its floating IPs
 * cannot harm the next owner.
 */
static bool is_self_fencing(const struct resource_config *)
{
	return true;
}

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

const struct resource_type resource_connections = {
	.name = "connections",
	.keys = keys,
	.priv_size = sizeof(struct connections_priv),
	.starts_quickly = true,
	.check = check_connections_config,
	.is_self_fencing = is_self_fencing,
	.start_stop = run_connections_helper,
	.error_prefix = {"cannot run " CONNECTIONS_PROGRAM, "cannot run " CONNECTIONS_PROGRAM},
	.kill = resources_kill_program,
};
