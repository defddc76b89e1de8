/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which rows of a vector go to whom. Each part repeats the head, so with many nodes there is little
 * room for rows beside it, and all rows of all nodes to all nodes are more than they can take in.
 * So who lacks rows gets all; others get what has changed, at once and with the next beats; and all
 * rows go round, a part with each beat, for what was lost all the same. Pure.
 */
#include "hb/internal.h"
#include "util/hash.h"

enum stage { STAGE_WHOLE, STAGE_CHANGED, STAGE_TURN, STAGE_END_ };

static bool is_empty(const struct hb_rows *rows)
{
	static const struct hb_rows none;

	return memcmp(rows, &none, sizeof none) == 0;
}

static void note_section(struct hb_teller *t, enum wire_section type, const struct vector *v,
			 const struct hb_limits *limits)
{
	unsigned int s = type - SECTION_GROUPS, n = wire_row_count(type, limits, v);

	for (unsigned int i = 0; i < n; i++) {
		uint32_t hash = wire_row_hash(type, limits, v, i);

		if (hash == t->told[s][i])
			continue;
		t->told[s][i] = hash;
		if (t->begun)
			t->changed[t->beat].bits[s][i / 64] |= 1ULL << i % 64;
	}
}

static void note_changes(struct hb_teller *t, const struct vector *v,
			 const struct hb_limits *limits)
{
	const struct vector_head *h = &v->head;
	uint64_t digest =
		hash64_mix(hash64_mix(h->intent_digest, h->actual_digest), h->installed.epoch);

	for (unsigned int type = SECTION_GROUPS; type < SECTION_END_; type++)
		/* no digest covers the fence rows; they are few */
		if (type == SECTION_FENCES || digest != t->digest || !t->begun)
			note_section(t, type, v, limits);
	t->digest = digest;
	t->begun = true;
	t->recent = (struct hb_rows){};
	for (unsigned int b = 0; b < HB_TELL_BEATS; b++)
		for (unsigned int s = 0; s < HB_ROW_SECTIONS; s++)
			for (unsigned int i = 0; i < RESOURCES_MAX / 64; i++)
				t->recent.bits[s][i] |= t->changed[b].bits[s][i];
}

void hb_tell_begin(struct hb_teller *t, const struct vector *v, const struct hb_limits *limits,
		   const struct hb_telling *telling)
{
	/* one part is the least that anybody gets */
	node_mask whole = t->small ? telling->to : telling->to & telling->whole;
	node_mask others = telling->to & ~whole;
	bool changed = false;

	if (others) {
		note_changes(t, v, limits);
		changed = !is_empty(&t->recent);
	}
	t->to[STAGE_WHOLE] = whole;
	t->to[STAGE_CHANGED] = changed ? others : 0;
	t->to[STAGE_TURN] = !changed || telling->beat ? others : 0;
	t->stage = STAGE_WHOLE;
	t->lean = telling->lean;
	t->part = t->n = 0;
	if (!telling->beat)
		return;
	t->beat = (uint8_t)((t->beat + 1) % HB_TELL_BEATS);
	t->changed[t->beat] = (struct hb_rows){};
}

/* The part that was made last ended the stage. */
static bool is_over(struct hb_teller *t)
{
	const struct hb_cursor *c = t->stage == STAGE_TURN ? &t->turn : &t->parts;

	if (t->n == 0)
		return false;
	t->answer = c->answer;
	if (t->stage == STAGE_WHOLE && !c->section)
		t->small = t->n == 1;
	if (t->stage == STAGE_TURN && t->from_start)
		t->small = !c->section;
	return t->stage == STAGE_TURN || !c->section;
}

struct hb_cursor *hb_tell_next(struct hb_teller *t, node_mask *ret_to)
{
	struct hb_cursor *c;

	while (t->stage < STAGE_END_ && (!t->to[t->stage] || is_over(t))) {
		if (t->stage == STAGE_WHOLE)
			t->part = 0; /* the other receivers count parts from here */
		t->stage++;
		t->n = 0;
	}
	if (t->stage == STAGE_END_)
		return NULL;
	c = t->stage == STAGE_TURN ? &t->turn : &t->parts;
	if (t->n == 0 && t->stage != STAGE_TURN)
		*c = (struct hb_cursor){.only = t->stage == STAGE_CHANGED ? &t->recent : NULL};
	if (t->n == 0)
		t->from_start = !c->section;
	c->answer = t->answer;
	c->part = t->part++;
	c->lean = t->lean;
	t->n++;
	*ret_to = t->to[t->stage];
	return c;
}
