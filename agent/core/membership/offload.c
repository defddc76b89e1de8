/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Heartbeat offload (docs/design/kernel.md, K19 to K22). While the cluster is quiescent, only some
 * nodes, the probers, stay active, and their BPF probes replace most heartbeats. The other daemons
 * sleep, and a BPF timer wakes them when a probe is missing.
 *
 * The lowest-numbered prober offers offload first, and the other nodes then repeat the offer.
 * Offload begins once all nodes offer it. It ends when the cluster's state changes, a packet is
 * late, or a node withdraws its offer.
 */
#include "agent/core/state.h"

static node_mask all_peers(const struct core *c)
{
	return votes_all_nodes(c) & ~node_bit(c->self);
}

static node_mask get_peer_offer(const struct core *c, unsigned int node)
{
	return c->peers[node].reachable ? heartbeat_offload_probers(&c->peers[node].header) : 0;
}

/*
 * Returns the set of probing nodes that the lead prober proposes, or 0 if there is no proposal. A
 * peer is the lead prober if it has the lowest number in the set that it proposes.
 */
static node_mask get_lead_prober_offer(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, all_peers(c)) {
		node_mask probers = get_peer_offer(c, n);

		if (probers && node_mask_first(probers) == n)
			return probers;
	}
	return 0;
}

bool offload_is_local_prober(const struct core *c)
{
	return node_mask_has(c->offload.probers, c->self);
}

bool core_is_offload_idle(const struct core *c)
{
	return c->offload.on && !offload_is_local_prober(c);
}

node_mask core_offload_probers(const struct core *c)
{
	node_mask probers = c->offload.probers || !c->cfg.offload_interval_us
				    ? c->offload.probers
				    : get_lead_prober_offer(c);

	return node_mask_has(probers, c->self) ? 0 : probers;
}

bool offload_peer_may_be_idle(const struct core *c, unsigned int node)
{
	node_mask probers = heartbeat_offload_probers(&c->peers[node].header);

	return probers && !node_mask_has(probers, node);
}

/* ---- time ---- */

uint64_t offload_max_probe_gap_us(const struct core *c)
{
	return c->cfg.interval_us + c->cfg.interval_us / 4;
}

uint64_t offload_max_heartbeat_gap_us(const struct core *c)
{
	return c->cfg.offload_interval_us + c->cfg.timeout_us + c->cfg.interval_us;
}

/* Returns when a heartbeat or a probe reply becomes overdue on a working link. */
static ha_time heartbeat_overdue_at(const struct core *c)
{
	ha_time oldest = c->now;
	unsigned int n;

	node_mask_for_each (n, all_peers(c)) {
		const struct peer *p = &c->peers[n];

		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			if (p->paths & 1U << k)
				oldest = ha_time_min(oldest,
						     ha_time_min(p->link_received[k],
								 p->responder.link_stamp[k]));
	}
	return ha_time_add(oldest, offload_max_heartbeat_gap_us(c));
}

/*
 * Returns when the next probe or reply becomes late on a working link, which ends the heartbeat
 * offload.
 */
static ha_time probe_late_at(const struct core *c)
{
	uint64_t longest = 0, late = offload_max_probe_gap_us(c);
	unsigned int n;

	node_mask_for_each (n, all_peers(c)) {
		const struct peer *p = &c->peers[n];

		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			if (p->paths & 1U << k && p->link_silence_us[k] > longest)
				longest = p->link_silence_us[k];
	}
	return ha_time_add(c->now, longest < late ? late - longest : 0);
}

/* Returns when the local BPF timer fires if no more probes arrive from `probers`. */
static ha_time wakeup_timer_fires_at(const struct core *c, node_mask probers)
{
	ha_time oldest = c->now;
	unsigned int n;

	node_mask_for_each (n, probers)
		oldest = ha_time_min(oldest, c->offload.probed_at[n]);
	return ha_time_add(oldest, offload_max_probe_gap_us(c));
}

/*
 * Updates how long each peer has been silent, on a node whose daemon sleeps under offload. A
 * probing peer is known to have been alive at its last probe. Any other peer is assumed to be alive
 * until a probing node reports otherwise.
 *
 * Returns for how long this daemon was stalled. Sleeping is not a stall, so only the time after the
 * wakeup timer fired is included (K21).
 */
