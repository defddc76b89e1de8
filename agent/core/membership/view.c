/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The membership protocol (V1 to V7). It never waits for a particular message; each step evaluates
 * the newest heartbeats.
 *
 * Each node advertises its clique in `proposed`. When all nodes of a clique advertise the same set,
 * one of them proposes it as a view, and the others accept it. When all have accepted, the view is
 * installed. A node whose lease ends discards its view and starts over.
 */
#include "agent/core/state.h"

#include <string.h>

/* A node that needs a new view this soon after it has regained one is on a flapping network. */
#define FLAPPING_US (10 * USEC_PER_SEC)

/*
 * Returns the end of the grace period in which the groups, resources or monitors of member `n` may
 * differ from ours. The period gives both nodes time to apply a new configuration (C3).
 */
static ha_time config_grace_period_end(const struct core *c, unsigned int n)
{
	return ha_time_add(c->peers[n].objects_differ_since, c->cfg.request_timeout_us);
}

static bool is_in_config_grace_period(const struct core *c, unsigned int n)
{
	return node_mask_has(local_hb(c)->installed.members, n) &&
	       !ha_time_reached(config_grace_period_end(c, n), c->now);
}

/*
 * Returns whether the joining node `n` has the same groups, resources and monitors configured as
 * this node. In addition, either a quorum must share this configuration, or no reachable member may
 * have a different configuration (C3).
 */
static bool joiner_has_matching_objects(const struct core *c, unsigned int n)
{
	node_mask same = node_bit(c->self), others = 0;
	unsigned int m;

	node_mask_for_each (m, votes_all_nodes(c) & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[m];

		if (p->reachable && !p->mismatch && !p->objects_differ)
			same |= node_bit(m);
		else if (p->reachable)
			others |= node_bit(m);
	}
	return node_mask_has(same, n) &&
	       (votes_is_quorate(c, same) || !(others & local_hb(c)->installed.members));
}

static bool is_view_candidate(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];

	return p->reachable && !p->mismatch && p->header.mode != NODE_MODE_STOPPED &&
	       !is_left_out(c, n) &&
	       (node_mask_has(local_hb(c)->installed.members, n) ||
		(joiner_has_matching_objects(c, n) &&
		 !node_mask_has(member_change_nodes_being_removed(c), n)));
}

/*
 * Removes from `candidates` the nodes whose groups, resources or monitors still differ from ours
 * after config_grace_period_end(). Returns `candidates` unchanged if the remaining nodes would have
 * no quorum.
 */
static node_mask drop_mismatched_candidates(const struct core *c, node_mask candidates)
{
	node_mask others = 0;
	unsigned int n;

	node_mask_for_each (n, candidates & ~node_bit(c->self)) {
		if (c->peers[n].objects_differ && !is_in_config_grace_period(c, n))
			others |= node_bit(n);
	}
	return votes_is_quorate(c, candidates & ~others) ? candidates & ~others : candidates;
}

/* Returns the nodes that `n` can reach and that can reach `n`. */
static node_mask mutually_reachable_nodes(const node_mask reaches[NODES_MAX], unsigned int n)
{
	node_mask mask = 0;
	unsigned int m;

	node_mask_for_each (m, reaches[n])
		mask |= node_mask_has(reaches[m], n) ? node_bit(m) : 0;
	return mask;
}

static void build_clique_input(const struct core *c, const struct clique_cache_key *q,
			       const node_mask reaches[NODES_MAX], struct clique_input *ret)
{
	unsigned int n;

	*ret = (struct clique_input){.preferred = q->members};
	/* A witness has no group records, but the same numbers in its label (WT5). */
	memcpy(ret->groups, c->witness.label.groups, sizeof ret->groups);
	node_mask_for_each (n, q->candidates)
		ret->edges[n] = mutually_reachable_nodes(reaches, n);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_desired *record = &c->desired.groups[g];

		if (record->target_state == TARGET_ONLINE && record->owner < c->cfg.n_nodes)
			ret->groups[record->owner]++;
	}
}

/*
 * Returns the best clique that contains this node. While the current view is quorate and its
 * members reach each other, the result includes all members. A non-member thus cannot break up the
 * view, however many nodes it reaches (V1).
 */
