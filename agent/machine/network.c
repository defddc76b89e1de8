/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/network.h"

#include "util/clock.h"

#include <stdio.h>

/* A node that returns causes several events: one for itself, and two for each link. */
#define SAME_RETURN_US USEC_PER_SEC

/* ---- announcements ---- */

/* Without a lease the address may belong to another node already (rule L3). */
static bool has_lease(void *userdata)
{
	const struct network *network = userdata;

	return ha_time_before(clock_boot(), network->kernel->lease_until);
}

void network_init(struct network *network, struct host *host, struct net *net,
		  const struct kernel_path *kernel)
{
	*network = (struct network){.host = host, .net = net, .kernel = kernel};
	net_set_lease_check(net, has_lease, network);
}

/*
 * Whether an event shows that a part of the network is reachable again. Clients in that part may
 * have missed the announcements, or may have been served by the other node of a pair (rule A8).
 */
static bool describe_return(const struct network *network, const struct event *event,
			    char ret[EVENT_TEXT_SIZE])
{
	const struct config *config = network->host->config;
	const char *node = event->node < config->n_nodes ? config->nodes[event->node].name : "?";

	if (event->id == EVENT_NODE_HEARD)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "node %s is reachable", node);
	else if (event->id == EVENT_LINK_UP || event->id == EVENT_KERNEL_UP)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "link %u to node %s is up",
			       (unsigned int)event->arg[0] + 1U, node);
	else if (event->id == EVENT_ARBITER_ANSWERS)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "the arbiter answers");
	else
		return false;
	return true;
}

void network_note_event(struct network *network, const struct event *event)
{
	char reason[EVENT_TEXT_SIZE];
	ha_time now;
	size_t n;

	if (!network->net || !describe_return(network, event, reason))
		return;
	now = clock_boot();
	n = net_announce(network->net, now);
	if (n == 0 || ha_time_since(now, network->reannounced_at) < SAME_RETURN_US)
		return;
	network->reannounced_at = now;
	host_say(network->host, EVENT_FIPS_REANNOUNCED, n, 0, reason);
}

void network_report_gateways(struct network *network)
{
	struct net_gateway gateway;
	char text[EVENT_TEXT_SIZE];

	while (net_take_recovered_gateway(network->net, &gateway)) {
		(void)snprintf(text, sizeof text, "%s on %s", gateway.address, gateway.interface);
		host_say(network->host, EVENT_GATEWAY_RECOVERED, gateway.silent_us, 0, text);
	}
}
