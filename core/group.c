/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node's groups: compares what should be (the rows, the lease) with what is, and starts and
 * stops resources until both agree. Which node a row names is decided by the coordinator (place.c).
 *
 *   OFFLINE --may start--> STARTING --all resources online--> ONLINE
 *      ^                      |                                  |
 *      +------- STOPPING <----+------ must stop, or failed ------+
 *                   |
 *                   +--> STOP_FAILED (retried; blocks takeovers)
 *
 * group_step(), at the end, does this for each group, and the sections have the same order:
 *  1. The goal: is the group to run here? goal_update()
 *  2. Operations: one start or stop of one resource is an action for its driver (resource/), whose
 *     answer comes back as an event. resource_start(), resource_stop(), resource_done()
 *  3. Their order within the group: drive_down(), drive_up()
 *  4. The state that follows, which heartbeats tell the other nodes: publish()
 */
#include "core/internal.h"

#define HAND_OVER_US USEC_PER_SEC

void group_init(struct core *c, const bool *leftovers)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		c->groups.entries[g].state = GROUP_OFFLINE;
		c->groups.entries[g].since = c->groups.entries[g].goal_since = c->now;
		c->groups.entries[g].last_owner = c->groups.entries[g].may_run_on = NODE_NONE;
	}
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		struct group *g = &c->groups.entries[c->cfg.resources[i].group];
		bool left = leftovers && leftovers[i];

		if (g->n++ == 0)
			g->first = i;
		c->groups.resources[i].state = left ? RESOURCE_UNKNOWN : RESOURCE_OFFLINE;
		c->groups.resources[i].deadline = HA_TIME_NEVER;
		if (left)
			g->state = GROUP_UNKNOWN;
	}
	team_find(c);
	todo(c, TODO_GROUPS);
}

/* ---- 1. the goal: what is to run here (rules G1, G2, G12) ---- */

/*
 * To start, it takes a row of the view that is installed here, no promise to another one, and the
 * lease: else somebody else may have been given the group since (G1).
 */
static bool may_start(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	return own(c)->installed.epoch && own(c)->installed.epoch == own(c)->promised &&
	       core_settled(c, c->self) && row->version.epoch == own(c)->installed.epoch &&
	       row->owner == c->self && row->wanted == WANTED_ONLINE && c->lease.valid &&
	       own(c)->mode == NODE_MODE_ONLINE && c->cfg.nodes[c->self].hosts &&
	       c->groups.entries[group].failed_attempt != row->attempt && ask_is_free(c, group) &&
	       site_may_start(c, group);
}

/*
 * Rule G2: what runs may go on. Unwanted with an owner: its stop waits for another (G13). Who
 * leaves while half of the votes is silent need not wait for a row that nobody may write (L9).
 */
static bool may_hold(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	bool ours = c->cfg.arbiter ? alone_may_hold(c, group) : row->owner == c->self;

	return c->lease.valid && own(c)->installed.epoch && ours &&
	       !(c->lease.by_even_split && own(c)->mode == NODE_MODE_STOPPING) &&
	       site_may_run(c, group) && c->groups.entries[group].failed_attempt != row->attempt;
}

/* The right to run the group here has ended: others may start it soon. */
static bool is_over(const struct core *c, uint16_t group)
{
	return !c->lease.valid || !site_may_run(c, group);
}

/* The lease is over: what did not stop is tried again now. */
static void set_urgent(struct core *c, struct group *g)
{
	g->urgent = true;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].state == RESOURCE_STOP_FAILED)
			c->groups.resources[i].deadline = c->now;
}

/* Nothing that went wrong before counts. */
static void begin_anew(struct resource *r)
{
	r->failures = r->losses = 0;
	r->stop_tries = 0;
	r->passed = r->halted = false;
	r->start_final = FINAL_OPEN;
}

/* Rule G17: a later order wants the resource to run, whatever becomes of its stop. The stop has its
 * full time: a database that writes for minutes is not to be killed for it. */
static void overrule(struct core *c, uint16_t group, uint16_t i)
{
	struct resource *r = &c->groups.resources[i];

	if ((r->state != RESOURCE_STOPPING && r->state != RESOURCE_STOP_FAILED) || r->restart ||
	    row_stops(&c->desired.groups[group], (unsigned int)i - c->groups.entries[group].first))
		return;
	r->overruled = true;
}

