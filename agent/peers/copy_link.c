/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/copy_link.h"

#define MEET_US	 (500 * USEC_PER_MSEC) /* nodes that have just met hear each other on one first */
#define BACK_US	 (30 * USEC_PER_SEC)   /* a better link has worked for so long */
#define TRY_US	 (10 * USEC_PER_SEC)   /* DRBD needs some seconds */
#define AVOID_US (3600 * USEC_PER_SEC)

static bool has(uint8_t mask, uint8_t link)
{
	return mask & 1U << link;
}

static void hear(struct copy_link *l, uint8_t heard, ha_time now)
{
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		if (has(heard & (uint8_t)~l->heard, k))
			l->heard_since[k] = now;
	l->heard = heard;
}

/* The best of these; the present one if there is none. */
static uint8_t best_of(const struct copy_link *l, const struct copy_link_facts *f, uint8_t mask)
{
	for (uint8_t i = 0; i < f->n; i++)
		if (has(mask, f->links[i]))
			return f->links[i];
	return l->link;
}

/* Of those that work: the one after the present one. */
static uint8_t next_of(const struct copy_link *l, const struct copy_link_facts *f)
{
	uint8_t at = 0;

	while (at < f->n && f->links[at] != l->link)
		at++;
	for (uint8_t i = 1; i <= f->n; i++)
		if (has(f->heard, f->links[(at + i) % f->n]))
			return f->links[(at + i) % f->n];
	return l->link;
}

static uint8_t choose(struct copy_link *l, const struct copy_link_facts *f, ha_time now)
{
	uint64_t patience_us = TRY_US * (f->leads ? f->n + 1U : 1U);
	uint8_t good = f->heard & (uint8_t)~l->avoided, best;

	if (!has(f->heard, l->link)) {
		best = best_of(l, f, good ? good : f->heard);
		return ha_time_since(now, l->heard_since[best]) >= MEET_US + f->silence_us
			       ? best
			       : l->link;
	}
	if (f->tries && !f->connected && ha_time_since(now, l->tried_at) >= patience_us) {
		l->avoided |= (uint8_t)(1U << l->link);
		l->avoided_at = now;
		return next_of(l, f);
	}
	best = best_of(l, f, good | (uint8_t)(1U << l->link));
	return ha_time_since(now, l->heard_since[best]) >= BACK_US ? best : l->link;
}

/* Nothing tells where the other node is: mostly on the best link that is heard. */
static uint8_t guess(const struct copy_link *l, const struct copy_link_facts *f)
{
	return f->hears ? best_of(l, f, f->hears) : l->wished;
}

bool copy_link_choose(struct copy_link *l, const struct copy_link_facts *f, ha_time now)
{
	uint8_t before = l->link;
	bool first = !l->chosen;

	if (f->n == 0)
		return false;
	if (l->avoided && ha_time_since(now, l->avoided_at) >= AVOID_US)
		l->avoided = 0;
	if (f->connected)
		l->avoided &= (uint8_t) ~(1U << l->link);
	if (f->connected || !f->tries)
		l->tried_at = now;
	hear(l, f->heard, now);
	if (first || l->wished != f->links[0]) {
		/* what a person has changed counts at once, unless only the present one works */
		l->wished = f->links[0];
		l->avoided = 0;
		if (has(f->heard, l->wished) || !has(f->heard, l->link))
			l->link = l->wished;
		/* DRBD may be connected still: a cut would make writes wait for this agent */
		if (first)
			l->link = f->former && f->former <= f->n ? f->former - 1 : guess(l, f);
		l->inherited = first && f->former && l->link != l->wished;
	} else if (l->inherited && f->apart) {
		l->inherited = false;
		l->link = guess(l, f);
	} else if (!f->late) {
		l->link = choose(l, f, now);
	}
	l->chosen = true;
	if (l->link != before) {
		l->tried_at = now;
		l->inherited &= first;
	}
	return !first && l->link != before;
}
