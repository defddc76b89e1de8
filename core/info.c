/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Queries for status displays and tests; they change nothing. */
#include "core/internal.h"
#include "util/hash.h"

#include <string.h>

/* The end of the lease; or of the site's right, if earlier and a group here needs it. */
static ha_time held_until(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->cfg.groups[g].site && c->groups.entries[g].state != GROUP_OFFLINE)
			return ha_time_min(c->lease.until, site_until(c));
	return c->lease.until;
}

void core_self_info(const struct core *c, ha_time now, struct core_self_info *ret)
{
	ha_time warm_at = ha_time_add(c->node.started_at, core_startup_wait_us(c));

	*ret = (struct core_self_info){
		.incarnation = own(c)->incarnation,
		.mode = own(c)->mode,
		.view = own(c)->installed,
		.lease_until = c->lease.until,
		.held_until = c->lease.valid ? held_until(c) : HA_TIME_ZERO,
		.lease_valid =
			c->lease.valid && (core_sleeps(c) || ha_time_before(now, c->lease.until)),
		.quorate = own(c)->installed.epoch != 0,
		.warm = own(c)->warm,
		.store_failed = own(c)->store_failed,
		.told_off =
			(own(c)->mode == NODE_MODE_STOPPING || own(c)->mode == NODE_MODE_STOPPED) &&
			!c->node.leave_requested && c->node.power_action == FINAL_NONE,
		.wanted = own(c)->wanted,
		.votes_total = c->quorum.votes_total,
		.votes_view = core_votes(c, own(c)->installed.members),
		.lease_by_half = c->lease.by_even_split,
		.holds_nothing = mode_holds_nothing(c),
		.tie = own(c)->installed.epoch && core_tie(c, own(c)->wanted) &&
		       !core_quorate(c, own(c)->wanted),
		.forgetful = forget_who(c),
		.alone = alone_in_view(c),
		.awaits_peer = alone_awaits_peer(c),
		.arbiter_asked = c->arbiter.last_ping_at,
		.startup_left_us = own(c)->warm ? 0 : ha_time_since(warm_at, now),
	};
}

void core_cluster_info(const struct core *c, ha_time now, struct core_cluster_info *ret)
{
	const struct cluster_intent *newest = regroup_agreed(c);

	*ret = (struct core_cluster_info){
		.intent = c->desired.cluster,
		.ratio_left_us = ratio_left_us(c, now),
		.timeout_us = own(c)->timeout_us,
		.lease_us = own(c)->lease_us,
	};
	ret->intent.config_generation = newest->config_generation;
	ret->intent.config_hash = newest->config_hash;
}

void core_disk_info(const struct core *c, ha_time now, struct core_disk_info *ret)
{
	const struct quorum_disk *d = &c->qdisk;

	*ret = (struct core_disk_info){
		.state = c->cfg.disk_timeout_us && d->state == DISK_STATE_NONE ? DISK_STATE_STARTING
									       : d->state,
		.held = ha_time_before(now, d->hold_until),
		.against = d->against,
		.hold_left_us = ha_time_since(d->hold_until, now),
		.answered_us = d->answered.us ? ha_time_since(now, d->answered) : UINT64_MAX,
		.round_us = d->took_us,
		.fresh = d->fresh,
		.cut_off = d->shown,
	};
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		ret->beats[n] = is_self(c, n) ? d->beat : d->seen[n].beat;
		if (!is_self(c, n) && ha_time_before(now, beats_free_at(c, n)))
			ret->holders |= node_bit(n);
	}
}

static enum peer_state peer_state(const struct core *c, uint8_t node)
{
	const struct peer *p = &c->peers[node];

	if (is_self(c, node))
		return own(c)->mode == NODE_MODE_STOPPED ? PEER_LEFT
		       : own(c)->installed.epoch	 ? PEER_MEMBER
							 : PEER_HEARD;
	if (!p->verified)
		return PEER_UNKNOWN;
	if (p->left_incarnation == p->head.incarnation)
		return PEER_LEFT;
	if (!p->heard)
		return node_mask_has(detect_quarantined(c), node) ? PEER_QUARANTINED : PEER_SILENT;
	if (p->mismatch)
		return PEER_MISMATCH;
	if (node_mask_has(own(c)->installed.members, node))
		return p->stalled ? PEER_STALLED : PEER_MEMBER;
	if (node_mask_has(detect_quarantined(c), node))
		return PEER_QUARANTINED;
	return p->isolated ? PEER_ISOLATED : PEER_HEARD;
}

/* The row of the node is an order that it has not heard yet: later it has obeyed, or will not. */
static bool is_ordered(const struct core *c, uint8_t node, uint8_t wanted)
{
	const struct node_intent *row = &c->desired.nodes[node];
	const struct peer *p = &c->peers[node];

	return !is_self(c, node) && p->heard && p->head.intent_digest != own(c)->intent_digest &&
	       row->version.epoch && row->incarnation == p->head.incarnation &&
	       row->wanted == wanted;
}

