/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides when to announce floating IPs again. This module also reports problems with the local
 * network interfaces, as events that all nodes receive (docs/floating-ips.md).
 */
#include "agent/daemon/node/network.h"

#include "lib/util/clock.h"

#include <stdio.h>
#include <string.h>

/*
 * Minimum interval between two EVENT_FIPS_REANNOUNCED. A returning node causes several
 * reannouncements: one for the node itself, and two for each link.
 */
#define SAME_RETURN_US USEC_PER_SEC

/*
 * Returns whether `event` clears a node's known problems. After each start of the daemon, and after
 * each `node start`, the node reports its problems again.
 */
static bool event_resets_problems(const struct event *event)
{
	return event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED;
}

/* ---- announcements ---- */

/*
 * Returns whether this node has a valid lease. Without one, a floating IP must not be announced,
 * because it may already belong to another node (L3).
 */
static bool has_lease(void *userdata)
{
	const struct network *network = userdata;

	return ha_time_before(clock_boottime(), network->bpf->lease_until);
}

void network_init(struct network *network, struct daemon_context *ctx, struct net *net,
		  const struct bpf_datapath *bpf)
{
	*network = (struct network){.ctx = ctx, .net = net, .bpf = bpf};
	net_set_lease_check(net, has_lease, network);
}

/*
 * Returns whether `event` shows that a part of the network is reachable again, and if so describes
 * it in `ret`. Clients there may have stale ARP entries: they missed the announcements of floating
 * IPs, or were served by the other node of a two-node cluster (A8).
 */
static bool describe_restored_connectivity(const struct network *network, const struct event *event,
					   char ret[EVENT_TEXT_SIZE])
{
	const struct config *config = network->ctx->config;
	const char *node = event->node < config->n_nodes ? config->nodes[event->node].name : "?";

	if (event->id == EVENT_NODE_REACHABLE)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "node %s is reachable", node);
	else if (event->id == EVENT_LINK_UP || event->id == EVENT_RESPONDER_UP)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "link %u to node %s is up",
			       (unsigned int)event->arg[0] + 1U, node);
	else if (event->id == EVENT_GROUP_UNPARKED)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "a parked group has resumed");
	else if (event->id == EVENT_ARBITER_REACHABLE)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "the arbiter answers");
	else
		return false;
	return true;
}

void network_on_local_event(struct network *network, const struct event *event)
{
	char reason[EVENT_TEXT_SIZE];
	ha_time now;
	size_t n;

	if (event_resets_problems(event))
		memset(&network->reported, 0, sizeof network->reported);
	if (!network->net || !describe_restored_connectivity(network, event, reason))
		return;
	now = clock_boottime();
	n = net_reannounce_all(network->net, now);
	if (n == 0 || ha_time_since(now, network->reannounced_at) < SAME_RETURN_US)
		return;
	network->reannounced_at = now;
	context_log_event(network->ctx, EVENT_FIPS_REANNOUNCED, n, 0, reason);
}

void network_report_gateways(struct network *network)
{
	struct net_gateway gateway;
	char text[EVENT_TEXT_SIZE];

	while (net_pop_recovered_gateway(network->net, &gateway)) {
		(void)snprintf(text, sizeof text, "%s on %s", gateway.address, gateway.interface);
		context_log_event(network->ctx, EVENT_GATEWAY_RECOVERED, gateway.unanswered_us, 0,
				  text);
	}
}

/* ---- problems of this node ---- */

/*
 * Stores the description of a network problem, unless a problem of this kind has been found
 * already.
 */
#define RECORD_PROBLEM(found, kind, ...)                                                   \
	do {                                                                               \
		if (!(found)->text[kind][0])                                               \
			(void)snprintf((found)->text[kind], EVENT_TEXT_SIZE, __VA_ARGS__); \
	} while (0)

static void check_bonds(const struct net *net, int interface, struct network_problems *found)
{
	struct net_bond bond;

	if (!net_find_degraded_bond(net, interface, &bond))
		return;
	if (bond.working < bond.ports)
		RECORD_PROBLEM(found, NETWORK_BOND_PORT_FAILED,
			       "port %s of bond %s is down (%u of %u are up)", bond.failed_port,
			       bond.name, bond.working, bond.ports);
	else
		RECORD_PROBLEM(found, NETWORK_BOND_SINGLE_PORT, "bond %s has %s port", bond.name,
			       bond.ports ? "only one" : "no");
}

