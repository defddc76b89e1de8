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
static bool is_split(const struct pair_own *own, const struct pair_word *theirs)
{
	const struct pair_term *ours = &own->term, *other = &theirs->term;

	if (other->number == ours->number)
		return other->source == ours->source ||
		       ((ours->source ? theirs->alone : own->alone) && !ours->over && !other->over);
	if (other->number > ours->number)
		return other->source && own->alone && !other->over;
	return ours->source && theirs->alone && !ours->over;
}

enum pair_step pair_next(const struct pair_own *own, const struct pair_word *theirs)
{
	const struct pair_term *ours = &own->term, *other = &theirs->term;

	if (is_split(own, theirs))
		return theirs->resigns ? PAIR_KEEP : own->leaving ? PAIR_STAY : PAIR_SPLIT;
	if (other->number > ours->number)
		return other->source ? PAIR_YIELD : PAIR_TAKE;
	if (other->number < ours->number)
		return PAIR_REST;
	if (!ours->source || !theirs->able)
		return PAIR_REST;
	if (own->leaving)
		return own->stopped ? PAIR_GIVE : PAIR_REST;
	return theirs->wants ? PAIR_LEAVE : PAIR_REST;
}

void pair_write(struct pair_own *own, const struct pair_word *theirs, enum pair_step step)
{
	switch (step) {
	case PAIR_TAKE:
	case PAIR_YIELD:
		own->term = theirs->term;
		own->term.source = step == PAIR_TAKE;
		own->leaving = false;
		break;
	case PAIR_LEAVE:
	case PAIR_STAY:
		own->leaving = step == PAIR_LEAVE;
		break;
	case PAIR_GIVE:
		own->term = (struct pair_term){.number = own->term.number + 1};
		own->leaving = false;
		break;
	case PAIR_KEEP:
		pair_decide(own, theirs, true);
		break;
	case PAIR_REST:
	case PAIR_SPLIT:
	case PAIR_STEP_COUNT_:
		break;
	}
}

void pair_decide(struct pair_own *own, const struct pair_word *theirs, bool over)
{
	uint64_t newest = own->term.number;

	if (theirs && theirs->term.number > newest)
		newest = theirs->term.number;
	own->term = (struct pair_term){.number = newest + 1, .source = true, .over = over};
	own->leaving = false;
}

bool pair_agrees(const struct pair_own *own, const struct pair_word *theirs)
{
	/* on its way from one to the other nobody has it in use, and both have the same */
	bool moves = !own->term.source && !theirs->term.source && !own->alone && !theirs->alone;

	return (moves || own->term.number == theirs->term.number) && !is_split(own, theirs);
}
