/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node's groups: compares what should be (rows, lease) with what is (rules G1, G2, G6, G12,
 * L3).
 *
 *   OFFLINE --may start--> STARTING --all resources online--> ONLINE
 *      ^                      |                                  |
 *      +------- STOPPING <----+------ must stop, or failed ------+
 *                   |
 *                   +--> STOP_FAILED (retried; blocks takeovers)
 */
#include "core/internal.h"

void group_init(struct core *c, const bool *leftovers)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		c->groups[g].state = GROUP_OFFLINE;
		c->groups[g].since = c->groups[g].goal_since = c->now;
		c->groups[g].last_owner = c->groups[g].may_run_on = NODE_NONE;
	}
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		struct group *g = &c->groups[c->cfg.resources[i].group];
		bool left = leftovers && leftovers[i];

		if (g->n++ == 0)
			g->first = i;
		c->resources[i].state = left ? RESOURCE_UNKNOWN : RESOURCE_OFFLINE;
		c->resources[i].deadline = HA_TIME_NEVER;
		if (left)
			g->state = GROUP_UNKNOWN;
	}
	team_find(c);
	todo(c, TODO_GROUPS);
}

/* The cause of the group's failure has gone (rule G24): it may start here again. */
static void forget_failure(struct core *c, uint16_t group)
{
	struct group *g = &c->groups[group];

	g->failed_attempt = 0;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->resources[i];

		if (r->state != RESOURCE_START_FAILED)
			continue;
		r->failures = 0;
		r->start_final = FINAL_OPEN;
	}
}

void group_obstacle(struct core *c, const struct core_event *event)
{
	uint16_t group = event->obstacle.group;
	uint8_t obstacle = event->obstacle.obstacle;
	bool clear = obstacle == OBSTACLE_NONE;
	uint64_t unreached_us = event->obstacle.unreached_us;

	if (group >= c->cfg.n_groups || obstacle >= OBSTACLE_COUNT_)
		return;
	uint8_t what = !clear ? obstacle : unreached_us ? OBSTACLE_LINK : c->groups[group].obstacle;
	core_say_text(group_say(c, clear ? EVENT_GROUP_CLEAR : EVENT_GROUP_OBSTACLE, group, c->self,
				what, unreached_us),
		      event->obstacle.text);
	if (clear && what == OBSTACLE_NONE)
		forget_failure(c, group);
	c->groups[group].obstacle = c->peers[c->self].groups[group].obstacle = obstacle;
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

/* A restart in place is over when the group is back, or has got as far as it can. */
static void end_restart(struct core *c, uint16_t group)
{
	struct group *g = &c->groups[group];

	if (!g->restarting || group_busy(c, group))
		return;
	g->restarting = false;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		c->resources[i].restart = false;
	todo(c, TODO_AGAIN);
}

static uint8_t group_state(const struct core *c, const struct group *g)
{
	bool unknown = false, stop_failed = false, offline = true, online = true;

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct resource *r = &c->resources[i];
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
	struct group *g = &c->groups[group];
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
		if (found != told->groups[i].found ||
		    found_in_use(c, i) != (told->groups[i].obstacle == OBSTACLE_IN_USE))
			todo(c, TODO_PLACE | TODO_AGAIN);
		told->groups[i] = (struct group_actual){
			.since = c->groups[i].since,
			.state = c->groups[i].state,
			.failed_attempt = c->groups[i].failed_attempt,
			.by_monitor = c->groups[i].failed_cause == CAUSE_MONITOR,
			.halted = c->groups[i].halted,
			.obstacle = found_in_use(c, i) ? (uint8_t)OBSTACLE_IN_USE
						       : c->groups[i].obstacle,
			.found = found,
		};
	}
	c->found = false;
	for (uint16_t i = 0; i < c->cfg.n_groups; i++)
		c->found |= told->groups[i].found == FOUND_RUNNING;
	c->groups_deadline = HA_TIME_NEVER;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		told->resources[i] = (struct resource_actual){
			.state = (uint8_t)core_resource_state(c, i, c->self),
			.failures = c->resources[i].failures,
		};
		c->groups_deadline = ha_time_min(c->groups_deadline, due(c, &c->resources[i]));
	}
	told->head.actual_digest = actual_digest(c, told);
}

void group_step(struct core *c)
{
	if (!todo_is(c, TODO_GROUPS) && !ha_time_reached(c->groups_deadline, c->now))
		return;
	todo_done(c, TODO_GROUPS);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		goal_update(c, g);
	c->stalled = false;
	drive_addresses(c);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		drive_astray(c, g);
		if (c->groups[g].run)
			drive_up(c, g);
		if (!c->groups[g].run)
			drive_down(c, g);
		update_state(c, g);
		end_restart(c, g);
	}
	publish(c);
}
