/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Leases: the grants that this node gives to its peers, and its own lease, which requires grants
 * from a quorum (L1 to L8, V6, K7, J12).
 */
#include "agent/core/state.h"

#include <string.h>

/* This many losses of the lease within the window are reported, unless they were long (L22). */
#define UNSTABLE_LOSSES	   3
#define UNSTABLE_WINDOW_US (600 * USEC_PER_SEC)
#define SHORT_LOSS_MAX_US  (10 * USEC_PER_SEC)

/*
 * Discards the installed view and the accepted one. The promise to accept no older epoch remains in
 * force (V6).
 */
static void discard_view(struct core *c)
{
	/* A node that has stopped cleanly has not lost contact with anyone. */
	if (local_hb(c)->installed.epoch && local_hb(c)->mode != NODE_MODE_STOPPED)
		core_log(c, EVENT_VIEW_LOST, NODE_NONE, local_hb(c)->installed.members);
	local_hb(c)->installed = (struct view){.coordinator = NODE_NONE};
	local_hb(c)->accepted.members = 0;
	c->desired.recommitted = false;
	core_set_pending(c, TODO_PLACE);
}

/*
 * Whether `node` has no lease, or its lease is at least as new as the last view that excluded
 * `node` (L8).
 */
static bool lease_postdates_exclusion(const struct core *c, unsigned int node)
{
	uint64_t epoch = c->peers[node].header.lease_epoch;

	return epoch == 0 || epoch >= lease_exclusion_epoch(c, node);
}

bool lease_may_grant(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return c->node.incarnation_stored && !is_self(c, node) && p->reachable && p->verified &&
	       member_change_grants_count(c, node) &&
	       node_mask_has(local_hb(c)->accepted.members, node) &&
	       p->header.incarnation == p->member_incarnation &&
	       p->header.incarnation == p->echo_incarnation;
}

/*
 * Returns whether this node's next heartbeat grants `node` a lease. The grant runs from the
 * timestamp of the peer's newest heartbeat, so that heartbeat must have been verified (L1).
 */
bool lease_is_granted_to(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return lease_may_grant(c, node) && p->header.sequence == p->echo_sequence &&
	       lease_postdates_exclusion(c, node);
}

/*
 * Returns the end of the grant from `node`, if that node has accepted the view that is installed
 * here (L8). Otherwise returns HA_TIME_ZERO.
 */
static ha_time in_view_grant_until(const struct core *c, unsigned int node)
{
	const struct heartbeat_header *h = &c->peers[node].header;
	const struct peer_entry *our_entry = &h->peer[c->self];

	if (!node_has_accepted_view(c, node) || !our_entry->grant ||
	    our_entry->incarnation != local_hb(c)->incarnation ||
	    !ha_time_before(c->lease.grants_after, our_entry->stamp) ||
	    !ha_time_reached(our_entry->stamp, c->now))
		return HA_TIME_ZERO;
	return ha_time_add(our_entry->stamp, h->lease_us);
}

/*
 * Returns the time until which this node and the peers with unexpired grants satisfy the predicate
 * `enough`, or HA_TIME_ZERO if they never do. `until_by` holds the expiry of each peer's grant.
 * This node's own entry is ignored.
 */
static ha_time sufficient_grants_until(const struct core *c, const ha_time until_by[NODES_MAX],
				       bool (*enough)(const struct core *c, node_mask granting),
				       node_mask *ret_granting)
{
	node_mask granting = node_bit(c->self), remaining = votes_all_nodes(c) & ~granting;
	ha_time until = HA_TIME_NEVER;

	while (!enough(c, granting)) {
		unsigned int n, best = NODES_MAX;

		node_mask_for_each (n, remaining) {
			if (best == NODES_MAX || until_by[n].us > until_by[best].us)
				best = n;
		}
		if (best == NODES_MAX || ha_time_reached(until_by[best], c->now))
			return HA_TIME_ZERO;
		until = ha_time_min(until, until_by[best]);
		granting |= node_bit(best);
		remaining &= ~node_bit(best);
	}
	*ret_granting = granting;
	return until;
}

