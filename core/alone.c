/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Two nodes with an arbiter (rules A1 to A9): whether this one may do without the other, and for
 * how long. Views of one node do not intersect, so what keeps the two apart is not the view but the
 * network: ask.c asks who answers for floating IPs.
 */
#include "core/internal.h"
#include "include/pair.h"

#define STEADY_TIMEOUTS 4 /* of replies without a break, after which an arbiter counts as back */

static const struct peer *get_pair_peer(const struct core *c)
{
	return &c->peers[core_pair_peer(c)];
}

/* A person has confirmed that the other node is off, and it was not heard since (X11). */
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
 * Rule A13. Once this node has lost its lease, a peer that was switched on again may have taken
 * over unheard. Replies count again from then on.
 */
bool arbiter_ignores_probe_replies(const struct core *c)
{
	return c->cfg.arbiter && is_peer_confirmed_off(c) &&
	       c->lease.number <= c->arbiter.pair.confirmed_lease;
}

/* The peer has told this incarnation that it stops, and nothing of a later life was heard. */
bool arbiter_peer_has_left(const struct core *c)
{
	const struct peer *other = get_pair_peer(c);

	return other->verified && other->left_incarnation &&
	       other->left_incarnation == other->header.incarnation &&
	       other->echo_incarnation <= other->left_incarnation &&
	       other->header.peer[c->self].incarnation == local_hb(c)->incarnation;
}

/* Rules A12, A13. */
static bool is_quorate_without_arbiter(const struct core *c)
{
	return arbiter_peer_has_left(c) || (is_peer_confirmed_off(c) && !c->arbiter.pair.arbiter_is_back);
}

