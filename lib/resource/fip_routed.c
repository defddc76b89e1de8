/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The lifetime of routed floating IPs, and the check of their BGP sessions (docs/design/bgp.md). */
#include "lib/resource/fip_routed.h"

#include "include/ipc/bgp.h"
#include "lib/util/program.h"

#define CHECK_TIMEOUT_US (15 * USEC_PER_SEC)

uint32_t fip_routed_lifetime_s(const struct config *config, const struct net_fip_config *fip)
{
	/*
	 * The address must outlast every stall and hot restart that the lease outlasts (K11, K16).
	 * The second lease and the added seconds cover the time since the last renewal.
	 */
	const uint64_t us = config->timing.stall_timeout_us + 2 * config->timing.lease_us;

	return fip->routed ? (uint32_t)(us / USEC_PER_SEC) + 2 + NET_RENEWAL_PAUSE_S : 0;
}

static void check_sessions(const struct resource_config *resource, struct config_report *report)
{
	char path[PATH_MAX], problems[4096];
	char *argv[] = {path, "check", resource->fip->family == AF_INET ? "4" : "6", NULL};
	const struct proc_program program = {
		.argv = argv, .timeout_us = CHECK_TIMEOUT_US, .dies_with_parent = true};
	struct proc_output output = {.data = problems, .size = sizeof problems - 1};
	struct proc_result end;

	if (program_find_executable(BGP_PROGRAM, path) < 0)
		return;
	end = proc_run_and_wait(&program, &output);
	if (end.outcome != PROC_EXITED || end.code != EXIT_SUCCESS)
		return;
	problems[output.n] = '\0';
	for (char *line = problems, *newline; (newline = strchr(line, '\n')); line = newline + 1)
		config_warning(report, CONFIG_RESOURCE, resource, "%.*s", (int)(newline - line),
			       line);
}

void fip_routed_check_on_machine(const struct config *config, struct config_report *report)
{
	const int self = config_find_local_node(config);
	bool checked[BGP_FAMILY_COUNT_] = {false};

	for (uint16_t i = 0; self >= 0 && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		const struct group_config *group = &config->groups[r->group];

		if (!r->fip || !r->fip->routed || !memchr(group->nodes, self, group->n_nodes) ||
		    checked[bgp_family_from_af(r->fip->family)])
			continue;
		checked[bgp_family_from_af(r->fip->family)] = true;
		check_sessions(r, report);
	}
}