static ha_time majority_grants_until(const struct core *c, const ha_time until_by[NODES_MAX],
				     node_mask *ret_granting)
{
	return sufficient_grants_until(c, until_by, votes_is_majority, ret_granting);
}

/*
 * Returns the end of a lease that depends on the quorum disk lock. Only grants from this node's
 * half of the split count, and the lease ends no later than the lock (B10).
 */
static ha_time disk_lock_lease_until(const struct core *c, const ha_time until_by[NODES_MAX],
				     node_mask *ret_granting)
{
	ha_time half_by[NODES_MAX];

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		half_by[n] = node_mask_has(c->qdisk.against, n) ? HA_TIME_ZERO : until_by[n];
	return ha_time_min(
		sufficient_grants_until(c, half_by, votes_is_half_with_disk_lock, ret_granting),
		c->qdisk.lock_until);
}

/*
 * Returns the end of a lease that is based on half of the votes and a tie-breaker (L9, A3, B10).
 * The lease is capped at `stall_timeout`, so that it expires by the time at which the peers would
 * give up on this daemon if it stalled.
 */
static ha_time even_split_lease_until(const struct core *c, const ha_time until_by[NODES_MAX],
				      node_mask *ret_granting)
{
	uint64_t self_grant_us = local_hb(c)->lease_us;
	ha_time until;

	if (!votes_fencing_decides_split(c) && !c->cfg.disk_timeout_us) {
		*ret_granting = node_bit(c->self);
		return arbiter_lease_until(c);
	}
	if (self_grant_us < c->cfg.stall_timeout_us)
		self_grant_us = c->cfg.stall_timeout_us;
	until = c->cfg.disk_timeout_us
			? disk_lock_lease_until(c, until_by, ret_granting)
			: sufficient_grants_until(c, until_by, split_half_sustains_lease,
						  ret_granting);
	return ha_time_min(until, ha_time_add(c->now, self_grant_us));
}

/*
 * Returns whether to try extending the lease through the tie-breaker. With a quorum disk, the
 * tie-breaker is used only when the cluster is split and the majority's grants are running out. At
 * any other time, the lease would needlessly depend on the disk lock (B10b).
 */
static bool needs_even_split_lease(const struct core *c)
{
	if (!c->cfg.disk_timeout_us)
		return true;
	return (c->qdisk.half || !votes_is_majority(c, local_hb(c)->installed.members)) &&
	       ha_time_since(c->lease.quorum_until, c->now) < local_hb(c)->lease_us / 2;
}

static node_mask peers_still_granting(const struct core *c)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		mask |= ha_time_before(c->now, c->peers[n].lease_until) ? node_bit(n) : 0;
	return mask;
}

/*
 * Ends this node's lease and discards its view. The node may then serve nothing, and only a new
 * view can give it a lease again (L3, L7, V6).
 */
void lease_terminate(struct core *c)
{
	final_action_on_quorum_loss(c);
	c->lease.number += c->lease.valid;
	c->lease.valid = c->lease.by_even_split = false;
	c->lease.until = c->lease.quorum_until = HA_TIME_ZERO;
	memset(&c->lease.former, 0, sizeof c->lease.former);
	local_hb(c)->lease_epoch = 0;
	c->lease.grants_after = c->now;
	/* Groups that failed here before the node lost its lease may be tried here again (G6). */
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		c->groups.entries[g].failed_attempt = 0;
		c->groups.entries[g].halted = false;
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].lease_until = HA_TIME_ZERO;
	discard_view(c);
	core_set_pending(c, TODO_GROUPS | TODO_AGAIN);
}

/*
 * Ends the lease because a newer view excludes this node (L6). The disk lock is invalidated too. A
 * machine that was paused may still believe that it holds the lock, although the newer view has
 * either taken the lock or does not need it.
 */
void lease_end_on_exclusion(struct core *c, uint8_t node, uint64_t epoch)
{
	core_log(c, EVENT_LEASE_REFUSED, node, epoch);
	if (c->qdisk.lock_until.us)
		core_log(c, EVENT_DISK_LOCK_LOST, c->self, 1);
	/* Treat the disk lock as lost until an I/O cycle shows that it is still ours. */
	c->qdisk.lock_until = HA_TIME_ZERO;
	parking_on_lease_end(c);
	lease_terminate(c);
}

