/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Evaluates this node's connectivity: whether the arbiter answers it (A22 to A24), and whether
 * grants arrive in time for a lease (L20, L21). Each node evaluates only itself, and reports the
 * result in its heartbeats. The reports affect placement and status, but never a lease, a view or a
 * down confirmation.
 */
#include "agent/core/state.h"

/*
 * The minimum time without a fault before a node counts as recovered. It is longer than address
 * resolution takes.
 */
#define STABLE_US	    (2 * USEC_PER_SEC)
#define LOSSY_FROM_PERCENT  21
#define LOSSY_UNTIL_PERCENT 10

struct connectivity connectivity_get_report(const struct core *c, unsigned int node)
{
	return is_self(c, node) ? c->connectivity.local
				: heartbeat_connectivity(&c->peers[node].header);
}

bool connectivity_lacks_lease(const struct core *c, unsigned int node)
{
	return connectivity_get_report(c, node).starved && !c->peers[node].header.lease_epoch;
}

/*
 * Packs the parts of a connectivity report on which placement depends into a bit mask. The measured
 * values are left out, because they only appear in the status.
 */
uint8_t connectivity_placement_bits(const struct heartbeat_header *header,
				    struct connectivity report)
{
	return (uint8_t)(report.vouches << 5 | report.slow_disk << 4 | report.arbiter << 2 |
			 report.starved << 1 | (report.starved && !header->lease_epoch));
}

/* How long a fault must have been absent before the node counts as recovered. */
static uint64_t recovery_period_us(uint64_t timeout_us)
{
	return 2 * timeout_us > STABLE_US ? 2 * timeout_us : STABLE_US;
}

/*
 * Returns the time since `at`, but at most the time since this daemon started or last resumed from
 * a stall (D3).
 */
static uint64_t time_since_without_stalls(const struct core *c, ha_time at)
{
	return ha_time_since(c->now,
			     ha_time_max(at, ha_time_max(c->node.started_at, c->node.gap_end)));
}

/* ---- the arbiter ---- */

static uint64_t arbiter_timeout_us(const struct core *c)
{
	uint64_t us = local_hb(c)->timeout_us;

	return c->cfg.arbiter || us > ARBITER_NO_VOTE_TIMEOUT_US ? us : ARBITER_NO_VOTE_TIMEOUT_US;
}

void connectivity_on_ping_reply(struct core *c, const struct core_event *event)
{
	struct connectivity_state *s = &c->connectivity;
	uint8_t loss = event->arbiter.loss_percent;

	s->local.loss_percent = loss < 100 ? loss : 100;
	s->lossy = s->lossy ? loss > LOSSY_UNTIL_PERCENT : loss >= LOSSY_FROM_PERCENT;
}

/*
 * Returns how well this node reaches the arbiter. The arbiter is lost after a timeout without a
 * reply. The connection counts as unstable for a while afterwards, and under heavy ping loss (A22).
 */
static enum arbiter_reach evaluate_arbiter_reach(struct core *c)
{
	struct connectivity_state *s = &c->connectivity;
	uint64_t timeout_us = arbiter_timeout_us(c);
	bool replied = c->arbiter.last_ping_at.us &&
		       ha_time_since(c->now, c->arbiter.last_ping_at) < timeout_us;

	if (!c->cfg.arbiter && !c->cfg.pings_arbiter)
		return ARBITER_REACH_UNKNOWN;
	if (!replied && (s->local.arbiter == ARBITER_REACH_LOST ||
			 time_since_without_stalls(c, c->arbiter.last_ping_at) >= timeout_us)) {
		s->lost_at = c->now;
		return ARBITER_REACH_LOST;
	}
	if (s->lossy ||
	    (s->lost_at.us && ha_time_since(c->now, s->lost_at) < recovery_period_us(timeout_us)))
		return ARBITER_REACH_UNSTABLE;
	return replied ? ARBITER_REACH_GOOD : ARBITER_REACH_UNKNOWN;
}

/*
 * Returns whether another node that can run groups has reported a good connection to the arbiter
 * since the local time `since`. The report is dated by the local timestamp that the heartbeat
 * echoes, so network delay cannot make it look newer.
 */
static bool other_reaches_arbiter(const struct core *c, ha_time since)
{
	unsigned int n;

	node_mask_for_each (n, c->membership.configured & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[n];

		if (p->reachable && !p->unresponsive && !p->mismatch && c->cfg.nodes[n].hosts &&
		    connectivity_get_report(c, n).arbiter == ARBITER_REACH_GOOD &&
		    ha_time_reached(since, p->header.peer[c->self].stamp))
			return true;
	}
	return false;
}

