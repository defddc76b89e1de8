/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Quorum for two nodes with an arbiter (A1 to A9): whether this node may run without its peer, and
 * for how long. Two single-node views do not intersect, so views cannot keep the nodes from running
 * the same group. The network provides the mutual exclusion instead:
 * agent/core/quorum/arbiter_probe.c probes whether a floating IP is still in use.
 */
#include "agent/core/state.h"
#include "include/pair.h"

/*
 * An arbiter counts as stable again after it has replied without interruption for this many
 * heartbeat timeouts.
 */
#define STEADY_TIMEOUTS 4

static const struct peer *get_pair_peer(const struct core *c)
{
	return &c->peers[core_pair_peer(c)];
}

/*
 * Whether an administrator has confirmed that the peer is off, and no heartbeat has arrived since
 * (X11).
 */
static bool is_peer_confirmed_off(const struct core *c)
{
	const struct peer *other = get_pair_peer(c);

	return node_mask_has(c->quorum.admin_confirmed, core_pair_peer(c)) && !other->reachable &&
	       other->echo_incarnation <= other->fenced_incarnation;
}

void arbiter_on_admin_confirm(struct core *c)
{
	c->arbiter.pair.confirmed_lease = c->lease.number + !c->lease.valid;
	c->arbiter.pair.arbiter_is_back = false;
}

/*
 * Returns whether replies to ARP and ND probes are ignored because an administrator has confirmed
 * that the peer is off (A13). Replies count again once this node has lost its lease, because the
 * peer may since have been switched on and taken over unnoticed.
 */
bool arbiter_ignores_probe_replies(const struct core *c)
{
	return c->cfg.arbiter && is_peer_confirmed_off(c) &&
	       c->lease.number <= c->arbiter.pair.confirmed_lease;
}

/*
 * Returns whether the peer has announced a clean stop since this daemon started, and has not been
 * seen running again.
 */
bool arbiter_peer_has_left(const struct core *c)
{
	const struct peer *other = get_pair_peer(c);

	return other->verified && other->left_incarnation &&
	       other->left_incarnation == other->header.incarnation &&
	       other->echo_incarnation <= other->left_incarnation &&
	       other->header.peer[c->self].incarnation == local_hb(c)->incarnation;
}

const uint8_t *arbiter_find_shared_mac(const struct core *c)
{
	const struct mac_list *own = &local_hb(c)->macs;

	for (uint8_t i = 0; c->cfg.arbiter && i < own->n; i++)
		if (mac_list_has(&get_pair_peer(c)->header.macs, own->mac[i]))
			return own->mac[i];
	return NULL;
}

/*
 * Returns whether this node has a quorum without reaching an arbiter. There are two such cases: the
 * peer has stopped cleanly (A12), or an administrator has confirmed that the peer is off. The
 * second case ends when an arbiter is reachable again (A13).
 */
static bool is_quorate_without_arbiter(const struct core *c)
{
	return arbiter_peer_has_left(c) ||
	       (is_peer_confirmed_off(c) && !c->arbiter.pair.arbiter_is_back);
}

bool arbiter_receives_peer_heartbeats(const struct core *c)
{
	const struct peer *other = get_pair_peer(c);

	return other->reachable ||
	       (other->echo_incarnation &&
		ha_time_since(c->now, other->echo_received) < local_hb(c)->timeout_us);
}

/* ---- a clean stop (rule A12) ---- */

static bool is_local_node_leaving(const struct core *c)
{
	return local_hb(c)->mode == NODE_MODE_STOPPING || local_hb(c)->mode == NODE_MODE_STOPPED;
}

bool arbiter_must_await_peer(const struct core *c)
{
	return c->cfg.arbiter && c->arbiter.pair.stop_mark && !is_local_node_leaving(c);
}

bool arbiter_may_announce_stop(const struct core *c)
{
	return !c->cfg.arbiter || arbiter_peer_has_left(c) ||
	       (c->arbiter.pair.stop_mark && c->arbiter.pair.stop_mark_stored);
}