void lease_end_if_expired(struct core *c)
{
	if (!c->lease.valid || ha_time_before(c->now, c->lease.until))
		return;
	core_log(c, EVENT_LEASE_EXPIRED, NODE_NONE, ha_time_since(c->now, c->lease.until),
		 peers_still_granting(c));
	parking_on_lease_end(c);
	lease_terminate(c);
}

/* Whether the coordinator may be waiting for this node to raise its lease or lose it (L32). */
static bool lease_delays_recommit(const struct core *c)
{
	uint64_t epoch = local_hb(c)->installed.epoch;

	for (uint16_t g = 0; local_hb(c)->lease_epoch < epoch && g < c->cfg.n_groups; g++)
		if (local_hb(c)->may_continue && c->desired.groups[g].owner == c->self &&
		    c->desired.groups[g].version.epoch < epoch)
			return true;
	return false;
}

void lease_record_grant(struct core *c, uint8_t node, ha_time stamp, uint64_t lease_us)
{
	struct peer *p = &c->peers[node];

	if (!node_mask_has(local_hb(c)->accepted.members, node) && lease_delays_recommit(c))
		return;
	/*
	 * Ignore a grant whose timestamp is older than the current lease (L2, L7), or lies in the
	 * future and so cannot have come from this node.
	 */
	if (ha_time_reached(stamp, c->now) && ha_time_before(c->lease.grants_after, stamp))
		p->lease_until = ha_time_max(p->lease_until, ha_time_add(stamp, lease_us));
}

void lease_apply_heartbeat_grant(struct core *c, uint8_t node,
				 const struct heartbeat_header *header)
{
	const struct peer_entry *our_entry = &header->peer[c->self];

	if (our_entry->grant && node_mask_has(header->accepted.members, c->self))
		lease_record_grant(c, node, our_entry->stamp, header->lease_us);
}

/*
 * Returns whether the record version `theirs` is newer than `ours`. If `theirs` is from an epoch
 * that this node never promised, a view was installed without this node, so this node's lease ends
 * (L6).
 */
bool lease_check_newer_record(struct core *c, uint8_t node, const struct record_version *theirs,
			      const struct record_version *ours)
{
	if (record_version_compare(theirs, ours) <= 0)
		return false;
	/*
	 * With an arbiter the lease continues: the record may come from the peer's single-node
	 * view, which does not overrule this node (A4).
	 */
	if (local_hb(c)->installed.epoch && theirs->epoch > local_hb(c)->promised &&
	    !c->cfg.arbiter)
		lease_end_on_exclusion(c, node, theirs->epoch);
	records_observe_epoch(c, theirs->epoch);
	return true;
}

/*
 * Ends this node's lease if the peer has installed a newer view that excludes this node (L6). A
 * view that is only accepted is ignored, because it may be a proposal from a long-isolated node
 * that will never be installed.
 */
void lease_check_for_exclusion(struct core *c, uint8_t node, const struct heartbeat_header *header)
{
	/* A witness could otherwise end a lease that does not depend on its grants (WT10). */
	if (c->cfg.arbiter || is_keyless(c, node) || !local_hb(c)->installed.epoch ||
	    node_mask_has(header->installed.members, c->self) ||
	    header->installed.epoch <= local_hb(c)->installed.epoch)
		return;
	lease_end_on_exclusion(c, node, header->installed.epoch);
}

/*
 * Reports repeated short losses of the lease. The load of each recovery can cause the next loss, so
 * the event names the timer that would end them (L22).
 */
static void count_short_loss(struct core *c)
{
	struct core_lease_state *l = &c->lease;
	uint64_t loss_us = ha_time_since(c->now, l->grants_after);

	if (l->number <= 1 || loss_us > SHORT_LOSS_MAX_US)
		return;
	if (!l->short_losses || ha_time_since(c->now, l->losses_since) >= UNSTABLE_WINDOW_US) {
		l->losses_since = c->now;
		l->short_losses = 0;
		l->longest_loss_us = 0;
	}
	if (loss_us > l->longest_loss_us)
		l->longest_loss_us = loss_us;
	if (++l->short_losses != UNSTABLE_LOSSES)
		return;
	uint64_t needed_s = (c->cfg.lease_us + l->longest_loss_us) / USEC_PER_SEC + 1;

	core_log(c, EVENT_LEASE_UNSTABLE, c->self, l->short_losses, l->longest_loss_us,
		 needed_s * USEC_PER_SEC);
}

