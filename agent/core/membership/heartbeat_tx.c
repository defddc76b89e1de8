/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides when heartbeats are sent (every interval, and soon after a change), and which peers are
 * sent all records. agent/core/membership/heartbeat.c defines their contents.
 */
#include "agent/core/state.h"
#include "lib/util/hash.h"

/* How many times per interval queued heartbeats are read while the cluster is quiescent. */
#define READS_PER_INTERVAL 5
/*
 * How many times per interval this node resends its heartbeat while a member's heartbeat is
 * overdue.
 */
#define RESENDS_PER_INTERVAL 4
#define RESEND_GAP_MIN_US    (5 * USEC_PER_MSEC)
/*
 * If the timeout spans fewer heartbeat intervals than this, heartbeats are neither repeated after a
 * loss nor synchronized with the coordinator's.
 */
#define FAST_INTERVALS_MIN 5

/* Whether our packets are delayed by a queue on the path to every reachable peer (D9). */
static bool are_all_paths_congested(const struct core *c)
{
	bool queued = false;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (!is_self(c, n) && c->peers[n].reachable && !responder_path_is_congested(c, n))
			return false;
		queued |= responder_path_is_congested(c, n);
	}
	return queued;
}

/*
 * Returns the minimum gap between heartbeats that announce changes, so that a burst of changes
 * causes no packet storm.
 */
static uint64_t min_send_gap_us(const struct core *c)
{
	uint64_t gap = c->cfg.interval_us / 10;

	if (are_all_paths_congested(c))
		return c->cfg.interval_us;
	return gap > USEC_PER_MSEC ? USEC_PER_MSEC : gap;
}

static uint64_t hash_view(uint64_t h, const struct view *v)
{
	return hash64_mix(hash64_mix(hash64_mix(h, v->epoch), v->members), v->coordinator);
}

/*
 * Returns whether a change in reachability may be announced with the next periodic heartbeat
 * instead of immediately. The delay is allowed in a large cluster as long as no member is lost. The
 * delay avoids a burst of heartbeats when many nodes start together. It costs little, because a
 * view that adds nodes usually waits for a timeout anyway (V3).
 */
static bool may_defer_membership_updates(const struct core *c)
{
	return c->cfg.n_nodes > SMALL_CLUSTER_MAX &&
	       !(local_hb(c)->installed.members & ~local_hb(c)->proposed);
}

/*
 * Returns a hash of all local state that peers act on, so that any change of that state can be
 * detected and sent promptly.
 */
static uint64_t hash_advertised_state(const struct core *c)
{
	uint64_t h =
		hash_view(hash_view(HASH64_INIT, &local_hb(c)->accepted), &local_hb(c)->installed);
	bool later = may_defer_membership_updates(c);

	h = hash64_mix(hash64_mix(h, local_hb(c)->promised),
		       later ? 0 : (uint64_t)local_hb(c)->proposed << 1 | local_hb(c)->agreed);
	h = hash64_mix(hash64_mix(h, local_hb(c)->mode), local_hb(c)->incarnation);
	h = hash64_mix(hash64_mix(h, local_hb(c)->desired_digest), local_hb(c)->durable_digest);
	h = hash64_mix(hash64_mix(h, local_hb(c)->observed_digest), quarantine_local_set(c));
	h = hash64_mix(hash64_mix(h, local_hb(c)->startup_done),
		       (uint64_t)local_hb(c)->hardware << 4 |
			       (uint64_t)local_hb(c)->system_disk << 2 |
			       (uint64_t)local_hb(c)->lost_state << 1 | local_hb(c)->store_failed);
	h = hash64_mix(hash64_mix(h, local_hb(c)->lease_epoch),
		       (uint64_t)local_hb(c)->released << 1 | parking_reports_holding_nothing(c));
	/* The first heartbeat through the gateway must not wait for the interval (A27). */
	h = hash64_mix(h, ha_time_before(c->now, c->arbiter.pair.detour_until));
	h = hash64_mix(h, c->requests.n_queued ? c->requests.queue[0].request.id.number : 0);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct fence_target_record *f = &c->peers[c->self].fences[n];

		h = hash64_mix(hash64_mix(h, f->off_incarnation), f->executor_epoch);
		h = hash64_mix(h, (uint64_t)f->executor << 16 | (uint64_t)f->state << 8 | f->check);
		h = hash64_mix(
			h, later ? 0 : c->peers[n].echo_incarnation << 1 | c->peers[n].reachable);
		h = hash64_mix(h, local_hb(c)->replies[n].id.number);
		h = hash64_mix(h, local_hb(c)->replies[n].code);
	}
	return h;
}

