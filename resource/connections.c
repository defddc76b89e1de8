/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Connections that a firewall or NAT router forwards: its kernel is given those of the former node
 * before the floating IPs are there. conntrackd has them; a program of its own talks to it. */
#include "include/disk.h"
#include "resource/env.h"
#include "resource/types.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct connections_own {
	uint64_t wait_us;
};

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("wait", duration), OWN(connections_own, wait_us), .live = true, .min = MS(10),
	 .max = SECONDS(60), .fallback = "1s"},
	RESOURCE_LIMITS(SECONDS(1), HOURS(1), "15s"),
	{.name = NULL},
};
/* clang-format on */

static bool comes_after(const struct resource_config *resource, uint16_t index)
{
	for (uint8_t i = 0; i < resource->n_deps; i++)
		if (resource->deps[i] == index)
			return true;
	return false;
}

static void check(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *own = &config->resources[index];
	const struct connections_own *values = own->own;

	if (values->wait_us >= own->start_timeout_us)
		config_error(report, CONFIG_RESOURCE, own,
			     "wait must be shorter than start_timeout");
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->fip && r->group == own->group && !comes_after(r, index))
			config_error(report, CONFIG_RESOURCE, r,
				     "packets would arrive before their connections are known. Add "
				     "depends = \"%s\"",
				     own->name);
		if (r->type == own->type && i < index)
			config_error(report, CONFIG_RESOURCE, own,
				     "resource \"%s\" is of this type already. A node has one "
				     "table of connections, so put all floating IPs into its group",
				     r->name);
	}
}

/* What a node that has lost its floating IPs knows of connections harms nobody. */
static bool lets_go(const struct resource_config *)
{
	return true;
}

static int run(const struct resource_order *order)
{
	const struct connections_own *own = order->own;
	char path[PATH_MAX], limit[32];
	char *argv[] = {path, order->stop ? "stop" : "start", limit, NULL};
	char **env = exec_env_new(&order->context);
	struct proc_program program = {.argv = argv, .env = env, .mark = DISK_REASON, .says = true};
	int r = program_find(CONNECTIONS_PROGRAM, path);

	(void)snprintf(limit, sizeof limit, "%.3f", (double)own->wait_us / USEC_PER_SEC);
	if (r >= 0)
		r = resources_run_program(order, &program);
	(void)exec_env_free(env);
	return r;
}

const struct resource_type resource_connections = {
	.name = "connections",
	.keys = keys,
	.own_size = sizeof(struct connections_own),
	.brief = true,
	.check = check,
	.lets_go = lets_go,
	.run = run,
	.cannot = {"cannot run " CONNECTIONS_PROGRAM, "cannot run " CONNECTIONS_PROGRAM},
	.kill = resources_end_program,
};