/*
 * Acquires a lease, or carries a valid lease over to the epoch of the installed view. Only grants
 * from nodes that have accepted that view count (L8).
 */
static void try_acquire_lease(struct core *c)
{
	ha_time until_by[NODES_MAX] = {{0}}, until;
	node_mask granting = 0;

	if (!node_has_accepted_view(c, c->self) ||
	    local_hb(c)->installed.epoch != local_hb(c)->promised ||
	    local_hb(c)->lease_epoch == local_hb(c)->installed.epoch ||
	    (!c->lease.valid && !parking_allows_new_lease(c)))
		return;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		until_by[n] = is_self(c, n) ? HA_TIME_ZERO : in_view_grant_until(c, n);
	until = majority_grants_until(c, until_by, &granting);
	c->lease.quorum_until = ha_time_max(c->lease.quorum_until, until);
	if (!until.us)
		until = even_split_lease_until(c, until_by, &granting);
	if (!until.us)
		return;
	local_hb(c)->lease_epoch = local_hb(c)->installed.epoch;
	c->lease.until = ha_time_max(c->lease.until, until);
	if (c->lease.valid)
		return;
	count_short_loss(c);
	c->lease.valid = true;
	c->lease.number++;
	/*
	 * Ignore all earlier grants. The peers gave these grants while this node reported no lease,
	 * so the grants must not extend the new lease (L7).
	 */
	c->lease.grants_after = c->now;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].lease_until = HA_TIME_ZERO;
	core_set_pending(c, TODO_GROUPS | TODO_AGAIN);
	core_log(c, EVENT_LEASE_VALID, NODE_NONE,
		 until.us == UINT64_MAX ? 0 : ha_time_since(until, c->now), granting);
	parking_on_lease_start(c);
}

static void extend_lease_in_even_split(struct core *c, const ha_time until_by[NODES_MAX])
{
	node_mask granting = 0;
	ha_time until = even_split_lease_until(c, until_by, &granting);

	/*
	 * Extend the lease rarely and by large amounts, because each extension updates the BPF
	 * datapath.
	 */
	if (ha_time_since(until, c->now) / 2 > ha_time_since(c->lease.until, c->now))
		c->lease.until = until;
	/*
	 * If the lease is about to end, extend it as far as the arbiter's last reply allows (A20).
	 */
	if (c->cfg.arbiter && ha_time_since(c->lease.until, c->now) < 2 * c->cfg.interval_us)
		c->lease.until = ha_time_max(c->lease.until, until);
}

/* Records and logs whether only half of the votes support the lease. */
static void update_even_split_flag(struct core *c)
{
	bool by_even_split = ha_time_reached(c->lease.quorum_until, c->now);

	if (by_even_split == c->lease.by_even_split || ha_time_reached(c->lease.until, c->now))
		return;
	core_log(c, EVENT_QUORUM_BY_TIE_BREAKER, NODE_NONE,
		 by_even_split && c->cfg.arbiter ? 2 : by_even_split);
	c->lease.by_even_split = by_even_split;
	core_set_pending(c, TODO_GROUPS);
}

/* ---- membership changes with a keyless witness (J12) ---- */

/* Whether the change to this node's configuration is still in progress, with all voters (J4). */
static bool is_change_in_progress(const struct core *c)
{
	const struct cluster_desired *record = &c->desired.cluster;

	return record->changes_members && record->config_hash == c->cfg.config_hash &&
	       !cluster_has_reduced_voters(record);
}

void lease_keep_former_votes(struct core *c, const struct core_config *former)
{
	node_mask members = local_hb(c)->installed.members;

	c->lease.former.count = c->lease.valid && is_change_in_progress(c) &&
				votes_is_majority(c, members) &&
				!votes_is_majority(c, members & ~c->membership.keyless);
	for (uint8_t n = 0; n < NODES_MAX; n++)
		c->lease.former.votes[n] = n < former->n_nodes ? former->nodes[n].votes : 0;
}

