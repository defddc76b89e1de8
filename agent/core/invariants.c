/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The invariants that hold after every step of the core. The daemon checks them too, but only a
 * violation of this node's own ownership makes it give up its lease. Every node evaluates the same
 * conditions, so one that is merely too strict must not stop the whole cluster.
 */
#include "agent/core/state.h"

#include <assert.h>

/* Makes a function that looks for a violated invariant return the text of `condition`. */
#define REQUIRE(condition)                 \
	do {                               \
		if (!(condition))          \
			return #condition; \
	} while (0)

static const char *find_ownership_violation(const struct core *c)
{
	/* Without a lease, a group can only be stopping or parked (L3, G1, L30). */
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (group_is_parked(&c->groups.entries[g]))
			REQUIRE(!c->lease.valid);
		else
			REQUIRE(!c->groups.entries[g].run ||
				(c->lease.valid && site_group_may_run(c, g)));
	}
	REQUIRE(!c->lease.valid || local_hb(c)->installed.epoch);
	REQUIRE(!local_hb(c)->installed.epoch ||
		node_mask_has(local_hb(c)->installed.members, c->self));
	return NULL;
}

static const char *find_bpf_violation(const struct core *c)
{
	unsigned int n;

	/*
	 * The lease counter is even exactly while the lease is valid. The BPF datapath relies on
	 * this, and must have been given the current value (K1).
	 */
	REQUIRE(c->lease.valid == (c->lease.number % 2 == 0));
	REQUIRE(c->lease.reported.number == c->lease.number);
	REQUIRE(c->lease.reported.until.us <= c->lease.until.us);
	node_mask_for_each (n, votes_all_nodes(c)) {
		const struct peer *p = &c->peers[n];
		uint64_t incarnation = c->bpf.delegation.incarnation[n];

		/* The BPF responder may grant only what the daemon would grant itself (K8). */
		REQUIRE(!incarnation || (c->cfg.kernel && node_mask_has(c->bpf.delegated, n)));
		REQUIRE(!incarnation ||
			(lease_may_grant(c, n) && incarnation == p->member_incarnation &&
			 c->bpf.delegation.excluded[n] == lease_exclusion_epoch(c, n)));
		/*
		 * If the kernel may be granting leases to a peer, the peer is either listed in the
		 * current delegation table, or the revocation of its entry is in progress (K9).
		 */
		REQUIRE(!node_mask_has(c->bpf.delegated, n) || incarnation ||
			(p->revoking_delegation &&
			 p->revoking_delegation <= c->bpf.delegation.number));
		REQUIRE(!p->unresponsive || (p->reachable && p->verified));
	}
	return NULL;
}

static const char *find_violation(const struct core *c)
{
	REQUIRE(local_hb(c)->accepted.epoch <= local_hb(c)->promised);
	REQUIRE(local_hb(c)->installed.epoch <= local_hb(c)->accepted.epoch);
	/* While nodes or voters change, a view that is about to end may lack a quorum (J6, V11). */
	REQUIRE(!local_hb(c)->installed.epoch ||
		votes_is_majority(c, local_hb(c)->installed.members) ||
		votes_is_decidable_half(c, local_hb(c)->installed.members) ||
		arbiter_in_single_node_view(c) || c->desired.cluster.changes_members ||
		cluster_has_reduced_voters(&c->desired.cluster) ||
		c->desired.cluster.version.epoch > local_hb(c)->installed.epoch);
	REQUIRE(!(c->quorum.discounted & ~c->quorum.synced_peers) &&
		!node_mask_has(c->quorum.synced_peers, c->self));
	REQUIRE(c->lease.valid == (local_hb(c)->lease_epoch != 0));
	REQUIRE(local_hb(c)->lease_epoch <= local_hb(c)->installed.epoch);
	REQUIRE(!c->node.incarnation_stored || local_hb(c)->promised <= c->persist.epoch_reserve);
	REQUIRE(c->desired.cluster.version.epoch <= c->membership.highest_epoch);
	/*
	 * After a restart, this node waits for its earlier grants to expire. It must never grant a
	 * lease that is longer than that wait (P4, R5).
	 */
	REQUIRE(local_hb(c)->lease_us <= c->lease.longest_us);
	REQUIRE(!c->node.incarnation_stored || local_hb(c)->lease_us <= c->persist.lease_max_us);
	REQUIRE(local_hb(c)->timeout_us <= local_hb(c)->lease_us);
	REQUIRE(!c->not_converged);
	/* The daemon may sleep under heartbeat offload only if the node runs no group (K19). */
	REQUIRE(!core_is_offload_idle(c) || node_local_groups_offline(c));
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		REQUIRE(c->desired.groups[g].version.epoch <= c->membership.highest_epoch);
	return find_bpf_violation(c);
}

static void report_violation(struct core *c, const char *condition, bool ownership)
{
	if (condition && (!c->invariant_violated || ownership))
		core_set_event_text(core_log(c, EVENT_INVARIANT_VIOLATED, c->self, ownership),
				    condition);
	c->invariant_violated |= condition != NULL;
}

void invariants_enforce_ownership(struct core *c)
{
	const char *condition = find_ownership_violation(c);

	if (!condition)
		return;
	report_violation(c, condition, true);
	lease_terminate(c);
}

void invariants_check(struct core *c)
{
	report_violation(c, find_violation(c), false);
}

void core_assert_invariants(const struct core *c)
{
	const char *condition = find_ownership_violation(c) ?: find_violation(c);

	if (condition)
		__assert_fail(condition, __FILE__, __LINE__, __func__);
	assert(!c->invariant_violated);
	/* Recomputing the digest of the records is expensive, so only some steps check it. */
	assert(c->now.us % 8 || local_hb(c)->desired_digest == records_desired_digest(c));
}