bool arbiter_receives_peer_heartbeats(const struct core *c)
{
	const struct peer *other = get_pair_peer(c);

	return other->reachable || (other->echo_incarnation &&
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

/* Whether the peer may be running without an arbiter because this node has stopped. */
static bool needs_stop_mark(const struct core *c)
{
	const struct peer *other;

	if (!c->cfg.arbiter || arbiter_peer_has_left(c))
		return false;
	other = get_pair_peer(c);
	if (is_local_node_leaving(c))
		return c->arbiter.pair.stop_mark || arbiter_receives_peer_heartbeats(c);
	return c->arbiter.pair.stop_mark && !is_peer_confirmed_off(c) &&
	       !(other->verified && other->header.peer[c->self].incarnation == local_hb(c)->incarnation);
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

/* ---- doing without the peer (rule A3) ---- */

/* The other node is heard, and says itself that it holds nothing and has no view: it hears nobody,
 * or waits. */
static bool peer_has_no_view_or_lease(const struct peer *other)
{
	const struct heartbeat_header *h = &other->header;

	return other->reachable && other->verified && !other->mismatch && h->holds_nothing && !h->lease_epoch &&
	       !h->installed.epoch;
}

/* An arbiter has answered a question of the last timeout. */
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

/* Rule A3. */
bool arbiter_gives_quorum(const struct core *c)
{
	const struct peer *other;

	if (!c->cfg.arbiter || c->desired.cluster.changes_members ||
	    arbiter_must_await_peer(c)) /* rules J4, A12 */
		return false;
	other = get_pair_peer(c);
	return is_quorate_without_arbiter(c) || (is_arbiter_reachable(c) && (!other->reachable || peer_has_no_view_or_lease(other)));
}

/* Rule A13: after a confirmation the lease stays long, but only while the arbiter answers. */
static bool has_long_lease(const struct core *c)
{
	return is_quorate_without_arbiter(c) || (is_peer_confirmed_off(c) && is_arbiter_reachable(c));
}

/* A lease that needs no arbiter has nobody to renew it during a restart of holdfastd, and nobody
 * waits for it to expire. So it lasts as long as a stalled daemon keeps its groups (K16a). */
static uint64_t unattended_lease_us(const struct core *c)
{
	bool longer = c->cfg.kernel && c->cfg.stall_timeout_us > local_hb(c)->lease_us;

	return longer ? c->cfg.stall_timeout_us : local_hb(c)->lease_us;
}

/* A peer that has returned waits only one ordinary lease before a takeover (A5). The long lease is
 * therefore cut back in the step that first hears the peer, before a heartbeat says so (K16a). */
ha_time arbiter_lease_limit(const struct core *c)
{
	if (!c->cfg.arbiter || (has_long_lease(c) && !c->desired.cluster.changes_members))
		return HA_TIME_NEVER;
	return ha_time_max(c->lease.quorum_until, ha_time_add(c->now, local_hb(c)->lease_us));
}

bool core_lease_needs_daemon(const struct core *c)
{
	return arbiter_in_single_node_view(c) && c->lease.valid && !node_local_holds_nothing(c) &&
	       ha_time_since(c->lease.until, c->now) <= local_hb(c)->lease_us;
}

/* Rule A3: the lease, by this agent's word. HA_TIME_ZERO: none. */
ha_time arbiter_lease_until(const struct core *c)
{
	ha_time from = c->arbiter.last_ping_at;

	if (!c->cfg.arbiter || c->desired.cluster.changes_members)
		return HA_TIME_ZERO;
	if (has_long_lease(c))
		return ha_time_add(c->now, unattended_lease_us(c));
	if (!from.us || ha_time_reached(ha_time_add(from, local_hb(c)->lease_us), c->now))
		return HA_TIME_ZERO;
	return ha_time_add(from, local_hb(c)->lease_us);
}

/* The installed view is this node alone, and the other node may have such a view, too. Not while
 * nodes, votes or takeover change (rules J4, J9). */
bool arbiter_in_single_node_view(const struct core *c)
{
	return c->cfg.arbiter && !c->desired.cluster.changes_members && local_hb(c)->installed.epoch &&
	       local_hb(c)->installed.members == node_bit(c->self);
}

/* Rule A4: the other has gone on since; no row may be written before there is a newer view. */
bool arbiter_is_view_superseded(const struct core *c, const struct view *v)
{
	return c->cfg.arbiter && c->membership.highest_epoch > v->epoch;
}

/* Rule A4: one node takes even epochs and the other odd ones, so no two views have the same. */
uint64_t arbiter_next_local_epoch(const struct core *c, uint64_t epoch)
{
	return c->cfg.arbiter && epoch % 2 != core_is_higher_of_pair(c) ? epoch + 1 : epoch;
}

/*
 * The other node is heard and does not hear this one: for longer than it takes to say so when a
 * link comes back.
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

/* Rule A5: until a heartbeat of the other is overdue. */
static uint64_t time_until_heartbeat_overdue(const struct core *c)
{
	uint64_t limit = c->cfg.interval_us + c->cfg.interval_us / 4;
	uint64_t silence = get_pair_peer(c)->silence_us;

	return silence < limit ? limit - silence : 0;
}

/*
 * The wait of rule A5 begins with the first overdue heartbeat, before the timeout. But a lost
 * heartbeat says little by itself: so only if every group has an address to ask for.
 */
static bool may_start_takeover_wait_early(const struct core *c)
{
	if (!c->cfg.arbiter || c->desired.cluster.changes_members || arbiter_must_await_peer(c) ||
	    !is_arbiter_reachable(c) || time_until_heartbeat_overdue(c))
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (!arbiter_group_has_fip(c, g))
			return false;
	return true;
}

/* The peer is heard, but the two do not share a view: each may have started groups by itself. */
static bool is_peer_in_other_view(const struct core *c)
{
	return get_pair_peer(c)->reachable &&
	       !view_equal(&local_hb(c)->installed, &get_pair_peer(c)->header.installed);
}

/* Since when nothing has broken the time that rule A5 asks for. */
void arbiter_update_quorum_state(struct core *c)
{
	bool without_peer;

	if (c->cfg.arbiter || c->arbiter.pair.stop_mark)
		update_stop_mark(c);
	without_peer = arbiter_gives_quorum(c) || may_start_takeover_wait_early(c);
	if (c->cfg.arbiter && (is_link_one_way(c) || is_peer_in_other_view(c)))
		core_set_pending(c, TODO_GROUPS); /* alone_may_hold() */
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

/* ---- groups that both may have (rule A8) ---- */

/*
 * The peer's newest heartbeat was sent before `at`, however recently it has arrived. It echoes a
 * stamp of this node's clock, and says how long the peer had held that stamp.
 *
 * The clock of a paused virtual machine stands still, so its heartbeats look as old. But they keep
 * coming, whereas a node that was cut off reported its groups online for a lease at most.
 */
static bool peer_heartbeat_predates(const struct core *c, ha_time at)
{
	const struct peer *other = get_pair_peer(c);
	const struct peer_entry *echo = &other->header.peer[c->self];
	uint64_t age_us = echo->age_us + (uint64_t)echo->age_us * c->cfg.drift_ppm / 1000000;

	return echo->age_us < UINT32_MAX - 1 && /* else it has saturated */
	       ha_time_since(other->header_received, other->reachable_since) < local_hb(c)->lease_us &&
	       ha_time_before(ha_time_add(echo->stamp, age_us), at);
}

/* A heartbeat from before the group was started here is no evidence of two owners. */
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
	return is_self(c, node) ? c->connectivity.local : heartbeat_connectivity(&c->peers[node].header);
}

/* The factor keeps a busy arbiter, which loses the pings of both nodes, from deciding. */
static bool has_worse_ping_loss(const struct core *c, uint8_t a, uint8_t b)
{
	return get_connectivity_report(c, b).arbiter != ARBITER_REACH_UNKNOWN &&
	       get_connectivity_report(c, b).arbiter != ARBITER_REACH_LOST &&
	       get_connectivity_report(c, a).loss_percent >=
		       2U * get_connectivity_report(c, b).loss_percent + PAIR_LOSSY_PERCENT;
}

/*
 * A lossy peer gives way as soon as one heartbeat reaches it, or loses its lease. If it does
 * neither, heartbeats do not pass at all, and only this node can end the conflict.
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
	/* a row that the other wrote alone takes nothing away that it does not run */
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