/* Rule G29: who had its addresses until just now has watched that nobody else does. */
static bool is_handed_over(const struct core *c, const struct group *g)
{
	return g->let_go.us && ha_time_since(c->now, g->let_go) < HAND_OVER_US;
}

/* After a failure the row still has the cause that brought the group here. */
static uint8_t stop_cause(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	const struct group_intent *row = &c->desired.groups[group];

	if (row->owner != c->self || g->failed_attempt != row->attempt)
		return row->cause;
	return g->storage.gave_up ? (uint8_t)CAUSE_LINK : g->failed_cause;
}

static void set_goal(struct core *c, uint16_t group, bool run)
{
	struct group *g = &c->groups.entries[group];
	const struct group_intent *row = &c->desired.groups[group];

	g->run = run;
	g->urgent = g->restarting = false;
	if (!run && is_over(c, group))
		set_urgent(c, g);
	g->proven = run &&
		    (row->cause == CAUSE_FAILOVER || row->cause == CAUSE_LEAVE ||
		     row->cause == CAUSE_LINK || is_handed_over(c, g) || alone_ignores_replies(c));
	g->cause = run ? row->cause : stop_cause(c, group);
	g->goal_since = c->now;
	if (run)
		g->order = row->request;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		c->groups.resources[i].restart = c->groups.resources[i].overruled = false;
		if (!run)
			continue;
		begin_anew(&c->groups.resources[i]);
		overrule(c, group, i);
	}
	group_say(c, run ? EVENT_GROUP_STARTING : EVENT_GROUP_STOPPING, group, c->self, g->cause);
}

/*
 * A new attempt tries a failed stop at once, and if a command began it, a failed start too:
 * somebody may have repaired what was wrong.
 */
static void take_attempt(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	const struct group_intent *row = &c->desired.groups[group];
	bool ordered = !request_is(&g->order, &row->request);

	g->order = row->request;
	if (g->tried_attempt == row->attempt)
		return;
	g->tried_attempt = row->attempt;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->groups.resources[i];

		if (r->state == RESOURCE_STOP_FAILED) {
			r->stop_tries = 0;
			r->deadline = c->now;
		}
		if (!ordered && r->state == RESOURCE_START_FAILED && !r->passed)
			r->failures = r->losses = 0; /* time may have helped (rule G20) */
		if (!ordered || !g->run)
			continue;
		if (r->state == RESOURCE_START_FAILED || r->halted)
			begin_anew(r);
		overrule(c, group, i);
	}
}

/* Rule Y5: of a group whose volume is in use at another site nothing runs but volumes, and what
 * they need. */
static void stop_all_but_volumes(struct core *c, const struct group *g)
{
	bool needed[RESOURCES_MAX] = {false};

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];

		needed[i] |= copies_is_volume(c, i);
		for (uint8_t d = 0; needed[i] && d < cfg->n_deps; d++)
			needed[cfg->deps[d]] = true;
		c->groups.resources[i].stop |= !needed[i];
	}
}

/* Rule G12: what is to be stopped though its group runs, and with it what depends on it. */
static void find_stops(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t k = 0; k < g->n; k++) {
		uint16_t i = (uint16_t)(g->first + k);
		const struct core_resource_config *cfg = &c->cfg.resources[i];
		struct resource *r = &c->groups.resources[i];

		r->stop = r->halted || row_stops(&c->desired.groups[group], k);
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			r->stop |= c->groups.resources[cfg->deps[d]].stop;
		if (r->stop && r->state == RESOURCE_OFFLINE)
			r->failures = 0;
	}
	if (copies_away(c, group) || (copies_paired(c, group) && !site_lets_serve(c, group)))
		stop_all_but_volumes(c, g);
}

static void goal_update(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	take_attempt(c, group);
	if (c->desired.groups[group].wanted != WANTED_ONLINE)
		g->let_go = HA_TIME_ZERO; /* anybody may take what nobody is to have */
	find_stops(c, group);
	if (g->run && !may_hold(c, group)) {
		set_goal(c, group, false);
	} else if (!g->run && !g->urgent && is_over(c, group)) {
		set_urgent(c, g); /* an orderly stop that the end of the lease overtakes */
	} else if (!g->run && g->state != GROUP_UNKNOWN && may_start(c, group) &&
		   !found_in_the_way(c, group)) {
		set_goal(c, group, true);
	}
}

