/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The failure detector: decides which peers are reachable, late, unreachable, isolated or
 * quarantined (D1 to D5).
 */
#include "agent/core/state.h"
#include "lib/util/backoff.h"

/* ---- quarantine: nodes that left too often are kept out of views for a while (rule D5) ---- */

static bool is_only_standby(const struct core *c, uint16_t group, unsigned int node)
{
	unsigned int n, hosts = 0;

	node_mask_for_each (n, local_hb(c)->installed.members)
		hosts += placement_group_lists_node(c, group, n) && !node_is_out_of_service(c, n);
	return hosts == 1 && placement_group_lists_node(c, group, node) &&
	       c->desired.groups[group].target_state == TARGET_ONLINE;
}

/*
 * Returns how many departures lead to the node's quarantine, or 0 if none do. A quarantine must not
 * cost a group its only standby, nor move a group whose owner was merely paused a few times.
 */
static uint32_t departure_limit(const struct core *c, unsigned int node)
{
	uint32_t limit = c->cfg.flap_limit;
	bool owner = false, needed = false;

	for (uint16_t g = 0; limit && g < c->cfg.n_groups; g++) {
		bool owns = c->desired.groups[g].owner == node;

		owner |= owns;
		needed |= is_only_standby(c, g, node);
		if (owns && c->cfg.groups[g].failover_delay_us)
			limit = FLAPS_MAX;
	}
	return needed && !owner ? 0 : limit;
}

void quarantine_count_departures(struct core *c, node_mask departed)
{
	unsigned int n;

	node_mask_for_each (n, departed) {
		struct peer *p = &c->peers[n];
		uint32_t recent = 0, limit = departure_limit(c, n);

		/*
		 * Skip quarantine in a cluster with an arbiter: it is not needed there, and each
		 * node would quarantine the other (A4).
		 */
		if (is_self(c, n) || p->left_incarnation || limit == 0 || c->cfg.arbiter)
			continue;
		p->flaps[p->n_flaps++ % FLAPS_MAX] = c->now;
		for (uint32_t i = 0; i < FLAPS_MAX && i < p->n_flaps; i++)
			recent += ha_time_since(c->now, p->flaps[i]) < c->cfg.flap_window_us;
		if (recent < limit)
			continue;
		uint64_t us = backoff_delay_us(p->strikes, c->cfg.quarantine_us,
					       c->cfg.quarantine_max_us);
		p->strikes++;
		p->n_flaps = 0;
		p->quarantine_until = ha_time_add(c->now, us);
		core_log(c, EVENT_NODE_QUARANTINED, (uint8_t)n, us, recent);
	}
}

/*
 * Ends the quarantine of nodes that have become members because their votes were needed. These
 * nodes keep their count of past quarantines, which lengthens the next quarantine.
 */
void quarantine_end_for_members(struct core *c, node_mask members)
{
	unsigned int n;

	node_mask_for_each (n, members) {
		if (!c->peers[n].quarantine_until.us)
			continue;
		c->peers[n].quarantine_until = HA_TIME_ZERO;
		core_log(c, EVENT_NODE_RELEASED, (uint8_t)n);
	}
}

void quarantine_release_node(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	if (p->quarantine_until.us)
		core_log(c, EVENT_NODE_RELEASED, node);
	p->quarantine_until = HA_TIME_ZERO;
	p->n_flaps = p->strikes = 0;
	if (is_keyless(c, node))
		c->witness.penalty_until = HA_TIME_ZERO;
	core_set_pending(c, TODO_AGAIN);
}

/*
 * Returns the nodes that this node has quarantined. Only a member of an installed view may
 * quarantine other nodes (D5).
 */
node_mask quarantine_local_set(const struct core *c)
{
	node_mask mask = 0;

	for (uint8_t n = 0; local_hb(c)->installed.epoch && n < c->cfg.n_nodes; n++)
		mask |= c->peers[n].quarantine_until.us || is_left_out(c, n) ? node_bit(n) : 0;
	return mask;
}

/* Returns the non-members that this node or any reachable peer has quarantined (D5). */
node_mask quarantine_cluster_set(const struct core *c)
{
	node_mask mask = quarantine_local_set(c);

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (!is_self(c, n) && p->reachable && !p->mismatch)
			mask |= p->header.quarantined;
	}
	return mask & ~view_newest_members(c);
}

/* ---- heartbeat timeouts ---- */

/*
 * Returns the maximum time that one step of the core counts towards a peer's heartbeat timeout,
 * even if more time has elapsed since the last step (D3).
 */
static uint64_t max_silence_per_step_us(const struct core *c)
{
	return 2 * c->cfg.interval_us;
}

static uint64_t late_warning_threshold_us(const struct core *c, uint8_t node)
{
	return c->cfg.late_percent ? timeout_for_peer_us(c, node) / 100 * c->cfg.late_percent
				   : UINT64_MAX;
}