static bool is_former_majority(const struct core *c, node_mask mask)
{
	uint64_t votes = 0, total = 0;

	for (uint8_t n = 0; n < NODES_MAX; n++) {
		total += c->lease.former.votes[n];
		votes += node_mask_has(mask, n) ? c->lease.former.votes[n] : 0;
	}
	return votes * 2 > total;
}

/*
 * Returns the end of the lease by the former votes, or HA_TIME_ZERO. They cease to count for good
 * when the change is over, because their majorities need not intersect those of the next change.
 */
static ha_time former_majority_grants_until(struct core *c, const ha_time until_by[NODES_MAX])
{
	node_mask granting = 0;
	ha_time until;

	if (!is_change_in_progress(c))
		c->lease.former.count = false;
	if (!c->lease.former.count)
		return HA_TIME_ZERO;
	until = sufficient_grants_until(c, until_by, is_former_majority, &granting);
	c->lease.former.until = ha_time_max(c->lease.former.until, until);
	return until;
}

/*
 * Returns the end of a witness's lease during a membership change, or HA_TIME_ZERO. A restarting
 * node grants it nothing, and without a lease it would cease to grant. It runs nothing, so a single
 * grant is enough.
 */
static ha_time witness_grants_until(const struct core *c, const ha_time until_by[NODES_MAX])
{
	ha_time until = HA_TIME_ZERO;

	if (!is_keyless(c, c->self) || !c->desired.cluster.changes_members)
		return until;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		until = ha_time_max(until, until_by[n]);
	return until;
}

void core_get_kernel_votes(const struct core *c, uint32_t ret[NODES_MAX])
{
	for (uint8_t n = 0; n < NODES_MAX; n++)
		ret[n] = c->lease.former.count ? c->lease.former.votes[n]
			 : n < c->cfg.n_nodes  ? c->cfg.nodes[n].votes
					       : 0;
}

/* ---- extending and publishing the lease ---- */

/*
 * Extends a valid lease according to the grants received, regardless of the view in which they were
 * given (L3). In a two-node cluster with an arbiter, this also shortens an extra-long lease when
 * the peer returns (K16a).
 */
static void extend_lease(struct core *c)
{
	ha_time until_by[NODES_MAX] = {{0}}, until;
	node_mask granting = 0;

	if (!c->lease.valid)
		return;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		until_by[n] = c->peers[n].lease_until;
	until = majority_grants_until(c, until_by, &granting);
	until = ha_time_max(until, former_majority_grants_until(c, until_by));
	until = ha_time_max(until, witness_grants_until(c, until_by));
	/* A majority has taken over from the quorum disk lock, which can now be released (B10b). */
	if (c->cfg.disk_timeout_us && ha_time_before(c->lease.quorum_until, c->lease.until) &&
	    ha_time_reached(c->lease.until, until))
		core_set_pending(c, TODO_AGAIN);
	c->lease.until = ha_time_max(c->lease.until, until);
	c->lease.quorum_until = ha_time_max(c->lease.quorum_until, until);
	if (needs_even_split_lease(c))
		extend_lease_in_even_split(c, until_by);
	c->lease.until = ha_time_min(c->lease.until, arbiter_lease_limit(c));
	update_even_split_flag(c);
}

/* Returns until when the grants that this node has are a majority of the present voters. */
static ha_time supported_until(const struct core *c)
{
	ha_time until_by[NODES_MAX] = {{0}};
	node_mask granting = 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		until_by[n] = c->peers[n].lease_until;
	return majority_grants_until(c, until_by, &granting);
}

/*
 * The lease of a sole voter never expires, so it must be cut when other votes count again. One more
 * lease duration leaves time for their grants to arrive (V14).
 */
static void limit_lease_to_voters(struct core *c)
{
	if (!c->lease.valid || !cluster_has_reduced_voters(&c->desired.cluster))
		return;
	ha_time limit = ha_time_max(supported_until(c), ha_time_add(c->now, local_hb(c)->lease_us));

	c->lease.until = ha_time_min(c->lease.until, limit);
	c->lease.quorum_until = ha_time_min(c->lease.quorum_until, limit);
}

