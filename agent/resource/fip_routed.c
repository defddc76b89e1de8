/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The configuration of routed floating IPs, and its checks (docs/design/bgp.md). */
#include "agent/resource/fip_routed.h"

#include "include/ipc/bgp.h"
#include "lib/util/program.h"

#define LOOPBACK_NAME	 "lo"
#define CHECK_TIMEOUT_US (15 * USEC_PER_SEC)

static int parse_routed(const struct config_slot *slot, const char *text, struct config_errmsg *err)
{
	struct net_fip_config *fip = ((struct resource_config *)slot->object)->priv;
	int r = config_type_bool.parse(slot, text, err);

	if (fip->routed && !fip->interface[0])
		(void)snprintf(fip->interface, sizeof fip->interface, LOOPBACK_NAME);
	return r;
}

/* Prints nothing for false, so that configurations without the key keep their hash. */
static void print_routed(struct config_slot *slot)
{
	if (*(const bool *)slot->field)
		config_type_bool.print(slot);
}

static void check_routed(const struct config_slot *slot, struct config_report *report)
{
	const struct resource_config *resource = slot->object;
	const struct net_fip_config *fip = resource->fip;
	const struct net_ip ip = net_ip_from(fip->family, &fip->address);

	if (!fip->routed)
		return;
	if (config_has_arbiter(slot->config))
		config_error(
			report, CONFIG_RESOURCE, resource,
			"a routed address cannot be used with an arbiter as the tie-breaker, "
			"because the nodes then detect each other by ARP, which does not cross "
			"routers. Add a witness node or a quorum_disk, or set takeover = "
			"\"fence\"");
	if (fip->prefix && fip->prefix != net_ip_bits(ip.family))
		config_error(report, CONFIG_RESOURCE, resource,
			     "a routed address is announced as a host route. Remove the prefix /%u",
			     fip->prefix);
	if (net_ip_is_link_local(&ip))
		config_error(report, CONFIG_RESOURCE, resource,
			     "a link-local address cannot be routed. Use another address");
	if (strcmp(fip->interface, LOOPBACK_NAME) != 0)
		config_error(report, CONFIG_RESOURCE, resource,
			     "a routed address is always assigned to interface " LOOPBACK_NAME
			     ". Remove the key "
			     "\"interface\"");
	if (fip->has_virtual_mac)
		config_error(report, CONFIG_RESOURCE, resource,
			     "a routed address has no MAC address. Remove the key \"virtual_mac\"");
	if (fip->source)
		config_error(report, CONFIG_RESOURCE, resource,
			     "\"source\" cannot be used with a routed address, which has no "
			     "subnet. To use the address as the source for specific "
			     "destinations, set \"routes\"");
}

const struct config_type fip_routed_type = {.expect = "true or false",
					    .kinds = KIND_BOOL,
					    .parse = parse_routed,
					    .print = print_routed,
					    .check = check_routed};

uint32_t fip_routed_lifetime_s(const struct config *config, const struct net_fip_config *fip)
{
	/*
	 * The address must outlast every stall and hot restart that the lease outlasts (K11, K16).
	 * The second lease and the added seconds cover the time since the last renewal.
	 */
	const uint64_t us = config->timing.stall_timeout_us + 2 * config->timing.lease_us;

	return fip->routed ? (uint32_t)(us / USEC_PER_SEC) + 2 : 0;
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
