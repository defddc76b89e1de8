/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node's mode (rules S1, S3), and the power that follows when it was left for that (F1, O2).
 *
 *   STARTING --nothing left to clean--> ONLINE --told to leave--> STOPPING --all OFFLINE--> STOPPED
 *       ^                        ^------- mode_stay() ------'                                 |
 *       +------------------------ mode_restart(): a new incarnation --------------------------+
 */
#include "core/internal.h"

static bool stop_was_answered(const struct core *c)
{
	const struct node_intent *row = &c->desired.nodes[c->self];
	const struct request_id *id = &row->request;

	if (!row->version.epoch || row->incarnation != own(c)->incarnation || !id->number ||
	    id->node >= c->cfg.n_nodes)
		return true;
	if (is_self(c, id->node))
		return !c->requests.n_queued || !request_is(&c->requests.queue[0].request.id, id);
	return !c->peers[id->node].heard || !request_is(&c->peers[id->node].head.request.id, id);
}

static bool cleaning(const struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		if (c->groups.resources[i].state == RESOURCE_UNKNOWN ||
		    c->groups.resources[i].state == RESOURCE_STOPPING)
			return true;
	return false;
}

/* Everybody who hears us knows that we have stopped. */
static bool stop_is_known(const struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];
		const struct peer_entry *e = &p->head.peer[c->self];

		if (!is_self(c, n) && p->heard && !p->stalled &&
		    (e->incarnation != own(c)->incarnation || !alone_may_announce_stop(c) ||
		     !ha_time_before(c->node.stopped_at, e->stamp)))
			return false;
	}
	return true;
}

static void set_mode(struct core *c, enum node_mode mode)
{
	own(c)->mode = (uint8_t)mode;
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

static bool told_to_leave(const struct core *c)
{
	const struct node_intent *row = &c->desired.nodes[c->self];

	return c->node.leave_requested || c->node.stop_latched ||
	       (row->version.epoch && row->incarnation == own(c)->incarnation &&
		row->wanted == WANTED_OFFLINE);
}

/* Rule F1: what still runs is held up by a stop that failed, and nothing else is being stopped. */
static bool stop_has_failed(const struct core *c)
{
	if (mode_holds_nothing(c))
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

/* The end of a stop has been told; or those who did not say so have had their time. */
static bool stop_was_told(const struct core *c)
{
	return own(c)->mode == NODE_MODE_STOPPED &&
	       ((stop_is_known(c) && hold_is_given_back(c) && !alone_stop_mark_is_pending(c)) ||
		!c->node.incarnation_stored ||
		ha_time_since(c->now, c->node.stopped_at) >= 2 * c->cfg.timeout_us);
}

/* Rule O2: the row that told this node to leave tells what follows. */
static void take_power_row(struct core *c)
{
	const struct node_intent *row = &c->desired.nodes[c->self];

	if (c->node.power_action != FINAL_NONE || !row->version.epoch ||
	    row->incarnation != own(c)->incarnation || row->wanted != WANTED_OFFLINE ||
	    row->power == POWER_NONE)
		return;
	c->node.power_action = row->power == POWER_REBOOT ? FINAL_REBOOT : FINAL_SHUTDOWN;
	c->node.power_origin = (struct final_origin){UINT16_MAX, UINT16_MAX, UINT16_MAX};
}

static void power_step(struct core *c)
{
	take_power_row(c);
	if (c->node.power_action == FINAL_NONE || c->node.power_issued)
		return;
	if (!stop_was_told(c) && !(own(c)->mode == NODE_MODE_STOPPING && stop_has_failed(c)))
		return;
	c->node.power_issued = true;
	if (c->node.power_origin.group == UINT16_MAX && c->node.power_origin.monitor == UINT16_MAX)
		core_say(c, EVENT_NODE_POWER, c->self,
			 c->node.power_action == FINAL_REBOOT ? POWER_REBOOT : POWER_SHUTDOWN);
	final_give_power(c, c->node.power_action, &c->node.power_origin);
}

static void stopping(struct core *c)
{
	set_mode(c, NODE_MODE_STOPPING);
	c->node.stopping_since = c->now;
}

/* Who ordered this node to stop should hear "accepted" before the view that accepts it is gone. */
static ha_time answer_until(const struct core *c)
{
	return ha_time_add(c->node.stopping_since, c->cfg.request_timeout_us);
}

static bool has_groups(const struct core *c, unsigned int node)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint8_t state = c->peers[node].groups[g].state;

		if (state != GROUP_OFFLINE && state != GROUP_STOP_FAILED)
			return true;
	}
	return false;
}