/*
 * Returns a hash that changes whenever node `n` may have lost or missed our records, as after a
 * restart or a configuration change.
 */
static uint64_t compute_sync_identity(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	uint64_t h =
		hash64_mix(hash64_mix(HASH64_INIT, local_hb(c)->incarnation), c->cfg.objects_hash);

	return hash64_mix(h, p->echo_incarnation << 1 | node_has_same_objects(c, (uint8_t)n));
}

/*
 * Returns whether the desired-state records of node `n` differ from those of this node. The
 * comparison is made only between a coordinator and a member, because the coordinator waits until
 * all members have its records (N3).
 */
static bool records_differ_from_peer(const struct core *c, unsigned int n)
{
	const struct view *v = &local_hb(c)->accepted;

	return (is_self(c, v->coordinator) ? node_mask_has(v->members, n) : n == v->coordinator) &&
	       c->peers[n].header.desired_digest != local_hb(c)->desired_digest;
}

/*
 * Returns whether all records should be resent to a peer whose records differ. In a new view, the
 * records are resent immediately. Further resends use exponential backoff.
 */
static bool is_full_resend_due(struct core *c, unsigned int n, bool periodic)
{
	struct peer *p = &c->peers[n];

	if (!records_differ_from_peer(c, n)) {
		p->out_of_sync_beats = 0;
		return false;
	}
	if (c->heartbeat.sent_epoch != local_hb(c)->accepted.epoch)
		return true;
	if (periodic && p->out_of_sync_beats < 1U << 7)
		p->out_of_sync_beats++;
	return periodic && p->out_of_sync_beats > 1 &&
	       !(p->out_of_sync_beats & (p->out_of_sync_beats - 1));
}

/*
 * Returns the peers that may lack records and are sent all of them. The others get only the changed
 * records (hb/wire/wire_body.c).
 */
static node_mask select_full_sync_peers(struct core *c, bool periodic)
{
	node_mask peers = 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];
		uint64_t identity = p->reachable ? compute_sync_identity(c, n) : 0;

		if (is_self(c, n))
			continue;
		if (identity != p->sync_identity)
			p->full_syncs_due = identity ? FULL_SYNC_REPEATS : 0;
		p->sync_identity = identity;
		if (p->full_syncs_due == FULL_SYNC_REPEATS || (periodic && p->full_syncs_due)) {
			p->full_syncs_due--;
			peers |= node_bit(n);
		}
		if (p->reachable && is_full_resend_due(c, n, periodic))
			peers |= node_bit(n);
	}
	c->heartbeat.sent_epoch = local_hb(c)->accepted.epoch;
	return peers;
}

/*
 * Returns whether heartbeats are repeated after a loss (D6) and timed to follow the coordinator's
 * (D7). That is done only in a small cluster with many intervals per timeout.
 */
static bool uses_fast_heartbeats(const struct core *c)
{
	return c->cfg.n_nodes <= SMALL_CLUSTER_MAX &&
	       c->cfg.timeout_us >= FAST_INTERVALS_MIN * c->cfg.interval_us;
}

/*
 * Returns the time until this member's next heartbeat is overdue. Returns 0 if the heartbeat is
 * already overdue, or if the member reports that it has missed a heartbeat from this node.
 */
static uint64_t time_until_heartbeat_missed(const struct core *c, const struct peer *p)
{
	uint64_t late = c->cfg.interval_us + c->cfg.interval_us / 4;

	if (p->header.peer[c->self].age_us >= late || p->silence_us >= late)
		return 0;
	return late - p->silence_us;
}