/*
 * Returns the time since the peer's last heartbeat, advanced by `add_us`. `late` means that the
 * local daemon was stalled and may have missed heartbeats. The result then stops 1.5 intervals
 * short of the timeout, which leaves time for the next heartbeat to arrive (D3).
 */
static uint64_t compute_peer_silence(const struct core *c, uint8_t node, uint64_t add_us, bool late)
{
	uint64_t was = c->peers[node].silence_us, is = was + add_us;
	uint64_t max_us = timeout_for_peer_us(c, node) - c->cfg.interval_us * 3 / 2;

	if (!late || is <= max_us)
		return is;
	return was > max_us ? was : max_us;
}

void detector_advance_time(struct core *c, uint64_t elapsed_us)
{
	uint64_t add =
		elapsed_us < max_silence_per_step_us(c) ? elapsed_us : max_silence_per_step_us(c);
	bool late = elapsed_us > add || c->node.input_missed;
	/* The pause of a hot restart deserves a warning only if it has cost the lease. */
	bool expected = c->node.just_resumed && c->lease.valid;

	c->node.input_missed = c->node.just_resumed = false;
	if (elapsed_us > add) {
		c->node.gap_end = c->now;
		c->node.gap_us = elapsed_us - add;
	}
	if (elapsed_us > local_hb(c)->timeout_us && c->node.incarnation_stored && !expected)
		core_log(c, EVENT_AGENT_STALLED, c->self, elapsed_us);
	c->ratio.since_shrink_us += c->ratio.since_shrink_us < UINT64_MAX / 2 ? add : 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		p->silence_us = compute_peer_silence(c, n, add, late);
		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			p->link_silence_us[k] += add;
	}
	responder_advance_time(c, add);
}

/*
 * No timer runs for a link that the configuration has lost. It would stay up for ever, and fencing
 * would wait for the peer's kernel to fall silent on it (X29).
 */
static void forget_removed_links(const struct core *c, struct peer *p)
{
	const uint8_t configured = (uint8_t)((1U << c->cfg.n_links) - 1);

	p->paths &= configured;
	p->links_known &= configured;
	p->responder.paths &= configured;
}

static void update_link_states(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	for (uint8_t k = 0; k < c->cfg.n_links; k++) {
		bool was = p->paths & (1U << k);
		bool up = (p->links_known & (1U << k)) && p->verified &&
			  (was || !p->link_silence_us[k]) && timeout_link_remaining_us(c, node, k);

		if (was == up)
			continue;
		p->paths = (uint8_t)(p->paths ^ (1U << k));
		core_log(c, up ? EVENT_LINK_UP : EVENT_LINK_DOWN, node, k, p->link_silence_us[k]);
	}
}

static uint64_t count_active_groups(const struct core *c, uint8_t node)
{
	uint64_t n = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		n += c->peers[node].groups[g].state != GROUP_OFFLINE;
	return n;
}

/*
 * Marks a member as unresponsive or responsive, and logs the change. A member is unresponsive if
 * its kernel answers probes while its daemon does not run. The cluster waits for such a member,
 * because the member still has its lease and its groups still serve (K11).
 */
static void update_unresponsive_state(struct core *c, uint8_t node, bool heartbeats_arrive,
				      bool unresponsive)
{
	struct peer *p = &c->peers[node];
	uint64_t limit_us = responder_stall_timeout_us(c), age_us = responder_stall_age_us(c, node);

	if (p->unresponsive == unresponsive)
		return;
	p->unresponsive = unresponsive;
	core_set_pending(c, TODO_PLACE | TODO_AGAIN);
	if (unresponsive) {
		core_log(c, EVENT_NODE_STALLED, node, age_us, limit_us,
			 count_active_groups(c, node));
		p->unresponsive_since = p->header_received;
		/*
		 * During heartbeat offload, the last packet from the peer was a probe, not a
		 * heartbeat (K20).
		 */
		if (heartbeat_offload_probers(&p->header))
			p->unresponsive_since = ha_time_max(p->unresponsive_since,
							    (ha_time){c->now.us - p->silence_us});
	} else if (heartbeats_arrive) {
		/* Log that the daemon has resumed, unless it has restarted instead. */
		if (p->responder.incarnation == p->header.incarnation)
			core_log(c, EVENT_NODE_RESUMED, node,
				 ha_time_since(c->now, p->unresponsive_since));
	} else if (age_us >= limit_us) {
		core_log(c, EVENT_NODE_STALL_EXPIRED, node, age_us, limit_us);
	}
}

