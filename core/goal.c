/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What of each group is to run on this node, by the rows, the lease and what has failed here
 * (rules G1, G2, G6, G12). drive.c starts and stops resources to get there.
 */
#include "core/internal.h"

#define HAND_OVER_US USEC_PER_SEC

/*
 * To start, it takes a row of the view that is installed here, no promise to another one, and the
 * lease: else somebody else may have been given the group since (G1).
 */
static bool may_start(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->intents[group];

	return own(c)->installed.epoch && own(c)->installed.epoch == own(c)->promised &&
	       core_settled(c, c->self) && row->version.epoch == own(c)->installed.epoch &&
	       row->owner == c->self && row->wanted == WANTED_ONLINE && c->lease_valid &&
	       own(c)->mode == NODE_MODE_ONLINE && c->cfg.nodes[c->self].hosts &&
	       c->groups[group].failed_attempt != row->attempt && ask_is_free(c, group) &&
	       site_may_start(c, group);
}

/*
 * Rule G2: what runs may go on. Unwanted with an owner: its stop waits for another (G13). Who
 * leaves while half of the votes is silent need not wait for a row that nobody may write (L9).
 */
static bool may_hold(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->intents[group];

	bool ours = c->cfg.arbiter ? alone_may_hold(c, group) : row->owner == c->self;

	return c->lease_valid && own(c)->installed.epoch && ours &&
	       !(c->by_half && own(c)->mode == NODE_MODE_STOPPING) && site_may_run(c, group) &&
	       c->groups[group].failed_attempt != row->attempt;
}

/* The right to run the group here has ended: others may start it soon. */
static bool is_over(const struct core *c, uint16_t group)
{
	return !c->lease_valid || !site_may_run(c, group);
}

/* The lease is over: what did not stop is tried again now. */
static void set_urgent(struct core *c, struct group *g)
{
	g->urgent = true;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->resources[i].state == RESOURCE_STOP_FAILED)
			c->resources[i].deadline = c->now;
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
	struct resource *r = &c->resources[i];

	if ((r->state != RESOURCE_STOPPING && r->state != RESOURCE_STOP_FAILED) || r->restart ||
	    row_stops(&c->intents[group], (unsigned int)i - c->groups[group].first))
		return;
	r->overruled = true;
}

/* Rule G29: who had its addresses until just now has watched that nobody else does. */
static bool is_handed_over(const struct core *c, const struct group *g)
{
	return g->let_go.us && ha_time_since(c->now, g->let_go) < HAND_OVER_US;
}

static void set_goal(struct core *c, uint16_t group, bool run)
{
	struct group *g = &c->groups[group];
	const struct group_intent *row = &c->intents[group];

	g->run = run;
	g->urgent = g->restarting = false;
	if (!run && is_over(c, group))
		set_urgent(c, g);
	g->proven = run && (row->cause == CAUSE_FAILOVER || row->cause == CAUSE_LEAVE ||
			    row->cause == CAUSE_LINK || is_handed_over(c, g));
	g->cause = row->cause;
	g->goal_since = c->now;
	if (run)
		g->order = row->request;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		c->resources[i].restart = c->resources[i].overruled = false;
		if (!run)
			continue;
		begin_anew(&c->resources[i]);
		overrule(c, group, i);
	}
	group_say(c, run ? EVENT_GROUP_STARTING : EVENT_GROUP_STOPPING, group, c->self, row->cause);
}

/*
 * A new attempt tries a failed stop at once, and if a command began it, a failed start too:
 * somebody may have repaired what was wrong.
 */
static void take_attempt(struct core *c, uint16_t group)
{
	struct group *g = &c->groups[group];
	const struct group_intent *row = &c->intents[group];
	bool ordered = !request_is(&g->order, &row->request);

	g->order = row->request;
	if (g->tried_attempt == row->attempt)
		return;
	g->tried_attempt = row->attempt;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->resources[i];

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
		c->resources[i].stop |= !needed[i];
	}
}

/* Rule G12: what is to be stopped though its group runs, and with it what depends on it. */
static void find_stops(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups[group];

	for (uint16_t k = 0; k < g->n; k++) {
		uint16_t i = (uint16_t)(g->first + k);
		const struct core_resource_config *cfg = &c->cfg.resources[i];
		struct resource *r = &c->resources[i];

		r->stop = r->halted || row_stops(&c->intents[group], k);
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			r->stop |= c->resources[cfg->deps[d]].stop;
		if (r->stop && r->state == RESOURCE_OFFLINE)
			r->failures = 0;
	}
	if (copies_away(c, group) || (copies_paired(c, group) && !site_lets_serve(c, group)))
		stop_all_but_volumes(c, g);
}

void goal_update(struct core *c, uint16_t group)
{
	struct group *g = &c->groups[group];

	take_attempt(c, group);
	if (c->intents[group].wanted != WANTED_ONLINE)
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

/* Gives up on this attempt: everything is stopped, the coordinator places it elsewhere (G6). */
static void mark(struct core *c, uint16_t group, enum intent_cause cause)
{
	struct group *g = &c->groups[group];

	g->failed_attempt = c->intents[group].attempt;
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
	mark(c, group, cause);
}

void group_halt(struct core *c, uint16_t group)
{
	mark(c, group, CAUSE_FAILURE);
	c->groups[group].halted = true;
}

void group_restart(struct core *c, uint16_t group, uint16_t resource)
{
	struct group *g = &c->groups[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];
		struct resource *r = &c->resources[i];

		r->restart = resource == UINT16_MAX || i == resource;
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			r->restart |= c->resources[cfg->deps[d]].restart;
		if (r->restart && !r->stop)
			begin_anew(r); /* it is the next start that counts */
	}
	g->restarting = true;
	g->goal_since = c->now;
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

bool group_busy(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->resources[i].operation)
			return true;
	return false;
}

void resource_halt(struct core *c, uint16_t index)
{
	c->resources[index].halted = true;
	todo(c, TODO_GROUPS | TODO_AGAIN);
}