/* ---- 1a. failures and obstacles, which change the goal (rules G6, G14, G16, M2) ---- */

/* Gives up on this attempt: everything is stopped, the coordinator places it elsewhere (G6). */
static void mark_failed(struct core *c, uint16_t group, enum intent_cause cause)
{
	struct group *g = &c->groups.entries[group];

	g->failed_attempt = c->desired.groups[group].attempt;
	g->failed_cause = (uint8_t)cause;
	g->failed_by = 0;
	g->halted = false;
	if (g->run)
		set_goal(c, group, false);
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

void group_fail(struct core *c, uint16_t group, uint16_t resource, enum intent_cause cause)
{
	struct event *e = group_say(c, EVENT_GROUP_FAILED, group, c->self, resource);
	e->resource = resource;
	mark_failed(c, group, cause);
}

/*
 * Takes a final action (final.c), which may be about this group. Then all of the group is stopped
 * here and no other node is given it (G14); or one resource and its dependents stay stopped until
 * the next order.
 */
bool group_final(struct core *c, enum final_action action, bool alone,
		 const struct final_origin *origin)
{
	if (!final_take(c, action, alone, origin))
		return false;
	if (action == FINAL_STOP_GROUP && origin->group < c->cfg.n_groups) {
		mark_failed(c, origin->group, CAUSE_FAILURE);
		c->groups.entries[origin->group].halted = true;
	} else if (action == FINAL_STOP_RESOURCE && origin->resource < c->cfg.n_resources) {
		c->groups.resources[origin->resource].halted = true;
		todo(c, TODO_GROUPS | TODO_AGAIN);
	}
	return true;
}

void group_restart(struct core *c, uint16_t group, uint16_t resource)
{
	struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];
		struct resource *r = &c->groups.resources[i];

		r->restart = resource == UINT16_MAX || i == resource;
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			r->restart |= c->groups.resources[cfg->deps[d]].restart;
		if (r->restart && !r->stop)
			begin_anew(r); /* it is the next start that counts */
	}
	g->restarting = true;
	g->goal_since = c->now;
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

bool group_busy(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].operation)
			return true;
	return false;
}

/* The cause of the group's failure has gone (rule G24): it may start here again. */
static void forget_failure(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	g->failed_attempt = 0;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->groups.resources[i];

		if (r->state != RESOURCE_START_FAILED)
			continue;
		r->failures = 0;
		r->start_final = FINAL_OPEN;
	}
}

/* The worst of what the daemon has found and of what the core knows itself (G30, E21, A24). */
static uint8_t obstacle_of(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	if (found_in_use(c, group))
		return OBSTACLE_IN_USE;
	if (g->storage.access)
		return OBSTACLE_MISSING;
	return g->cut_off && g->obstacle < OBSTACLE_LINK ? (uint8_t)OBSTACLE_LINK : g->obstacle;
}