static node_mask choose_best_clique(const struct core *c, const struct clique_input *in,
				    const struct clique_cache_key *q)
{
	node_mask self = node_bit(c->self), current = q->members;

	if (!(current & ~q->candidates) && votes_is_quorate(c, current) &&
	    clique_is_fully_connected(in, current | self))
		return clique_find_best(c, in, current | self, q->candidates);
	return clique_find_best(c, in, self, q->candidates);
}

/*
 * Returns the best clique, taking quarantines into account. Two nodes count as disconnected if one
 * has quarantined the other, unless both are members of the view. If the result has no quorum,
 * quarantines are ignored, because admitting a flapping node is better than losing quorum (D5).
 */
static node_mask search_clique_with_quarantine(const struct core *c,
					       const struct clique_cache_key *q)
{
	node_mask reaches[NODES_MAX] = {0}, quarantined = 0, best;
	struct clique_input in;
	unsigned int n;

	node_mask_for_each (n, q->candidates) {
		node_mask out = q->quarantines[n];

		out &= node_mask_has(q->members, n) ? ~q->members : ~(node_mask)0;
		reaches[n] = q->reaches[n] & ~out;
		quarantined |= q->reaches[n] & out;
	}
	build_clique_input(c, q, reaches, &in);
	best = choose_best_clique(c, &in, q);
	if (!quarantined || votes_is_quorate(c, best))
		return best;
	build_clique_input(c, q, q->reaches, &in);
	return choose_best_clique(c, &in, q);
}

static node_mask compute_local_clique(struct core *c)
{
	node_mask candidates = node_bit(c->self);
	struct clique_cache_key key = {
		.members = view_newest_members(c),
		.discounted = c->quorum.discounted,
		.locked_out = qdisk_lock_has_time_left(c, c->qdisk.against) ? c->qdisk.against : 0,
		.desired_digest = local_hb(c)->desired_digest};
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~node_bit(c->self)) {
		if (is_view_candidate(c, n))
			candidates |= node_bit(n);
	}
	candidates = drop_mismatched_candidates(c, candidates);
	key.candidates = candidates;
	key.reaches[c->self] = candidates & ~node_bit(c->self);
	key.quarantines[c->self] = quarantine_local_set(c);
	node_mask_for_each (n, candidates & ~node_bit(c->self)) {
		key.reaches[n] = c->membership.reachable_from[n] & candidates;
		key.quarantines[n] = c->peers[n].header.quarantined;
	}
	/* The search can be slow with 32 nodes, so it runs only when its input has changed. */
	if (memcmp(&key, &c->membership.clique_key, sizeof key) != 0) {
		c->membership.clique_key = key;
		c->membership.clique = search_clique_with_quarantine(c, &key);
	}
	return c->membership.clique;
}

static bool is_overruled_by_other_voters(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c))
		if (c->peers[n].reachable && member_change_peer_has_other_voters(c, n))
			return true;
	return false;
}

static void update_proposed_members(struct core *c)
{
	bool out = local_hb(c)->mode == NODE_MODE_STOPPED || !c->node.incarnation_stored ||
		   state_loss_qdisk_wait_until(c).us || is_overruled_by_other_voters(c);
	node_mask proposed = out ? 0
			     : member_change_view_frozen_until(c).us
				     ? local_hb(c)->installed.members
				     : compute_local_clique(c);

	if (proposed == local_hb(c)->proposed)
		return;
	if (!local_hb(c)->proposed)
		c->membership.active_since = c->now;
	local_hb(c)->proposed = proposed;
	c->membership.proposed_since = c->now;
	core_set_pending(c, TODO_AGAIN);
}

static void log_view_event(struct core *c, enum event_id id, const struct view *v,
			   node_mask previous)
{
	struct event *e = core_log(c, id, v->coordinator);

	e->epoch = v->epoch;
	e->arg[0] = v->members;
	e->arg[1] = previous;
}

/*
 * Returns whether `epoch` may be promised. Epochs are reserved in the state file ahead of use, so
 * that a promise survives a crash (V4). If `epoch` is not reserved yet, schedules the write and
 * returns false.
 */
static bool ensure_epoch_reserved(struct core *c, uint64_t epoch)
{
	if (epoch <= c->persist.epoch_reserve)
		return true;
	if (c->persist.reserve_in_flight < epoch)
		core_set_pending(c, TODO_PERSIST);
	return false;
}

/*
 * Returns whether a node has withdrawn its acceptance of a view (V7). A withdrawal clears both the
 * members and the coordinator, whereas the loss of the lease clears only the members.
 */