/*
 * Records a problem if the interface of a heartbeat link was taken down or has lost its address. A
 * lost carrier is not reported here, because its cause is outside this node and the status already
 * shows the link as down.
 */
static void check_link_interface_up(struct network *network, uint8_t link, int interface,
				    struct network_problems *found)
{
	char *name = network->link_interfaces[link];

	if (net_interface_is_up(network->net, interface, name) || !name[0])
		return;
	if (interface || net_describe_link_fault(network->net, name))
		RECORD_PROBLEM(found, NETWORK_INTERFACE_DOWN,
			       "interface %s of link %u was taken down", name, link + 1U);
	else
		RECORD_PROBLEM(found, NETWORK_INTERFACE_DOWN,
			       "the address of link %u was removed from %s", link + 1U, name);
}

static void check_heartbeat_links(struct network *network, struct network_problems *found)
{
	const struct config *config = network->ctx->config;
	const struct node_config *self = &config->nodes[network->ctx->self];
	int interfaces[LINKS_MAX];
	char device[NET_DEVICE_SIZE];

	for (uint8_t k = 0; k < config->n_links; k++) {
		interfaces[k] = net_interface_by_address(network->net, &self->link[k]);
		if (self->link[k].ss_family == AF_UNSPEC)
			continue;
		check_link_interface_up(network, k, interfaces[k], found);
		check_bonds(network->net, interfaces[k], found);
		for (uint8_t i = 0; i < k; i++)
			if (net_find_shared_device(network->net, interfaces[i], interfaces[k],
						   device))
				RECORD_PROBLEM(found, NETWORK_SHARED_DEVICE,
					       "heartbeat links %u and %u share device %s", i + 1U,
					       k + 1U, device);
	}
}

static bool can_host_group(const struct daemon_context *ctx, uint16_t group)
{
	const struct group_config *config = &ctx->config->groups[group];

	return memchr(config->nodes, ctx->self, config->n_nodes) != NULL;
}

static void check_client_interfaces(const struct network *network, struct network_problems *found)
{
	const struct config *config = network->ctx->config;
	struct net_fip_location place;

	if (!net_has_bonds(network->net))
		return;
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct net_fip_config *fip = config->resources[i].fip;

		if (!fip || !can_host_group(network->ctx, config->resources[i].group))
			continue;
		if (net_fip_locate(network->net, fip, &place) >= 0)
			check_bonds(network->net, place.link, found);
		for (char **uplink = fip->uplinks; uplink && *uplink; uplink++)
			check_bonds(network->net, net_interface_by_name(network->net, *uplink),
				    found);
	}
}

void network_check_problems(struct network *network)
{
	struct network_problems found = {0};
	struct net_gateway gateway;

	check_heartbeat_links(network, &found);
	check_client_interfaces(network, &found);
	if (net_find_unresponsive_gateway(network->net, clock_boottime(), &gateway))
		RECORD_PROBLEM(&found, NETWORK_GATEWAY_SILENT, "gateway %s on %s is not responding",
			       gateway.address, gateway.interface);
	for (unsigned int kind = 0; kind < NETWORK_PROBLEM_COUNT_; kind++) {
		char *before = network->reported.text[kind];
		const char *now = found.text[kind];

		if (strcmp(before, now) == 0)
			continue;
		context_log_event(network->ctx,
				  now[0] ? EVENT_NETWORK_PROBLEM : EVENT_NETWORK_RESTORED, kind, 0,
				  now[0] ? now : before);
		memcpy(before, now, EVENT_TEXT_SIZE);
	}
}

/* ---- problems of all nodes ---- */

void network_apply_event(struct network *network, const struct event *event)
{
	struct network_problems *problems;

	if (event->origin >= NODES_MAX)
		return;
	problems = &network->nodes[event->origin];
	if (event_resets_problems(event))
		memset(problems, 0, sizeof *problems);
	/* ignore kinds of problems that only a later version knows */
	if (event->arg[0] >= NETWORK_PROBLEM_COUNT_)
		return;
	if (event->id == EVENT_NETWORK_PROBLEM)
		memcpy(problems->text[event->arg[0]], event->text, EVENT_TEXT_SIZE);
	else if (event->id == EVENT_NETWORK_RESTORED)
		problems->text[event->arg[0]][0] = '\0';
}

void network_replay_events(struct network *network, struct store *store)
{
	const struct event_record *record = store_event_after(store, 0);

	for (; record; record = store_event_after(store, record->number))
		network_apply_event(network, &record->event);
}