/*
 * Returns whether this node has lost the arbiter while another node still reaches it, which
 * indicates a local fault (A23). The condition must persist for one more timeout, because the nodes
 * notice a failure of the arbiter itself at slightly different times.
 */
static bool is_cut_off_from_arbiter(struct core *c)
{
	struct connectivity_state *s = &c->connectivity;

	if (s->local.arbiter != ARBITER_REACH_LOST || !other_reaches_arbiter(c, HA_TIME_ZERO)) {
		s->behind_since = HA_TIME_ZERO;
		return false;
	}
	if (!s->behind_since.us || ha_time_before(s->behind_since, c->node.gap_end))
		s->behind_since = c->now;
	return other_reaches_arbiter(c, ha_time_add(s->behind_since, arbiter_timeout_us(c)));
}

bool connectivity_lost_arbiter_with(const struct core *c, node_mask peers)
{
	unsigned int n;

	/* Two regular pings, because the peers may time out before the arbiter does (A22). */
	if (!c->cfg.pings_arbiter ||
	    time_since_without_stalls(c, c->arbiter.last_ping_at) < arbiter_timeout_us(c) / 3)
		return false;
	node_mask_for_each (n, peers)
		if (c->cfg.nodes[n].hosts &&
		    connectivity_get_report(c, n).arbiter == ARBITER_REACH_GOOD)
			return true;
	return false;
}

/* ---- groups whose clients cannot reach this node (A24) ---- */

/* Returns for how long the clients of a group that is online here have not reached it. */
static uint64_t unreached_time_us(const struct core *c, const struct group *g, uint8_t links)
{
	uint64_t us = links ? client_link_silence_us(c, links)
			    : ha_time_since(c->now, c->arbiter.last_ping_at);
	uint64_t online_us = ha_time_since(c->now, ha_time_max(c->node.started_at, g->since));

	return us < online_us ? us : online_us;
}

static void set_group_cut_off(struct core *c, uint16_t group, bool cut_off)
{
	const struct connectivity_state *s = &c->connectivity;
	struct group *g = &c->groups.entries[group];
	uint8_t links = g->client_links & s->recovering_links;
	bool serves = cut_off && g->state == GROUP_ONLINE;
	/* The report also ends when no other node reaches the arbiter, which repairs nothing. */
	bool is_unknown = !cut_off && s->local.arbiter == ARBITER_REACH_LOST;
	const char *text = NULL;

	if (g->cut_off == cut_off)
		return;
	g->cut_off = cut_off;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
	if (g->unmet_prereq >= PREREQ_NO_LINK) /* the daemon has logged a more precise reason */
		return;
	if (cut_off && links)
		text = "other nodes reach each other on the clients' network, but not this node";
	else if (cut_off)
		text = "the arbiter is reachable from another node, but not from this node";
	else if (is_unknown)
		text = "this is only assumed, because no node reaches the arbiter now";
	core_set_event_text(
		core_log_group(c, cut_off ? EVENT_PREREQUISITE_UNMET : EVENT_PREREQUISITE_MET,
			       group, c->self, PREREQ_NO_LINK,
			       serves ? unreached_time_us(c, g, links) : 0, is_unknown),
		text);
}

/*
 * Reports a missing network link for the groups on this node while the node is cut off from the
 * arbiter or on their clients' network, so that the groups move elsewhere (A24, G16). When the
 * fault ends, the report is withdrawn at once for groups that still run here. For other groups, it
 * is withdrawn once the connection is stable.
 */
static void update_cut_off_groups(struct core *c)
{
	struct connectivity_state *s = &c->connectivity;
	bool cut_off = is_cut_off_from_arbiter(c), was = s->recovering || s->recovering_links;

	s->recovering = cut_off || (s->recovering && s->local.arbiter > ARBITER_REACH_GOOD);
	client_link_update(c, recovery_period_us(local_hb(c)->timeout_us));
	if (!was && !s->recovering && !s->recovering_links)
		return;
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		const struct core_group_config *config = &c->cfg.groups[i];
		const struct group *g = &c->groups.entries[i];

		if (memchr(config->nodes, c->self, config->n_nodes) || g->cut_off)
			set_group_cut_off(c, i,
					  g->run ? cut_off || g->client_links & s->cut_links
						 : s->recovering ||
							   g->client_links & s->recovering_links);
	}
}

/* ---- the delay of grants ---- */

/*
 * Returns the longest round-trip time at which a lease can still be renewed (LEASE_RENEW) or
 * acquired (LEASE_BEGIN) (L20). For a renewal, this is the lease duration minus the two intervals
 * that a grant may wait for heartbeats. Acquiring a lease allows only half as much, because the new
 * lease must survive a second round trip before its first renewal (L7).
 */
