/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node's mode (S1, S3), and the power action that may follow a stop (F1, O2).
 *   STARTING -> ONLINE     all orphans are stopped
 *   ONLINE   -> STARTING   a returning node must first fetch the configuration
 *   ONLINE   -> STOPPING   the node is told to leave
 *   STOPPING -> ONLINE     a later request cancels that
 *   STOPPING -> STOPPED    all groups are OFFLINE
 *   STOPPED  -> STARTING   the service is started again, in a new incarnation
 */
#include "agent/core/state.h"

static bool stop_request_got_reply(const struct core *c)
{
	const struct node_desired *record = &c->desired.nodes[c->self];
	const struct request_id *id = &record->request;

	if (!record->version.epoch || record->incarnation != local_hb(c)->incarnation ||
	    !id->number || id->node >= c->cfg.n_nodes)
		return true;
	if (is_self(c, id->node))
		return !c->requests.n_queued ||
		       !request_id_equal(&c->requests.queue[0].request.id, id);
	return !c->peers[id->node].reachable ||
	       !request_id_equal(&c->peers[id->node].header.request.id, id);
}

static bool is_stopping_orphans(const struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		if (c->groups.resources[i].state == RESOURCE_UNKNOWN ||
		    c->groups.resources[i].state == RESOURCE_STOPPING)
			return true;
	return false;
}

/* Whether every reachable, responsive peer has seen that this node has stopped. */
static bool peers_echoed_stop(const struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];
		const struct peer_entry *e = &p->header.peer[c->self];

		if (!is_self(c, n) && p->reachable && !p->unresponsive &&
		    (e->incarnation != local_hb(c)->incarnation || !arbiter_may_announce_stop(c) ||
		     !ha_time_before(c->node.stopped_at, e->stamp)))
			return false;
	}
	return true;
}

static void set_node_mode(struct core *c, enum node_mode mode)
{
	local_hb(c)->mode = (uint8_t)mode;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

static bool is_leave_requested(const struct core *c)
{
	const struct node_desired *record = &c->desired.nodes[c->self];

	return c->node.leave_requested || c->node.stop_latched ||
	       (record->version.epoch && record->incarnation == local_hb(c)->incarnation &&
		record->target_state == TARGET_OFFLINE);
}

/*
 * Whether no operation is in progress, and every group that is not yet OFFLINE is stuck on a failed
 * stop (F1).
 */
static bool is_blocked_by_failed_stop(const struct core *c)
{
	if (node_local_groups_offline(c))
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].state != GROUP_OFFLINE &&
		    c->groups.entries[g].state != GROUP_STOP_FAILED)
			return false;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		if (c->groups.resources[i].operation)
			return false;
	return true;
}

/* Whether the peers know of the stop, or have had enough time to acknowledge it. */
static bool is_stop_announcement_done(const struct core *c)
{
	return local_hb(c)->mode == NODE_MODE_STOPPED &&
	       ((peers_echoed_stop(c) && qdisk_lock_is_released(c) &&
		 !arbiter_stop_mark_is_pending(c)) ||
		!c->node.incarnation_stored ||
		ha_time_since(c->now, c->node.stopped_at) >= 2 * c->cfg.timeout_us);
}

/* Schedules the reboot or shutdown that was requested together with this node's leave (O2). */
static void apply_requested_power_action(struct core *c)
{
	const struct node_desired *record = &c->desired.nodes[c->self];

	if (c->node.power_action != FINAL_NONE || !record->version.epoch ||
	    record->incarnation != local_hb(c)->incarnation ||
	    record->target_state != TARGET_OFFLINE || record->power == POWER_NONE)
		return;
	c->node.power_action = record->power == POWER_REBOOT ? FINAL_REBOOT : FINAL_SHUTDOWN;
	c->node.power_origin = (struct final_origin){UINT16_MAX, UINT16_MAX, UINT16_MAX};
}

static void emit_power_action_when_ready(struct core *c)
{
	apply_requested_power_action(c);
	if (c->node.power_action == FINAL_NONE || c->node.power_issued)
		return;
	if (!is_stop_announcement_done(c) &&
	    !(local_hb(c)->mode == NODE_MODE_STOPPING && is_blocked_by_failed_stop(c)))
		return;
	c->node.power_issued = true;
	if (c->node.power_origin.group == UINT16_MAX && c->node.power_origin.monitor == UINT16_MAX)
		core_log(c, EVENT_NODE_POWER, c->self,
			 c->node.power_action == FINAL_REBOOT ? POWER_REBOOT : POWER_SHUTDOWN);
	final_action_emit_power(c, c->node.power_action, &c->node.power_origin);
}

static void enter_stopping_mode(struct core *c)
{
	set_node_mode(c, NODE_MODE_STOPPING);
	c->node.stopping_since = c->now;
	c->node.awaits_voters_since = HA_TIME_ZERO;
}

/*
 * Returns the time until which a stopping node waits for the client to receive the reply to the
 * stop request. Leaving earlier could end the view and lose that reply.
 */
static ha_time stop_reply_deadline(const struct core *c)
{
	return ha_time_add(c->node.stopping_since, c->cfg.request_timeout_us);
}

/*
 * Returns whether this node must delay leaving, because other leaving nodes need its vote until
 * they have stopped their groups. Without the vote, those nodes would lose their leases and could
 * not stop gracefully (O3). A peer may have been told to leave even if its heartbeats do not show
 * that yet.
 */
static bool peers_need_local_vote(const struct core *c)
{
	bool may_follow = ha_time_since(c->now, c->node.stopping_since) < 2 * c->cfg.timeout_us;
	node_mask staying = 0, busy = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		bool leaves = node_is_leaving(c, n);

		staying |= leaves ? 0 : node_bit(n);
		if ((leaves || may_follow) && c->peers[n].reachable && node_has_active_groups(c, n))
			busy |= node_bit(n);
	}
	return busy && !votes_keep_quorum_after_leave(c, staying);
}

