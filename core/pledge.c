/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The other site's word in the place of etcd (docs/sites.md, Z12). Each member of the passive site
 * keeps what was promised, as leases are kept, so it outlives any coordinator.
 */
#include "core/pledge.h"

#define TOLD_MAX (UINT16_MAX - 1)

/* How long a pledge lasts: half more than a site with the same settings needs, as it is renewed
 * meanwhile. By the configuration alone: who has restarted may have pledged in a former life. */
static uint64_t length_us(const struct core *c)
{
	uint64_t needed = c->cfg.site_lease_us + c->cfg.site_margin_us + c->cfg.stall_timeout_us +
			  lease_clear_us(c, c->cfg.lease_us);

	return needed + needed / 2;
}

static ha_time own_until(const struct core *c)
{
	return ha_time_max(c->site.pledged, ha_time_add(c->node.started_at, length_us(c)));
}

/* What a member of the passive site tells: 0: it knows nothing of pledges, else one more than what
 * is left, rounded down. */
static uint64_t told_us(const struct vector_head *h)
{
	return h->site_left ? (h->site_left - 1ULL) * SITE_LEFT_US : 0;
}

static bool is_passive(const struct core *c)
{
	return c->cfg.site_lease_us && c->desired.cluster.site == SITE_PASSIVE;
}

/* ---- at the passive site ---- */

void pledge_begin(struct core *c)
{
	if (is_passive(c))
		c->site.pledged = ha_time_max(c->site.pledged, ha_time_add(c->now, length_us(c)));
}

/* Takes over a member's pledge only if clearly longer: echoes would prolong it for ever. */
void pledge_heard(struct core *c, const struct vector_head *h)
{
	ha_time until = ha_time_add(c->now, told_us(h));

	if (is_passive(c) && ha_time_before(ha_time_add(own_until(c), length_us(c) / 8), until))
		c->site.pledged = until;
}

/* Until when a peer has surely pledged: its vector was sent after the stamp of ours it echoes. */
static ha_time peer_until(const struct core *c, unsigned int node)
{
	const struct vector_head *h = &c->peers[node].head;
	const struct peer_entry *mine = &h->peer[c->self];

	if (!c->peers[node].verified || h->cluster.site != SITE_PASSIVE || !told_us(h) ||
	    mine->incarnation != own(c)->incarnation)
		return HA_TIME_ZERO;
	return ha_time_add(mine->stamp, told_us(h));
}

/* A node that is not out might have made this site the active one just before it was lost, and run
 * its groups. */
static bool all_others_are_out(const struct core *c, ha_time now)
{
	unsigned int n;

	node_mask_for_each (n, core_all(c) & ~own(c)->installed.members) {
		if (!ha_time_before(now, peer_until(c, n)) && !place_are_out(c, node_bit(n)))
			return false;
	}
	return true;
}

/* The coordinator, who alone knows, tells none before all who are no members are out. */
uint16_t pledge_told(const struct core *c, ha_time now)
{
	uint64_t left = ha_time_since(own_until(c), now) / SITE_LEFT_US;

	if (!c->cfg.site_lease_us)
		return 0;
	if (is_coordinator(c) && core_settled(c, c->self) && !all_others_are_out(c, now))
		return 1;
	return (uint16_t)(1 + (left < TOLD_MAX ? left : TOLD_MAX));
}

bool pledge_binds(const struct core *c)
{
	unsigned int n;

	if (!c->cfg.site_lease_us) /* etcd is not configured any more */
		return ha_time_before(c->now, c->site.pledged);
	if (!c->desired.cluster.site_term)
		return false; /* nobody was ever active */
	if (ha_time_before(c->now, own_until(c)))
		return true;
	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[n];

		if (!site_is_active(p->head.cluster.site) && told_us(&p->head) &&
		    ha_time_since(c->now, p->head_received) < told_us(&p->head) + SITE_LEFT_US)
			return true;
	}
	return false;
}

/* A node of a version that knows no pledges may begin whatever was promised. */
static bool knows(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return !p->verified || p->config_differs || p->head.cluster.site != SITE_PASSIVE ||
	       p->head.site_left;
}

uint64_t pledge_left_us(const struct core *c, ha_time now)
{
	uint64_t left = (pledge_told(c, now) - 1ULL) * SITE_LEFT_US;
	unsigned int n;

	if (!is_passive(c) || !c->desired.cluster.site_term || !own(c)->installed.epoch ||
	    rows_durability(c) != DURABLE_EVERYWHERE)
		return 0;
	node_mask_for_each (n, core_all(c) & ~node_bit(c->self)) {
		uint64_t theirs = ha_time_since(peer_until(c, n), now);

		if (!knows(c, n))
			return 0;
		if (!node_mask_has(own(c)->installed.members, n))
			continue;
		if (!core_settled(c, n) ||
		    c->peers[n].head.installed.epoch != own(c)->installed.epoch)
			return 0;
		left = theirs < left ? theirs : left;
	}
	return left;
}

/* ---- at the active site ---- */

/* Less than 0.7 of the site's lease is left, which does not happen while etcd answers. */
bool pledge_is_needed(const struct core *c, ha_time now)
{
	return c->cfg.site_lease_us && site_is_active(c->desired.cluster.site) &&
	       c->site.right.term == c->desired.cluster.site_term &&
	       ha_time_since(site_until(c), now) < c->cfg.site_lease_us / 10 * 7;
}

/*
 * Who has not held the right in this life does not begin by it: he may be a copy of this cluster,
 * that somebody has started elsewhere (rule Z4).
 */
void pledge_taken(struct core *c, const struct site_word *word)
{
	uint64_t lease = c->cfg.site_lease_us, stops = site_wait_us(c) - lease;
	uint64_t left = word->pledged_us - word->pledged_us / 500000 * c->cfg.drift_ppm;
	ha_time until;

	if (!lease || word->role != SITE_PASSIVE || left <= stops ||
	    !site_is_active(c->desired.cluster.site) ||
	    c->site.right.term != c->desired.cluster.site_term ||
	    !ha_time_reached(word->asked, c->now))
		return;
	left -= stops;
	until = ha_time_add(word->asked, left < lease ? left : lease);
	if (!ha_time_before(ha_time_max(c->now, site_until(c)), until))
		return;
	if (!site_reads(c, ha_time_add(c->now, lease / 2)) && !c->site.by_word) {
		c->site.by_word = true;
		core_say(c, EVENT_SITE_BY_WORD, c->self);
	}
	c->site.got = (struct site_right){until, c->desired.cluster.site_term};
	site_take_right(c, until, c->desired.cluster.site_term);
}