uint64_t offload_advance_time(struct core *c, const struct core_event *event, uint64_t elapsed_us)
{
	uint64_t overslept_us;
	unsigned int n;

	for (n = 0; event->type == CORE_EVENT_BPF_STATE && n < OFFLOAD_NODES_MAX; n++)
		c->offload.probed_at[n] = ha_time_min(event->kernel.probed_at[n], c->now);
	if (!core_is_offload_idle(c))
		return elapsed_us;
	node_mask_for_each (n, all_peers(c)) {
		struct peer *p = &c->peers[n];
		uint64_t us = ha_time_since(c->now, c->offload.probed_at[n]);

		us = us < offload_max_probe_gap_us(c) ? us : offload_max_probe_gap_us(c);
		p->silence_us = node_mask_has(c->offload.probers, n) ? us : 0;
		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			if (p->paths & 1U << k)
				p->link_silence_us[k] = p->silence_us;
	}
	overslept_us =
		ha_time_since(c->now, ha_time_min(wakeup_timer_fires_at(c, c->offload.probers),
						  heartbeat_overdue_at(c)));
	/*
	 * If the daemon woke up more than two intervals after the last probe, assume that it has
	 * missed input, as after a stall (D3).
	 */
	c->node.input_missed |= offload_max_probe_gap_us(c) + overslept_us > 2 * c->cfg.interval_us;
	return overslept_us < elapsed_us ? overslept_us : elapsed_us;
}

/* ---- probes ---- */

bool offload_must_probe(const struct core *c, unsigned int node)
{
	return c->offload.probers || node_mask_has(c->offload.tokens_needed, node);
}

/*
 * Handles a probe reply during heartbeat offload. On a probing node, the reply takes the place of
 * the peer's heartbeat (K20).
 */
void offload_on_probe_reply(struct core *c, const struct core_event *event, uint64_t silence_us)
{
	const struct bpf_probe_reply *a = &event->probe.reply;
	struct peer *p = &c->peers[a->from];
	uint64_t *link_us = &p->link_silence_us[event->probe.link];

	if (node_mask_has(c->offload.tokens_needed, a->from) &&
	    ha_time_reached(c->offload.since, a->stamp)) {
		c->offload.tokens_needed &= ~node_bit(a->from);
		c->offload.grants_due = true;
	}
	if (!offload_is_local_prober(c) || get_peer_offer(c, a->from) != c->offload.probers ||
	    a->daemon_gone || !a->grant || !a->lease_valid ||
	    a->from_incarnation != p->header.incarnation ||
	    (!offload_peer_may_be_idle(c, a->from) && a->age_us >= offload_max_probe_gap_us(c)))
		return;
	p->silence_us = silence_us < p->silence_us ? silence_us : p->silence_us;
	if (p->paths & 1U << event->probe.link && silence_us < *link_us)
		*link_us = silence_us;
}

/*
 * Returns the time by which to extend a lease grant to a peer whose daemon sleeps under heartbeat
 * offload, or 0 for other peers. A grant is counted from the timestamp (token) in the peer's last
 * probe reply, which is about one interval old. Adding that age gives the peer a full lease (K22).
 * The age is reduced by the maximum clock drift, so that the lease cannot last too long.
 */
uint64_t offload_token_age_us(const struct core *c, unsigned int node, ha_time now)
{
	uint64_t us = ha_time_since(now, c->peers[node].responder.received);

	if (!offload_is_local_prober(c) || !offload_peer_may_be_idle(c, node) || !us ||
	    us > offload_max_probe_gap_us(c))
		return 0;
	return us - us * c->cfg.drift_ppm / 1000000 - 1;
}

/* ---- starting and ending the offload ---- */

static bool node_runs_no_group(const struct core *c, unsigned int node)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->peers[node].groups[g].state != GROUP_OFFLINE)
			return false;
	return true;
}

static bool probers_sustain_all_leases(const struct core *c, node_mask probers)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~probers) {
		if (!votes_is_majority(c, probers | node_bit(n)))
			return false;
	}
	return probers != 0;
}

/*
 * Returns the nodes that stay awake and send probes during offload: all nodes that run a group, and
 * as many others as are needed to sustain the leases of the sleeping nodes (K19).
 */
static node_mask choose_probers(const struct core *c)
{
	node_mask probers = 0;
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c))
		probers |= node_runs_no_group(c, n) ? 0 : node_bit(n);
	while (!probers_sustain_all_leases(c, probers))
		probers |= node_bit(node_mask_first(votes_all_nodes(c) & ~probers));
	return probers;
}

/*
 * Returns whether the configuration allows heartbeat offload. Arbiters, quorum disks and sites rule
 * it out, because they depend on every heartbeat.
 */
