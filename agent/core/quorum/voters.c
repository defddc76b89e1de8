/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Changes the set of voters when nodes leave and return (docs/design/voters.md). As in the cluster
 * record, the set 0 stands for all nodes.
 */
#include "agent/core/state.h"

/* ---- which voters are wanted (V13) ---- */

/* A heartbeat without the section on continuity, as of 32 nodes, prevents a reduction (V16). */
static bool all_nodes_support_reduction(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c))
		if (c->peers[n].verified && !c->peers[n].header.knows_continuity)
			return false;
	return true;
}

static bool can_keep_a_group_running(const struct core *c, node_mask nodes)
{
	unsigned int n;

	/* A witness that is leaving knows only the owners (WT5). */
	node_mask_for_each (n, nodes)
		if (c->witness.label.groups[n])
			return true;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->desired.groups[g].target_state == TARGET_ONLINE &&
		    (node_mask_has(nodes, c->desired.groups[g].owner) ||
		     placement_any_eligible(c, g, nodes)))
			return true;
	return false;
}

/* Like can_keep_a_group_running(), for a node that has no view and so no candidates. */
static bool has_group_to_run(const struct core *c, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes) {
		if (c->witness.label.groups[n])
			return true;
		for (uint16_t g = 0; g < c->cfg.n_groups; g++)
			if (c->desired.groups[g].target_state == TARGET_ONLINE &&
			    placement_group_lists_node(c, g, n))
				return true;
	}
	return false;
}

bool voters_may_reduce_to(const struct core *c, node_mask staying)
{
	return (staying & votes_voting_nodes(c)) && !votes_has_tie_breaker(c) &&
	       !c->desired.cluster.changes_members && all_nodes_support_reduction(c) &&
	       replicas_records_are_current(c) && records_durability(c) != DURABLE_FAILED &&
	       (c->cfg.manual_mode || can_keep_a_group_running(c, staying));
}

static node_mask members_with_current_lease(const struct core *c)
{
	node_mask nodes = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (c->peers[n].header.lease_epoch == local_hb(c)->installed.epoch)
			nodes |= node_bit(n);
	return nodes;
}

/* A node that has a lease in this view has shown that it exchanges grants with the voters. */
static bool may_restore_all_voters(const struct core *c, node_mask staying)
{
	node_mask ready = staying & members_with_current_lease(c);

	return votes_is_majority_of(c, ready, 0) &&
	       votes_is_majority_of(c, ready, c->desired.cluster.voters);
}

static node_mask leaving_members(const struct core *c)
{
	node_mask nodes = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		nodes |= node_is_leaving(c, n) ? node_bit(n) : 0;
	return nodes;
}

/* ---- which voter is wanted in manual mode (V18) ---- */

static bool follows_groups(const struct core *c)
{
	return c->cfg.manual_mode && !c->desired.cluster.changes_members;
}

/* A group with replicas outweighs all others, because its writes need the vote (U4a). */
static unsigned int weigh_owned_groups(const struct core *c, unsigned int node)
{
	unsigned int weight = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		weight += c->desired.groups[g].owner == node;
	for (uint8_t v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = c->cfg.volumes[v].resource;

		if (resource != UINT16_MAX &&
		    c->desired.groups[c->cfg.resources[resource].group].owner == node)
			weight += GROUPS_MAX;
	}
	return weight;
}

static node_mask choose_deciding_node(const struct core *c, node_mask staying)
{
	node_mask voters = c->desired.cluster.voters, best = 0;
	unsigned int n, best_rank = 0;

	node_mask_for_each (n, staying) {
		/* Between equal nodes, the vote stays where it is. */
		unsigned int rank = 2 * weigh_owned_groups(c, n) + node_mask_has(voters, n);

		if (!best || rank > best_rank) {
			best = node_bit(n);
			best_rank = rank;
		}
	}
	/* A node whose grants do not arrive in time would stop the groups of both (L21). */
	return voters_may_reduce_to(c, best & members_with_current_lease(c)) ? best : voters;
}

static node_mask choose_voters(const struct core *c)
{
	node_mask voters = c->desired.cluster.voters;
	node_mask staying = local_hb(c)->installed.members & ~leaving_members(c);

	if (follows_groups(c))
		return choose_deciding_node(c, staying);
	if (may_restore_all_voters(c, staying))
		return 0;
	if (votes_is_majority_of(c, staying, voters) || !leaving_members(c) ||
	    !voters_may_reduce_to(c, staying))
		return voters;
	return staying & votes_voting_nodes(c);
}

/* ---- the coordinator's steps (V12) ---- */

static node_mask absent_nodes(const struct core *c)
{
	return votes_all_nodes(c) & ~local_hb(c)->installed.members;
}

static bool are_all_members_responsive(const struct core *c)
{
	return local_hb(c)->proposed == local_hb(c)->installed.members &&
	       !core_has_unresponsive_member(c);
}

static bool may_take_step(const struct core *c)
{
	return votes_is_majority(c, local_hb(c)->installed.members) &&
	       records_durability(c) == DURABLE_EVERYWHERE && replicas_records_are_current(c) &&
	       down_all_confirmed(c, absent_nodes(c));
}