static bool is_acceptance_withdrawn(const struct view *accepted)
{
	return accepted->epoch && !accepted->members && accepted->coordinator == NODE_NONE;
}

/*
 * Returns whether view `v` was certainly never installed on any node. The coordinator always
 * installs a view first (V5), so only the coordinator needs to be checked. The coordinator must
 * either have withdrawn `v` (V7), or have promised a newer view while its installed view is older
 * than `v` (L8).
 */
static bool was_view_never_installed(const struct core *c, const struct view *v)
{
	const struct heartbeat_header *h = &c->peers[v->coordinator].header;

	if (is_self(c, v->coordinator))
		return !view_equal(&local_hb(c)->installed, v);
	if (h->accepted.epoch == v->epoch && is_acceptance_withdrawn(&h->accepted))
		return true;
	return h->promised > v->epoch && h->installed.epoch && h->installed.epoch < v->epoch;
}

/*
 * If view `v` was accepted but never installed, lets this node again extend the leases of the nodes
 * that `v` excluded. This is called in every step, because the evidence that `v` was aborted may
 * arrive late.
 */
static void undo_aborted_view_exclusions(struct core *c, const struct view *v)
{
	unsigned int n;

	if (!v->members || !was_view_never_installed(c, v))
		return;
	node_mask_for_each (n, votes_all_nodes(c) & ~v->members) {
		if (c->peers[n].excluded != v->epoch)
			continue;
		c->peers[n].excluded = c->peers[n].excluded_before;
		core_set_pending(c, TODO_SEND);
	}
}

static void accept_view(struct core *c, const struct view *v)
{
	unsigned int n;

	if (local_hb(c)->accepted.members)
		c->membership.unconfirmed_view = local_hb(c)->accepted;
	undo_aborted_view_exclusions(c, &c->membership.unconfirmed_view);
	if (is_self(c, c->membership.unconfirmed_view.coordinator))
		/*
		 * This node proposed the previous view itself, so the call above has settled
		 * whether that view was installed. It need not be checked again.
		 */
		c->membership.unconfirmed_view.members = 0;
	local_hb(c)->promised = v->epoch;
	local_hb(c)->accepted = *v;
	records_observe_epoch(c, v->epoch);
	if (!is_self(c, v->coordinator) && !c->peers[v->coordinator].header.knows_continuity)
		c->membership.unproven_epoch = v->epoch;
	c->membership.left_out_epoch = 0;
	node_mask_for_each (n, votes_all_nodes(c) & ~v->members) {
		c->peers[n].excluded_before = c->peers[n].excluded;
		/*
		 * The new view excludes node `n`, so stop extending its lease from older views
		 * (L8).
		 */
		c->peers[n].excluded = v->epoch;
		if (c->peers[n].included > c->membership.left_out_epoch)
			c->membership.left_out_epoch = c->peers[n].included;
	}
	split_restore_votes(c, v->members);
	down_on_view_accepted(c, v->members);
	state_loss_on_view_accepted(c, v->members);
	node_mask_for_each (n, v->members) {
		c->peers[n].member_incarnation = c->peers[n].header.incarnation;
		/* The member's earlier reports that it runs nothing no longer count (Q5). */
		c->peers[n].included = v->epoch;
	}
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

static bool all_propose_same_members(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->proposed) {
		if (c->peers[n].header.proposed != local_hb(c)->proposed)
			return false;
	}
	return true;
}

/*
 * Returns whether all nodes are present and none of them has a view. A view can then be formed
 * without delay, because there are no further nodes to wait for (V3). A small cluster has short
 * timeouts, so it skips the wait only after a network outage, when no daemon has just started. On
 * a flapping network it always waits, because new views would keep a congested link busy (D9).
 */
static bool may_skip_stability_wait(const struct core *c)
{
	bool is_small = c->cfg.n_nodes <= SMALL_CLUSTER_MAX;
	unsigned int n;

	if (is_small && ha_time_since(c->now, c->membership.quorate_since) < FLAPPING_US)
		return false;
	node_mask_for_each (n, local_hb(c)->proposed) {
		const struct peer *p = &c->peers[n];

		if (p->header.installed.epoch ||
		    (is_small && p->header.incarnation != p->member_incarnation))
			return false;
	}
	return local_hb(c)->proposed == votes_all_nodes(c);
}

