/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Confirms that an absent node runs nothing, which every takeover requires (Q1 to Q6). In this
 * file, `a` is the absent node and `b` is a member.
 */
#include "agent/core/state.h"

/* Which evidence a caller accepts. */
enum evidence { LEASE_COUNTS, MUST_BE_STOPPED };

/*
 * Returns when the grants from member `b` to node `a` have expired, according to the newest
 * heartbeat of `b`. Returns HA_TIME_NEVER if the heartbeat reports UINT32_MAX, which means that no
 * end is known.
 */
static ha_time reported_grant_expiry(const struct core *c, unsigned int b, unsigned int a)
{
	const struct peer *p = &c->peers[b];
	uint32_t expiry_us = p->header.peer[a].grant_expiry_us;

	if (is_self(c, b))
		return c->peers[a].grant_expiry;
	return expiry_us == UINT32_MAX ? HA_TIME_NEVER : ha_time_add(p->header_received, expiry_us);
}

/*
 * Sets *ret_at to the time at which the grants of all members to `a` have expired. Returns false if
 * a member has not reported its grant expiry in this view yet (Q1).
 */
static bool get_cluster_grant_expiry(const struct core *c, unsigned int a, ha_time *ret_at)
{
	ha_time at = HA_TIME_ZERO;
	unsigned int b;

	if (node_mask_has(c->bpf.delegated, a)) {
		/*
		 * Our BPF responder may be granting to `a` right now, until the revocation is
		 * confirmed (K9).
		 */
		*ret_at = ha_time_add(c->now, lease_expiry_wait_us(c, c->bpf.longest_lease_us));
		return true;
	}
	node_mask_for_each (b, local_hb(c)->installed.members) {
		if (!node_has_accepted_view(c, b))
			return false;
		at = ha_time_max(at, reported_grant_expiry(c, b, a));
	}
	*ret_at = at;
	return true;
}

/*
 * Returns whether the absent node `a` was powered off at some point after member `b` started.
 * Before its start, `b` may have granted leases to incarnations of `a` that `b` no longer
 * remembers. Where lease expiry is not accepted as a confirmation, only a later power-off proves
 * that those incarnations have ended (Q4).
 */
static bool was_off_since_member_start(const struct core *c, unsigned int a, unsigned int b)
{
	ha_time start = c->peers[b].incarnation_since;

	return c->peers[a].fenced_at.us && ha_time_reached(start, c->peers[a].fenced_at);
}

/*
 * Given that the daemon run `incarnation` of absent node `a` has ended, computes when no later run
 * of `a` can hold a lease either, and stores that time in *ret_at (Q2, Q3). Returns false if the
 * time is unknown, for example because a member has seen a later run. A member that has not seen
 * `a` since its own restart may have granted a lease before that restart, so its grants must expire
 * first (L5).
 */
static bool get_incarnation_end_time(const struct core *c, unsigned int a, uint64_t incarnation,
				     enum evidence evidence, ha_time *ret_at)
{
	const struct peer *absent = &c->peers[a];
	bool needs_off = evidence == MUST_BE_STOPPED || !incarnation;
	ha_time at = HA_TIME_ZERO;
	unsigned int b;

	/* The local BPF responder may still be granting leases to node `a` (K9). */
	if (node_mask_has(c->bpf.delegated, a))
		return false;
	node_mask_for_each (b, local_hb(c)->installed.members) {
		const struct peer *p = &c->peers[b];
		const struct peer_entry *e = &p->header.peer[a];
		/*
		 * An age of UINT32_MAX means that the member has not heard from `a` since it
		 * started, and knows the incarnation only from its state file (P6).
		 */
		uint64_t newest = is_self(c, b)		    ? absent->echo_incarnation
				  : e->age_us != UINT32_MAX ? e->incarnation
							    : 0;

		if (!node_has_accepted_view(c, b) || newest > incarnation)
			return false;
		if (!newest && needs_off && !was_off_since_member_start(c, a, b))
			return false;
		at = newest ? at : ha_time_max(at, reported_grant_expiry(c, b, a));
	}
	*ret_at = at;
	return true;
}

