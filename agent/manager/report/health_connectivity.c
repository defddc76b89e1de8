/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Health checks based on what each node can reach (A22 to A24, L21). */
#include "agent/manager/report/health.h"

#include "lib/util/parse.h"

#define NOTABLE_LOSS_PERCENT 11

/*
 * Returns the reachable nodes that can host groups. Only their connectivity reports are current and
 * matter for placement.
 */
static node_mask get_reporting_hosts(const struct health_input *input)
{
	node_mask nodes = 0;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (input->nodes[n].reachable && input->nodes[n].hosts && !input->nodes[n].removed)
			nodes |= node_bit(n);
	return nodes;
}

static node_mask nodes_with_arbiter_reach(const struct health_input *input,
					  enum arbiter_reach reach)
{
	node_mask nodes = 0;
	unsigned int n;

	node_mask_for_each (n, get_reporting_hosts(input))
		nodes |= input->nodes[n].connectivity.arbiter == reach ? node_bit(n) : 0;
	return nodes;
}

static void check_arbiter_lost(const struct health_input *input, struct health_report *report)
{
	node_mask answered = nodes_with_arbiter_reach(input, ARBITER_REACH_GOOD) |
			     nodes_with_arbiter_reach(input, ARBITER_REACH_UNSTABLE);
	node_mask lost = nodes_with_arbiter_reach(input, ARBITER_REACH_LOST);
	char names[HEALTH_NAMES_SIZE], others[HEALTH_NAMES_SIZE];

	if (!lost)
		return;
	if (answered)
		health_add(report, PROBLEM_ARBITER_FAULT, "",
			   "the arbiter is reachable from %.32s but not from %.32s, so "
			   "clients probably cannot reach %.32s either\n"
			   "Check its cable, switch port and firewall",
			   health_format_node_names(input, answered, others),
			   health_format_node_names(input, lost, names), names);
	/* Avoid a duplicate message if the arbiter has already been reported as unreachable. */
	else if (!input->arbiter || input->arbiter_answers)
		health_add(report, PROBLEM_ARBITER_FAULT, "",
			   "the arbiter is unreachable from %s\nCheck the connection with ping",
			   health_format_node_names(input, lost, names));
}

static void report_unstable_arbiter(const struct health_input *input, uint8_t node,
				    struct health_report *report)
{
	const struct health_node *n = &input->nodes[node];

	if (node == input->self && input->arbiter && *input->arbiter_partly)
		return; /* check_arbiter_replies() reports this, with the arbiter's address */
	if (n->connectivity.loss_percent >= NOTABLE_LOSS_PERCENT)
		health_add(report, PROBLEM_ARBITER_FAULT, "",
			   "node %s is losing %u %% of its pings to the arbiter%s\n"
			   "Check its network, and the ICMP rate limit of the arbiter",
			   n->name, n->connectivity.loss_percent,
			   input->arbiter ? ", and may lose quorum if the other node fails" : "");
	else
		health_add(report, PROBLEM_ARBITER_FAULT, "",
			   "node %s recently lost contact with the arbiter; the connection is "
			   "not stable yet",
			   n->name);
}

static void check_heartbeat_delay(const struct health_input *input, const struct health_node *n,
				  struct health_report *report)
{
	char delay[DURATION_STRLEN];

	if (n->connectivity.starved || n->lacks_lease)
		health_add(report, PROBLEM_NETWORK_FAULT, n->name,
			   "node %s %s: its heartbeats take %s for a round trip\n"
			   "Check whether its network link is saturated",
			   n->name,
			   n->lacks_lease ? "cannot get a lease, so it cannot run groups"
					  : "lost its lease recently",
			   format_time_span(delay, n->connectivity.delay_ms * USEC_PER_MSEC));
	else if (n->delay_us && !input->nodes[input->self].connectivity.starved)
		health_add(report, PROBLEM_NETWORK_FAULT, n->name,
			   "heartbeats between %s and %s take %s for a round trip, too long to "
			   "renew a lease reliably\nCheck the network, or raise detection_time",
			   input->nodes[input->self].name, n->name,
			   format_time_span(delay, n->delay_us));
}

void health_check_connectivity(const struct health_input *input, struct health_report *report)
{
	unsigned int n;

	check_arbiter_lost(input, report);
	node_mask_for_each (n, nodes_with_arbiter_reach(input, ARBITER_REACH_UNSTABLE))
		report_unstable_arbiter(input, (uint8_t)n, report);
	for (n = 0; n < input->n_nodes; n++)
		if (input->nodes[n].reachable && !input->nodes[n].removed)
			check_heartbeat_delay(input, &input->nodes[n], report);
}
