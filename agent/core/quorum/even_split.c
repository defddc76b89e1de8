/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides when exactly half of the votes is sufficient (docs/design/fencing.md, X8, X9, X11, L9).
 * To keep its lease, this node must have shared a view and the same records with every other voter
 * since it started. To form a view, each of those voters must also be confirmed down, so that its
 * votes can be discounted.
 */
#include "agent/core/state.h"

/*
 * The Unix times that can enter an epoch: from 2026 to 2057. Any other time means that the clock is
 * wrong (X11).
 */
#define CONFIRM_FIRST_S 1767225600ULL
#define CONFIRM_SPAN_S	1000000000ULL

/*
 * Returns whether `mask` has exactly half of the votes and whether the lease grants of these nodes
 * are sufficient to keep this node's lease (L9). Either all other voters must have shared a view
 * with this incarnation, or `mask` must contain all members of the installed view. In the second
 * case, a member has already established that the other voters are down.
 */
bool split_half_sustains_lease(const struct core *c, node_mask mask)
{
	if (!votes_is_fencing_split(c, mask))
		return false;
	return !(votes_voting_nodes(c) & ~mask & ~c->quorum.synced_peers) ||
	       (local_hb(c)->installed.epoch && !(local_hb(c)->installed.members & ~mask));
}

/*
 * Returns the newest incarnation of node `n` that any node on this side of the split has seen (X9).
 */
static uint64_t newest_incarnation_in_clique(const struct core *c, unsigned int n)
{
	uint64_t newest = c->peers[n].echo_incarnation;
	unsigned int b;

	node_mask_for_each (b, local_hb(c)->proposed & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[b];

		if (p->verified && p->header.peer[n].incarnation > newest)
			newest = p->header.peer[n].incarnation;
	}
	return newest;
}

static bool is_voter_confirmed_down(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	uint64_t ended = p->left_incarnation > p->fenced_incarnation ? p->left_incarnation
								     : p->fenced_incarnation;

	/*
	 * `fenced_at` can be set although no incarnation is known. Here, this combination can only
	 * result from an administrator's confirmation that the node is off.
	 */
	return (ended || p->fenced_at.us) && newest_incarnation_in_clique(c, n) <= ended &&
	       (!p->reachable || p->left_incarnation == p->header.incarnation);
}

/*
 * Adds to `synced_peers` the members that have accepted the same view and report the same records.
 * This node then knows every request that was ever accepted (X4). The same view alone is not
 * enough, because a heartbeat header may arrive before the records.
 */
static void record_synced_members(struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self) &
				       ~c->quorum.synced_peers) {
		if (node_has_accepted_view(c, n) && node_has_accepted_view(c, c->self) &&
		    node_has_same_objects(c, n) &&
		    c->peers[n].header.desired_digest == local_hb(c)->desired_digest)
			c->quorum.synced_peers |= node_bit(n);
	}
	if (replicas_records_are_current(c))
		c->replicas.known_peers |= c->quorum.synced_peers;
}

void split_discount_down_voters(struct core *c)
{
	node_mask others;
	unsigned int n;

	record_synced_members(c);
	others = votes_voting_nodes(c) & c->quorum.synced_peers & ~local_hb(c)->proposed &
		 ~c->quorum.discounted;
	if (!votes_fencing_decides_split(c) || !local_hb(c)->proposed)
		return;
	node_mask_for_each (n, others) {
		const struct peer *p = &c->peers[n];

		if (!is_voter_confirmed_down(c, n))
			continue;
		c->quorum.discounted |= node_bit(n);
		core_set_pending(c, TODO_AGAIN);
		core_log(c, EVENT_VOTES_WAIVED, (uint8_t)n,
			 p->left_incarnation >= p->fenced_incarnation ? DOWN_LEFT : DOWN_FENCED,
			 p->left_incarnation >= p->fenced_incarnation ? p->left_incarnation
								      : p->fenced_incarnation);
	}
}

/*
 * Makes the votes of `members` required for a quorum again. Called when a view with these nodes is
 * accepted, because from then on they may have newer records than this node.
 */
void split_restore_votes(struct core *c, node_mask members)
{
	c->quorum.discounted &= ~members;
}

void split_reset_state(struct core *c)
{
	c->quorum.discounted = c->quorum.synced_peers = c->quorum.admin_confirmed =
		c->replicas.known_peers = 0;
	c->quorum.has_had_view = false;
}

/*
 * Returns the epoch with which this node continues after an administrator has confirmed that other
 * nodes are off. The epoch begins a range that only this node uses, so our records cannot be
 * confused with records that the other half writes after a similar confirmation. A later Unix time
 * in `seconds` gives a higher range, so the latest confirmation wins if the clocks are correct
 * (X11).
 */
uint64_t split_next_private_epoch(const struct core *c, uint64_t seconds)
{
	uint64_t block = (c->membership.highest_epoch >> CONFIRM_BLOCK_BITS) + 1;
	uint64_t elapsed_s = seconds > CONFIRM_FIRST_S ? seconds - CONFIRM_FIRST_S : 0;

	while (block % NODES_MAX != c->self)
		block++;
	uint64_t epoch = block << CONFIRM_BLOCK_BITS;

	/* The lower half must keep counting, because reservation keys compare only that (E2). */
	if (elapsed_s < CONFIRM_SPAN_S && epoch >> 32 < elapsed_s)
		epoch = elapsed_s << 32 | (uint32_t)epoch;
	return epoch;
}

uint8_t split_handle_admin_confirm(struct core *c, const struct request *r)
{
	struct peer *p = &c->peers[r->target];
	uint64_t incarnation = node_newest_known_incarnation(c, r->target);

	if (is_self(c, r->target))
		return REPLY_BAD_TARGET;
	/*
	 * Reject the confirmation if the node evidently runs: its heartbeats arrive, even one way
	 * only, or its kernel reports a valid lease (A13).
	 */
	if (p->reachable || (c->cfg.arbiter && (arbiter_receives_peer_heartbeats(c) ||
						(p->responder.paths && p->responder.lease_valid))))
		return REPLY_TARGET_UP;
	down_record_node_off(c, r->target, incarnation, c->now);
	if (votes_fencing_decides_split(c) && !node_mask_has(c->quorum.synced_peers, r->target))
		c->membership.highest_epoch = split_next_private_epoch(c, r->value);
	c->quorum.synced_peers |= node_bit(r->target);
	c->quorum.admin_confirmed |= node_bit(r->target);
	arbiter_on_admin_confirm(c);
	core_set_pending(c, TODO_PLACE | TODO_PERSIST | TODO_AGAIN);
	core_log(c, EVENT_FENCE_MANUAL_CONFIRM, r->target, incarnation, r->id.number);
	return REPLY_ACCEPTED;
}