bool arbiter_stop_mark_is_pending(const struct core *c)
{
	return c->cfg.arbiter && !local_hb(c)->store_failed &&
	       (c->arbiter.pair.stop_mark != c->arbiter.pair.stop_mark_stored ||
		c->arbiter.pair.stop_mark != c->arbiter.pair.stop_mark_in_flight);
}

/*
 * Returns whether the state file must record that this node stopped cleanly. After such a stop the
 * peer may run without an arbiter, so the mark stays until the peer has seen this node again or is
 * confirmed off.
 */
static bool needs_stop_mark(const struct core *c)
{
	const struct peer *other;

	if (!c->cfg.arbiter || arbiter_peer_has_left(c))
		return false;
	other = get_pair_peer(c);
	if (is_local_node_leaving(c))
		return c->arbiter.pair.stop_mark || arbiter_receives_peer_heartbeats(c);
	return c->arbiter.pair.stop_mark && !is_peer_confirmed_off(c) &&
	       !(other->verified &&
		 other->header.peer[c->self].incarnation == local_hb(c)->incarnation);
}

static void update_stop_mark(struct core *c)
{
	if (c->arbiter.pair.stop_mark != needs_stop_mark(c)) {
		c->arbiter.pair.stop_mark = !c->arbiter.pair.stop_mark;
		core_set_pending(c, TODO_PERSIST | TODO_AGAIN);
	}
	if (!arbiter_must_await_peer(c)) {
		c->arbiter.pair.awaits_since = HA_TIME_ZERO;
		c->arbiter.pair.awaits_logged = false;
	} else if (!c->arbiter.pair.awaits_since.us) {
		c->arbiter.pair.awaits_since = c->now;
	} else if (!c->arbiter.pair.awaits_logged &&
		   ha_time_since(c->now, c->arbiter.pair.awaits_since) >= c->cfg.startup_wait_us) {
		c->arbiter.pair.awaits_logged = true;
		core_log(c, EVENT_AWAITING_PEER, core_pair_peer(c));
	}
}

/* ---- running without the peer (A3) ---- */

/*
 * Returns whether the peer is reachable but reports that it runs nothing and has no view. Such a
 * peer either does not receive our heartbeats or is still waiting to form a view.
 */
static bool peer_has_no_view_or_lease(const struct peer *other)
{
	const struct heartbeat_header *h = &other->header;

	return other->reachable && other->verified && !other->mismatch && h->holds_nothing &&
	       !h->lease_epoch && !h->installed.epoch;
}

/* Whether an arbiter has answered a ping that was sent within the last timeout. */
static bool is_arbiter_reachable(const struct core *c)
{
	return c->arbiter.last_ping_at.us &&
	       ha_time_since(c->now, c->arbiter.last_ping_at) < local_hb(c)->timeout_us;
}

void arbiter_record_ping_reply(struct core *c, const struct core_event *event)
{
	if (!is_arbiter_reachable(c))
		c->arbiter.pair.reached_since = event->arbiter.asked;
	c->arbiter.last_ping_at = ha_time_max(c->arbiter.last_ping_at, event->arbiter.asked);
	if (ha_time_since(c->arbiter.last_ping_at, c->arbiter.pair.reached_since) >=
	    STEADY_TIMEOUTS * c->cfg.timeout_us)
		c->arbiter.pair.arbiter_is_back = true;
}

/*
 * An arbiter may have been configured while the voters were reduced. It must not give a quorum to a
 * node whose vote does not suffice then (V11).
 */
static bool is_arbiter_suspended(const struct core *c)
{
	const struct cluster_desired *record = &c->desired.cluster;

	return record->changes_members ||
	       (cluster_has_reduced_voters(record) &&
		(record->voters != node_bit(c->self) || record->next_voters != record->voters));
}

/*
 * Returns whether this node has a quorum on its own. Normally two conditions must hold: this node
 * reaches an arbiter, and the peer is unreachable or runs nothing (A3).
 * is_quorate_without_arbiter() covers the exceptions.
 */
