/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects that this node's port on the clients' network forwards nothing, although it has a carrier
 * and another heartbeat link keeps the node in the cluster (A28).
 */
#include "agent/core/state.h"

void client_link_on_report(struct core *c, const struct core_event *event)
{
	struct connectivity_state *s = &c->connectivity;

	if (event->client_links.group >= c->cfg.n_groups)
		return;
	c->groups.entries[event->client_links.group].client_links = event->client_links.links;
	s->used_links = 0;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		s->used_links |= c->groups.entries[g].client_links;
}

/* Whether any peer and this node reach each other on the link. A kernel's answer shows that too. */
static bool reaches_any_peer(const struct core *c, uint8_t link)
{
	unsigned int n;

	node_mask_for_each (n, c->membership.configured & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[n];

		if (((p->paths & p->header.peer[c->self].paths) | p->responder.paths) >> link & 1)
			return true;
	}
	return false;
}

static bool receives_any_on_link(const struct peer *p, node_mask senders, uint8_t link)
{
	unsigned int n;

	node_mask_for_each (n, senders)
		if (p->header.peer[n].paths >> link & 1)
			return true;
	return false;
}

/*
 * Returns whether a node that can run groups has reported, after the local time `since`, that it
 * receives a third node's heartbeats on the link. The echoed stamp and its age date the report.
 */
static bool do_others_use_link(const struct core *c, uint8_t link, ha_time since)
{
	node_mask others = c->membership.configured & ~node_bit(c->self);
	unsigned int host;

	node_mask_for_each (host, others) {
		const struct peer *p = &c->peers[host];
		const struct peer_entry *echo = &p->header.peer[c->self];

		if (!p->reachable || p->unresponsive || p->mismatch || !c->cfg.nodes[host].hosts ||
		    !echo->reachable ||
		    !ha_time_reached(since, ha_time_add(echo->stamp, echo->age_us)))
			continue;
		if (receives_any_on_link(p, others & ~node_bit(host), link))
			return true;
	}
	return false;
}

/*
 * If the whole network fails, the nodes notice that up to an interval apart, so only a later report
 * shows that the fault is local. A daemon that has just started or was stalled has not listened for
 * long enough (D3).
 */
static bool is_cut_off_on_link(struct core *c, uint8_t link)
{
	struct client_link *l = &c->connectivity.client_links[link];
	ha_time listens_since = ha_time_max(c->node.started_at, c->node.gap_end);

	if (!do_others_use_link(c, link, HA_TIME_ZERO)) {
		l->behind_since = HA_TIME_ZERO;
		return false;
	}
	if (c->connectivity.cut_links >> link & 1)
		return true;
	if (!l->behind_since.us)
		l->behind_since = c->now;
	return do_others_use_link(c, link,
				  ha_time_max(ha_time_add(l->behind_since, 2 * c->cfg.interval_us),
					      ha_time_add(listens_since, local_hb(c)->timeout_us)));
}

void client_link_update(struct core *c, uint64_t recovery_us)
{
	struct connectivity_state *s = &c->connectivity;
	uint8_t cut = 0, recovering = 0;

	for (uint8_t k = 0; k < c->cfg.n_links; k++) {
		struct client_link *l = &s->client_links[k];
		uint8_t bit = (uint8_t)(1U << k);

		if (s->used_links & bit && !reaches_any_peer(c, k)) {
			l->silent_at = c->now;
			cut |= is_cut_off_on_link(c, k) ? bit : 0;
		} else {
			l->behind_since = HA_TIME_ZERO;
		}
		if (ha_time_since(c->now, l->silent_at) < recovery_us)
			recovering |= (cut | s->recovering_links) & bit;
	}
	s->cut_links = cut;
	s->recovering_links = recovering;
}

uint64_t client_link_silence_us(const struct core *c, uint8_t links)
{
	const struct client_link *l = &c->connectivity.client_links[__builtin_ctz(links)];

	return local_hb(c)->timeout_us +
	       (l->behind_since.us ? ha_time_since(c->now, l->behind_since) : 0);
}