static bool is_stop_reply_wait_over(const struct core *c)
{
	return c->node.leave_requested || c->node.stop_latched || !local_hb(c)->installed.epoch ||
	       stop_request_got_reply(c) || ha_time_reached(stop_reply_deadline(c), c->now);
}

/*
 * Returns whether this node must delay its stop until the clean-stop marker is on disk. The node
 * cannot announce its stop before then. After an unannounced stop, a peer that cannot reach the
 * arbiter would lose its lease (A12).
 */
static bool waits_for_stop_mark(const struct core *c)
{
	return c->cfg.arbiter && c->node.incarnation_stored &&
	       arbiter_receives_peer_heartbeats(c) && !arbiter_may_announce_stop(c) &&
	       !local_hb(c)->store_failed && !ha_time_reached(stop_reply_deadline(c), c->now);
}

static bool may_enter_stopped_mode(const struct core *c)
{
	return is_stop_reply_wait_over(c) && !waits_for_stop_mark(c) &&
	       !(c->lease.valid && peers_need_local_vote(c));
}

static ha_time voter_wait_deadline(const struct core *c)
{
	return ha_time_add(c->node.awaits_voters_since,
			   core_voter_wait_us((const struct core_timing *)&c->cfg));
}

/* Returns whether this node must stay until it has given up its vote (V13). */
static bool waits_for_voters(struct core *c)
{
	if (!(c->lease.valid ? voters_delay_leave(c) : voters_await_next_view(c)))
		return false;
	if (!c->node.awaits_voters_since.us)
		c->node.awaits_voters_since = c->now;
	return !ha_time_reached(voter_wait_deadline(c), c->now);
}

ha_time node_mode_next_deadline(const struct core *c)
{
	if (local_hb(c)->mode != NODE_MODE_STOPPING)
		return HA_TIME_NEVER;
	if (!is_stop_reply_wait_over(c))
		return stop_reply_deadline(c);
	return c->node.awaits_voters_since.us && ha_time_before(c->now, voter_wait_deadline(c))
		       ? voter_wait_deadline(c)
		       : HA_TIME_NEVER;
}

/*
 * Returns whether a peer uses a configuration that this node has missed (C2). A file that was
 * edited by hand does not count, since it has the current generation.
 */
static bool has_missed_config(const struct core *c)
{
	const struct cluster_desired *record = &c->desired.cluster;

	if (record->config_generation <= c->cfg.config_generation ||
	    record->config_hash == c->cfg.config_hash)
		return false;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (c->peers[n].reachable && !c->peers[n].mismatch &&
		    c->peers[n].header.config_hash == record->config_hash)
			return true;
	return false;
}

void node_mode_advance(struct core *c)
{
	/* A resource that started with its old definition would block the new configuration. */
	if (local_hb(c)->mode == NODE_MODE_ONLINE && has_missed_config(c) &&
	    node_local_holds_nothing(c))
		set_node_mode(c, NODE_MODE_STARTING);
	if (local_hb(c)->mode == NODE_MODE_STARTING && c->node.incarnation_stored &&
	    !is_stopping_orphans(c) && !has_missed_config(c))
		set_node_mode(c, NODE_MODE_ONLINE);
	if ((local_hb(c)->mode == NODE_MODE_ONLINE || local_hb(c)->mode == NODE_MODE_STARTING) &&
	    is_leave_requested(c))
		enter_stopping_mode(c);
	if (local_hb(c)->mode == NODE_MODE_STOPPING && node_local_groups_offline(c) &&
	    may_enter_stopped_mode(c) && !waits_for_voters(c)) {
		set_node_mode(c, NODE_MODE_STOPPED);
		c->node.stopped_at = c->now;
		lease_terminate(c);
		core_log(c, EVENT_AGENT_STOPPED, c->self, local_hb(c)->incarnation);
	}
	emit_power_action_when_ready(c);
	if (c->node.leave_requested && !c->node.left_reported && is_stop_announcement_done(c)) {
		c->node.left_reported = true;
		(void)core_emit_action(c, CORE_ACTION_LEFT);
	}
}

/*
 * Cancels this node's graceful leave. That is safe because no peer relies on the departure until
 * this node has reported STOPPED.
 */
void node_mode_cancel_leave(struct core *c)
{
	if (local_hb(c)->mode != NODE_MODE_STOPPING || c->node.leave_requested ||
	    c->node.power_issued)
		return;
	c->node.stop_latched = false;
	c->node.power_action = FINAL_NONE;
	set_node_mode(c, NODE_MODE_ONLINE);
	core_log(c, EVENT_NODE_STOP_CANCELLED, c->self);
}

/*
 * Restarts the cluster service within the running process, under a new incarnation number. This
 * happens for `node start` after `node stop`, for example.
 */
void node_mode_start_incarnation(struct core *c)
{
	local_hb(c)->incarnation++;
	view_update_reachability(c, c->self, true);
	c->heartbeat.sequence = 0;
	c->node.incarnation_stored = false;
	c->node.stop_latched = c->node.power_issued = false;
	c->node.stopped_incarnation = 0;
	c->node.power_action = FINAL_NONE;
	local_hb(c)->mode = NODE_MODE_STARTING;
	core_set_pending(c, TODO_PERSIST);
	core_set_pending(c, TODO_AGAIN);
	split_reset_state(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].lease_until = HA_TIME_ZERO;
	core_log(c, EVENT_AGENT_STARTED, c->self, local_hb(c)->incarnation);
}