/*
 * Returns whether `incarnation` of node `a` has ended, and no member can have an unexpired grant to
 * a later incarnation. If such grants have yet to expire, lowers *ret_at to their expiry time.
 */
static bool has_incarnation_ended(const struct core *c, unsigned int a, uint64_t incarnation,
				  enum evidence evidence, ha_time *ret_at)
{
	ha_time at;

	if (!get_incarnation_end_time(c, a, incarnation, evidence, &at))
		return false;
	if (ha_time_reached(at, c->now))
		return true;
	*ret_at = ha_time_min(*ret_at, at);
	return false;
}

/*
 * Whether node `a` reports that it runs nothing and has no view in which it could start a group.
 * The epoch that `a` has promised must show that the report is newer than every view containing `a`
 * that this node has accepted (Q5).
 */
static bool reports_holding_nothing(const struct core *c, unsigned int a)
{
	const struct peer *p = &c->peers[a];
	const struct heartbeat_header *h = &p->header;

	return p->reachable && p->verified && !p->mismatch && h->holds_nothing && !h->lease_epoch &&
	       !h->installed.epoch && !h->accepted.members && h->promised >= p->included;
}

/*
 * Returns whether the lease of `a` has expired, or true if `a` has no storage fencing. A node that
 * was only fenced from its storage answers for its floating IPs until its lease expires (X13).
 */
static bool storage_fenced_lease_expired(const struct core *c, unsigned int a, ha_time *ret_at)
{
	ha_time at;

	if (!c->cfg.nodes[a].storage_levels)
		return true;
	if (!get_cluster_grant_expiry(c, a, &at))
		return false;
	if (ha_time_reached(at, c->now))
		return true;
	*ret_at = ha_time_min(*ret_at, at);
	return false;
}

/*
 * Returns whether storage fencing of `a` is known to be in effect in the installed view. A
 * confirmation from an earlier view counts once the lease has continued into this one, which proves
 * that this node has missed no view in which `a` could have restored its access (X23).
 */
static bool is_storage_fencing_current(const struct core *c, unsigned int a, ha_time *ret_at)
{
	uint64_t epoch = c->peers[a].storage_fenced_epoch, installed = local_hb(c)->installed.epoch;

	if (!epoch || epoch >= installed || local_hb(c)->lease_epoch == installed)
		return true;
	*ret_at = ha_time_min(*ret_at, ha_time_add(c->now, c->cfg.interval_us));
	return false;
}

void down_update_released_nodes(struct core *c)
{
	node_mask released = 0;
	unsigned int a;

	node_mask_for_each (a, votes_all_nodes(c) & ~local_hb(c)->accepted.members &
				       ~node_bit(c->self))
		released |= reports_holding_nothing(c, a) ? node_bit(a) : 0;
	if (released == local_hb(c)->released)
		return;
	local_hb(c)->released = released;
	core_set_pending(c, TODO_PLACE | TODO_AGAIN);
}

/*
 * Returns whether member `b` can confirm the report of absent node `a` that it runs nothing. The
 * report must be newer than every view containing `a` that `b` has accepted.
 */
static bool member_confirms_release(const struct core *c, unsigned int a, unsigned int b)
{
	const struct heartbeat_header *h = &c->peers[b].header;

	if (is_self(c, b))
		return node_mask_has(local_hb(c)->released, a);
	/*
	 * Member `b` may have received the report directly from `a`. If not, this node must have
	 * received the report, and the epochs must show that the report is newer than any view that
	 * `b` shared with `a`.
	 */
	return node_mask_has(h->released, a) ||
	       (node_mask_has(local_hb(c)->released, a) &&
		c->peers[a].header.promised + h->left_out_epochs >= h->accepted.epoch);
}