/* The node has just come, and waits for a view (rule V3). If that takes longer, something is
 * wrong. */
static bool is_joining(const struct core *c, uint8_t node, uint8_t state, ha_time now)
{
	ha_time since = is_self(c, node) ? c->membership.proposed_since : c->peers[node].life_since;

	return (state == PEER_HEARD || state == PEER_ISOLATED) && core_quorate(c, own(c)->wanted) &&
	       ha_time_since(now, since) < c->cfg.request_timeout_us;
}

static uint8_t phase(const struct core *c, uint8_t node, const struct core_peer_info *info,
		     ha_time now)
{
	if (info->mode == NODE_MODE_STOPPED)
		return is_ordered(c, node, WANTED_ONLINE) ? NODE_MODE_STARTING : info->mode;
	if (is_ordered(c, node, WANTED_OFFLINE))
		return NODE_MODE_STOPPING;
	return is_joining(c, node, info->state, now) ? NODE_MODE_STARTING : info->mode;
}

void core_peer_info(const struct core *c, uint8_t node, ha_time now, struct core_peer_info *ret)
{
	const struct peer *p = &c->peers[node];
	const struct vector_head *h = &p->head;
	node_mask hears = 0;
	ha_time at;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		hears |=
			(is_self(c, node) ? c->peers[n].heard : h->peer[n].heard) ? node_bit(n) : 0;
	*ret = (struct core_peer_info){
		.state = (uint8_t)peer_state(c, node),
		.mode = h->mode,
		.paths = p->paths,
		.kernel_paths = p->kernel.paths,
		.kernel_known = p->verified && p->kernel.incarnation == h->incarnation,
		.agent_gone = p->kernel.paths && p->kernel.gone,
		.stalled_us =
			p->stalled ? kernel_stall_age(c, node) + ha_time_since(now, c->now) : 0,
		.kernel_rtt_us = p->kernel.rtt_us,
		.heard_by_peer = p->verified && h->peer[c->self].heard,
		.incarnation = h->incarnation,
		.alive_at = p->verified ? h->peer[c->self].stamp : HA_TIME_ZERO,
		.silence_us = is_self(c, node) ? 0 : p->silence_us + ha_time_since(now, c->now),
		.quarantine_us =
			p->quarantine_until.us ? ha_time_since(p->quarantine_until, now) : 0,
		.keeps_us_out = p->heard && node_mask_has(h->quarantined, c->self),
		.config_differs = p->verified && p->config_differs,
		.grants_us = ha_time_before(now, p->lease_until) ||
			     (core_sleeps(c) && lull_may_sleep(c, node)), /* when it is asked */
		.we_grant = lease_grants(c, node),
		.permit = place_has_permit(c, node),
		.installed = h->installed,
		.order = c->desired.nodes[node].request,
		.hears = hears,
		.connectivity = connectivity_of(c, node),
		.lacks_lease = connectivity_lacks_lease(c, node),
		.delay_us = connectivity_delay_us(c, node, LEASE_RENEW),
	};
	ret->phase = phase(c, node, ret, now);
	if (own(c)->installed.epoch && !node_mask_has(own(c)->installed.members, node))
		ret->proof = (uint8_t)place_proof(c, node, &at);
}

bool core_resource_must_stop(const struct core *c, uint16_t resource)
{
	const struct resource *r = &c->groups.resources[resource];

	if (r->state == RESOURCE_OFFLINE)
		return false;
	return !c->groups.entries[c->cfg.resources[resource].group].run || r->stop || r->restart ||
	       r->state == RESOURCE_STOPPING || r->state == RESOURCE_STOP_FAILED ||
	       (r->state == RESOURCE_START_FAILED && !r->passed);
}

node_mask core_resource_unconfirmed(const struct core *c, uint16_t resource)
{
	const struct core_group_config *group = &c->cfg.groups[c->cfg.resources[resource].group];
	node_mask found = 0;

	for (uint8_t i = 0; i < group->n_nodes; i++) {
		uint8_t n = group->nodes[i];
		enum proof proof = PROOF_NOT_CONFIRMED;
		bool stopped;
		ha_time at;

		if (is_self(c, n))
			continue;
		if (own(c)->installed.epoch && node_mask_has(own(c)->installed.members, n)) {
			/* A version without path checks also reports a failed stop as done. */
			stopped = c->peers[n].resources[resource].state == RESOURCE_OFFLINE &&
				  connectivity_of(c, n).checks_paths;
		} else {
			if (own(c)->installed.epoch)
				proof = place_proof(c, n, &at);
			/* A node that is cut off from its storage needs the reservation (X13). */
			stopped = proof_is_off(proof) && proof != PROOF_CUT_OFF;
		}
		found |= stopped ? 0 : node_bit(n);
	}
	return found;
}

uint8_t core_paths(const struct core *c, uint8_t from, uint8_t to)
{
	if (from == to)
		return 0;
	return is_self(c, from) ? c->peers[to].paths : c->peers[from].head.peer[to].paths;
}

