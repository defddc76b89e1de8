/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which of two sites has a volume in use (docs/volumes.md, Y5 to Y7). Sites tell each other what
 * they have written, again and again, and nothing else: so it does not matter what is lost, comes
 * late or twice. The source goes in steps, each on disk before the next:
 *
 *   source here --LEAVE--> leaving, stops --GIVE--> source there
 *                  ^---- STAY -----'
 *
 * and the other one follows by TAKE. In between neither has it in use; never both have, unless a
 * person said so.
 */
#include "include/site.h"

/* A site that is not the source has writes that the other one lacks; or two persons made each of
 * them the source. */
static bool is_split_brain(const struct pair_local_state *local, const struct pair_remote_state *remote)
{
	const struct pair_term *ours = &local->term, *other = &remote->term;

	if (other->number == ours->number)
		return other->source == ours->source ||
		       ((ours->source ? remote->diverged : local->diverged) && !ours->overrides && !other->overrides);
	if (other->number > ours->number)
		return other->source && local->diverged && !other->overrides;
	return ours->source && remote->diverged && !ours->overrides;
}

enum pair_step pair_next_step(const struct pair_local_state *local, const struct pair_remote_state *remote)
{
	const struct pair_term *ours = &local->term, *other = &remote->term;

	if (is_split_brain(local, remote))
		return remote->resigns ? PAIR_RESOLVE_SPLIT : local->leaving ? PAIR_CANCEL_LEAVE : PAIR_SPLIT;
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

void pair_apply_step(struct pair_local_state *local, const struct pair_remote_state *remote, enum pair_step step)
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

void pair_force_source(struct pair_local_state *local, const struct pair_remote_state *remote, bool overrides)
{
	uint64_t newest = local->term.number;

	if (remote && remote->term.number > newest)
		newest = remote->term.number;
	local->term = (struct pair_term){.number = newest + 1, .source = true, .overrides = overrides};
	local->leaving = false;
}

bool pair_may_resync(const struct pair_local_state *local, const struct pair_remote_state *remote)
{
	/* on its way from one to the other nobody has it in use, and both have the same */
	bool moves = !local->term.source && !remote->term.source && !local->diverged && !remote->diverged;

	return (moves || local->term.number == remote->term.number) && !is_split_brain(local, remote);
}