bool lease_delays_voter_change(const struct core *c)
{
	return c->desired.cluster.voters != c->desired.cluster.next_voters && c->lease.valid &&
	       ha_time_before(supported_until(c), c->lease.until);
}

bool lease_delays_member_change(const struct core *c)
{
	const struct cluster_desired *record = &c->desired.cluster;

	return record->changes_members && record->config_hash != c->cfg.config_hash &&
	       ha_time_before(c->now, c->lease.former.until) &&
	       ha_time_before(supported_until(c), c->lease.former.until);
}

bool core_lease_needs_witness(const struct core *c)
{
	node_mask data_nodes = local_hb(c)->installed.members & ~c->membership.keyless;

	return c->lease.valid && !node_local_holds_nothing(c) && c->membership.keyless &&
	       !c->lease.former.count && !votes_is_majority(c, data_nodes);
}

/*
 * Applies the grants that the BPF datapath received while this daemon did not run. This must
 * precede the expiry check. The datapath accepts grants only while the lease is valid, so the lease
 * had no gap (K7).
 */
void lease_apply_bpf_grants(struct core *c, const struct core_event *event, uint64_t elapsed_us)
{
	bool over = ha_time_reached(c->lease.until, c->now);
	uint64_t over_us = ha_time_since(c->now, c->lease.until);

	if (!c->lease.valid || event->kernel.lease != c->lease.number)
		return;
	if (event->kernel.refused_epoch) { /* A newer view has excluded this node (K5). */
		lease_end_on_exclusion(c, event->kernel.refused_by, event->kernel.refused_epoch);
		return;
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		if (!is_self(c, n))
			p->lease_until = ha_time_max(p->lease_until, event->kernel.until[n]);
	}
	extend_lease(c);
	if (!over || core_is_offload_idle(c) || ha_time_reached(c->lease.until, c->now))
		return;
	core_log(c, EVENT_LEASE_KEPT, NODE_NONE, elapsed_us, over_us, peers_still_granting(c));
}

/*
 * Returns the end of the lease that the BPF datapath is to enforce. The datapath enforces the lease
 * even if no daemon runs, so the time is capped at the end of the site lease (docs/design/sites.md,
 * Z3). Once the site lease has ended, the cap no longer applies, and the daemon stops the affected
 * groups.
 */
static ha_time lease_end_for_datapath(const struct core *c)
{
	ha_time site = c->cfg.site_lease_us ? site_lease_end(c) : HA_TIME_ZERO;

	return ha_time_before(c->now, site) ? ha_time_min(site, c->lease.until) : c->lease.until;
}

/* Passes each change of the lease to the drivers and the BPF datapath (K2). */
static void publish_lease_change(struct core *c)
{
	uint64_t installed = local_hb(c)->installed.epoch;
	/* The kernel counts the configured votes, and their majority may lack a voter (V14). */
	bool daemon_only =
		cluster_has_reduced_voters(&c->desired.cluster) && !votes_majority_needs_all(c);

	if (c->lease.reported.until.us == lease_end_for_datapath(c).us &&
	    c->lease.reported.number == c->lease.number &&
	    c->lease.reported.epoch == local_hb(c)->lease_epoch &&
	    c->lease.reported.installed == installed &&
	    c->lease.reported.daemon_only == daemon_only &&
	    c->lease.reported.by_former_votes == c->lease.former.count)
		return;
	c->lease.reported.until = lease_end_for_datapath(c);
	c->lease.reported.number = c->lease.number;
	c->lease.reported.epoch = local_hb(c)->lease_epoch;
	c->lease.reported.installed = installed;
	c->lease.reported.daemon_only = daemon_only;
	c->lease.reported.by_former_votes = c->lease.former.count;
	struct core_action *a = core_emit_action(c, CORE_ACTION_LEASE);
	a->lease.until = c->lease.reported.until;
	a->lease.number = c->lease.number;
	a->lease.epoch = local_hb(c)->lease_epoch;
	a->lease.installed = installed;
	a->lease.daemon_only = daemon_only;
}

void lease_acquire_or_extend(struct core *c)
{
	try_acquire_lease(c);
	extend_lease(c);
	limit_lease_to_voters(c);
	publish_lease_change(c);
}