void group_obstacle(struct core *c, const struct core_event *event)
{
	uint16_t group = event->obstacle.group;
	uint8_t obstacle = event->obstacle.obstacle;
	bool clear = obstacle == OBSTACLE_NONE;
	uint64_t unreached_us = event->obstacle.unreached_us;

	if (group >= c->cfg.n_groups || obstacle >= OBSTACLE_COUNT_)
		return;
	uint8_t what = !clear	      ? obstacle
		       : unreached_us ? OBSTACLE_LINK
				      : c->groups.entries[group].obstacle;
	core_say_text(group_say(c, clear ? EVENT_GROUP_CLEAR : EVENT_GROUP_OBSTACLE, group, c->self,
				what, unreached_us),
		      event->obstacle.text);
	if (clear && what == OBSTACLE_NONE)
		forget_failure(c, group);
	c->groups.entries[group].obstacle = obstacle;
	c->peers[c->self].groups[group].obstacle = obstacle_of(c, group);
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

/* ---- 2. operations: one at a time for each resource, with a deadline (rules G6, G7) ---- */

static void begin_operation(struct core *c, uint16_t index, uint8_t state, uint64_t limit_us)
{
	struct resource *r = &c->groups.resources[index];

	r->goes_on = state == RESOURCE_STARTING && r->found == FOUND_RUNNING;
	r->state = state;
	r->found = FOUND_NOTHING;
	r->operation = operation_next(c);
	r->killed = false;
	r->started = c->now;
	r->deadline = ha_time_add(c->now, limit_us);
	todo(c, TODO_GROUPS);
}

static void order_driver(struct core *c, enum core_action_type type, uint16_t index)
{
	const struct group *g = &c->groups.entries[c->cfg.resources[index].group];
	struct core_action *a = core_act(c, type);

	a->resource.operation = c->groups.resources[index].operation;
	a->resource.resource = index;
	a->resource.cause = g->restarting ? (uint8_t)CAUSE_RESTART : g->cause;
	/* of what was stopped alone, nobody knows who has it now */
	a->resource.proven = g->proven && g->state != GROUP_ONLINE;
	a->resource.urgent = g->urgent;
	if (type == CORE_ACTION_RESOURCE_START)
		volume_order(c, index, a);
}

static void resource_start(struct core *c, uint16_t index)
{
	c->groups.resources[index].passed = c->groups.resources[index].overruled = false;
	begin_operation(c, index, RESOURCE_STARTING, c->cfg.resources[index].start_timeout_us);
	order_driver(c, CORE_ACTION_RESOURCE_START, index);
	resource_say(c, EVENT_RESOURCE_STARTING, index);
}

static void resource_stop(struct core *c, uint16_t index)
{
	c->groups.resources[index].passed = false;
	begin_operation(c, index, RESOURCE_STOPPING, c->cfg.resources[index].stop_timeout_us);
	order_driver(c, CORE_ACTION_RESOURCE_STOP, index);
	resource_say(c, EVENT_RESOURCE_STOPPING, index);
}

/* Ends the operation in progress; its answer, or the grace period, goes on from there. */
static void resource_kill(struct core *c, uint16_t index)
{
	struct resource *r = &c->groups.resources[index];

	if (r->killed)
		return;
	r->killed = true;
	r->deadline = ha_time_add(c->now, KILL_GRACE_US);
	order_driver(c, CORE_ACTION_RESOURCE_KILL, index);
	todo(c, TODO_GROUPS);
}

static void say_retry(struct core *c, uint16_t index, uint8_t try, uint8_t retries, bool stop)
{
	struct event *e = resource_say(c, EVENT_RESOURCE_RETRY, index);

	e->arg[0] = try;
	e->arg[1] = retries;
	e->arg[2] = stop;
}

static void start_ended(struct core *c, uint16_t index, bool ok, const char *text)
{
	struct resource *r = &c->groups.resources[index];
	const struct core_resource_config *cfg = &c->cfg.resources[index];

	core_say_text(
		resource_say(c, ok ? EVENT_RESOURCE_ONLINE : EVENT_RESOURCE_START_FAILED, index),
		text);
	r->state = ok ? RESOURCE_ONLINE : RESOURCE_START_FAILED;
	if (ok)
		return;
	if (r->failures < UINT8_MAX)
		r->failures++;
	if (c->groups.entries[cfg->group].run && !r->stop && r->failures <= cfg->start_retries)
		say_retry(c, index, r->failures, cfg->start_retries, false);
}

/* Nothing but this node's failed stop keeps the group from starting on another node. */
static bool blocks_takeover(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	uint16_t other;

	return row->wanted == WANTED_ONLINE && row->owner == NODE_NONE &&
	       place_block(c, group, &other) == GROUP_BLOCK_NONE &&
	       place_other(c, group, ~node_bit(c->self)) != NODE_NONE;
}

/*
 * Rule E13. The blocked group already protects the data, and a reset ends every group of this node.
 * So the reset waits until the stop has had STOP_RETRY_US, and until a takeover depends on it.
 */
static void reset_if_blocking(struct core *c, const struct final_origin *origin)
{
	struct resource *r = &c->groups.resources[origin->resource];
	uint8_t retries = c->cfg.resources[origin->resource].stop_retries;
	uint8_t attempt = c->desired.groups[origin->group].attempt;
	bool had_time =
		r->stop_tries > retries || ha_time_since(c->now, r->started) >= STOP_RETRY_US;

	r->stop_tries = (uint8_t)(retries + 1);
	if (had_time && r->stop_final_attempt != attempt && !core_suspended(c) &&
	    blocks_takeover(c, origin->group) &&
	    group_final(c, FINAL_WATCHDOG_RESET, false, origin))
		r->stop_final_attempt = attempt;
}

/* Rule G15: again at once, then the final action, then from time to time. */
static void stop_failed(struct core *c, uint16_t index)
{
	struct resource *r = &c->groups.resources[index];
	const struct core_resource_config *cfg = &c->cfg.resources[index];
	const struct final_origin origin = {cfg->group, index, UINT16_MAX};
	uint8_t attempt = c->desired.groups[cfg->group].attempt;

	if (r->overruled) { /* it is started now, or else stopped again by drive_up() */
		r->deadline = ha_time_add(c->now, STOP_RETRY_US);
		return;
	}
	if (r->stop_tries < cfg->stop_retries) {
		r->stop_tries++;
		say_retry(c, index, r->stop_tries, cfg->stop_retries, true);
		resource_stop(c, index);
		return;
	}
	r->deadline = ha_time_add(c->now, STOP_RETRY_US);
	r->passed = cfg->stop_final == FINAL_CONTINUE;
	if (cfg->reset_if_blocking)
		reset_if_blocking(c, &origin);
	if (r->stop_final_attempt == attempt || cfg->stop_final == FINAL_NONE ||
	    core_suspended(c)) /* rule O1: the final action waits for a later try */
		return;
	r->stop_final_attempt = attempt;
	(void)group_final(c, cfg->stop_final, cfg->final_alone, &origin);
}

static void stop_ended(struct core *c, uint16_t index, bool ok, const char *text)
{
	struct resource *r = &c->groups.resources[index];

	core_say_text(
		resource_say(c, ok ? EVENT_RESOURCE_OFFLINE : EVENT_RESOURCE_STOP_FAILED, index),
		text);
	r->state = ok ? RESOURCE_OFFLINE : RESOURCE_STOP_FAILED;
	r->operation = 0;
	if (!ok) {
		stop_failed(c, index);
		return;
	}
	r->stop_tries = 0;
	r->passed = r->overruled = r->astray = false;
}

static void operation_ended(struct core *c, uint16_t index, enum resource_result result,
			    const char *text)
{
	struct resource *r = &c->groups.resources[index];
	bool ok = result == RESOURCE_RESULT_OK;

	r->deadline = HA_TIME_NEVER;
	if (r->state == RESOURCE_STARTING) {
		start_ended(c, index, ok && !r->killed, text);
		r->operation = 0;
	} else {
		stop_ended(c, index, ok, text);
	}
	todo(c, TODO_PLACE | TODO_GROUPS);
}

void resource_done(struct core *c, const struct core_event *event)
{
	if (!event->resource_done.operation)
		return;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		if (c->groups.resources[i].operation == event->resource_done.operation) {
			operation_ended(c, i, event->resource_done.result,
					event->resource_done.text);
			return;
		}
	/* an answer to an operation that was given up: its resource has been told to stop since */
}

/*
 * Rule G18: what ended by itself is first started again in place, as often as a start is tried
 * again, and once at least. An address was put back already, as far as that can help.
 */
static bool may_restart(struct core *c, uint16_t index)
{
	const struct core_resource_config *cfg = &c->cfg.resources[index];
	struct resource *r = &c->groups.resources[index];

	if (c->cfg.failure_expiry_us &&
	    ha_time_since(c->now, r->started) >= c->cfg.failure_expiry_us)
		r->losses = 0;
	return !cfg->address && r->losses < (cfg->start_retries ? cfg->start_retries : 1);
}

void resource_lost(struct core *c, const struct core_event *event)
{
	uint16_t i = event->resource_lost.resource;
	struct resource *r;

	if (i >= c->cfg.n_resources || c->groups.resources[i].state != RESOURCE_ONLINE)
		return;
	r = &c->groups.resources[i];
	core_say_text(resource_say(c, EVENT_RESOURCE_LOST, i), event->resource_lost.text);
	r->state = RESOURCE_START_FAILED;
	if (may_restart(c, i))
		r->losses++;
	else if (c->cfg.resources[i].address && r->failures < UINT8_MAX)
		r->failures++;
	else /* no more here */
		r->failures = UINT8_MAX;
	todo(c, TODO_PLACE | TODO_GROUPS);
}

void resource_expire(struct core *c)
{
	if (!ha_time_reached(c->groups.deadline, c->now))
		return;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		struct resource *r = &c->groups.resources[i];

		if (!r->operation || !ha_time_reached(r->deadline, c->now))
			continue;
		if (r->killed) {
			operation_ended(c, i, RESOURCE_RESULT_TIMEOUT, "did not end when killed");
			continue;
		}
		resource_say(c, EVENT_RESOURCE_TIMEOUT, i);
		resource_kill(c, i);
	}
}