/*
 * Returns when `n` has been reachable for one timeout. A common view cancels the claim of a node
 * that is alone (A6), so that node also needs a heartbeat from after this time. A peer that stalls
 * again and again would otherwise keep it from starting anything (V2).
 */
static ha_time peer_stable_at(const struct core *c, unsigned int n)
{
	ha_time at = ha_time_add(c->peers[n].reachable_since, c->cfg.timeout_us);

	if (arbiter_in_single_node_view(c) && ha_time_before(c->peers[n].header_received, at))
		return HA_TIME_NEVER;
	return at;
}

/*
 * Returns the time from which this node agrees to the proposed membership: when every node in it
 * has been reachable for one timeout (V2). Links come back one after another, and a transient
 * clique must not exclude any node.
 */
static ha_time membership_agreed_at(const struct core *c)
{
	ha_time at = HA_TIME_ZERO;
	unsigned int n;

	if (!local_hb(c)->proposed || !all_propose_same_members(c))
		return HA_TIME_NEVER;
	if (may_skip_stability_wait(c))
		return HA_TIME_ZERO;
	node_mask_for_each (n, local_hb(c)->proposed & ~node_bit(c->self))
		at = ha_time_max(at, peer_stable_at(c, n));
	return at;
}

/*
 * Returns whether every proposed member proposes the same membership and reports that all others do
 * too (V2). The second condition guards against a node that has just stopped receiving. Such a node
 * still reports its old peers as reachable, but can never confirm a newer proposal.
 */
bool view_is_agreed_by_all(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->proposed) {
		if (!c->peers[n].header.agreed)
			return false;
	}
	return all_propose_same_members(c);
}

/*
 * Returns whether this node has learned of other voters while its proposal was open. The proposed
 * members may then be no quorum (V11).
 */
static bool is_proposal_outdated(const struct core *c)
{
	return !view_equal(&local_hb(c)->accepted, &local_hb(c)->installed) &&
	       (c->membership.proposal_voters != c->desired.cluster.voters ||
		c->membership.proposal_next_voters != c->desired.cluster.next_voters);
}

/*
 * Returns whether all members have accepted this node's proposal `v`, and none has restarted since
 * the proposal.
 */
static bool all_members_accepted(const struct core *c, const struct view *v)
{
	unsigned int n;

	node_mask_for_each (n, v->members) {
		const struct peer *p = &c->peers[n];

		if (!view_equal(&p->header.accepted, v) ||
		    p->header.incarnation != p->member_incarnation)
			return false;
	}
	/* Unlike a data node, a witness sends no cluster record with its acceptance (WT6). */
	return !(v->members & c->membership.keyless) || snapshot_is_merged(c);
}

/* Whether this node has a proposal that can still succeed. */
static bool is_local_proposal_pending(const struct core *c)
{
	unsigned int n;

	if (!local_hb(c)->accepted.members || local_hb(c)->accepted.coordinator != c->self ||
	    local_hb(c)->accepted.members != local_hb(c)->proposed ||
	    arbiter_is_view_superseded(c, &local_hb(c)->accepted) ||
	    local_hb(c)->accepted.epoch != local_hb(c)->promised || is_proposal_outdated(c))
		return false;
	node_mask_for_each (n, local_hb(c)->accepted.members) {
		const struct peer *p = &c->peers[n];

		if (p->header.incarnation != p->member_incarnation)
			return false;
		if (p->header.promised >= local_hb(c)->accepted.epoch &&
		    !view_equal(&p->header.accepted, &local_hb(c)->accepted))
			/* The member has promised another view, or its lease has expired. */
			return false;
	}
	return true;
}

/*
 * Returns whether the membership `m` adds no node and no new incarnation to the installed view.
 * Such a view can be proposed without waiting (V3).
 */
static bool proposal_only_removes_nodes(const struct core *c, node_mask m)
{
	unsigned int n;

	if (!local_hb(c)->installed.epoch || (m & ~local_hb(c)->installed.members))
		return false;
	node_mask_for_each (n, m) {
		const struct peer *p = &c->peers[n];

		if (p->header.incarnation != p->member_incarnation || !p->header.installed.epoch)
			return false;
	}
	return true;
}

