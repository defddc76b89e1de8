/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * Two sites that tell each other their terms, in every order of events: messages that are lost,
 * late or repeated, a link that is cut, crashes between any two steps, orders that are given up.
 * Never two have the volume in use, never none for good. Then the same with persons who decide.
 */
#include "include/site.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#define CALM_ROUNDS 16

struct end {
	struct pair_own own;
	bool serves; /* programs may write */
	bool asked, wants, resigns;
	bool knows, said;	      /* there is a `heard`, a `word` */
	struct pair_word heard, word; /* the latter is on its way, or was: it may come again */
};

struct world {
	struct end end[2];
	bool link;
	bool person; /* has decided something */
};

/* ---- a state as a number ---- */

struct bits {
	uint64_t value;
	unsigned int n;
	bool reads;
};

static void code(struct bits *b, uint64_t *v, unsigned int width)
{
	if (b->reads)
		*v = b->value >> b->n & ((1U << width) - 1);
	else
		b->value |= *v << b->n;
	b->n += width;
}

static void code_flag(struct bits *b, bool *v)
{
	uint64_t number = *v;

	code(b, &number, 1);
	*v = number;
}

static void code_term(struct bits *b, struct pair_term *t)
{
	code(b, &t->number, 3);
	code_flag(b, &t->source);
	code_flag(b, &t->over);
}

static void code_word(struct bits *b, struct pair_word *w)
{
	code_term(b, &w->term);
	code_flag(b, &w->wants);
	code_flag(b, &w->alone);
	code_flag(b, &w->resigns);
	w->able = true;
}

static void code_world(struct bits *b, struct world *w)
{
	for (int i = 0; i < 2; i++) {
		struct end *e = &w->end[i];

		code_term(b, &e->own.term);
		code_flag(b, &e->own.leaving);
		code_flag(b, &e->own.alone);
		code_flag(b, &e->serves);
		code_flag(b, &e->asked);
		code_flag(b, &e->wants);
		code_flag(b, &e->resigns);
		code_flag(b, &e->knows);
		code_flag(b, &e->said);
		code_word(b, &e->heard);
		code_word(b, &e->word);
	}
	code_flag(b, &w->link);
	code_flag(b, &w->person);
	assert_true(b->n <= 64);
}

static uint64_t pack(struct world w)
{
	struct bits b = {0};

	for (int i = 0; i < 2; i++) { /* what is not known counts for nothing */
		if (!w.end[i].knows)
			w.end[i].heard = (struct pair_word){0};
		if (!w.end[i].said)
			w.end[i].word = (struct pair_word){0};
	}
	code_world(&b, &w);
	return b.value;
}

static struct world unpack(uint64_t value)
{
	struct bits b = {.value = value, .reads = true};
	struct world w = {0};

	code_world(&b, &w);
	return w;
}

/* ---- what the data do ---- */

/* Each end decides by what it has heard, be it old. */
static bool is_connected(const struct world *w)
{
	return w->link && w->end[0].knows && w->end[1].knows &&
	       pair_agrees(&w->end[0].own, &w->end[0].heard) &&
	       pair_agrees(&w->end[1].own, &w->end[1].heard);
}

/* The kernel sees to it at once: who writes without the other one says so. */
static void settle(struct world *w)
{
	bool connected = is_connected(w);

	for (int i = 0; i < 2; i++)
		w->end[i].own.alone |= w->end[i].serves && !connected;
}

static void check(const struct world *w)
{
	const struct pair_own *target = &w->end[w->end[0].own.term.source].own;
	bool over = w->end[0].own.term.over || w->end[1].own.term.over;

	if (!w->person)
		assert_false(w->end[0].serves && w->end[1].serves);
	/* what is overwritten has nothing that is missed */
	if (is_connected(w))
		assert_true(!target->term.source && (!target->alone || over));
}

/* ---- events ---- */

static bool has_stopped(const struct world *w, int i)
{
	return !w->end[i].serves && is_connected(w) && !w->end[0].own.alone && !w->end[1].own.alone;
}

static void say(struct world *w, int i)
{
	struct end *e = &w->end[i];

	e->word = (struct pair_word){.term = e->own.term,
				     .able = true,
				     .wants = e->wants,
				     .alone = e->own.alone,
				     .resigns = e->resigns};
	e->said = true;
}

static void hear(struct world *w, int i)
{
	if (!w->end[!i].said)
		return;
	w->end[i].heard = w->end[!i].word;
	w->end[i].knows = w->end[i].asked = true;
}

static void step(struct world *w, int i)
{
	struct end *e = &w->end[i];
	enum pair_step next;

	if (!e->knows)
		return;
	e->own.stopped = has_stopped(w, i);
	next = pair_next(&e->own, &e->heard);
	e->own.stopped = false;
	if (next == PAIR_TAKE && !w->person) /* it misses nothing that was acknowledged */
		assert_false(w->end[!i].own.alone || w->end[!i].serves);
	pair_write(&e->own, &e->heard, next);
	e->wants = e->wants && !e->own.term.source;
	e->resigns = e->resigns && (next == PAIR_SPLIT || next == PAIR_STAY);
}