/* ---- 3. their order: down, dependents first (rules G7, L3) ---- */

/*
 * What could not be stopped is no reason to keep what it depends on without a lease, or if its
 * final action is to continue (G15).
 */
static bool out_of_the_way(const struct group *g, const struct resource *r)
{
	return r->state == RESOURCE_OFFLINE ||
	       (r->state == RESOURCE_STOP_FAILED && (g->urgent || r->passed));
}

static bool dependents_offline(const struct core *c, const struct group *g, uint16_t index)
{
	for (uint16_t i = (uint16_t)(index + 1); i < g->first + g->n; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];

		for (uint8_t d = 0; d < cfg->n_deps; d++)
			if (cfg->deps[d] == index && !out_of_the_way(g, &c->groups.resources[i]))
				return false;
	}
	return true;
}

static bool needs_stop(const struct resource *r)
{
	return r->state == RESOURCE_UNKNOWN || r->state == RESOURCE_ONLINE ||
	       r->state == RESOURCE_START_FAILED;
}

static void drive_down_one(struct core *c, const struct group *g, uint16_t i)
{
	struct resource *r = &c->groups.resources[i];
	bool address = c->cfg.resources[i].address;

	if (r->state == RESOURCE_STARTING && !address) {
		resource_kill(c, i);
	} else if (r->state == RESOURCE_STARTING) {
		resource_stop(c, i); /* an address start has no life of its own */
	} else if (r->state == RESOURCE_STOP_FAILED) {
		if (ha_time_reached(r->deadline, c->now))
			resource_stop(c, i);
	} else if (needs_stop(r) && ((g->urgent && address) || dependents_offline(c, g, i))) {
		resource_stop(c, i);
	}
}

