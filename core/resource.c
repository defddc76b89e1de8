/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Operations on single resources: one at a time each, with a deadline (rules G6, G7). */
#include "core/internal.h"

static void begin(struct core *c, uint16_t index, uint8_t state, uint64_t limit_us)
{
	struct resource *r = &c->resources[index];

	r->goes_on = state == RESOURCE_STARTING && r->found == FOUND_RUNNING;
	r->state = state;
	r->found = FOUND_NOTHING;
	r->operation = operation_next(c);
	r->killed = false;
	r->started = c->now;
	r->deadline = ha_time_add(c->now, limit_us);
	todo(c, TODO_GROUPS);
}

static void order(struct core *c, enum core_action_type type, uint16_t index)
{
	const struct group *g = &c->groups[c->cfg.resources[index].group];
	struct core_action *a = core_act(c, type);

	a->resource.operation = c->resources[index].operation;
	a->resource.resource = index;
	a->resource.cause = g->restarting ? (uint8_t)CAUSE_RESTART : g->cause;
	/* of what was stopped alone, nobody knows who has it now */
	a->resource.proven = g->proven && g->state != GROUP_ONLINE;
	a->resource.urgent = g->urgent;
	if (type == CORE_ACTION_RESOURCE_START)
		volume_order(c, index, a);
}

void resource_start(struct core *c, uint16_t index)
{
	c->resources[index].passed = c->resources[index].overruled = false;
	begin(c, index, RESOURCE_STARTING, c->cfg.resources[index].start_timeout_us);
	order(c, CORE_ACTION_RESOURCE_START, index);
	resource_say(c, EVENT_RESOURCE_STARTING, index);
}

void resource_stop(struct core *c, uint16_t index)
{
	c->resources[index].passed = false;
	begin(c, index, RESOURCE_STOPPING, c->cfg.resources[index].stop_timeout_us);
	order(c, CORE_ACTION_RESOURCE_STOP, index);
	resource_say(c, EVENT_RESOURCE_STOPPING, index);
}

/* Ends the operation in progress; its answer, or the grace period, goes on from there. */
void resource_kill(struct core *c, uint16_t index)
{
	struct resource *r = &c->resources[index];

	if (r->killed)
		return;
	r->killed = true;
	r->deadline = ha_time_add(c->now, KILL_GRACE_US);
	order(c, CORE_ACTION_RESOURCE_KILL, index);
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
	struct resource *r = &c->resources[index];
	const struct core_resource_config *cfg = &c->cfg.resources[index];

	core_say_text(
		resource_say(c, ok ? EVENT_RESOURCE_ONLINE : EVENT_RESOURCE_START_FAILED, index),
		text);
	r->state = ok ? RESOURCE_ONLINE : RESOURCE_START_FAILED;
	if (ok)
		return;
	if (r->failures < UINT8_MAX)
		r->failures++;
	if (c->groups[cfg->group].run && !r->stop && r->failures <= cfg->start_retries)
		say_retry(c, index, r->failures, cfg->start_retries, false);
}

/* Rule G15: again at once, then the final action, then from time to time. */
static void stop_failed(struct core *c, uint16_t index)
{
	struct resource *r = &c->resources[index];
	const struct core_resource_config *cfg = &c->cfg.resources[index];
	const struct final_origin origin = {cfg->group, index, UINT16_MAX};
	uint8_t attempt = c->intents[cfg->group].attempt;

	if (r->overruled) /* it is started now */
		return;
	if (r->stop_tries < cfg->stop_retries) {
		r->stop_tries++;
		say_retry(c, index, r->stop_tries, cfg->stop_retries, true);
		resource_stop(c, index);
		return;
	}
	r->deadline = ha_time_add(c->now, STOP_RETRY_US);
	r->passed = cfg->stop_final == FINAL_CONTINUE;
	if (r->stop_final_attempt == attempt || cfg->stop_final == FINAL_NONE ||
	    core_suspended(c)) /* rule O1: the final action waits for a later try */
		return;
	r->stop_final_attempt = attempt;
	(void)final_take(c, cfg->stop_final, cfg->final_alone, &origin);
}

static void stop_ended(struct core *c, uint16_t index, bool ok, const char *text)
{
	struct resource *r = &c->resources[index];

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
	struct resource *r = &c->resources[index];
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
		if (c->resources[i].operation == event->resource_done.operation) {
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
	struct resource *r = &c->resources[index];

	if (c->cfg.failure_expiry_us &&
	    ha_time_since(c->now, r->started) >= c->cfg.failure_expiry_us)
		r->losses = 0;
	return !cfg->address && r->losses < (cfg->start_retries ? cfg->start_retries : 1);
}

void resource_lost(struct core *c, const struct core_event *event)
{
	uint16_t i = event->resource_lost.resource;
	struct resource *r;

	if (i >= c->cfg.n_resources || c->resources[i].state != RESOURCE_ONLINE)
		return;
	r = &c->resources[i];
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
	if (!ha_time_reached(c->groups_deadline, c->now))
		return;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		struct resource *r = &c->resources[i];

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