/*
 * Rule O3: others that leave too have not yet stopped, and would lose their lease, and with it the
 * time to stop in good order, if all that are ready went first. Who was told at the same time may
 * not have said so yet.
 */
static bool is_needed(const struct core *c)
{
	bool may_follow = ha_time_since(c->now, c->node.stopping_since) < 2 * c->cfg.timeout_us;
	node_mask staying = 0, busy = 0;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self)) {
		bool leaves = place_leaves(c, n);

		staying |= leaves ? 0 : node_bit(n);
		if ((leaves || may_follow) && c->peers[n].heard && has_groups(c, n))
			busy |= node_bit(n);
	}
	return busy && !core_can_go_on(c, staying);
}

static bool is_answered(const struct core *c)
{
	return c->node.leave_requested || c->node.stop_latched || !own(c)->installed.epoch ||
	       stop_was_answered(c) || ha_time_reached(answer_until(c), c->now);
}

/* Rule A12: the lease of a peer without an arbiter ends if this node stops and cannot say so. */
static bool waits_for_stop_mark(const struct core *c)
{
	return c->cfg.arbiter && c->node.incarnation_stored && alone_receives_peer(c) &&
	       !alone_may_announce_stop(c) && !own(c)->store_failed &&
	       !ha_time_reached(answer_until(c), c->now);
}

static bool may_stop(const struct core *c)
{
	return is_answered(c) && !waits_for_stop_mark(c) && !(c->lease.valid && is_needed(c));
}

ha_time mode_deadline(const struct core *c)
{
	return own(c)->mode == NODE_MODE_STOPPING && !is_answered(c) ? answer_until(c)
								     : HA_TIME_NEVER;
}

void mode_step(struct core *c)
{
	if (own(c)->mode == NODE_MODE_STARTING && c->node.incarnation_stored && !cleaning(c))
		set_mode(c, NODE_MODE_ONLINE);
	if ((own(c)->mode == NODE_MODE_ONLINE || own(c)->mode == NODE_MODE_STARTING) &&
	    told_to_leave(c))
		stopping(c);
	if (own(c)->mode == NODE_MODE_STOPPING && mode_holds_nothing(c) && may_stop(c)) {
		set_mode(c, NODE_MODE_STOPPED);
		c->node.stopped_at = c->now;
		lease_end(c);
		core_say(c, EVENT_AGENT_STOPPED, c->self, own(c)->incarnation);
	}
	power_step(c);
	if (c->node.leave_requested && !c->node.left_reported && stop_was_told(c)) {
		c->node.left_reported = true;
		(void)core_act(c, CORE_ACTION_LEFT);
	}
}

/* This node stays after all: nobody counts on its leaving before it has said STOPPED. */
void mode_stay(struct core *c)
{
	if (own(c)->mode != NODE_MODE_STOPPING || c->node.leave_requested || c->node.power_issued)
		return;
	c->node.stop_latched = false;
	c->node.power_action = FINAL_NONE;
	set_mode(c, NODE_MODE_ONLINE);
	core_say(c, EVENT_NODE_STAYS, c->self);
}

/* A new incarnation without a new process: after a `server stop`, `server start`. */
void mode_restart(struct core *c)
{
	own(c)->incarnation++;
	view_heard(c, c->self, true);
	c->heartbeat.sequence = 0;
	c->node.incarnation_stored = false;
	c->node.stop_latched = c->node.power_issued = false;
	c->node.stopped_incarnation = 0;
	c->node.power_action = FINAL_NONE;
	own(c)->mode = NODE_MODE_STARTING;
	todo(c, TODO_PERSIST);
	todo(c, TODO_AGAIN);
	waive_forget(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].lease_until = HA_TIME_ZERO;
	core_say(c, EVENT_AGENT_STARTED, c->self, own(c)->incarnation);
}
