/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is true of a core after every step. The simulator and the tests ask. */
#include "core/internal.h"

#include <assert.h>

static void check_kernel(const struct core *c)
{
	unsigned int n;

	/* the kernel tells by the number whether a lease is valid, and has heard all of it (K1) */
	assert(c->lease.valid == (c->lease.number % 2 == 0));
	assert(c->lease.reported.number == c->lease.number);
	assert(c->lease.reported.until.us <= c->lease.until.us);
	node_mask_for_each (n, core_all(c)) {
		const struct peer *p = &c->peers[n];
		uint64_t incarnation = c->bpf.delegation.incarnation[n];

		/* the kernel grants in our name only what we would grant ourselves (K8) */
		assert(!incarnation || (c->cfg.kernel && node_mask_has(c->bpf.delegated, n)));
		assert(!incarnation ||
		       (lease_may_grant(c, n) && incarnation == p->member_incarnation &&
			c->bpf.delegation.excluded[n] == lease_excluded(c, n)));
		/* rule K9: a delegated node is in the table, or is being taken back */
		assert(!node_mask_has(c->bpf.delegated, n) || incarnation ||
		       (p->taking_back && p->taking_back <= c->bpf.delegation.number));
		assert(!p->stalled || (p->heard && p->verified));
	}
}

void core_check(const struct core *c)
{
	assert(own(c)->accepted.epoch <= own(c)->promised);
	assert(own(c)->installed.epoch <= own(c)->accepted.epoch);
	assert(!own(c)->installed.epoch || node_mask_has(own(c)->installed.members, c->self));
	assert(!own(c)->installed.epoch || core_majority(c, own(c)->installed.members) ||
	       core_half(c, own(c)->installed.members) || alone_in_view(c) ||
	       c->desired.cluster.regroups); /* about to end (rule J6) */
	assert(!(c->quorum.discounted & ~c->quorum.synced_peers) &&
	       !node_mask_has(c->quorum.synced_peers, c->self));
	assert(!c->lease.valid || own(c)->installed.epoch);
	assert(c->lease.valid == (own(c)->lease_epoch != 0));
	assert(own(c)->lease_epoch <= own(c)->installed.epoch);
	assert(!c->node.incarnation_stored || own(c)->promised <= c->persist.epoch_reserve);
	assert(c->now.us % 8 || own(c)->intent_digest == intent_digest(c)); /* it takes long */
	assert(c->desired.cluster.version.epoch <= c->membership.highest_epoch);
	/* no longer lease is granted than the one that a restart would wait for (P4, R5) */
	assert(own(c)->lease_us <= c->lease.longest_us);
	assert(!c->node.incarnation_stored || own(c)->lease_us <= c->persist.lease_max_us);
	assert(own(c)->timeout_us <= own(c)->lease_us);
	check_kernel(c);
	assert(!c->not_converged);
	assert(!core_sleeps(c) || mode_holds_nothing(c)); /* rule K19 */
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		/* rules L3, G1: nothing runs without a lease, but for what is being stopped */
		assert(!c->groups.entries[g].run || (c->lease.valid && site_may_run(c, g)));
		assert(c->desired.groups[g].version.epoch <= c->membership.highest_epoch);
	}
}