static void write_voters(struct core *c, node_mask voters, node_mask next_voters)
{
	struct cluster_desired *record = &c->desired.cluster;

	if (voters && voters != record->voters && c->cfg.manual_mode)
		core_log(c, EVENT_VOTE_MOVED, (uint8_t)node_mask_first(voters));
	else if (voters != record->voters)
		core_log(c, voters ? EVENT_VOTERS_REDUCED : EVENT_VOTERS_RESTORED, NODE_NONE,
			 voters ?: votes_voting_nodes(c), voters ? leaving_members(c) : 0);
	record->voters = voters;
	record->next_voters = next_voters;
	record->start_needs_all = cluster_has_reduced_voters(record) &&
				  (c->cfg.manual_mode || record->start_needs_all);
	record->version = records_next_version(c);
	records_on_desired_change(c);
}

static void take_step(struct core *c, node_mask wanted)
{
	const struct cluster_desired *record = &c->desired.cluster;

	if (record->next_voters == wanted)
		write_voters(c, wanted, wanted);
	else if (record->next_voters != record->voters || !record->version.epoch)
		/*
		 * Undo a change that is no longer wanted. A record that was never written gets a
		 * version first, so that later views recommit it.
		 */
		write_voters(c, record->voters, record->voters);
	else
		write_voters(c, record->voters, wanted);
}

/* A shutdown of all machines reaches them at slightly different times (V13). */
static uint64_t settle_time_us(const struct core *c)
{
	uint64_t least_us = 2 * c->cfg.timeout_us, us = c->cfg.request_timeout_us / 4;

	return us > least_us ? us : least_us;
}

/* Returns whether the leaving members have stopped their groups, and no other node follows them. */
static bool has_departure_settled(struct core *c)
{
	ha_time at = ha_time_add(c->quorum.departure_since, settle_time_us(c));
	unsigned int n;

	if (!ha_time_reached(at, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, at);
		return false;
	}
	node_mask_for_each (n, leaving_members(c))
		if (node_has_active_groups(c, n))
			return false;
	return true;
}

/* Once every volume record is known to be the newest again, a forced quorum leaves no doubt. */
static void end_uncertainty(struct core *c)
{
	struct cluster_desired *record = &c->desired.cluster;

	if (!record->may_lack_records || !replicas_records_are_current(c))
		return;
	record->may_lack_records = false;
	record->version = records_next_version(c);
	records_on_desired_change(c);
}

/* Only a clean departure of its peer lets a node start alone, and only until the peer is back. */
static void update_start_rule(struct core *c)
{
	struct cluster_desired *record = &c->desired.cluster;
	unsigned int peer = core_pair_peer(c);
	bool needs_all = true;
	ha_time at;

	if (node_mask_has(absent_nodes(c), peer))
		needs_all =
			record->start_needs_all && down_get_confirmation(c, peer, &at) != DOWN_LEFT;
	if (!cluster_has_reduced_voters(record) || needs_all == record->start_needs_all)
		return;
	record->start_needs_all = needs_all;
	record->version = records_next_version(c);
	records_on_desired_change(c);
}

void voters_update_record(struct core *c)
{
	const struct cluster_desired *record = &c->desired.cluster;
	node_mask wanted = choose_voters(c);
	bool reduces = wanted && wanted != record->voters && !follows_groups(c);

	end_uncertainty(c);
	if (c->cfg.manual_mode)
		update_start_rule(c);
	if (!reduces)
		c->quorum.departure_since = HA_TIME_ZERO;
	else if (!c->quorum.departure_since.us)
		c->quorum.departure_since = c->now;
	if ((wanted == record->voters && wanted == record->next_voters) ||
	    !are_all_members_responsive(c))
		return;
	if (reduces && wanted != record->next_voters && !has_departure_settled(c))
		return;
	/* The groups would stop otherwise, so this justifies fencing (X1). */
	if (reduces)
		c->fencing.needed |= down_nodes_needing_fencing(c);
	if (may_take_step(c))
		take_step(c, wanted);
}

/* Of two nodes that leave at the same moment, at least one thus learns of the other (V13). */
static bool have_seen_departure(const struct core *c, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (!c->peers[n].unresponsive &&
		    ha_time_before(c->peers[n].header.peer[c->self].stamp, c->node.stopping_since))
			return false;
	return true;
}

bool voters_delay_leave(const struct core *c)
{
	node_mask staying = node_set_staying_without(c, c->self);

	if (!votes_is_majority(c, staying) || !have_seen_departure(c, staying))
		return voters_may_reduce_to(c, staying);
	/* The other members may not have received the last step yet. */
	return cluster_has_reduced_voters(&c->desired.cluster) &&
	       records_durability(c) == DURABLE_NOT_YET;
}

bool voters_await_next_view(const struct core *c)
{
	node_mask staying = 0, reachable = 0;
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[n];

		/* The delay that has ended the view may also have made a peer unreachable. */
		if (!p->verified || p->mismatch || node_is_leaving(c, n) ||
		    (!p->reachable && (!c->node.awaits_voters_since.us ||
				       p->silence_us >= c->cfg.request_timeout_us)))
			continue;
		staying |= node_bit(n);
		reachable |= p->reachable ? node_bit(n) : 0;
	}
	return !votes_has_tie_breaker(c) && !votes_is_majority(c, reachable) &&
	       votes_is_majority(c, staying | node_bit(c->self)) && has_group_to_run(c, staying);
}