/* The member (outside of a view: this node) on which the group is nearest to ONLINE. */
static uint8_t best_holder(const struct core *c, uint16_t group)
{
	static const uint8_t rank[GROUP_STATE_COUNT_] = {
		[GROUP_ONLINE] = 5,	 [GROUP_STARTING] = 4, [GROUP_STOPPING] = 3,
		[GROUP_STOP_FAILED] = 2, [GROUP_UNKNOWN] = 1,
	};
	node_mask members = own(c)->installed.epoch ? own(c)->installed.members : node_bit(c->self);
	uint8_t best = NODE_NONE, best_rank = 0;
	unsigned int n;

	node_mask_for_each (n, members) {
		uint8_t r = rank[c->peers[n].groups[group].state];

		if (r > best_rank) {
			best = (uint8_t)n;
			best_rank = r;
		}
	}
	return best;
}

/* Why it is wanted and not placed; whom it waits for. */
static void group_block_info(const struct core *c, uint16_t group, struct core_group_info *ret)
{
	const struct group_intent *row = &c->desired.groups[group];
	bool halted = row->failovers == FAILOVERS_HALTED;

	if (row->wanted == WANTED_OFFLINE || team_is_sent(row) ||
	    (row->paused && row->owner != NODE_NONE) ||
	    (row->owner != NODE_NONE && place_leaves(c, row->owner)))
		ret->waits_for = wait_stop_for(c, group);
	else if (own(c)->installed.epoch && (row->owner == NODE_NONE || halted))
		ret->blocked = (uint8_t)place_block(c, group, &ret->waits_for);
}

/* Rule K11: a start or stop waits until a stalled member runs again or has failed. */
static void stall_info(const struct core *c, const struct group_intent *row,
		       struct core_group_info *ret)
{
	bool pending =
		row->wanted == WANTED_ONLINE ? row->owner == NODE_NONE : ret->current != NODE_NONE;
	unsigned int n;

	if (!pending || (ret->blocked != GROUP_BLOCK_NONE && ret->blocked != GROUP_BLOCK_STALLED) ||
	    ret->waits_for != UINT16_MAX)
		return;
	node_mask_for_each (n, own(c)->installed.members) {
		if (!c->peers[n].stalled)
			continue;
		ret->blocked = GROUP_BLOCK_STALLED;
		ret->waits_node = (uint8_t)n;
		return;
	}
}

void core_group_info(const struct core *c, uint16_t group, ha_time now, struct core_group_info *ret)
{
	const struct group_intent *row = &c->desired.groups[group];
	uint8_t holder = best_holder(c, group);
	unsigned int n;

	*ret = (struct core_group_info){
		.intent = *row,
		.state = GROUP_OFFLINE,
		.current = holder,
		.may_run_on = NODE_NONE,
		.waits_for = UINT16_MAX,
		.waits_node = NODE_NONE,
		.answered_by = "",
		.local_obstacle = c->groups.entries[group].obstacle,
		.storage_access = c->groups.entries[group].storage.access,
	};
	if (is_coordinator(c) && row->wanted == WANTED_ONLINE && holder == NODE_NONE)
		ret->may_run_on = c->groups.entries[group].may_run_on;
	ret->shut_out = c->groups.entries[group].shut;
	if (is_coordinator(c) && c->groups.entries[group].retry_at.us)
		ret->retry_us = ha_time_since(c->groups.entries[group].retry_at, now) + 1;
	ret->failed_on = place_failed_on(c, group);
	node_mask_for_each (n,
			    own(c)->installed.members | node_bit(c->self) | place_in_use(c, group))
		ret->obstacle[n] = c->peers[n].groups[group].obstacle;
	group_block_info(c, group, ret);
	stall_info(c, row, ret);
	if (row->wanted == WANTED_ONLINE && holder == NODE_NONE &&
	    c->groups.entries[group].ask.answered) {
		ret->blocked = GROUP_BLOCK_ANSWERED;
		ret->answered_by = c->groups.entries[group].ask.by;
		if (c->groups.entries[group].ask.by_peer)
			ret->waits_node = core_other(c);
	}
	ret->failed = row->wanted == WANTED_ONLINE && holder == NODE_NONE && ret->failed_on &&
		      place_choose(c, group) == NODE_NONE;
	if (holder == NODE_NONE)
		return;
	const struct group_actual *a = &c->peers[holder].groups[group];
	ret->state = a->state;
	if (place_gave_up(c, group, holder)) {
		ret->failed = row->wanted == WANTED_ONLINE;
		ret->failed_on |= node_bit(holder);
	}
	if (a->state != GROUP_ONLINE)
		return;
	ret->online_us = is_self(c, holder)
				 ? ha_time_since(now, a->since)
				 : ha_time_since(c->peers[holder].head.stamp, a->since) +
					   ha_time_since(now, c->peers[holder].head_received);
}
