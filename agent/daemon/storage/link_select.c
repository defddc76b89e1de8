/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Selects the link that connects the two replicas of a volume (docs/design/volumes.md, U9b). */
#include "agent/daemon/storage/link_select.h"

/*
 * Delay before switching away from a link that appears to be down. When two nodes first connect,
 * their links do not all come up at the same moment.
 */
#define LINK_SETTLE_US (500 * USEC_PER_MSEC)
/* a better link must work this long before it is used */
#define FAILBACK_US (30 * USEC_PER_SEC)
/* a link is abandoned if DRBD does not connect on it within this time */
#define CONNECT_TIMEOUT_US (10 * USEC_PER_SEC)
#define AVOID_US	   (3600 * USEC_PER_SEC)

static bool link_mask_has(uint8_t mask, uint8_t link)
{
	return mask & 1U << link;
}

static void update_working_links(struct link_selection *l, uint8_t working, ha_time now)
{
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		if (link_mask_has(working & (uint8_t)~l->working, k))
			l->working_since[k] = now;
	l->working = working;
}

/* Returns the best of the links in `mask`, or the current link if the mask contains none. */
static uint8_t best_link_in_mask(const struct link_selection *l, const struct link_select_input *f,
				 uint8_t mask)
{
	for (uint8_t i = 0; i < f->n; i++)
		if (link_mask_has(mask, f->links[i]))
			return f->links[i];
	return l->link;
}

static uint8_t next_working_link(const struct link_selection *l, const struct link_select_input *f)
{
	uint8_t at = 0;

	while (at < f->n && f->links[at] != l->link)
		at++;
	for (uint8_t i = 1; i <= f->n; i++)
		if (link_mask_has(f->working, f->links[(at + i) % f->n]))
			return f->links[(at + i) % f->n];
	return l->link;
}

static uint8_t reevaluate_link(struct link_selection *l, const struct link_select_input *f,
			       ha_time now)
{
	uint64_t timeout_us = CONNECT_TIMEOUT_US * (f->is_leader ? f->n + 1U : 1U);
	uint8_t good = f->working & (uint8_t)~l->avoided, best;

	if (!link_mask_has(f->working, l->link)) {
		best = best_link_in_mask(l, f, good ? good : f->working);
		return ha_time_since(now, l->working_since[best]) >= LINK_SETTLE_US + f->silence_us
			       ? best
			       : l->link;
	}
	if (f->should_connect && !f->connected && ha_time_since(now, l->tried_at) >= timeout_us) {
		l->avoided |= (uint8_t)(1U << l->link);
		l->avoided_at = now;
		return next_working_link(l, f);
	}
	best = best_link_in_mask(l, f, good | (uint8_t)(1U << l->link));
	return ha_time_since(now, l->working_since[best]) >= FAILBACK_US ? best : l->link;
}

/*
 * Guesses which link the peer has selected, since the nodes do not exchange their choices. It is
 * usually the best link on which this node receives heartbeats.
 */
static uint8_t guess_peer_link(const struct link_selection *l, const struct link_select_input *f)
{
	return f->receiving ? best_link_in_mask(l, f, f->receiving) : l->preferred;
}

bool link_select_update(struct link_selection *l, const struct link_select_input *f, ha_time now)
{
	uint8_t before = l->link;
	bool first = !l->chosen;

	if (f->n == 0)
		return false;
	if (l->avoided && ha_time_since(now, l->avoided_at) >= AVOID_US)
		l->avoided = 0;
	if (f->connected)
		l->avoided &= (uint8_t) ~(1U << l->link);
	if (f->connected || !f->should_connect)
		l->tried_at = now;
	update_working_links(l, f->working, now);
	if (first || l->preferred != f->links[0]) {
		/*
		 * Switch to a newly preferred link at once. Exception: a working link is not given
		 * up for a link that is down.
		 */
		l->preferred = f->links[0];
		l->avoided = 0;
		if (link_mask_has(f->working, l->preferred) || !link_mask_has(f->working, l->link))
			l->link = l->preferred;
		/*
		 * After a restart of the daemon, keep the previous link: DRBD may still be
		 * connected on it, and disconnecting would make writes wait for this daemon.
		 */
		if (first)
			l->link = f->previous && f->previous <= f->n ? f->previous - 1
								     : guess_peer_link(l, f);
		l->inherited = first && f->previous && l->link != l->preferred;
	} else if (l->inherited && f->disconnected) {
		l->inherited = false;
		l->link = guess_peer_link(l, f);
	} else if (!f->late) {
		l->link = reevaluate_link(l, f, now);
	}
	l->chosen = true;
	if (l->link != before) {
		l->tried_at = now;
		l->inherited &= first;
	}
	return !first && l->link != before;
}
