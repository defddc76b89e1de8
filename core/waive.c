/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Two halves (docs/fencing.md, rules X8, X9, X11, L9): when exactly half of the votes is enough.
 * For a lease it is when all the others were with us in this incarnation; for a view only when
 * each of them is certainly out.
 */
#include "core/internal.h"

/*
 * Rule L9: also for who has joined a half whose view is installed: some member was with the others,
 * and waived them.
 */
bool waive_half_holds(const struct core *c, node_mask mask)
{
	if (!core_tie(c, mask))
		return false;
	return !(core_voters(c) & ~mask & ~c->quorum.synced_peers) ||
	       (own(c)->installed.epoch && !(own(c)->installed.members & ~mask));
}

/* Rule X9: the newest incarnation of `n` that we or those who want the same view have heard. */
static uint64_t newest_heard(const struct core *c, unsigned int n)
{
	uint64_t newest = c->peers[n].echo_incarnation;
	unsigned int b;

	node_mask_for_each (b, own(c)->wanted & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[b];

		if (p->verified && p->head.peer[n].incarnation > newest)
			newest = p->head.peer[n].incarnation;
	}
	return newest;
}

static bool is_out(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	uint64_t over = p->left_incarnation > p->fenced_incarnation ? p->left_incarnation
								    : p->fenced_incarnation;

	/* no life known, and off: only a person's word brings that here */
	return (over || p->fenced_at.us) && newest_heard(c, n) <= over &&
	       (!p->heard || p->left_incarnation == p->head.incarnation);
}

/*
 * Rule X4: whoever is in the same view and tells the same rows knows all that was ever accepted
 * before, and we know it too. A head alone may come before the rows.
 */
static void note_with(struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self) &
				       ~c->quorum.synced_peers) {
		if (core_settled(c, n) && core_settled(c, c->self) && core_same_objects(c, n) &&
		    c->peers[n].head.intent_digest == own(c)->intent_digest)
			c->quorum.synced_peers |= node_bit(n);
	}
	if (copies_are_known(c))
		c->replicas.known_peers |= c->quorum.synced_peers;
}

void waive_step(struct core *c)
{
	node_mask others;
	unsigned int n;

	note_with(c);
	others = core_voters(c) & c->quorum.synced_peers & ~own(c)->wanted & ~c->quorum.discounted;
	if (!core_fences_halves(c) || !own(c)->wanted)
		return;
	node_mask_for_each (n, others) {
		const struct peer *p = &c->peers[n];

		if (!is_out(c, n))
			continue;
		c->quorum.discounted |= node_bit(n);
		todo(c, TODO_AGAIN);
		core_say(c, EVENT_VOTES_WAIVED, (uint8_t)n,
			 p->left_incarnation >= p->fenced_incarnation ? PROOF_LEFT : PROOF_FENCED,
			 p->left_incarnation >= p->fenced_incarnation ? p->left_incarnation
								      : p->fenced_incarnation);
	}
}

/* A view with `members` has been accepted: from now on they may know more than we. */
void waive_end(struct core *c, node_mask members)
{
	c->quorum.discounted &= ~members;
}

void waive_forget(struct core *c)
{
	c->quorum.discounted = c->quorum.synced_peers = c->quorum.admin_confirmed =
		c->replicas.known_peers = 0;
}

/*
 * Rule X11: after a person's word, epochs jump to a block that is this node's alone, so that what
 * the other half writes by such a word is never taken for ours. The block grows with the time of
 * the word (`seconds` of the calendar), so the half that went on last wins, if clocks are right.
 */
static uint64_t own_block(const struct core *c, uint64_t seconds)
{
	uint64_t block = (c->membership.highest_epoch >> CONFIRM_BLOCK_BITS) + 1;

	if (seconds < CONFIRM_SECONDS_MAX && block < seconds * NODES_MAX)
		block = seconds * NODES_MAX;

	while (block % NODES_MAX != c->self)
		block++;
	return block << CONFIRM_BLOCK_BITS;
}

uint8_t waive_confirm(struct core *c, const struct request *r)
{
	struct peer *p = &c->peers[r->target];
	uint64_t incarnation = waive_newest_known(c, r->target);

	if (is_self(c, r->target))
		return ANSWER_BAD_TARGET;
	/* rule A13: heartbeats in one direction, or a kernel with a lease, show that it runs */
	if (p->heard ||
	    (c->cfg.arbiter && (alone_receives_peer(c) || (p->kernel.paths && p->kernel.leased))))
		return ANSWER_TARGET_UP;
	fence_is_off(c, r->target, incarnation, c->now);
	if (core_fences_halves(c) && !node_mask_has(c->quorum.synced_peers, r->target))
		c->membership.highest_epoch = own_block(c, r->value);
	c->quorum.synced_peers |= node_bit(r->target);
	c->quorum.admin_confirmed |= node_bit(r->target);
	alone_confirmed(c);
	todo(c, TODO_PLACE | TODO_PERSIST | TODO_AGAIN);
	core_say(c, EVENT_FENCE_BY_PERSON, r->target, incarnation, r->id.number);
	return ANSWER_ACCEPTED;
}