bool arbiter_gives_quorum(const struct core *c)
{
	const struct peer *other;

	/*
	 * The arbiter gives no quorum during a membership change (J4), or to a node that stopped
	 * cleanly and has not heard from its peer since (A12).
	 */
	if (!c->cfg.arbiter || is_arbiter_suspended(c) || arbiter_must_await_peer(c))
		return false;
	other = get_pair_peer(c);
	return is_quorate_without_arbiter(c) ||
	       (is_arbiter_reachable(c) && (!other->reachable || peer_has_no_view_or_lease(other)));
}

/*
 * Returns whether this node's lease may last as long as `stall_timeout`. The longer lease is
 * allowed while no arbiter is needed. It is also allowed while an arbiter answers, if an
 * administrator has confirmed that the peer is off (A13).
 */
static bool may_use_stall_timeout_lease(const struct core *c)
{
	return is_quorate_without_arbiter(c) ||
	       (is_peer_confirmed_off(c) && is_arbiter_reachable(c));
}

/*
 * Returns the duration of a lease that needs no arbiter. The lease must outlast a restart of
 * holdfastd, because there is no peer to renew it. No peer waits for its expiry either, so the
 * lease may last for the whole stall timeout (K16a).
 */
static uint64_t stall_timeout_lease_us(const struct core *c)
{
	bool longer = c->cfg.kernel && c->cfg.stall_timeout_us > local_hb(c)->lease_us;

	return longer ? c->cfg.stall_timeout_us : local_hb(c)->lease_us;
}

/*
 * Returns an upper limit for the end of this node's lease, or HA_TIME_NEVER. While the peer is
 * known to be stopped, the lease may be as long as `stall_timeout`. Once the peer is back, the
 * lease is cut to the ordinary duration (K16a), because the peer waits only that long before a
 * takeover (A5).
 */
ha_time arbiter_lease_limit(const struct core *c)
{
	if (!c->cfg.arbiter ||
	    (may_use_stall_timeout_lease(c) && !c->desired.cluster.changes_members))
		return HA_TIME_NEVER;
	return ha_time_max(c->lease.quorum_until, ha_time_add(c->now, local_hb(c)->lease_us));
}

bool core_lease_needs_daemon(const struct core *c)
{
	return arbiter_in_single_node_view(c) && c->lease.valid && !node_local_holds_nothing(c) &&
	       ha_time_since(c->lease.until, c->now) <= local_hb(c)->lease_us;
}

/*
 * Returns the end of the lease that the daemon grants itself under arbiter quorum (A3), or
 * HA_TIME_ZERO if there is none.
 */
ha_time arbiter_lease_until(const struct core *c)
{
	ha_time from = c->arbiter.last_ping_at;

	if (!c->cfg.arbiter || is_arbiter_suspended(c))
		return HA_TIME_ZERO;
	if (may_use_stall_timeout_lease(c))
		return ha_time_add(c->now, stall_timeout_lease_us(c));
	if (!from.us || ha_time_reached(ha_time_add(from, local_hb(c)->lease_us), c->now))
		return HA_TIME_ZERO;
	return ha_time_add(from, local_hb(c)->lease_us);
}

/*
 * Whether this node is the only member of its installed view, in which case the peer may have a
 * single-node view too. False while nodes, votes or `takeover` are changing (J4, J9).
 */
bool arbiter_in_single_node_view(const struct core *c)
{
	return c->cfg.arbiter && !c->desired.cluster.changes_members &&
	       local_hb(c)->installed.epoch && local_hb(c)->installed.members == node_bit(c->self);
}

/*
 * Whether the peer has used a newer epoch than `v`. No record may then be written until this node
 * has a newer view (A4).
 */
bool arbiter_is_view_superseded(const struct core *c, const struct view *v)
{
	return c->cfg.arbiter && c->membership.highest_epoch > v->epoch;
}

/*
 * Returns the lowest epoch from `epoch` on that this node may propose. With an arbiter, one node
 * uses the even epochs and the other the odd ones, so that no two views share an epoch (A4).
 */
uint64_t arbiter_next_local_epoch(const struct core *c, uint64_t epoch)
{
	return c->cfg.arbiter && epoch % 2 != core_is_higher_of_pair(c) ? epoch + 1 : epoch;
}

/*
 * Returns whether the link works in one direction only: the peer's heartbeats arrive but do not
 * acknowledge ours. A link that has just been restored looks the same briefly, so the condition
 * must persist for some time.
 */