static void update_reachability(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];
	uint64_t timeout_us = timeout_for_peer_us(c, node);
	bool responsive = p->reachable && !p->unresponsive;
	/*
	 * Only a heartbeat makes a peer reachable again. Raising the timeout must not have that
	 * effect.
	 */
	bool heartbeats_arrive =
		p->verified && (responsive || !p->silence_us) && timeout_peer_remaining_us(c, node);
	bool unresponsive =
		!heartbeats_arrive && p->reachable && responder_peer_is_unresponsive(c, node);
	bool reachable = heartbeats_arrive || unresponsive;

	update_unresponsive_state(c, node, heartbeats_arrive, unresponsive);

	if (p->reachable && reachable && !p->late &&
	    p->silence_us >= late_warning_threshold_us(c, node)) {
		core_log(c, EVENT_NODE_LATE, node, p->silence_us, timeout_us);
		p->late = true;
	}
	if (p->reachable == reachable)
		return;
	p->reachable = reachable;
	p->late = false;
	core_set_pending(c, TODO_PLACE | TODO_AGAIN);
	if (reachable) {
		p->reachable_since = c->now;
		core_log(c, EVENT_NODE_REACHABLE, node, p->header.incarnation);
		return;
	}
	if (p->left_incarnation == p->header.incarnation)
		return; /* The peer announced that it was stopping. */
	core_log(c, EVENT_NODE_UNREACHABLE, node, p->silence_us, timeout_us, p->paths,
		 c->cfg.interval_us);
}

/*
 * Updates whether a peer is isolated, which means reachable but outside the proposed membership for
 * longer than a timeout. The delay gives a new peer time to reach the other nodes. Isolation
 * affects only the status and the event log.
 */
static void update_isolation_state(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];
	bool isolated = p->reachable && local_hb(c)->installed.epoch && !p->left_incarnation &&
			!p->mismatch && !node_mask_has(local_hb(c)->proposed, node) &&
			!node_mask_has(quarantine_cluster_set(c), node) &&
			ha_time_since(c->now, c->membership.proposed_since) > c->cfg.timeout_us &&
			ha_time_since(c->now, p->reachable_since) > c->cfg.timeout_us &&
			ha_time_since(c->now, p->incarnation_since) > c->cfg.timeout_us;
	node_mask reaches = 0;

	if (isolated == p->isolated)
		return;
	p->isolated = isolated;
	/*
	 * Do not log the isolation if the peer is configured with different groups or resources,
	 * because the network is then not the cause (C3).
	 */
	if (!isolated || p->objects_differ)
		return;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		reaches |= p->header.peer[n].reachable ? node_bit(n) : 0;
	core_log(c, EVENT_NODE_ISOLATED, node, reaches);
}

/*
 * Whether this node or the peer is about to apply the configuration that the cluster has agreed on
 * (C2).
 */
static bool is_config_rollout_pending(const struct core *c, const struct peer *p)
{
	uint64_t agreed = c->desired.cluster.config_hash;

	return agreed && (p->header.config_hash == agreed || c->cfg.config_hash == agreed) &&
	       ha_time_since(c->now, p->config_since) < c->cfg.request_timeout_us;
}

static void log_config_mismatch(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];
	bool differs = p->config_differs;

	if (differs == p->config_diff_logged || !p->verified ||
	    (differs && is_config_rollout_pending(c, p)))
		return;
	p->config_diff_logged = differs;
	core_log(c, differs ? EVENT_CONFIG_MISMATCH : EVENT_CONFIG_MATCH, node,
		 p->header.config_hash, c->cfg.config_hash);
}

void detector_evaluate_peers(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		if (is_self(c, n))
			continue;
		forget_removed_links(c, p);
		update_reachability(c, n);
		update_link_states(c, n);
		responder_expire_links(c, n);
		update_isolation_state(c, n);
		log_config_mismatch(c, n);
		if (p->quarantine_until.us && ha_time_reached(p->quarantine_until, c->now)) {
			p->quarantine_until = HA_TIME_ZERO;
			core_log(c, EVENT_NODE_RELEASED, n);
			core_set_pending(c, TODO_AGAIN);
		}
	}
}

ha_time detector_next_deadline(const struct core *c)
{
	uint64_t soonest = UINT64_MAX;
	ha_time t = HA_TIME_NEVER;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];
		uint64_t left = p->unresponsive ? responder_stall_left_us(c, n)
						: timeout_peer_remaining_us(c, n);
		uint64_t late = late_warning_threshold_us(c, n);

		if (p->quarantine_until.us)
			t = ha_time_min(t, p->quarantine_until);
		if (is_self(c, n) || !p->reachable)
			continue;
		if (!p->late && p->silence_us < late && late - p->silence_us < left)
			left = late - p->silence_us;
		soonest = left < soonest ? left : soonest;
	}
	return soonest == UINT64_MAX ? t : ha_time_min(t, ha_time_add(c->now, soonest));
}