static bool may_propose_view(const struct core *c)
{
	node_mask m = local_hb(c)->proposed;

	return m && !is_keyless(c, c->self) && split_choose_proposer(c, m) == c->self &&
	       votes_is_quorate(c, m) && state_loss_allows_view(c, m) && view_is_agreed_by_all(c) &&
	       !is_local_proposal_pending(c);
}

static ha_time earliest_proposal_time(const struct core *c)
{
	/*
	 * For a single-node view, the delay is measured from this node's start. A flapping peer
	 * thus cannot restart the delay and keep this node from running its groups (A3).
	 */
	bool single_node = c->cfg.arbiter && local_hb(c)->proposed == node_bit(c->self);
	/* A simulated node begins in a view, before it has heard the other members (G96). */
	ha_time heard_at = ha_time_add(c->node.started_at, 2 * c->cfg.interval_us);

	if (c->simulated && ha_time_before(c->now, heard_at))
		return heard_at;
	if (!votes_is_majority(c, local_hb(c)->proposed) &&
	    ha_time_before(c->now, c->membership.stragglers_until))
		return c->membership.stragglers_until;
	if (proposal_only_removes_nodes(c, local_hb(c)->proposed) || may_skip_stability_wait(c))
		return HA_TIME_ZERO;
	return ha_time_add(single_node ? c->membership.active_since : c->membership.proposed_since,
			   c->cfg.timeout_us);
}

/*
 * Returns whether view `v` can proceed without another write to the quorum disk. If a view has only
 * half of the votes, its epoch must be written to that disk first, so that any later view of the
 * other half gets a higher epoch (B12).
 */
static bool is_epoch_reserved_on_qdisk(const struct core *c, const struct view *v)
{
	return !c->cfg.disk_timeout_us || votes_is_majority(c, v->members) ||
	       v->epoch <= c->qdisk.epoch;
}

/*
 * Returns the epoch of the newest view that one of `members` still has installed
 * (docs/design/volumes.md, U11). A view from before a forced quorum does not count, because the
 * absent nodes may have replaced it (V17). Nor does any view count if the reduced voters have lost
 * their state, because they needed no other member to replace it (V15).
 */
static uint64_t newest_installed_epoch(const struct core *c, node_mask members)
{
	uint64_t epoch = 0;
	unsigned int n;

	node_mask_for_each (n, members) {
		if (c->peers[n].header.installed.epoch > epoch)
			epoch = c->peers[n].header.installed.epoch;
	}
	if (c->desired.cluster.may_lack_records && epoch < c->desired.cluster.version.epoch)
		return 0;
	if (cluster_has_reduced_voters(&c->desired.cluster) &&
	    !votes_is_majority(c, members & ~state_loss_affected_nodes(c)))
		return 0;
	return epoch;
}

static void propose_view_if_ready(struct core *c)
{
	struct view v = {.epoch = arbiter_next_local_epoch(c, c->membership.highest_epoch + 1),
			 .members = local_hb(c)->proposed,
			 .coordinator = c->self};

	if (!may_propose_view(c) || !ha_time_reached(earliest_proposal_time(c), c->now) ||
	    !ensure_epoch_reserved(c, v.epoch) || !is_epoch_reserved_on_qdisk(c, &v))
		return;
	log_view_event(c, EVENT_VIEW_PROPOSED, &v, local_hb(c)->installed.members);
	c->replicas.source_epoch = newest_installed_epoch(c, v.members);
	c->membership.proposal_voters = c->desired.cluster.voters;
	c->membership.proposal_next_voters = c->desired.cluster.next_voters;
	accept_view(c, &v);
}

/*
 * Accepts the view that a peer has proposed, if that peer is the designated proposer and the view
 * has exactly the members that this node wants (V4).
 */
static void accept_peer_proposal(struct core *c)
{
	unsigned int proposer =
		local_hb(c)->proposed ? split_choose_proposer(c, local_hb(c)->proposed) : c->self;
	const struct view *v = &c->peers[proposer].header.accepted;

	if (proposer == c->self || !c->peers[proposer].reachable || v->coordinator != proposer ||
	    v->members != local_hb(c)->proposed || v->epoch <= local_hb(c)->promised ||
	    !ensure_epoch_reserved(c, v->epoch))
		return;
	accept_view(c, v);
	log_view_event(c, EVENT_VIEW_ACCEPTED, v, local_hb(c)->installed.members);
}

/*
 * Withdraws this node's acceptance of a view if no view is installed and this node now proposes
 * different members (V7).
 */