/*
 * Returns whether enough members confirm the report of absent node `a` that it runs nothing. The
 * other nodes must be too few to have formed a quorum and given `a` a new lease since.
 */
static bool is_release_confirmed_by_quorum(const struct core *c, unsigned int a)
{
	node_mask others = votes_all_nodes(c);
	unsigned int b;

	node_mask_for_each (b, local_hb(c)->installed.members) {
		if (node_has_accepted_view(c, b) && member_confirms_release(c, a, b))
			others &= ~node_bit(b);
	}
	return !votes_could_be_majority(c, others) &&
	       !(votes_is_decidable_half(c, others) && !qdisk_lock_is_held(c, others));
}

uint64_t down_arbiter_wait_us(const struct core *c)
{
	uint64_t peer_lease_us = c->peers[core_pair_peer(c)].header.lease_us,
		 longest = c->lease.longest_us;

	longest = longest > local_hb(c)->lease_us ? longest : local_hb(c)->lease_us;
	return lease_expiry_wait_us(c, peer_lease_us > longest ? peer_lease_us : longest);
}

/*
 * Returns whether the view has only half of the votes and this node does not hold the quorum disk
 * lock. Down confirmations are not valid then (B11).
 */
static bool view_lacks_disk_lock(const struct core *c)
{
	return c->cfg.disk_timeout_us && !votes_is_majority(c, local_hb(c)->installed.members) &&
	       !votes_is_half_with_disk_lock(c, local_hb(c)->installed.members);
}

bool down_fips_are_blocked(const struct core *c, unsigned int a)
{
	return local_hb(c)->installed.epoch &&
	       c->peers[a].responder.fips_blocked_epoch == local_hb(c)->installed.epoch &&
	       !votes_takeover_needs_fencing(c) && node_has_same_objects(c, a) &&
	       !view_lacks_disk_lock(c);
}

/*
 * Whether `a` may have a floating IP that only its daemon removes when the lease ends (K15). A node
 * reports only its worst unmet prerequisite, which may hide that its kernel has no filter at all.
 */
static bool may_have_unfiltered_address(const struct core *c, unsigned int a)
{
	const struct peer *p = &c->peers[a];
	bool lacks_bpf = c->cfg.kernel && p->responder.incarnation != p->header.incarnation;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if ((p->groups[g].unmet_prereq == PREREQ_LEASE_UNENFORCED ||
		     (p->groups[g].unmet_prereq > PREREQ_LEASE_UNENFORCED && lacks_bpf)) &&
		    arbiter_group_has_fip(c, g))
			return true;
	return false;
}

/*
 * Returns when the kernel of `a` has removed such an address, although the daemon may hang (Q1a).
 * The daemon renews the address only during its lease. The kernel looks for expired addresses at
 * most once a second, with a timer that may be late by an eighth.
 */
static ha_time address_expiry(const struct core *c, unsigned int a)
{
	uint64_t lease_us = c->peers[a].header.lease_us;
	uint64_t lifetime_us = unfiltered_address_lifetime_s(lease_us) * USEC_PER_SEC;

	return ha_time_add(ha_time_max(c->peers[a].outside_since, c->membership.quorate_since),
			   lease_us + lifetime_us + lifetime_us / 8 + USEC_PER_SEC);
}

/*
 * Returns the evidence that absent node `a` runs nothing. If there is none yet, *ret_at is the time
 * at which lease expiry will provide the evidence, or HA_TIME_NEVER.
 */
static enum down_confirmation find_confirmation(const struct core *c, unsigned int a,
						enum evidence evidence, ha_time *ret_at)
{
	const struct peer *p = &c->peers[a];
	ha_time at = HA_TIME_NEVER;

