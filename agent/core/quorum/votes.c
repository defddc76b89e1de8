/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Counts the votes of node sets, and decides which sets are quorate. */
#include "agent/core/state.h"

node_mask votes_all_nodes(const struct core *c)
{
	return c->membership.configured;
}

void votes_load_from_config(struct core *c)
{
	c->membership.configured = c->membership.keyless = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		c->membership.configured |= c->cfg.nodes[n].removed ? 0 : node_bit(n);
		c->membership.keyless |= c->cfg.nodes[n].keyless ? node_bit(n) : 0;
		c->quorum.votes[n] = c->cfg.nodes[n].votes;
	}
	c->quorum.votes_total = votes_sum(c, c->membership.configured);
}

uint32_t votes_sum(const struct core *c, node_mask mask)
{
	uint32_t votes = 0;
	unsigned int n;

	node_mask_for_each (n, mask)
		votes += c->cfg.nodes[n].votes;
	return votes;
}

/*
 * Returns the nodes that have at least one vote. The others play no part in deciding an even split.
 */
node_mask votes_voting_nodes(const struct core *c)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		mask |= c->cfg.nodes[n].votes ? node_bit(n) : 0;
	return mask;
}

bool votes_is_majority_of(const struct core *c, node_mask mask, node_mask voters)
{
	if (voters)
		return votes_sum(c, mask & voters) * 2 > votes_sum(c, voters);
	return votes_sum(c, mask) * 2 > c->quorum.votes_total;
}

bool votes_is_majority(const struct core *c, node_mask mask)
{
	const struct cluster_desired *record = &c->desired.cluster;

	return votes_is_majority_of(c, mask, record->voters) &&
	       (record->next_voters == record->voters ||
		votes_is_majority_of(c, mask, record->next_voters));
}

bool votes_could_be_majority(const struct core *c, node_mask mask)
{
	return votes_is_majority_of(c, mask, c->desired.cluster.voters) ||
	       votes_is_majority_of(c, mask, c->desired.cluster.next_voters);
}

bool votes_majority_needs_all(const struct core *c)
{
	node_mask voting = votes_voting_nodes(c);
	unsigned int n;

	node_mask_for_each (n, voting)
		if (votes_is_majority_of(c, voting & ~node_bit(n), 0))
			return false;
	return true;
}

bool votes_has_tie_breaker(const struct core *c)
{
	return c->cfg.arbiter || c->cfg.fence_tie || c->cfg.disk_timeout_us;
}

bool votes_takeover_needs_fencing(const struct core *c)
{
	return c->cfg.takeover == TAKEOVER_FENCE || c->desired.cluster.changes_takeover;
}

/*
 * Whether fencing could decide an even split (X8), regardless of whether the configuration asks for
 * that.
 */
static bool fencing_could_decide_split(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c)) {
		const struct core_node_config *node = &c->cfg.nodes[n];

		if (!node->votes || !node->n_fence_levels || node->storage_levels)
			return false;
	}
	return !c->cfg.disk_timeout_us;
}

/*
 * Returns whether fencing is currently the tie-breaker. The tie-breaker is disabled during a
 * membership change, because only majorities are then certain to intersect (J4). If only `takeover`
 * changes, fencing remains the tie-breaker, even on nodes that have already switched to takeover by
 * lease (J9).
 */
bool votes_fencing_decides_split(const struct core *c)
{
	if (cluster_has_reduced_voters(&c->desired.cluster))
		return false; /* V11 */
	if (!c->desired.cluster.changes_members || c->cfg.takeover == TAKEOVER_FENCE)
		return c->cfg.fence_tie &&
		       c->desired.cluster.changes_members == c->desired.cluster.changes_takeover;
	return c->desired.cluster.changes_takeover &&
	       c->desired.cluster.config_hash == c->cfg.config_hash &&
	       fencing_could_decide_split(c);
}

bool votes_is_fencing_split(const struct core *c, node_mask mask)
{
	return votes_sum(c, mask) * 2 == c->quorum.votes_total && votes_fencing_decides_split(c);
}

/*
 * Returns whether the quorum disk is currently the tie-breaker. The tie-breaker is disabled during
 * a membership change, unless the change only removes nodes (J4). A change of `takeover` leaves the
 * tie-breaker enabled, because the votes and the disk stay the same (J9).
 */
static bool qdisk_decides_split(const struct core *c)
{
	bool meets =
		c->reconfig.only_removed && c->desired.cluster.config_hash == c->cfg.config_hash;

	return c->cfg.disk_timeout_us && !cluster_has_reduced_voters(&c->desired.cluster) &&
	       (c->desired.cluster.changes_members == c->desired.cluster.changes_takeover || meets);
}

bool votes_is_decidable_half(const struct core *c, node_mask mask)
{
	return votes_is_fencing_split(c, mask) ||
	       (qdisk_decides_split(c) && votes_sum(c, mask) * 2 == c->quorum.votes_total);
}

bool votes_is_half_with_disk_lock(const struct core *c, node_mask mask)
{
	return votes_is_decidable_half(c, mask) &&
	       qdisk_lock_is_held(c, votes_all_nodes(c) & ~mask);
}

bool votes_await_all_nodes(const struct core *c)
{
	return c->desired.cluster.start_needs_all && !c->quorum.has_had_view;
}

/*
 * Returns whether `mask` has a quorum. Besides a majority, half of the votes is enough in three
 * cases: every voter of the other half is confirmed down (X9), this node holds the quorum disk lock
 * (B10), or this node is one of two and reaches the arbiter (A3).
 */
bool votes_is_quorate(const struct core *c, node_mask mask)
{
	if (votes_await_all_nodes(c))
		return !(votes_voting_nodes(c) & ~mask);
	return votes_is_majority(c, mask) ||
	       (mask == node_bit(c->self) && arbiter_gives_quorum(c)) ||
	       (votes_is_fencing_split(c, mask) &&
		!(votes_voting_nodes(c) & ~mask & ~c->quorum.discounted)) ||
	       (votes_is_decidable_half(c, mask) &&
		qdisk_lock_has_time_left(c, votes_all_nodes(c) & ~mask));
}

/*
 * Returns whether `half` could take the quorum disk lock. Every node in `half` must reach the disk,
 * because each needs the lock for its lease (B10).
 */
static bool half_could_take_disk_lock(const struct core *c, node_mask half)
{
	unsigned int n;

	node_mask_for_each (n, half) {
		if (!c->peers[n].header.qdisk_ok || node_mask_has(c->qdisk.on_other_disk, n))
			return false;
	}
	return votes_is_decidable_half(c, half);
}

/*
 * Returns whether `staying` would keep a quorum if all other members left gracefully. A tie-breaker
 * can then make half of the votes sufficient (X9, A3). If that tie-breaker is fencing, this node
 * must also have shared a view with each absent voter since it started (L9).
 */
bool votes_keep_quorum_after_leave(const struct core *c, node_mask staying)
{
	node_mask absent = votes_voting_nodes(c) & ~local_hb(c)->installed.members;

	return votes_is_quorate(c, staying) || c->cfg.arbiter ||
	       (c->cfg.disk_timeout_us ? half_could_take_disk_lock(c, staying)
				       : votes_is_fencing_split(c, staying) &&
						 !(absent & ~c->quorum.synced_peers));
}