static void withdraw_stale_acceptance(struct core *c)
{
	if (local_hb(c)->installed.epoch || !local_hb(c)->accepted.members ||
	    local_hb(c)->accepted.members == local_hb(c)->proposed)
		return;
	c->membership.unconfirmed_view = local_hb(c)->accepted;
	local_hb(c)->accepted.members = 0;
	local_hb(c)->accepted.coordinator = NODE_NONE;
	core_set_pending(c, TODO_AGAIN);
}

/*
 * If this node has no view, promises the epoch of any installed view that excludes this node (V7).
 * The node then cannot join an older view, so the members can rely on its report that it runs no
 * group (Q5).
 */
static void promise_excluding_view_epochs(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];
		const struct view *v = &p->header.installed;

		if (!c->node.incarnation_stored || local_hb(c)->accepted.members || !p->reachable ||
		    p->mismatch || v->epoch <= local_hb(c)->promised ||
		    node_mask_has(v->members, c->self) || !ensure_epoch_reserved(c, v->epoch))
			continue;
		local_hb(c)->promised = v->epoch;
		core_set_pending(c, TODO_AGAIN);
	}
}

static void install_view_if_accepted(struct core *c)
{
	struct view previous = local_hb(c)->installed;
	unsigned int coordinator = local_hb(c)->accepted.coordinator;

	if (!local_hb(c)->accepted.members ||
	    view_equal(&local_hb(c)->accepted, &local_hb(c)->installed))
		return;
	if (is_self(c, coordinator)
		    ? !all_members_accepted(c, &local_hb(c)->accepted) || is_proposal_outdated(c)
		    : !view_equal(&c->peers[coordinator].header.installed, &local_hb(c)->accepted))
		/*
		 * The view may be installed only when all members have accepted it, and by the
		 * coordinator first (V5).
		 */
		return;
	local_hb(c)->installed = local_hb(c)->accepted;
	c->membership.installed_at = c->now;
	c->quorum.has_had_view = true;
	if (!previous.epoch)
		c->membership.quorate_since = c->now;
	c->fencing.needed = 0;
	c->desired.version_counter = 0;
	c->desired.recommitted = false;
	c->placement.down_logged = c->placement.fips_blocked_logged = c->placement.wait_logged = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		local_hb(c)->replies[n] = (struct request_reply){.id.node = NODE_NONE};
		if (node_mask_has(local_hb(c)->installed.members, n))
			p->outside_since = HA_TIME_ZERO;
		else if (!p->outside_since.us)
			p->outside_since = c->now;
	}
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
	log_view_event(c, EVENT_VIEW_INSTALLED, &local_hb(c)->installed, previous.members);
	quarantine_end_for_members(c, local_hb(c)->installed.members);
	quarantine_count_departures(c, previous.members & ~local_hb(c)->installed.members);
}

void view_run_membership_protocol(struct core *c)
{
	undo_aborted_view_exclusions(c, &c->membership.unconfirmed_view);
	if (!is_self(c, local_hb(c)->accepted.coordinator))
		undo_aborted_view_exclusions(c, &local_hb(c)->accepted);
	update_proposed_members(c);
	local_hb(c)->agreed = ha_time_reached(membership_agreed_at(c), c->now);
	split_discount_down_voters(c);
	owner_wait_track_stragglers(c);
	if (local_hb(c)->proposed) {
		propose_view_if_ready(c);
		accept_peer_proposal(c);
		withdraw_stale_acceptance(c);
	}
	promise_excluding_view_epochs(c);
	install_view_if_accepted(c);
}

ha_time view_next_deadline(const struct core *c)
{
	ha_time t = HA_TIME_NEVER, at;

	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		if (c->peers[n].objects_differ && is_in_config_grace_period(c, n))
			t = ha_time_min(t, config_grace_period_end(c, n));
	}
	if (member_change_view_frozen_until(c).us)
		t = ha_time_min(t, member_change_view_frozen_until(c));
	if (!local_hb(c)->agreed)
		t = ha_time_min(t, membership_agreed_at(c));
	if (!c->node.incarnation_stored || !may_propose_view(c))
		return t;
	at = earliest_proposal_time(c);
	/*
	 * If the earliest proposal time has passed, the proposal is waiting for a disk write and
	 * needs no timer.
	 */
	return ha_time_reached(at, c->now) ? t : ha_time_min(t, at);
}
