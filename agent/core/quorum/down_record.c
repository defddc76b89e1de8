/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stores the down confirmations that outlast the moment at which they were given: a node has left
 * (Q3), or was fenced (Q2). Each begins in one of the down_record_*() functions, and ends in
 * down_end_confirmation(). agent/core/quorum/down_confirm.c decides whether one is sufficient.
 */
#include "agent/core/state.h"

static bool is_recorded_off(const struct peer *p)
{
	return p->fenced_incarnation || p->fenced_at.us;
}

/*
 * Records two independent facts: all incarnations up to `incarnation` have ended, and the node was
 * off at some point after `at`. `storage_epoch` is 0 if the node was certainly powered off.
 */
static void record_off(struct core *c, uint8_t node, uint64_t incarnation, ha_time at,
		       uint64_t storage_epoch)
{
	struct peer *p = &c->peers[node];
	bool is_new = incarnation > p->fenced_incarnation || ha_time_before(p->fenced_at, at);
	bool renews = p->storage_fenced_epoch && storage_epoch > p->storage_fenced_epoch &&
		      incarnation == p->fenced_incarnation;

	if (!is_new && !renews)
		return;
	if (incarnation > p->fenced_incarnation || !is_recorded_off(p) ||
	    (incarnation == p->fenced_incarnation && p->storage_fenced_epoch))
		p->storage_fenced_epoch = storage_epoch;
	if (incarnation > p->fenced_incarnation)
		p->fenced_incarnation = incarnation;
	p->fenced_at = ha_time_max(p->fenced_at, at);
	core_set_pending(c, TODO_PLACE | TODO_AGAIN);
}

void down_record_node_off(struct core *c, uint8_t node, uint64_t incarnation, ha_time at)
{
	record_off(c, node, incarnation, at, 0);
}

void down_record_fenced(struct core *c, uint8_t node, uint8_t level, uint64_t incarnation,
			ha_time at)
{
	const struct view *view = &local_hb(c)->installed;

	if (!(c->cfg.nodes[node].storage_levels & 1U << level))
		record_off(c, node, incarnation, at, 0);
	else if (view->epoch && view_equal(view, &local_hb(c)->accepted) &&
		 !node_mask_has(view->members, node) &&
		 ha_time_reached(c->membership.installed_at, at))
		/* Otherwise the node may have got a lease and restored its access since (X23). */
		record_off(c, node, incarnation, at, view->epoch);
}

void down_record_report(struct core *c, uint8_t reporter, uint8_t node, uint64_t incarnation,
			bool requested)
{
	const struct heartbeat_header *h = &c->peers[reporter].header;
	uint64_t epoch = local_hb(c)->accepted.epoch;
	bool storage = c->cfg.nodes[node].storage_levels;

	if (requested) {
		if (!storage || node_has_accepted_view(c, c->self))
			record_off(c, node, incarnation, c->membership.installed_at,
				   storage ? epoch : 0);
		return;
	}
	/* The node may have restarted and taken the quorum disk lock since (B11). */
	if (!incarnation || incarnation < c->qdisk.seen[node].locked_incarnation)
		return;
	/* The reporter has yet to accept the view in which the node has returned (X22). */
	if (c->peers[node].reachable && h->accepted.epoch < c->peers[node].included)
		return;
	if (storage && (!epoch || h->lease_epoch < epoch)) /* X23 */
		return;
	record_off(c, node, incarnation, HA_TIME_ZERO, storage ? epoch : 0);
}

void down_record_left(struct core *c, uint8_t node, uint64_t incarnation)
{
	c->peers[node].left_incarnation = incarnation;
}

void down_end_confirmation(struct core *c, uint8_t node, enum down_record records)
{
	struct peer *p = &c->peers[node];

	if (records & DOWN_RECORD_LEFT)
		p->left_incarnation = 0;
	if (!(records & DOWN_RECORD_OFF))
		return;
	if (is_recorded_off(p))
		core_set_pending(c, TODO_PLACE);
	p->fenced_incarnation = p->storage_fenced_epoch = 0;
	p->fenced_at = HA_TIME_ZERO;
	c->quorum.admin_confirmed &= ~node_bit(node);
}

void down_on_view_accepted(struct core *c, node_mask members)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		/* Without a lease, this node may have missed a view that included `n` (X23). */
		if (node_mask_has(members, n) ||
		    (c->peers[n].storage_fenced_epoch && !c->lease.valid))
			down_end_confirmation(c, n, DOWN_RECORD_OFF);
}