	*ret_at = HA_TIME_NEVER;
	if (!c->cfg.nodes[a].hosts)
		return DOWN_NEVER_HOSTS;
	if (view_lacks_disk_lock(c))
		return DOWN_UNCONFIRMED;
	if (p->left_incarnation &&
	    has_incarnation_ended(c, a, p->left_incarnation, evidence, ret_at))
		return DOWN_LEFT;
	if (is_release_confirmed_by_quorum(c, a))
		return DOWN_RELEASED;
	if (!p->reachable && (p->fenced_incarnation || p->fenced_at.us) &&
	    has_incarnation_ended(c, a, p->fenced_incarnation, evidence, ret_at) &&
	    is_storage_fencing_current(c, a, ret_at) && storage_fenced_lease_expired(c, a, ret_at))
		return c->cfg.nodes[a].storage_levels ? DOWN_STORAGE_FENCED : DOWN_FENCED;
	if (evidence == MUST_BE_STOPPED || !node_has_accepted_view(c, c->self) ||
	    !get_cluster_grant_expiry(c, a, &at))
		return DOWN_UNCONFIRMED;
	/*
	 * The peer may be extending its own lease through the arbiter, so wait for that lease to
	 * expire too (A5).
	 */
	if (c->cfg.arbiter)
		at = c->arbiter.quorate_since.us
			     ? ha_time_max(at, ha_time_add(c->arbiter.quorate_since,
							   down_arbiter_wait_us(c)))
			     : HA_TIME_NEVER;
	else if (may_have_unfiltered_address(c, a))
		at = ha_time_max(at, address_expiry(c, a));
	if (ha_time_reached(at, c->now))
		return c->cfg.arbiter ? DOWN_BY_ARBITER : DOWN_LEASE_EXPIRED;
	*ret_at = ha_time_min(*ret_at, at);
	return DOWN_UNCONFIRMED;
}

enum down_confirmation down_get_confirmation(const struct core *c, unsigned int a, ha_time *ret_at)
{
	return find_confirmation(
		c, a, votes_takeover_needs_fencing(c) ? MUST_BE_STOPPED : LEASE_COUNTS, ret_at);
}

/* With `for_ever`, leaves out the nodes whose confirmation will come by waiting. */
static node_mask find_nodes_not_stopped(const struct core *c, bool for_ever)
{
	node_mask mask = 0;
	unsigned int a;
	ha_time at;

	node_mask_for_each (a, votes_all_nodes(c) & ~local_hb(c)->installed.members) {
		if (find_confirmation(c, a, MUST_BE_STOPPED, &at) == DOWN_UNCONFIRMED &&
		    (!for_ever || at.us == UINT64_MAX))
			mask |= node_bit(a);
	}
	return mask;
}

node_mask down_nodes_needing_fencing(const struct core *c)
{
	return votes_takeover_needs_fencing(c) ? find_nodes_not_stopped(c, true) : 0;
}

node_mask down_nodes_to_fence_for_group(const struct core *c, uint16_t group)
{
	return c->cfg.groups[group].needs_fencing ? find_nodes_not_stopped(c, true)
						  : down_nodes_needing_fencing(c);
}

node_mask down_nodes_outlasting_lease(const struct core *c, uint16_t group)
{
	return c->cfg.groups[group].needs_fencing ? find_nodes_not_stopped(c, false) : 0;
}

bool down_all_confirmed(const struct core *c, node_mask nodes)
{
	unsigned int n;
	ha_time at;

	node_mask_for_each (n, nodes) {
		if (node_mask_has(local_hb(c)->installed.members, n) ||
		    down_get_confirmation(c, n, &at) == DOWN_UNCONFIRMED)
			return false;
	}
	return true;
}

bool down_allows_removal(const struct core *c, node_mask nodes)
{
	for (uint16_t g = 0; nodes && g < c->cfg.n_groups; g++)
		if (down_nodes_outlasting_lease(c, g) & nodes)
			return false;
	return down_all_confirmed(c, nodes);
}

bool down_all_confirmed_stopped(const struct core *c, node_mask nodes)
{
	unsigned int n;
	ha_time at;

	node_mask_for_each (n, nodes) {
		if (!down_implies_stopped(down_get_confirmation(c, n, &at)))
			return false;
	}
	return true;
}