static void work(struct world *w, int i)
{
	w->end[i].serves = pair_serves(&w->end[i].own, w->end[i].asked);
}

static void copy(struct world *w)
{
	if (is_connected(w))
		w->end[0].own.alone = w->end[1].own.alone = false;
}

static void crash(struct world *w, int i)
{
	struct end *e = &w->end[i];

	e->serves = e->asked = e->wants = e->resigns = e->knows = false;
}

static void order(struct world *w, int i, uint64_t last)
{
	struct end *e = &w->end[i];

	if (e->own.term.number >= last)
		return;
	if (e->own.term.source)
		e->own.leaving = true;
	else
		e->wants = true;
}

static void give_up(struct world *w, int i)
{
	w->end[i].wants = false;
	pair_write(&w->end[i].own, NULL, PAIR_STAY);
}

/* Somebody who does not know of us: `drbdadm primary`. */
static void write_by_hand(struct world *w, int i)
{
	if (!w->end[i].own.term.source)
		w->end[i].own.alone = w->person = true;
}

/* Each says it where he is: take it without the other site, and for a split `heal`. */
static void decide(struct world *w, int i, bool resign)
{
	struct end *e = &w->end[i];
	const struct pair_word *heard = e->knows ? &e->heard : NULL;
	enum pair_step next = heard ? pair_next(&e->own, heard) : PAIR_REST;
	bool split = next == PAIR_SPLIT || next == PAIR_STAY;

	if (resign)
		e->resigns = split;
	else if (split || !e->own.term.source)
		pair_decide(&e->own, heard, split);
	w->person = true;
}

#define EVENTS 26

/* False: there is no such event. */
static void happen(struct world *w, int event, uint64_t last, bool persons)
{
	int i = event & 1;

	switch (event >> 1) {
	case 0:
		say(w, i);
		break;
	case 1:
		hear(w, i);
		break;
	case 2:
		step(w, i);
		break;
	case 3:
		work(w, i);
		break;
	case 4:
		copy(w);
		break;
	case 5:
		crash(w, i);
		break;
	case 6:
		order(w, i, last);
		break;
	case 7:
		give_up(w, i);
		break;
	case 8:
		w->link = i;
		break;
	case 9:
		w->end[i].asked = true; /* it has waited long enough */
		break;
	case 10:
		if (persons)
			write_by_hand(w, i);
		break;
	default:
		if (persons && w->end[i].own.term.number < last &&
		    w->end[!i].own.term.number < last)
			decide(w, i, event >> 1 == 12);
		break;
	}
	settle(w);
	check(w);
}

/* ---- all of them ---- */

struct set {
	uint64_t *slot; /* 0: free; no state is 0 */
	uint64_t *queue;
	size_t size, n;
};

static void add(struct set *set, uint64_t value)
{
	size_t at = (value * 0x9e3779b97f4a7c15ULL) >> 20 & (set->size - 1);

	while (set->slot[at] && set->slot[at] != value)
		at = (at + 1) & (set->size - 1);
	if (set->slot[at])
		return;
	set->slot[at] = value;
	set->queue[set->n++] = value;
	assert_true(set->n < set->size / 2);
}

/* Nothing fails any more, and what was ordered is done. Returns how many of them see a split. */
static int calm_down(struct world *w)
{
	int split = 0;

	w->link = true;
	for (int round = 0; round < CALM_ROUNDS; round++) {
		for (int i = 0; i < 2; i++) {
			say(w, i);
			hear(w, !i);
		}
		for (int i = 0; i < 2; i++) {
			step(w, i);
			work(w, i);
			settle(w);
			check(w);
		}
		copy(w);
	}
	for (int i = 0; i < 2; i++)
		split += pair_next(&w->end[i].own, &w->end[i].heard) == PAIR_SPLIT;
	return split;
}

/* One has it in use, or both see a split, and a person ends it from either site. */
static void check_calm(struct world w)
{
	int split = calm_down(&w);

	if (split) {
		assert_true(split == 2 && w.person && (w.end[0].serves || w.end[1].serves));
		decide(&w, 1, w.end[0].serves);
		split = calm_down(&w);
	}
	assert_int_equal(split, 0);
	assert_true(w.end[0].serves != w.end[1].serves && is_connected(&w));
}

static void explore(uint64_t last, bool persons, size_t size)
{
	struct world first = {.link = true};
	struct set set = {.size = size};

	first.end[0].own.term = (struct pair_term){.number = 1, .source = true};
	first.end[1].own.term = (struct pair_term){.number = 1};
	set.slot = calloc(size, sizeof *set.slot);
	set.queue = calloc(size / 2, sizeof *set.queue);
	assert_non_null(set.slot);
	assert_non_null(set.queue);
	add(&set, pack(first));
	for (size_t i = 0; i < set.n; i++) {
		check_calm(unpack(set.queue[i]));
		for (int event = 0; event < EVENTS; event++) {
			struct world w = unpack(set.queue[i]);

			happen(&w, event, last, persons);
			add(&set, pack(w));
		}
	}
	print_message("%zu states\n", set.n);
	free(set.slot);
	free(set.queue);
}

TEST(orders)
{
	explore(6, false, 1 << 23);
}

TEST(persons)
{
	explore(2, true, 1 << 22);
}
