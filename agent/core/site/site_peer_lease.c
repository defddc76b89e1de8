/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The peer-site lease, which replaces etcd while etcd is unavailable (docs/design/sites.md, Z12).
 * The passive site promises to stay passive for a limited time. Each of its members tracks that
 * promise itself, so the promise outlives any coordinator.
 */
#include "agent/core/site/site_peer_lease.h"

#define ENCODED_MAX (UINT16_MAX - 1)

/*
 * Returns for how long the passive site promises to stay passive. This is 1.5 times the time that
 * the active site needs for one site lease and for stopping its groups, which leaves room for
 * renewals. The value depends only on the configuration, so that a restarted node knows what it may
 * have promised before.
 */
static uint64_t peer_lease_duration_us(const struct core *c)
{
	uint64_t needed = c->cfg.site_lease_us + c->cfg.site_margin_us + c->cfg.stall_timeout_us +
			  lease_expiry_wait_us(c, c->cfg.lease_us);

	return needed + needed / 2;
}

static ha_time local_promise_until(const struct core *c)
{
	return ha_time_max(c->site.peer_lease_until,
			   ha_time_add(c->node.started_at, peer_lease_duration_us(c)));
}

/*
 * Returns for how long the heartbeat's sender has promised to keep its site passive. The heartbeat
 * field holds the remaining time, rounded down, plus one. A value of 0 means that the sender's
 * configuration has no etcd.
 */
static uint64_t decode_promise_us(const struct heartbeat_header *h)
{
	return h->site_lease_left ? (h->site_lease_left - 1ULL) * SITE_LEASE_UNIT_US : 0;
}

static bool is_passive_site_with_etcd(const struct core *c)
{
	return c->cfg.site_lease_us && c->desired.cluster.site == SITE_PASSIVE;
}

/* ---- at the passive site ---- */

void site_peer_lease_grant(struct core *c)
{
	if (is_passive_site_with_etcd(c))
		c->site.peer_lease_until = ha_time_max(
			c->site.peer_lease_until, ha_time_add(c->now, peer_lease_duration_us(c)));
}

/*
 * Adopts another member's promise to keep this site passive, but only if that promise ends
 * significantly later than ours. Without this threshold, the members would keep extending the
 * promise by echoing it to each other.
 */
void site_peer_lease_on_heartbeat(struct core *c, const struct heartbeat_header *h)
{
	ha_time until = ha_time_add(c->now, decode_promise_us(h));

	if (is_passive_site_with_etcd(c) &&
	    ha_time_before(ha_time_add(local_promise_until(c), peer_lease_duration_us(c) / 8),
			   until))
		c->site.peer_lease_until = until;
}

/*
 * Returns the earliest time at which a peer's promise to keep this site passive can expire. The
 * reported duration is added to the local timestamp that the peer's heartbeat echoes, which is a
 * lower bound for the heartbeat's send time.
 */
static ha_time member_promise_until(const struct core *c, unsigned int node)
{
	const struct heartbeat_header *h = &c->peers[node].header;
	const struct peer_entry *our_entry = &h->peer[c->self];

	if (!c->peers[node].verified || h->cluster.site != SITE_PASSIVE || !decode_promise_us(h) ||
	    our_entry->incarnation != local_hb(c)->incarnation)
		return HA_TIME_ZERO;
	return ha_time_add(our_entry->stamp, decode_promise_us(h));
}

/*
 * Returns whether every absent node is confirmed down or still bound by its promise to keep this
 * site passive. Any other absent node might have activated this site just before it was lost, and
 * be running its groups.
 */
static bool absent_nodes_cannot_activate(const struct core *c, ha_time now)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~local_hb(c)->installed.members) {
		if (!ha_time_before(now, member_promise_until(c, n)) &&
		    !down_all_confirmed(c, node_bit(n)))
			return false;
	}
	return true;
}

/*
 * Encodes, for a heartbeat, how much longer this node promises to keep its site passive. The
 * coordinator reports zero time (encoded as 1) while an absent node might have activated the site.
 */