static uint64_t round_trip_limit_us(const struct core *c, enum lease_phase phase)
{
	uint64_t lease_us = local_hb(c)->lease_us, waits_us = 2 * c->cfg.interval_us;
	uint64_t us = lease_us - (waits_us < lease_us / 2 ? waits_us : lease_us / 2);

	return phase == LEASE_RENEW ? us : us / 2;
}

void connectivity_measure_round_trip(struct core *c, uint8_t node)
{
	const struct peer_entry *echo = &c->peers[node].header.peer[c->self];
	struct round_trip *trip = &c->connectivity.round_trips[node];
	uint64_t us = ha_time_since(c->now, echo->stamp);

	/* a stall of this daemon must not count as network delay */
	if (ha_time_before(echo->stamp, c->node.gap_end))
		return;
	trip->us = echo->reachable && us > echo->age_us ? us - echo->age_us : 0;
	for (enum lease_phase phase = 0; phase < LEASE_PHASE_COUNT_; phase++) {
		if (trip->us < round_trip_limit_us(c, phase))
			trip->slow_since[phase] = HA_TIME_ZERO;
		else if (!trip->slow_since[phase].us || !c->peers[node].reachable)
			trip->slow_since[phase] = c->now;
	}
}

uint64_t connectivity_excess_rtt_us(const struct core *c, unsigned int node, enum lease_phase phase)
{
	const struct round_trip *trip = &c->connectivity.round_trips[node];
	const struct peer *p = &c->peers[node];
	ha_time since = trip->slow_since[phase];
	bool lasts = since.us && ha_time_since(p->header_received, since) >= c->cfg.timeout_us;

	return p->reachable && lasts ? trip->us : 0;
}

/*
 * Returns 0 if this node and the peers with an acceptable round-trip time form a majority.
 * Otherwise returns the shortest round-trip time that exceeds the limit.
 */
static uint64_t majority_excess_rtt_us(const struct core *c, enum lease_phase phase)
{
	node_mask prompt = node_bit(c->self);
	uint64_t shortest = 0;
	unsigned int n;

	node_mask_for_each (n, c->membership.configured & ~node_bit(c->self)) {
		uint64_t us = connectivity_excess_rtt_us(c, n, phase);

		if (us && (!shortest || us < shortest))
			shortest = us;
		prompt |= c->peers[n].reachable && !us ? node_bit(n) : 0;
	}
	return shortest && !votes_is_majority(c, prompt) ? shortest : 0;
}

/*
 * Detects and reports that the network is too slow for this node to hold a lease (L21). Round-trip
 * times are normally compared with the limit for renewing a lease. If the node has lost its lease,
 * the stricter limit for acquiring a lease applies instead.
 */
static void detect_lease_starvation(struct core *c)
{
	struct connectivity_state *s = &c->connectivity;
	bool has_lost = !c->lease.valid && c->lease.number > 1;
	bool watches = local_hb(c)->proposed && (!c->lease.valid || s->local.starved);
	uint64_t delay_us =
		watches ? majority_excess_rtt_us(c, has_lost ? LEASE_BEGIN : LEASE_RENEW) : 0;
	uint64_t delay_ms = delay_us / USEC_PER_MSEC;

	if (delay_us) {
		if (!s->local.starved)
			core_log(c, EVENT_LEASE_STARVED, c->self, delay_us, local_hb(c)->lease_us);
		s->local.starved = true;
		s->local.delay_ms = delay_ms < UINT16_MAX ? (uint16_t)delay_ms : UINT16_MAX;
		s->starved_at = c->now;
	} else if (s->local.starved &&
		   ha_time_since(c->now, s->starved_at) >= recovery_period_us(c->cfg.timeout_us)) {
		core_log(c, EVENT_LEASE_STARVED_END, c->self);
		s->local.starved = false;
		s->local.delay_ms = 0;
	}
}

/*
 * Updates this node's connectivity report. No timer is needed: on a node that pings the arbiter or
 * has no lease, the core runs with every heartbeat.
 */
void connectivity_update_report(struct core *c)
{
	struct connectivity_state *s = &c->connectivity;
	uint8_t summary;

	s->local.checks_paths = true;
	s->local.knows_standby = s->local.knows_restart = s->local.knows_leaks = true;
	s->local.slow_disk = ha_time_before(c->now, c->qdisk.slow_until);
	s->local.arbiter = (uint8_t)evaluate_arbiter_reach(c);
	update_cut_off_groups(c);
	detect_lease_starvation(c);
	summary = connectivity_placement_bits(local_hb(c), s->local);
	if (summary != s->summary)
		core_set_pending(c, TODO_PLACE | TODO_SEND);
	s->summary = summary;
}
