/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides which of two sites is the source of a volume (docs/design/volumes.md, Y5 to Y7). The
 * sites only exchange their stored state, repeatedly, so lost, late or duplicate messages do no
 * harm. The source hands over in steps, and stores each step before the next:
 *
 *   source here --PAIR_LEAVE--> leaving, stops --PAIR_HAND_OVER--> source there
 *        ^------- PAIR_CANCEL_LEAVE ------'
 *
 * The other site then follows with PAIR_PROMOTE. In between, neither site uses the
 * volume. Both use it only if an administrator forces that.
 */
#include "include/ipc/site.h"

/*
 * Returns whether the two sites are in split brain: either the receiving site has writes that the
 * source lacks, or administrators have made both sites the source.
 */
static bool is_split_brain(const struct pair_local_state *local,
			   const struct pair_remote_state *remote)
{
	const struct pair_term *ours = &local->term, *other = &remote->term;

	if (other->number == ours->number)
		return other->source == ours->source ||
		       ((ours->source ? remote->diverged : local->diverged) && !ours->overrides &&
			!other->overrides);
	if (other->number > ours->number)
		return other->source && local->diverged && !other->overrides;
	return ours->source && remote->diverged && !ours->overrides;
}

enum pair_step pair_next_step(const struct pair_local_state *local,
			      const struct pair_remote_state *remote)
{
	const struct pair_term *ours = &local->term, *other = &remote->term;

	if (is_split_brain(local, remote))
		return remote->resigns	? PAIR_RESOLVE_SPLIT
		       : local->leaving ? PAIR_CANCEL_LEAVE
					: PAIR_SPLIT;
	if (other->number > ours->number)
		return other->source ? PAIR_YIELD : PAIR_PROMOTE;
	if (other->number < ours->number)
		return PAIR_IDLE;
	if (!ours->source || !remote->eligible)
		return PAIR_IDLE;
	if (local->leaving)
		return local->stopped ? PAIR_HAND_OVER : PAIR_IDLE;
	return remote->wants_source ? PAIR_LEAVE : PAIR_IDLE;
}

void pair_apply_step(struct pair_local_state *local, const struct pair_remote_state *remote,
		     enum pair_step step)
{
	switch (step) {
	case PAIR_PROMOTE:
	case PAIR_YIELD:
		local->term = remote->term;
		local->term.source = step == PAIR_PROMOTE;
		local->leaving = false;
		break;
	case PAIR_LEAVE:
	case PAIR_CANCEL_LEAVE:
		local->leaving = step == PAIR_LEAVE;
		break;
	case PAIR_HAND_OVER:
		local->term = (struct pair_term){.number = local->term.number + 1};
		local->leaving = false;
		break;
	case PAIR_RESOLVE_SPLIT:
		pair_force_source(local, remote, true);
		break;
	case PAIR_IDLE:
	case PAIR_SPLIT:
	case PAIR_STEP_COUNT_:
		break;
	}
}

void pair_force_source(struct pair_local_state *local, const struct pair_remote_state *remote,
		       bool overrides)
{
	uint64_t newest = local->term.number;

	if (remote && remote->term.number > newest)
		newest = remote->term.number;
	local->term =
		(struct pair_term){.number = newest + 1, .source = true, .overrides = overrides};
	local->leaving = false;
}

bool pair_may_resync(const struct pair_local_state *local, const struct pair_remote_state *remote)
{
	/*
	 * Replication normally requires both sites to have the same term. The terms differ briefly
	 * during a switchover, which is safe because neither site is the source and the replicas
	 * are identical.
	 */
	bool moves = !local->term.source && !remote->term.source && !local->diverged &&
		     !remote->diverged;

	return (moves || local->term.number == remote->term.number) &&
	       !is_split_brain(local, remote);
}