static bool is_link_one_way(const struct core *c)
{
	const struct peer *other = get_pair_peer(c);

	return other->reachable && !other->header.peer[c->self].reachable &&
	       ha_time_since(c->now, other->reachable_since) >= 2 * c->cfg.interval_us;
}

bool arbiter_group_has_fip(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].address)
			return true;
	return false;
}

static uint64_t overdue_silence_us(const struct core *c)
{
	return c->cfg.interval_us + c->cfg.interval_us / 4;
}

/* Returns the time until the peer's next heartbeat is overdue (A5). */
static uint64_t time_until_heartbeat_overdue(const struct core *c)
{
	uint64_t limit = overdue_silence_us(c);
	uint64_t silence = get_pair_peer(c)->silence_us;

	return silence < limit ? limit - silence : 0;
}

/*
 * Returns whether the wait before a takeover may begin with the peer's first overdue heartbeat,
 * rather than at the timeout (A5). One lost heartbeat is weak evidence, so this applies only if
 * every group has a floating IP that can be probed.
 */
static bool may_start_takeover_wait_early(const struct core *c)
{
	if (!c->cfg.arbiter || is_arbiter_suspended(c) || arbiter_must_await_peer(c) ||
	    !is_arbiter_reachable(c) || time_until_heartbeat_overdue(c))
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (!arbiter_group_has_fip(c, g))
			return false;
	return true;
}

/*
 * Whether the peer is reachable but shares no view with this node, so that each may have started
 * groups independently.
 */
static bool is_peer_in_other_view(const struct core *c)
{
	return get_pair_peer(c)->reachable &&
	       !view_equal(&local_hb(c)->installed, &get_pair_peer(c)->header.installed);
}

/*
 * A heartbeat that has passed the gateway looks like any other, so only a pause in the detour can
 * show whether the direct path works again. The pause must be rare, because it costs heartbeats.
 */
static void update_detour(struct core *c)
{
	const struct peer *other = get_pair_peer(c);

	if (!other->reachable || !time_until_heartbeat_overdue(c) ||
	    other->header.peer[c->self].age_us > overdue_silence_us(c))
		c->arbiter.pair.detour_until =
			ha_time_add(c->now, PAIR_DETOUR_TIMEOUTS * c->cfg.timeout_us);
}

bool core_seeks_peer_through_gateway(const struct core *c)
{
	if (!c->cfg.arbiter || ha_time_reached(c->arbiter.pair.detour_until, c->now))
		return false;
	/* A router answers each datagram for a dead host with an error, so few are sent to it. */
	return ha_time_since(c->now, get_pair_peer(c)->echo_received) <
		       PAIR_DETOUR_TIMEOUTS * c->cfg.timeout_us ||
	       c->now.us % c->cfg.timeout_us < c->cfg.interval_us;
}

/*
 * Records the start of the current uninterrupted period in which this node has been able to run
 * without its peer (A5).
 */
void arbiter_update_quorum_state(struct core *c)
{
	bool without_peer;

	if (c->cfg.arbiter || c->arbiter.pair.stop_mark)
		update_stop_mark(c);
	if (c->cfg.arbiter)
		update_detour(c);
	without_peer = arbiter_gives_quorum(c) || may_start_takeover_wait_early(c);
	if (c->cfg.arbiter && (is_link_one_way(c) || is_peer_in_other_view(c)))
		core_set_pending(c, TODO_GROUPS); /* Re-evaluate arbiter_may_keep_group(). */
	if (without_peer && c->arbiter.quorate_since.us &&
	    !ha_time_before(c->arbiter.quorate_since, c->node.gap_end))
		return;
	if (!without_peer && !c->arbiter.quorate_since.us)
		return;
	c->arbiter.quorate_since = without_peer ? c->now : HA_TIME_ZERO;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS);
}

ha_time arbiter_next_deadline(const struct core *c)
{
	if (!c->cfg.arbiter || c->arbiter.quorate_since.us || !time_until_heartbeat_overdue(c))
		return HA_TIME_NEVER;
	return ha_time_add(c->now, time_until_heartbeat_overdue(c));
}