/*
 * Returns when to send an extra heartbeat because a member's heartbeat is overdue. Extra heartbeats
 * restore contact soon after a burst of packet loss (D6). Sets *ret_unresponsive if all overdue
 * members have a stalled daemon. The caller then sends only BPF probes, which extend the leases of
 * those members.
 */
static ha_time next_resend_time(const struct core *c, bool *ret_unresponsive)
{
	uint64_t gap = c->cfg.interval_us / RESENDS_PER_INTERVAL, left = UINT64_MAX;
	unsigned int n;

	*ret_unresponsive = true;
	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[n];
		bool waits = !p->reachable || responder_path_is_congested(c, n);
		uint64_t us = waits		? UINT64_MAX
			      : p->unresponsive ? 0
						: time_until_heartbeat_missed(c, p);

		*ret_unresponsive &= p->unresponsive || us > 0;
		left = us < left ? us : left;
	}
	if (left == UINT64_MAX || !uses_fast_heartbeats(c))
		return HA_TIME_NEVER;
	gap = gap > RESEND_GAP_MIN_US ? gap : RESEND_GAP_MIN_US;
	return ha_time_max(ha_time_add(c->now, left),
			   ha_time_add(c->heartbeat.last_attempt_at, gap));
}

/*
 * Returns whether this node sends each heartbeat right after receiving one from the coordinator. A
 * member then needs only one wakeup to receive and to send. In addition, the coordinator, which
 * usually runs the groups, gets a grant for its newest timestamp.
 */
static bool is_paced_by_coordinator(const struct core *c)
{
	uint8_t first = local_hb(c)->installed.coordinator;

	return uses_fast_heartbeats(c) && local_hb(c)->installed.epoch && !is_self(c, first) &&
	       !c->offload.on && c->peers[first].reachable && !c->peers[first].unresponsive;
}

static bool should_follow_coordinator_beat(const struct core *c)
{
	return is_paced_by_coordinator(c) &&
	       c->peers[local_hb(c)->installed.coordinator].header_received.us == c->now.us &&
	       ha_time_since(c->heartbeat.next_at, c->now) < c->cfg.interval_us / 2;
}

static void schedule_next_heartbeat(struct core *c, bool triggered)
{
	uint64_t interval = c->cfg.interval_us;

	/*
	 * Stay on the periodic schedule, but skip the heartbeats that were missed during a stall.
	 */
	c->heartbeat.next_at = ha_time_add(triggered ? c->now : c->heartbeat.next_at, interval);
	if (ha_time_reached(c->heartbeat.next_at, c->now))
		c->heartbeat.next_at = ha_time_add(c->now, interval);
	/* Leave time for the coordinator's next heartbeat to arrive first. */
	if (is_paced_by_coordinator(c))
		c->heartbeat.next_at = ha_time_add(c->heartbeat.next_at, interval / 8);
}

static void emit_heartbeat(struct core *c, bool periodic, bool triggered)
{
	struct core_action *action = core_emit_action(c, CORE_ACTION_SEND);
	action->send.full_sync = select_full_sync_peers(c, periodic);
	action->send.beat = periodic;
	core_clear_pending(c, TODO_SEND);
	c->heartbeat.last_sent_at = c->now;
	if (periodic)
		schedule_next_heartbeat(c, triggered);
}

static bool is_update_due(const struct core *c)
{
	return core_is_pending(c, TODO_SEND) &&
	       ha_time_since(c->now, c->heartbeat.last_sent_at) >= min_send_gap_us(c);
}

/*
 * Sends the probes and heartbeats that are due during heartbeat offload. The probing nodes replace
 * most heartbeats with BPF probes. The few remaining heartbeats are timed to follow the heartbeat
 * of the lowest-numbered probing node (K20).
 */