/* What depends on others stops before them (G7). */
static void drive_down(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;)
		drive_down_one(c, g, i);
}

/* Rule L3: when the lease is lost, the addresses of all groups go before the first program,
 * for to start the stops of many programs takes long. */
static void drive_addresses(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		const struct group *g = &c->groups.entries[c->cfg.resources[i].group];

		if (c->cfg.resources[i].address && !g->run && g->urgent)
			drive_down_one(c, g, i);
	}
}

/* Stops what was found running and must not (G22), dependents first. It is no urgent stop. */
static void drive_astray(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;) {
		if (!found_astray(c, i) || !dependents_offline(c, g, i))
			continue;
		g->urgent = false;
		g->astray |= g->state == GROUP_OFFLINE;
		c->groups.resources[i].astray = true;
		resource_stop(c, i);
	}
}

/* ---- 3a. a start that failed for good (rule G14) ---- */

static bool out_of_retries(const struct core *c, uint16_t i)
{
	const struct resource *r = &c->groups.resources[i];

	return r->state == RESOURCE_START_FAILED && !r->stop && !r->passed &&
	       r->failures > c->cfg.resources[i].start_retries;
}

/* Failovers that this resource has caused in this attempt: by the marks of the members. */
static unsigned int failovers_of(const struct core *c, uint16_t group, uint16_t i)
{
	unsigned int n, count = 0;

	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self)) {
		if (place_failed(c, group, n) &&
		    c->peers[n].resources[i].failures > c->cfg.resources[i].start_retries)
			count++;
	}
	return count;
}

static bool may_fail_over(const struct core *c, uint16_t group, uint16_t i)
{
	unsigned int limit = c->cfg.resources[i].failovers;

	if (limit == FAILOVERS_NODES)
		limit = c->cfg.groups[group].n_nodes;
	return failovers_of(c, group, i) < limit &&
	       place_other(c, group, ~node_bit(c->self)) != NODE_NONE;
}

/*
 * A start has failed for good: a failover, or else the final action, once. Where that action did
 * nothing, the group still fails over when another node turns up.
 */
