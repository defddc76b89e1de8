/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The part of the verdict that comes from what each node can reach (rules A22 to A24, L21). */
#include "report/verdict.h"

#include "util/parse.h"

#define NOTABLE_LOSS_PERCENT 11

/* The nodes whose reports are current and matter for placement. */
static node_mask reporting_hosts(const struct verdict_facts *f)
{
	node_mask nodes = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (f->nodes[n].reached && f->nodes[n].hosts && !f->nodes[n].removed)
			nodes |= node_bit(n);
	return nodes;
}

static node_mask with_reach(const struct verdict_facts *f, enum arbiter_reach reach)
{
	node_mask nodes = 0;
	unsigned int n;

	node_mask_for_each (n, reporting_hosts(f))
		nodes |= f->nodes[n].connectivity.arbiter == reach ? node_bit(n) : 0;
	return nodes;
}

static void check_lost(const struct verdict_facts *f, struct verdict *v)
{
	node_mask answered =
		with_reach(f, ARBITER_REACH_GOOD) | with_reach(f, ARBITER_REACH_UNSTABLE);
	node_mask lost = with_reach(f, ARBITER_REACH_LOST);
	char names[VERDICT_NAMES_SIZE], others[VERDICT_NAMES_SIZE];

	if (!lost)
		return;
	verdict_set_level(v, f->arbiter ? VERDICT_UNPROTECTED : VERDICT_DEGRADED);
	if (answered)
		verdict_add(v,
			    "the arbiter answers %.32s but not %.32s, so clients probably cannot "
			    "reach %.32s either. Check the cable, switch port and firewall there",
			    verdict_names(f, answered, others), verdict_names(f, lost, names),
			    names);
	else if (!f->arbiter || f->arbiter_answers) /* otherwise the verdict has its address */
		verdict_add(v, "the arbiter does not answer %s. Test it there with ping",
			    verdict_names(f, lost, names));
}

static void check_unstable(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	const struct verdict_node *n = &f->nodes[node];

	if (node == f->self && f->arbiter && *f->arbiter_partly)
		return; /* reported with the address of the arbiter */
	if (n->connectivity.loss_percent >= NOTABLE_LOSS_PERCENT)
		verdict_worse(
			v, VERDICT_DEGRADED,
			"node %s loses %u %% of its pings to the arbiter%s. Check its network, "
			"and the ICMP rate limit of the arbiter",
			n->name, n->connectivity.loss_percent,
			f->arbiter ? ", and may be unable to run groups alone" : "");
	else
		verdict_worse(
			v, VERDICT_DEGRADED,
			"node %s lost the arbiter a moment ago; the connection is not stable yet",
			n->name);
}

/* The grants of a starved node are late too, so its votes keep no other lease alive. */
static bool survives_failure(const struct verdict_facts *f)
{
	uint32_t votes = 0, most = 0;

	for (const struct verdict_node *n = f->nodes; n < f->nodes + f->n_nodes; n++) {
		if (!n->member || n->lacks_lease)
			continue;
		votes += n->votes;
		most = n->votes > most ? n->votes : most;
	}
	return 2 * (votes - most) > f->votes_total;
}

static void check_delay(const struct verdict_facts *f, const struct verdict_node *n,
			struct verdict *v)
{
	char delay[DURATION_STRLEN];

	if (n->lacks_lease && !survives_failure(f))
		verdict_set_level(v, VERDICT_UNPROTECTED);
	if (n->connectivity.starved)
		verdict_worse(v, VERDICT_DEGRADED,
			      "node %s %s: its heartbeats take %s for a round trip. Check whether "
			      "its network link is saturated",
			      n->name,
			      n->lacks_lease ? "cannot get a lease and is given no groups"
					     : "lost its lease recently",
			      format_time_span(delay, n->connectivity.delay_ms * USEC_PER_MSEC));
	else if (n->delay_us && !f->nodes[f->self].connectivity.starved)
		verdict_worse(v, VERDICT_DEGRADED,
			      "heartbeats between %s and %s take %s for a round trip, too long to "
			      "renew a lease reliably. Check the network, or raise detection_time",
			      f->nodes[f->self].name, n->name,
			      format_time_span(delay, n->delay_us));
}

void verdict_check_connectivity(const struct verdict_facts *f, struct verdict *v)
{
	unsigned int n;

	check_lost(f, v);
	node_mask_for_each (n, with_reach(f, ARBITER_REACH_UNSTABLE))
		check_unstable(f, (uint8_t)n, v);
	for (n = 0; n < f->n_nodes; n++)
		if (f->nodes[n].reached && !f->nodes[n].removed)
			check_delay(f, &f->nodes[n], v);
}