/* ---- groups that run on both nodes (A8) ---- */

/*
 * Returns whether the peer's newest heartbeat was sent before the local time `at`, however recently
 * it arrived. The send time is estimated as the local timestamp that the heartbeat echoes, plus the
 * time since the peer received that timestamp.
 *
 * That estimate is too early if the peer is a virtual machine whose clock stopped during a pause.
 * The result is therefore always false once heartbeats have been arriving for a whole lease
 * duration. By then, the heartbeats cannot be leftovers from a node that was cut off.
 */
static bool peer_heartbeat_predates(const struct core *c, ha_time at)
{
	const struct peer *other = get_pair_peer(c);
	const struct peer_entry *echo = &other->header.peer[c->self];
	uint64_t age_us = echo->age_us + (uint64_t)echo->age_us * c->cfg.drift_ppm / 1000000;

	/* The age saturates near UINT32_MAX, in which case the send time is unknown. */
	return echo->age_us < UINT32_MAX - 1 &&
	       ha_time_since(other->header_received, other->reachable_since) <
		       local_hb(c)->lease_us &&
	       ha_time_before(ha_time_add(echo->stamp, age_us), at);
}

/*
 * Returns whether the peer reports that it runs the group too. A heartbeat from before the group
 * was started here does not count.
 */
static bool peer_also_runs_group(const struct core *c, uint16_t group)
{
	const struct peer *other = get_pair_peer(c);
	const struct group *g = &c->groups.entries[group];
	uint8_t state = other->groups[group].state;

	return other->reachable && !other->mismatch && !other->objects_differ &&
	       (state == GROUP_STARTING || state == GROUP_ONLINE) &&
	       !(g->run && peer_heartbeat_predates(c, g->goal_since));
}

static struct connectivity get_connectivity_report(const struct core *c, uint8_t node)
{
	return is_self(c, node) ? c->connectivity.local
				: heartbeat_connectivity(&c->peers[node].header);
}

/*
 * Returns whether node `a` loses significantly more pings to the arbiter than node `b`. The losses
 * must differ by a factor of two, because an overloaded arbiter drops pings from both nodes, and
 * small differences are then random.
 */
static bool has_worse_ping_loss(const struct core *c, uint8_t a, uint8_t b)
{
	return get_connectivity_report(c, b).arbiter != ARBITER_REACH_UNKNOWN &&
	       get_connectivity_report(c, b).arbiter != ARBITER_REACH_LOST &&
	       get_connectivity_report(c, a).loss_percent >=
		       2U * get_connectivity_report(c, b).loss_percent + PAIR_LOSSY_PERCENT;
}

/*
 * Returns whether this node should keep a group that runs on both nodes, because the peer loses
 * more pings to the arbiter and is expected to give the group up. The wait is limited: if the peer
 * does not react, our heartbeats are not reaching the peer, and this node may have to stop the
 * group instead.
 */
static bool should_wait_for_lossy_peer(const struct core *c, uint16_t group)
{
	const struct peer *other = get_pair_peer(c);
	uint64_t limit_us = PAIR_ROUNDS_MAX * pair_probe_interval_us(c->cfg.timeout_us);

	return has_worse_ping_loss(c, core_pair_peer(c), c->self) &&
	       (ha_time_since(c->now, other->reachable_since) < limit_us ||
		ha_time_since(other->header.stamp, other->groups[group].since) < limit_us);
}

bool arbiter_may_keep_group(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	bool ours = record->owner == c->self;

	if (c->groups.entries[group].address_probe.yields)
		return false;
	/*
	 * Give up the group immediately only if a record of the installed view names another owner.
	 * A record from the peer's separate view is no reason to stop a group that the peer does
	 * not run.
	 */
	if (!ours && record->version.epoch == local_hb(c)->installed.epoch)
		return false;
	if (!peer_also_runs_group(c, group))
		return true;
	if (is_peer_in_other_view(c) && has_worse_ping_loss(c, c->self, core_pair_peer(c)))
		return false;
	if (is_peer_in_other_view(c) && should_wait_for_lossy_peer(c, group))
		return true;
	return ours && !is_link_one_way(c);
}