static void give_up(struct core *c, uint16_t group, uint16_t i)
{
	const struct core_resource_config *cfg = &c->cfg.resources[i];
	const struct final_origin origin = {group, i, UINT16_MAX};
	struct resource *r = &c->groups.resources[i];

	if (r->start_final != FINAL_TAKEN && may_fail_over(c, group, i)) {
		group_fail(c, group, i, CAUSE_FAILURE);
		return;
	}
	c->groups.start_failed = true;
	if (r->start_final != FINAL_OPEN)
		return;
	bool taken = group_final(c, cfg->start_final, cfg->final_alone, &origin);
	r->start_final = taken && cfg->start_final != FINAL_NONE ? FINAL_TAKEN : FINAL_NOT_TAKEN;
	r->passed = cfg->start_final == FINAL_CONTINUE;
}

static bool has_failed(const struct resource *r)
{
	return !r->stop && (r->state == RESOURCE_STOP_FAILED ||
			    (r->state == RESOURCE_START_FAILED && !r->passed));
}

/* Rule O1: what has failed stays as it is, and nothing is built upon it. */
static bool any_failed(const struct core *c, const struct group *g)
{
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (has_failed(&c->groups.resources[i]))
			return true;
	return false;
}

/* False: the group does not go on, or is not to run here any more. */
static bool survive_failures(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool going_on = true;

	if (core_suspended(c))
		return !any_failed(c, g);
	for (uint16_t i = g->first; g->run && i < g->first + g->n; i++) {
		const struct resource *r = &c->groups.resources[i];

		if (r->state == RESOURCE_STOP_FAILED && !r->stop && !r->overruled) {
			group_fail(c, group, i, CAUSE_FAILURE);
		} else if (out_of_retries(c, i)) {
			give_up(c, group, i);
			going_on &= r->passed;
		}
	}
	return g->run && going_on;
}

/* ---- 3b. up, dependencies first (rules G7, G12, M2) ---- */

/* The resource runs, or counts as if it did: what depends on it may run. */
static bool resource_serves(const struct core *c, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];

	return r->state == RESOURCE_ONLINE || (r->state == RESOURCE_START_FAILED && r->passed);
}

static bool deps_serve(const struct core *c, uint16_t index)
{
	const struct core_resource_config *cfg = &c->cfg.resources[index];

	for (uint8_t d = 0; d < cfg->n_deps; d++)
		if (!resource_serves(c, cfg->deps[d]))
			return false;
	return true;
}

/* Stops what depends on `index`, directly or not, last first, and then itself. */
static void restart_in_place(struct core *c, const struct group *g, uint16_t index)
{
	bool concerned[RESOURCES_MAX] = {false};

	concerned[index] = true;
	for (uint16_t i = (uint16_t)(index + 1); i < g->first + g->n; i++)
		for (uint8_t d = 0; d < c->cfg.resources[i].n_deps; d++)
			concerned[i] |= concerned[c->cfg.resources[i].deps[d]];
	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > index;)
		if (concerned[i] && needs_stop(&c->groups.resources[i]) &&
		    dependents_offline(c, g, i))
			resource_stop(c, i);
}

/*
 * Rule M2: of what is restarted in place everything is stopped, dependents first, before anything
 * of it is started.
 */
static void stop_for_restart(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool stopped = true;

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;) {
		const struct resource *r = &c->groups.resources[i];

		if (!r->restart)
			continue;
		if (needs_stop(r) && dependents_offline(c, g, i))
			resource_stop(c, i);
		stopped &= r->state == RESOURCE_OFFLINE;
	}
	for (uint16_t i = g->first; stopped && i < g->first + g->n; i++)
		c->groups.resources[i].restart = false;
}

/* The group is to run: starts each resource whose dependencies serve (G7). */
static void drive_up(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;)
		if (c->groups.resources[i].stop)
			drive_down_one(c, g, i);
	if (g->storage.access) /* a restart would fail the I/O that waits for a path (rule E21) */
		return;
	if (!survive_failures(c, group))
		return;
	if (g->restarting)
		stop_for_restart(c, group);
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->groups.resources[i];

		if (r->stop)
			continue;
		/* Rule G15: a dependency may be unable to restart until this stop succeeds. */
		if (r->state == RESOURCE_STOP_FAILED && (r->restart || !deps_serve(c, i)))
			drive_down_one(c, g, i);
		if (r->restart)
			continue;
		if (r->state == RESOURCE_START_FAILED && !r->passed)
			restart_in_place(c, g, i);
		else if ((r->state == RESOURCE_OFFLINE || r->state == RESOURCE_STOP_FAILED) &&
			 deps_serve(c, i) && volume_may_start(c, i))
			resource_start(c, i);
	}
}

