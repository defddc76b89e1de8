/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Sets of nodes: their votes, and when these are enough. */
#include "core/internal.h"

node_mask core_all(const struct core *c)
{
	return c->membership.configured;
}

void core_count_votes(struct core *c)
{
	c->membership.configured = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		c->membership.configured |= c->cfg.nodes[n].removed ? 0 : node_bit(n);
		c->quorum.votes[n] = c->cfg.nodes[n].votes;
	}
	c->quorum.votes_total = core_votes(c, c->membership.configured);
}

uint32_t core_votes(const struct core *c, node_mask mask)
{
	uint32_t votes = 0;
	unsigned int n;

	node_mask_for_each (n, mask)
		votes += c->cfg.nodes[n].votes;
	return votes;
}

/* Nodes without votes break no tie. */
node_mask core_voters(const struct core *c)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		mask |= c->cfg.nodes[n].votes ? node_bit(n) : 0;
	return mask;
}

bool core_majority(const struct core *c, node_mask mask)
{
	return core_votes(c, mask) * 2 > c->quorum.votes_total;
}

bool core_needs_off(const struct core *c)
{
	return c->cfg.takeover == TAKEOVER_FENCE || c->desired.cluster.fences;
}

/* Fencing could decide between halves (X8), whether or not the configuration asks for that. */
static bool can_fence_halves(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, core_all(c)) {
		const struct core_node_config *node = &c->cfg.nodes[n];

		if (!node->votes || !node->n_fence_levels || node->storage_levels)
			return false;
	}
	return !c->cfg.disk_timeout_us;
}

/*
 * Rule J4: while some may go by other nodes or votes, only majorities meet. Rule J9: but fencing
 * goes on to decide if only takeover changes, also for who has changed over to leases.
 */
bool core_fences_halves(const struct core *c)
{
	if (!c->desired.cluster.regroups || c->cfg.takeover == TAKEOVER_FENCE)
		return c->cfg.fence_tie && c->desired.cluster.regroups == c->desired.cluster.fences;
	return c->desired.cluster.fences && c->desired.cluster.config_hash == c->cfg.config_hash &&
	       can_fence_halves(c);
}

bool core_tie(const struct core *c, node_mask mask)
{
	return core_votes(c, mask) * 2 == c->quorum.votes_total && core_fences_halves(c);
}

/* Rule J4. Rule J9: another takeover leaves the halves as they are, and the disk is the same. */
static bool disk_decides(const struct core *c)
{
	bool meets =
		c->reconfig.only_removed && c->desired.cluster.config_hash == c->cfg.config_hash;

	return c->cfg.disk_timeout_us &&
	       (c->desired.cluster.regroups == c->desired.cluster.fences || meets);
}

bool core_half(const struct core *c, node_mask mask)
{
	return core_tie(c, mask) ||
	       (disk_decides(c) && core_votes(c, mask) * 2 == c->quorum.votes_total);
}

bool core_half_held(const struct core *c, node_mask mask)
{
	return core_half(c, mask) && hold_lasts(c, core_all(c) & ~mask);
}

/*
 * Half of the votes is enough only if every voter of the other half is certainly out (X9), while
 * this node has the hold on the quorum disk (B10), or for one that is alone and has an arbiter
 * (A3).
 */
bool core_quorate(const struct core *c, node_mask mask)
{
	return core_majority(c, mask) || (mask == node_bit(c->self) && alone_is_enough(c)) ||
	       (core_tie(c, mask) && !(core_voters(c) & ~mask & ~c->quorum.discounted)) ||
	       (core_half(c, mask) && hold_is_steady(c, core_all(c) & ~mask));
}

/* Half of the votes, with the vote of the quorum disk: each of them needs it (rule B10). */
static bool can_hold(const struct core *c, node_mask half)
{
	unsigned int n;

	node_mask_for_each (n, half) {
		if (!c->peers[n].head.on_disk || node_mask_has(c->qdisk.apart, n))
			return false;
	}
	return core_half(c, half);
}

/* Who leaves in good order is waived (rules X9, A3); who is absent must have been with us (L9). */
bool core_can_go_on(const struct core *c, node_mask staying)
{
	node_mask absent = core_voters(c) & ~own(c)->installed.members;

	return core_quorate(c, staying) || c->cfg.arbiter ||
	       (c->cfg.disk_timeout_us
			? can_hold(c, staying)
			: core_tie(c, staying) && !(absent & ~c->quorum.synced_peers));
}