uint16_t site_peer_lease_encode(const struct core *c, ha_time now)
{
	uint64_t remaining = ha_time_since(local_promise_until(c), now) / SITE_LEASE_UNIT_US;

	if (!c->cfg.site_lease_us)
		return 0;
	if (is_coordinator(c) && node_has_accepted_view(c, c->self) &&
	    !absent_nodes_cannot_activate(c, now))
		return 1;
	return (uint16_t)(1 + (remaining < ENCODED_MAX ? remaining : ENCODED_MAX));
}

bool site_peer_lease_is_binding(const struct core *c)
{
	unsigned int n;

	if (!c->cfg.site_lease_us) /* etcd is no longer configured. */
		return ha_time_before(c->now, c->site.peer_lease_until);
	if (!c->desired.cluster.site_term)
		return false; /* No site has ever been active. */
	if (ha_time_before(c->now, local_promise_until(c)))
		return true;
	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[n];

		if (!site_role_is_active(p->header.cluster.site) && decode_promise_us(&p->header) &&
		    ha_time_since(c->now, p->header_received) <
			    decode_promise_us(&p->header) + SITE_LEASE_UNIT_US)
			return true;
	}
	return false;
}

uint64_t site_peer_lease_remaining_us(const struct core *c, ha_time now)
{
	uint64_t remaining = (site_peer_lease_encode(c, now) - 1ULL) * SITE_LEASE_UNIT_US;
	unsigned int n;

	if (!is_passive_site_with_etcd(c) || !c->desired.cluster.site_term ||
	    !local_hb(c)->installed.epoch || records_durability(c) != DURABLE_EVERYWHERE)
		return 0;
	node_mask_for_each (n, votes_all_nodes(c) & ~node_bit(c->self)) {
		uint64_t theirs = ha_time_since(member_promise_until(c, n), now);

		if (!node_mask_has(local_hb(c)->installed.members, n))
			continue;
		if (!node_has_accepted_view(c, n) ||
		    c->peers[n].header.installed.epoch != local_hb(c)->installed.epoch)
			return 0;
		remaining = theirs < remaining ? theirs : remaining;
	}
	return remaining;
}

/* ---- at the active site ---- */

/*
 * Returns whether the active site must ask the other site for a lease, because less than 70 % of
 * the site lease remains. While etcd answers, the site lease is renewed before it gets that short.
 */
bool site_peer_lease_is_needed(const struct core *c, ha_time now)
{
	return c->cfg.site_lease_us && site_role_is_active(c->desired.cluster.site) &&
	       c->site.lease.term == c->desired.cluster.site_term &&
	       ha_time_since(site_lease_end(c), now) < c->cfg.site_lease_us / 10 * 7;
}

/*
 * Extends the site lease because the other site has promised to stay passive. This is allowed only
 * on a node that has held the site lease since its daemon started. Any other node might belong to a
 * copy of this cluster that was started elsewhere (Z4).
 */
void site_peer_lease_accept(struct core *c, const struct peer_site_report *report)
{
	uint64_t lease = c->cfg.site_lease_us, stop_time_us = site_lease_expiry_wait_us(c) - lease;
	uint64_t remaining =
		report->peer_lease_us - report->peer_lease_us / 500000 * c->cfg.drift_ppm;
	ha_time until;

	if (!lease || report->role != SITE_PASSIVE || remaining <= stop_time_us ||
	    !site_role_is_active(c->desired.cluster.site) ||
	    c->site.lease.term != c->desired.cluster.site_term ||
	    !ha_time_reached(report->requested_at, c->now))
		return;
	remaining -= stop_time_us;
	until = ha_time_add(report->requested_at, remaining < lease ? remaining : lease);
	if (!ha_time_before(ha_time_max(c->now, site_lease_end(c)), until))
		return;
	if (!site_record_is_recent(c, ha_time_add(c->now, lease / 2)) &&
	    !c->site.peer_lease_logged) {
		c->site.peer_lease_logged = true;
		core_log(c, EVENT_SITE_PEER_LEASE, c->self);
	}
	c->site.acquired_lease = (struct site_lease){until, c->desired.cluster.site_term};
	site_lease_extend(c, until, c->desired.cluster.site_term);
}
