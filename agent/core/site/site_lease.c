/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The site lease, which allows a node to run the groups that only the active site may run
 * (docs/design/sites.md, Z3). This file decides what the lease permits, and shares it between
 * members.
 */
#include "agent/core/site/site_peer_lease.h"

bool site_role_is_active(uint8_t role)
{
	return role == SITE_ACTIVE || role == SITE_LEAVING;
}

ha_time site_lease_end(const struct core *c)
{
	const struct site_lease *lease = &c->site.lease;

	if (!site_role_is_active(c->desired.cluster.site))
		return HA_TIME_ZERO;
	if (!c->cfg.site_lease_us)
		return HA_TIME_NEVER;
	return lease->term == c->desired.cluster.site_term ? lease->until : HA_TIME_ZERO;
}

bool site_lease_is_valid(const struct core *c)
{
	return ha_time_before(c->now, site_lease_end(c));
}

bool site_group_may_run(const struct core *c, uint16_t group)
{
	return !c->cfg.groups[group].site || site_lease_is_valid(c) ||
	       (!site_role_is_active(c->desired.cluster.site) && replicas_span_sites(c, group));
}

bool site_group_may_serve(const struct core *c, uint16_t group)
{
	return !c->cfg.groups[group].site ||
	       (c->desired.cluster.site == SITE_ACTIVE && site_lease_is_valid(c));
}

bool site_group_may_start(const struct core *c, uint16_t group)
{
	return site_group_may_serve(c, group) ||
	       (c->desired.cluster.site != SITE_ACTIVE && replicas_span_sites(c, group));
}

bool site_group_may_be_placed(const struct core *c, uint16_t group)
{
	return site_group_may_start(c, group) && !(c->cfg.groups[group].site && c->site.cold_start);
}

/*
 * Whether no resource of the group runs or can start on any member. Volumes that are replicated
 * between sites are exempt.
 */
static bool is_group_drained(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool paired = replicas_span_sites(c, group), drained = g->may_run_on == NODE_NONE;
	unsigned int n;

	drained &= paired || c->desired.groups[group].owner == NODE_NONE;
	node_mask_for_each (n, local_hb(c)->installed.members) {
		drained &= paired || c->peers[n].groups[group].state == GROUP_OFFLINE;
		for (uint16_t i = g->first; paired && i < g->first + g->n; i++)
			drained &= replicas_resource_is_volume(c, i) ||
				   c->peers[n].resources[i].state == RESOURCE_OFFLINE;
	}
	return drained;
}

void site_update_drained_state(struct core *c, bool all_confirmed)
{
	struct site *s = &c->site;
	bool drained = all_confirmed;

	for (uint16_t g = 0; drained && g < c->cfg.n_groups; g++)
		drained = !c->cfg.groups[g].site || is_group_drained(c, g);
	if (drained == (s->drained_at.us != 0))
		return;
	s->drained_at = drained ? c->now : HA_TIME_ZERO;
	if (c->desired.cluster.site == SITE_LEAVING)
		s->next = c->now;
	core_set_pending(c, TODO_AGAIN);
}

void site_lease_extend(struct core *c, ha_time until, uint32_t term)
{
	struct site_lease *lease = &c->site.lease;

	if (lease->term == term)
		lease->until = ha_time_max(lease->until, until);
	else if (term > lease->term || !ha_time_before(c->now, lease->until))
		*lease = (struct site_lease){until, term};
}

void site_lease_on_heartbeat(struct core *c, const struct heartbeat_header *h)
{
	const struct peer_entry *our_entry = &h->peer[c->self];

	if (!site_role_is_active(h->cluster.site)) {
		site_peer_lease_on_heartbeat(c, h);
		return;
	}
	/*
	 * The peer's heartbeat echoes one of our timestamps and so was sent after that time.
	 * Counting the remaining lease time from that timestamp therefore errs on the safe side
	 * (Z3).
	 */
	if (h->site_lease_left && our_entry->incarnation == local_hb(c)->incarnation &&
	    ha_time_reached(our_entry->stamp, c->now))
		site_lease_extend(c,
				  ha_time_add(our_entry->stamp,
					      (uint64_t)h->site_lease_left * SITE_LEASE_UNIT_US),
				  h->cluster.site_term);
}

uint16_t site_lease_encode_remaining(const struct core *c, ha_time now)
{
	const struct site_lease *acquired = &c->site.acquired_lease;
	uint64_t left = ha_time_since(acquired->until, now) / SITE_LEASE_UNIT_US;

	if (!site_role_is_active(c->desired.cluster.site))
		return site_peer_lease_encode(c, now);
	if (acquired->term != c->desired.cluster.site_term)
		return 0;
	return left < UINT16_MAX ? (uint16_t)left : UINT16_MAX;
}

/*
 * Returns how long the other site must wait after the last renewal of the site lease. The wait
 * covers the lease, clock drift, and the time for which groups can keep running here without a
 * daemon.
 */
uint64_t site_lease_expiry_wait_us(const struct core *c)
{
	uint64_t lease = c->cfg.site_lease_us;

	return lease + lease / 1000000 * c->cfg.drift_ppm + c->cfg.site_margin_us +
	       c->cfg.stall_timeout_us * c->ratio.applied +
	       lease_expiry_wait_us(c, c->lease.longest_us);
}

bool site_record_is_recent(const struct core *c, ha_time now)
{
	return c->site.read_at.us && ha_time_since(now, c->site.read_at) < c->cfg.site_lease_us;
}

bool site_record_is_valid(const struct core *c, ha_time now)
{
	return site_record_is_recent(c, now) && (c->site.record.term || !c->site.record.revision);
}