static void send_during_offload(struct core *c)
{
	unsigned int first = node_mask_first(c->offload.probers);
	uint64_t silent_us = ha_time_since(c->now, c->heartbeat.last_sent_at);
	bool periodic = offload_is_local_prober(c) && ha_time_reached(c->heartbeat.next_at, c->now);
	bool triggered = !is_self(c, first) && c->peers[first].header_received.us == c->now.us &&
			 silent_us >= c->cfg.offload_interval_us / 2;

	if (triggered || is_update_due(c) ||
	    (periodic && is_self(c, first) && silent_us >= c->cfg.offload_interval_us)) {
		emit_heartbeat(c, periodic || triggered, triggered);
	} else if (periodic) {
		core_emit_action(c, CORE_ACTION_PROBE)->send.beat = true;
		schedule_next_heartbeat(c, false);
	}
}

static void send_without_offload(struct core *c)
{
	bool triggered = should_follow_coordinator_beat(c), soon = is_update_due(c), unresponsive;
	bool periodic = triggered || ha_time_reached(c->heartbeat.next_at, c->now);
	bool resend = ha_time_reached(next_resend_time(c, &unresponsive), c->now);

	if (periodic || soon || resend)
		c->heartbeat.last_attempt_at = c->now;
	if (periodic || soon || (resend && !unresponsive))
		emit_heartbeat(c, periodic, triggered);
	else if (resend || c->offload.grants_due)
		(void)core_emit_action(c, CORE_ACTION_PROBE);
	c->offload.grants_due = false;
}

void heartbeat_send_if_due(struct core *c)
{
	uint64_t hash;

	if (!c->node.incarnation_stored)
		return;
	hash = hash_advertised_state(c);
	if (hash != c->heartbeat.sent_hash) {
		c->heartbeat.sent_hash = hash;
		c->heartbeat.changed_at = c->now;
		core_set_pending(c, TODO_SEND);
	}
	offload_begin_or_end(c);
	if (c->offload.on)
		send_during_offload(c);
	else
		send_without_offload(c);
}

/*
 * Returns whether this node has neither a view nor a lease. A delay in reading heartbeats then does
 * no harm, so they can be read in batches.
 */
static bool has_no_view_or_lease(const struct core *c)
{
	return !local_hb(c)->installed.epoch && !local_hb(c)->accepted.members && !c->lease.valid;
}

/*
 * Returns whether the cluster is quiet enough for incoming heartbeats to be read in batches.
 * Returns false while a member's heartbeat is late, because that member may soon be declared
 * failed.
 */
bool core_is_quiescent(const struct core *c, ha_time now, ha_time *ret_read_at)
{
	uint64_t interval = c->cfg.interval_us;
	unsigned int n;

	*ret_read_at = ha_time_add(now, interval / READS_PER_INTERVAL);
	if (c->cfg.n_nodes > SMALL_CLUSTER_MAX && has_no_view_or_lease(c))
		return true;
	/*
	 * A staged configuration (`pending_hash`) counts as activity, because the request to commit
	 * it may arrive at any moment.
	 */
	if (c->cfg.n_nodes <= SMALL_CLUSTER_MAX || !c->lease.valid || c->requests.n_queued ||
	    local_hb(c)->pending_hash || core_is_pending(c, TODO_SEND) ||
	    local_hb(c)->proposed != local_hb(c)->installed.members ||
	    ha_time_since(now, c->heartbeat.changed_at) < 2 * interval)
		return false;
	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		if (c->peers[n].silence_us > interval + interval / 2)
			return false;
	}
	return true;
}

ha_time heartbeat_next_deadline(const struct core *c)
{
	bool unresponsive;
	ha_time t = c->offload.on ? offload_next_deadline(c) : next_resend_time(c, &unresponsive);

	if (!c->node.incarnation_stored)
		return HA_TIME_NEVER;
	if (!core_is_offload_idle(c))
		t = ha_time_min(t, c->heartbeat.next_at);
	if (core_is_pending(c, TODO_SEND))
		t = ha_time_min(t, ha_time_add(c->heartbeat.last_sent_at, min_send_gap_us(c)));
	return t;
}