static bool is_offload_supported(const struct core *c)
{
	return c->cfg.offload_interval_us && c->cfg.kernel && c->cfg.n_nodes <= OFFLOAD_NODES_MAX &&
	       all_peers(c) && !c->cfg.arbiter && !c->cfg.pings_arbiter &&
	       !c->cfg.disk_timeout_us && !c->cfg.site_lease_us && !c->connectivity.local.starved;
}

static bool is_local_state_stable(const struct core *c)
{
	const struct heartbeat_header *h = local_hb(c);

	return h->mode == NODE_MODE_ONLINE && h->installed.members == votes_all_nodes(c) &&
	       h->proposed == votes_all_nodes(c) && c->lease.valid &&
	       h->lease_epoch == h->promised && !c->requests.n_queued && !h->pending_hash &&
	       c->ratio.applied == 1 && c->desired.cluster.ratio <= 1 &&
	       !c->desired.cluster.changes_members &&
	       !cluster_has_reduced_voters(&c->desired.cluster) &&
	       ha_time_since(c->now, c->heartbeat.changed_at) >= c->cfg.timeout_us;
}

static bool is_cluster_quiescent(struct core *c)
{
	unsigned int n;

	if (!is_offload_supported(c) || !is_local_state_stable(c))
		return false;
	node_mask_for_each (n, all_peers(c)) {
		const struct peer *p = &c->peers[n];

		if (p->unresponsive || p->config_differs || !p->paths ||
		    p->paths != p->responder.paths || !node_has_accepted_view(c, n) ||
		    p->header.desired_digest != local_hb(c)->desired_digest ||
		    !records_peer_is_complete(c, n))
			return false;
	}
	return ha_time_before(c->now, ha_time_min(probe_late_at(c), heartbeat_overdue_at(c)));
}

/*
 * Returns whether all round trips are short enough for offload. With a longer round trip, a probing
 * node would consider every reply late.
 */
static bool are_probe_replies_prompt(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, all_peers(c)) {
		if (c->peers[n].responder.rtt_us >=
		    offload_max_probe_gap_us(c) - c->cfg.interval_us)
			return false;
	}
	return true;
}

/*
 * Proposes heartbeat offload if the cluster is quiescent. The lowest-numbered probing node proposes
 * first, and the others repeat its proposal. The first proposer waits for two timeouts instead of
 * one, so that the others are ready by then.
 */
static void offer_offload_if_ready(struct core *c)
{
	uint64_t awake_us = ha_time_since(c->now, c->offload.since);
	node_mask probers;

	if (awake_us < c->cfg.timeout_us || !is_cluster_quiescent(c) ||
	    !are_probe_replies_prompt(c))
		return;
	probers = choose_probers(c);
	if (node_mask_first(probers) == c->self ? awake_us < 2 * c->cfg.timeout_us
						: probers != get_lead_prober_offer(c))
		return;
	if (!node_mask_has(probers, c->self) &&
	    ha_time_reached(wakeup_timer_fires_at(c, probers), c->now))
		return; /* The local BPF timer is not armed, and would not wake this daemon. */
	c->offload.probers = probers;
	c->offload.tokens_needed = 0;
	c->offload.since = c->now;
	core_set_pending(c, TODO_SEND);
}

static bool all_peers_offer_same(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, all_peers(c)) {
		if (get_peer_offer(c, n) != c->offload.probers)
			return false;
	}
	return true;
}

void offload_end(struct core *c)
{
	if (core_is_offload_idle(c)) {
		/* Send a heartbeat now, and the next one half an interval later. */
		c->heartbeat.next_at = (ha_time){c->now.us - c->cfg.interval_us / 2};
		c->offload.tokens_needed = c->offload.probers;
	}
	c->offload.on = false;
	c->offload.probers = 0;
	c->offload.since = c->now;
	core_set_pending(c, TODO_SEND);
}

void offload_begin_or_end(struct core *c)
{
	if (!c->offload.probers)
		offer_offload_if_ready(c);
	if (!c->offload.probers)
		return;
	bool all = all_peers_offer_same(c);
	bool waits = !c->offload.on && ha_time_since(c->now, c->offload.since) < c->cfg.timeout_us;

	if (is_cluster_quiescent(c) && (all || waits))
		c->offload.on = all;
	else
		offload_end(c);
}

ha_time offload_next_deadline(const struct core *c)
{
	if (!c->offload.on)
		return HA_TIME_NEVER;
	return offload_is_local_prober(c) ? ha_time_min(probe_late_at(c), heartbeat_overdue_at(c))
					  : heartbeat_overdue_at(c);
}
