/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates nodes whose kernel does not block a floating IP when the lease ends (K15). Such an
 * address answers until the daemon removes it or its lifetime ends, and a takeover must wait for
 * that (Q1a).
 */
#include "tests/sim/world.h"

static bool is_unfiltered(const struct world *w, const struct node *n)
{
	return w->s->unfiltered && !n->bpf.enabled && !sim_is_witness(w, n->id);
}

/* The kernel looks for expired addresses once a second, with a timer that may be late. */
uint64_t sim_unfiltered_address_life_us(uint64_t lease_us)
{
	return unfiltered_address_lifetime_s(lease_us) * USEC_PER_SEC * 9 / 8 + USEC_PER_SEC;
}

void sim_unfiltered_report(struct world *w, struct node *n)
{
	for (uint16_t r = 0; is_unfiltered(w, n) && r < n->config.n_resources; r++)
		if (n->config.resources[r].address)
			node_post_event(w, n,
					&(struct core_event){
						.type = CORE_EVENT_PREREQ,
						.prereq = {.group = n->config.resources[r].group,
							   .prereq = PREREQ_LEASE_UNENFORCED,
							   .text = "simulated"}});
}

void sim_unfiltered_renew(const struct world *w, struct node *n)
{
	if (is_unfiltered(w, n) && node_has_valid_lease(w, n))
		n->addresses_until_local = node_local_time(n, w->now) +
					   sim_unfiltered_address_life_us(n->config.lease_us);
}

bool sim_unfiltered_answers(const struct world *w, const struct node *n)
{
	return is_unfiltered(w, n) && node_local_time(n, w->now) < n->addresses_until_local;
}
