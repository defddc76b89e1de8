/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The right to run what only the active one of two sites runs (docs/sites.md, Z3): what it lets a
 * node do, and how members tell each other.
 */
#include "core/pledge.h"

bool site_is_active(uint8_t role)
{
	return role == SITE_ACTIVE || role == SITE_LEAVES;
}

ha_time site_until(const struct core *c)
{
	const struct site_right *right = &c->site.right;

	if (!site_is_active(c->desired.cluster.site))
		return HA_TIME_ZERO;
	if (!c->cfg.site_lease_us)
		return HA_TIME_NEVER;
	return right->term == c->desired.cluster.site_term ? right->until : HA_TIME_ZERO;
}

bool site_holds(const struct core *c)
{
	return ha_time_before(c->now, site_until(c));
}

bool site_may_run(const struct core *c, uint16_t group)
{
	return !c->cfg.groups[group].site || site_holds(c) ||
	       (!site_is_active(c->desired.cluster.site) && copies_paired(c, group));
}

bool site_lets_serve(const struct core *c, uint16_t group)
{
	return !c->cfg.groups[group].site ||
	       (c->desired.cluster.site == SITE_ACTIVE && site_holds(c));
}

bool site_may_start(const struct core *c, uint16_t group)
{
	return site_lets_serve(c, group) ||
	       (c->desired.cluster.site != SITE_ACTIVE && copies_paired(c, group));
}

bool site_lets_place(const struct core *c, uint16_t group)
{
	return site_may_start(c, group) && !(c->cfg.groups[group].site && c->site.cold);
}

/* Nothing of the group runs on any member, nor can start; volumes copied between sites may. */
static bool is_clear(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool paired = copies_paired(c, group), clear = g->may_run_on == NODE_NONE;
	unsigned int n;

	clear &= paired || c->desired.groups[group].owner == NODE_NONE;
	node_mask_for_each (n, own(c)->installed.members) {
		clear &= paired || c->peers[n].groups[group].state == GROUP_OFFLINE;
		for (uint16_t i = g->first; paired && i < g->first + g->n; i++)
			clear &= copies_is_volume(c, i) ||
				 c->peers[n].resources[i].state == RESOURCE_OFFLINE;
	}
	return clear;
}

void site_look(struct core *c, bool proven)
{
	struct site *s = &c->site;
	bool clear = proven;

	for (uint16_t g = 0; clear && g < c->cfg.n_groups; g++)
		clear = !c->cfg.groups[g].site || is_clear(c, g);
	if (clear == (s->clear.us != 0))
		return;
	s->clear = clear ? c->now : HA_TIME_ZERO;
	if (c->desired.cluster.site == SITE_LEAVES)
		s->next = c->now;
	todo(c, TODO_AGAIN);
}

void site_take_right(struct core *c, ha_time until, uint32_t term)
{
	struct site_right *right = &c->site.right;

	if (right->term == term)
		right->until = ha_time_max(right->until, until);
	else if (term > right->term || !ha_time_before(c->now, right->until))
		*right = (struct site_right){until, term};
}

void site_right_heard(struct core *c, const struct vector_head *h)
{
	const struct peer_entry *mine = &h->peer[c->self];

	if (!site_is_active(h->cluster.site)) {
		pledge_heard(c, h);
		return;
	}
	/* it was sent after that stamp of ours: what it says runs out is counted from there (Z3) */
	if (h->site_left && mine->incarnation == own(c)->incarnation &&
	    ha_time_reached(mine->stamp, c->now))
		site_take_right(c, ha_time_add(mine->stamp, (uint64_t)h->site_left * SITE_LEFT_US),
				h->cluster.site_term);
}

uint16_t site_told(const struct core *c, ha_time now)
{
	const struct site_right *got = &c->site.got;
	uint64_t left = ha_time_since(got->until, now) / SITE_LEFT_US;

	if (!site_is_active(c->desired.cluster.site))
		return pledge_told(c, now);
	if (got->term != c->desired.cluster.site_term)
		return 0;
	return left < UINT16_MAX ? (uint16_t)left : UINT16_MAX;
}

/* The other site's wait: the lease, drift of clocks, and what goes on here without an agent. */
uint64_t site_wait_us(const struct core *c)
{
	uint64_t lease = c->cfg.site_lease_us;

	return lease + lease / 1000000 * c->cfg.drift_ppm + c->cfg.site_margin_us +
	       c->cfg.stall_timeout_us * c->ratio.applied + lease_clear_us(c, c->lease.longest_us);
}

bool site_reads(const struct core *c, ha_time now)
{
	return c->site.read.us && ha_time_since(now, c->site.read) < c->cfg.site_lease_us;
}

bool site_knows(const struct core *c, ha_time now)
{
	return site_reads(c, now) && (c->site.record.term || !c->site.record.revision);
}
