/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The invariants that hold after every step of the core. The simulator and the tests check them. */
#include "agent/core/state.h"

#include <assert.h>

static void assert_bpf_invariants(const struct core *c)
{
	unsigned int n;

	/*
	 * The lease counter is even exactly while the lease is valid. The BPF datapath relies on
	 * this, and must have been given the current value (K1).
	 */
	assert(c->lease.valid == (c->lease.number % 2 == 0));
	assert(c->lease.reported.number == c->lease.number);
	assert(c->lease.reported.until.us <= c->lease.until.us);
	node_mask_for_each (n, votes_all_nodes(c)) {
		const struct peer *p = &c->peers[n];
		uint64_t incarnation = c->bpf.delegation.incarnation[n];

		/* The BPF responder may grant only what the daemon would grant itself (K8). */
		assert(!incarnation || (c->cfg.kernel && node_mask_has(c->bpf.delegated, n)));
		assert(!incarnation ||
		       (lease_may_grant(c, n) && incarnation == p->member_incarnation &&
			c->bpf.delegation.excluded[n] == lease_exclusion_epoch(c, n)));
		/*
		 * If the kernel may be granting leases to a peer, the peer is either listed in the
		 * current delegation table, or the revocation of its entry is in progress (K9).
		 */
		assert(!node_mask_has(c->bpf.delegated, n) || incarnation ||
		       (p->revoking_delegation &&
			p->revoking_delegation <= c->bpf.delegation.number));
		assert(!p->unresponsive || (p->reachable && p->verified));
	}
}

void core_assert_invariants(const struct core *c)
{
	assert(local_hb(c)->accepted.epoch <= local_hb(c)->promised);
	assert(local_hb(c)->installed.epoch <= local_hb(c)->accepted.epoch);
	assert(!local_hb(c)->installed.epoch ||
	       node_mask_has(local_hb(c)->installed.members, c->self));
	/* During a membership change, a view that is about to end may lack a quorum (J6). */
	assert(!local_hb(c)->installed.epoch ||
	       votes_is_majority(c, local_hb(c)->installed.members) ||
	       votes_is_decidable_half(c, local_hb(c)->installed.members) ||
	       arbiter_in_single_node_view(c) || c->desired.cluster.changes_members);
	assert(!(c->quorum.discounted & ~c->quorum.synced_peers) &&
	       !node_mask_has(c->quorum.synced_peers, c->self));
	assert(!c->lease.valid || local_hb(c)->installed.epoch);
	assert(c->lease.valid == (local_hb(c)->lease_epoch != 0));
	assert(local_hb(c)->lease_epoch <= local_hb(c)->installed.epoch);
	assert(!c->node.incarnation_stored || local_hb(c)->promised <= c->persist.epoch_reserve);
	/*
	 * Recomputing the digest of the records is expensive, so it is checked only in some steps.
	 */
	assert(c->now.us % 8 || local_hb(c)->desired_digest == records_desired_digest(c));
	assert(c->desired.cluster.version.epoch <= c->membership.highest_epoch);
	/*
	 * After a restart, this node waits for its earlier grants to expire. It must never grant a
	 * lease that is longer than that wait (P4, R5).
	 */
	assert(local_hb(c)->lease_us <= c->lease.longest_us);
	assert(!c->node.incarnation_stored || local_hb(c)->lease_us <= c->persist.lease_max_us);
	assert(local_hb(c)->timeout_us <= local_hb(c)->lease_us);
	assert_bpf_invariants(c);
	assert(!c->not_converged);
	/* The daemon may sleep under heartbeat offload only if the node runs no group (K19). */
	assert(!core_is_offload_idle(c) || node_local_groups_offline(c));
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		/* Without a lease, a group can only be stopping (L3, G1). */
		assert(!c->groups.entries[g].run || (c->lease.valid && site_group_may_run(c, g)));
		assert(c->desired.groups[g].version.epoch <= c->membership.highest_epoch);
	}
}