/* ---- 4. the state of the group, and what other nodes are told ---- */

/* A restart in place is over when the group is back, or has got as far as it can. */
static void end_restart(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	if (!g->restarting || group_busy(c, group) || g->storage.access)
		return;
	g->restarting = false;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		c->groups.resources[i].restart = false;
	todo(c, TODO_AGAIN);
}

static uint8_t group_state(const struct core *c, const struct group *g)
{
	bool unknown = false, stop_failed = false, offline = true, online = true;

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct resource *r = &c->groups.resources[i];
		uint8_t s = r->state;

		unknown |= s == RESOURCE_UNKNOWN;
		stop_failed |= s == RESOURCE_STOP_FAILED && !(g->run && r->stop);
		offline &= s == RESOURCE_OFFLINE;
		online &= r->stop || resource_serves(c, i);
	}
	if (stop_failed)
		return GROUP_STOP_FAILED;
	if (unknown)
		return GROUP_UNKNOWN;
	if (g->run)
		return online ? GROUP_ONLINE : GROUP_STARTING;
	return offline ? GROUP_OFFLINE : GROUP_STOPPING;
}

static void update_state(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	uint8_t state = group_state(c, g);
	/* a resource that was lost starts again without a new goal */
	ha_time began =
		state == GROUP_ONLINE ? ha_time_max(g->goal_since, g->since) : g->goal_since;
	bool astray;

	if (state == g->state)
		return;
	g->state = state;
	g->since = c->now;
	todo(c, TODO_PLACE | TODO_AGAIN);
	if (state != GROUP_ONLINE && state != GROUP_OFFLINE)
		return;
	astray = g->astray;
	g->astray = false;
	if (astray && state == GROUP_OFFLINE)
		return; /* no event of a stop: there was none of a start */
	group_say(c, state == GROUP_ONLINE ? EVENT_GROUP_ONLINE : EVENT_GROUP_OFFLINE, group,
		  c->self, g->restarting ? (uint8_t)CAUSE_RESTART : g->cause,
		  ha_time_since(c->now, began));
}

/*
 * The resource's next deadline. A failed stop whose retry is overdue has none: its group is to run,
 * and waits for something else, such as the end of maintenance mode.
 */
static ha_time due(const struct core *c, const struct resource *r)
{
	return r->state == RESOURCE_STOP_FAILED && ha_time_reached(r->deadline, c->now)
		       ? HA_TIME_NEVER
		       : r->deadline;
}

static void publish(struct core *c)
{
	struct peer *told = &c->peers[c->self];

	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		uint8_t found = found_of(c, i);

		/* the coordinator may wait for it */
		if (found != told->groups[i].found || obstacle_of(c, i) != told->groups[i].obstacle)
			todo(c, TODO_PLACE | TODO_AGAIN);
		told->groups[i] = (struct group_actual){
			.since = c->groups.entries[i].since,
			.state = c->groups.entries[i].state,
			.failed_attempt = c->groups.entries[i].failed_attempt,
			.by_monitor = c->groups.entries[i].failed_cause == CAUSE_MONITOR,
			.halted = c->groups.entries[i].halted,
			.obstacle = obstacle_of(c, i),
			.found = found,
		};
	}
	c->groups.has_unmanaged = false;
	for (uint16_t i = 0; i < c->cfg.n_groups; i++)
		c->groups.has_unmanaged |= told->groups[i].found == FOUND_RUNNING;
	c->groups.deadline = HA_TIME_NEVER;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		told->resources[i] = (struct resource_actual){
			.state = (uint8_t)core_resource_state(c, i, c->self),
			.failures = c->groups.resources[i].failures,
		};
		c->groups.deadline =
			ha_time_min(c->groups.deadline, due(c, &c->groups.resources[i]));
	}
	told->head.actual_digest = actual_digest(c, told);
}

void group_step(struct core *c)
{
	if (!todo_is(c, TODO_GROUPS) && !ha_time_reached(c->groups.deadline, c->now))
		return;
	todo_done(c, TODO_GROUPS);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		goal_update(c, g);
	c->groups.start_failed = false;
	drive_addresses(c);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		drive_astray(c, g);
		if (c->groups.entries[g].run)
			drive_up(c, g);
		if (!c->groups.entries[g].run)
			drive_down(c, g);
		update_state(c, g);
		end_restart(c, g);
	}
	publish(c);
}
