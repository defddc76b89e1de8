/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates promotable clones (--clones, rules G40 to G47). It drives agent/core/group/clone.c
 * in the same way as lib/resource/clones.c. An instance counts as serving its group from the
 * request to promote it until a demotion or a stop has succeeded.
 */
#include "tests/sim/world.h"

#include <string.h>

/* A special operation number: the event requests a reconciliation and does not complete a step. */
#define RECONCILE_OP CLONE_OPERATION_FLAG

void schedule_add_clones(struct schedule *s)
{
	struct core_config *c = &s->config;

	s->clones = true;
	for (unsigned int r = 0; r < c->n_resources; r++) {
		struct core_resource_config *resource = &c->resources[r];

		resource->everywhere = !resource->address;
		for (unsigned int d = 0; d < resource->n_deps; d++)
			resource->everywhere &= c->resources[resource->deps[d]].everywhere;
	}
}

static ha_time local_now(const struct world *w, const struct node *n)
{
	return (ha_time){node_local_time(n, w->now)};
}

static const char *clone_resource_name(const struct node *n, unsigned int r)
{
	return n->config.resources[r].name;
}

/* ---- steps of an instance: start, promote, demote and stop ---- */

static void schedule_clone_event(struct world *w, struct node *n, uint64_t after, uint32_t number)
{
	world_schedule_event(
		w, w->now + after,
		(struct sim_event){
			.type = SIM_EVENT_OP_DONE, .node = n->id, .a = number, .b = n->run_id});
}

/*
 * Schedules a reconciliation of all clone instances, which the daemon performs after its current
 * step.
 */
void sim_clone_queue_reconcile(struct world *w, struct node *n)
{
	if (!w->s->clones || n->reconcile_queued)
		return;
	n->reconcile_queued = true;
	schedule_clone_event(w, n, 0, RECONCILE_OP);
}

static bool random_step_fails(struct node *n, bool stop)
{
	return rng_chance(&n->rng, (stop ? n->stop_fail : n->start_fail) ? 700 : 0);
}

/*
 * Returns a random duration for a step of an instance. An urgent step and its fallback together
 * take at most half of the lease margin (see tests/sim/resource.c).
 */
static uint64_t random_step_duration(struct world *w, struct node *n, const struct sim_instance *i,
				     bool stop)
{
	uint64_t max_us = stop ? w->s->stop_us : w->s->start_us / 2;

	if ((stop ? n->stop_slow : n->start_slow) && rng_chance(&n->rng, 700))
		return rng_below(&n->rng, stop ? n->stop_slow_us : n->start_slow_us);
	if (stop && i->urgent && n->config.lease_margin_us)
		max_us = n->config.lease_margin_us / 4 / n->config.n_resources;
	return rng_below(&n->rng, max_us + 1);
}

static void start_clone_step(struct world *w, struct node *n, unsigned int r, enum clone_step step)
{
	struct sim_instance *i = &n->instance[r];
	bool stop = step == CLONE_STOP || step == CLONE_DEMOTE;
	uint64_t duration_us = random_step_duration(w, n, i, stop);

	i->marker = clone_encode_state(&i->instance);
	i->fails = random_step_fails(n, stop);
	i->step_id = RECONCILE_OP | ++n->instance_steps;
	if (step == CLONE_START)
		i->running = true;
	if (step == CLONE_PROMOTE) {
		if (!i->running)
			i->fails = true;
		n->resource[r].excused = false;
		sim_resource_set_running(w, n, r, true);
		sim_watchdog_arm(w, n);
	}
	if (n->hang && rng_chance(&n->rng, 700)) { /* the step runs into its timeout */
		duration_us = stop ? n->config.resources[r].stop_timeout_us
				   : n->config.resources[r].start_timeout_us;
		i->fails = true;
	}
	schedule_clone_event(w, n, duration_us, i->step_id);
}

static void complete_core_operation(struct world *w, struct node *n, unsigned int index, bool ok)
{
	struct sim_instance *i = &n->instance[index];
	struct sim_resource *r = &n->resource[index];
	struct core_event event = {.type = CORE_EVENT_RESOURCE_DONE};

	r->pending = false;
	r->ended_us = node_local_time(n, w->now);
	r->stop_failed = !r->starting && !ok;
	r->online = r->starting && ok && i->running;
	if (ok && r->starting != r->running)
		world_report_violation(w, "G42", "n%u: %s is said to be %s, and is not", n->id,
				       clone_resource_name(n, index),
				       r->starting ? "promoted" : "demoted");
	event.resource_done.operation = r->operation;
	event.resource_done.result = ok			     ? RESOURCE_RESULT_OK
				     : i->instance.cancelled ? RESOURCE_RESULT_TIMEOUT
							     : RESOURCE_RESULT_FAILED;
	event.resource_done.text = ok ? NULL : "simulated";
	sim_trace(w, n->id, "done    %s %s: %s", r->starting ? "promote" : "demote",
		  clone_resource_name(n, index), ok ? "ok" : "failed");
	node_post_event(w, n, &event);
}

static void report_clone_state(struct world *w, struct node *n, uint16_t r)
{
	struct sim_instance *i = &n->instance[r];
	struct core_event event = {.type = CORE_EVENT_UNMANAGED,
				   .unmanaged = {r, UNMANAGED_NONE, NULL}};
	uint16_t group = n->config.resources[r].group;
	bool down = clone_keeps_failing(&i->instance) && !n->resource[r].running;

	if (!i->reported || i->reported_up != i->instance.up) {
		i->reported = true;
		i->reported_up = i->instance.up;
		event.unmanaged.unmanaged = i->reported_up ? UNMANAGED_STANDBY : UNMANAGED_NONE;
		node_post_event(w, n, &event);
	}
	if (i->reported_down == down || !n->core)
		return;
	i->reported_down = down;
	event = (struct core_event){.type = CORE_EVENT_PREREQ,
				    .prereq = {.group = group, .text = "simulated"}};
	for (unsigned int k = 0; k < n->config.n_resources; k++)
		if (n->config.resources[k].group == group && n->instance[k].reported_down)
			event.prereq.prereq = PREREQ_MISSING;
	node_post_event(w, n, &event);
}

static void reconcile_instance(struct world *w, struct node *n, uint16_t r)
{
	struct clone_input input;
	enum clone_step step;

	do {
		core_get_clone_input(n->core, r, &input);
		input.lease_valid = node_local_time(n, w->now) < n->lease_until.us;
		input.blocked = !input.lease_valid &&
				n->config.groups[n->config.resources[r].group].park_timeout_us;
		step = clone_next_step(&n->instance[r].instance, &input, local_now(w, n));
		if (step == CLONE_SUCCEEDED || step == CLONE_FAILED)
			complete_core_operation(w, n, r, step == CLONE_SUCCEEDED);
		else if (step != CLONE_NOTHING)
			start_clone_step(w, n, r, step);
	} while (step != CLONE_NOTHING && n->core && !node_is_stalled(n) && !w->violated);
	if (n->core && !w->violated)
		report_clone_state(w, n, r);
}

static void reconcile_all_instances(struct world *w, struct node *n)
{
	n->reconcile_queued = false;
	for (uint16_t r = 0; r < n->config.n_resources; r++)
		if (n->config.resources[r].everywhere && n->core && !node_is_stalled(n) &&
		    !w->violated)
			reconcile_instance(w, n, r);
}

static void finish_clone_step(struct world *w, struct node *n, uint16_t r)
{
	struct sim_instance *i = &n->instance[r];
	enum clone_step step = i->instance.in_progress;
	bool ok = !i->fails;

	i->step_id = 0;
	i->ended = false;
	if (ok && step == CLONE_STOP)
		i->running = false;
	if (ok && (step == CLONE_STOP || step == CLONE_DEMOTE))
		sim_resource_set_running(w, n, r, false);
	clone_on_operation_done(&i->instance, ok, local_now(w, n));
	i->marker = clone_encode_state(&i->instance);
	sim_trace(w, n->id, "step    %u of %s: %s", step, clone_resource_name(n, r),
		  ok ? "ok" : "failed");
	reconcile_instance(w, n, r);
}

void sim_clone_handle_event(struct world *w, struct node *n, uint32_t number, uint64_t run_id)
{
	if (!n->core || n->run_id != run_id)
		return;
	if (number == RECONCILE_OP && node_is_stalled(n))
		n->reconcile_queued = false; /* the daemon reconciles when it resumes */
	else if (number == RECONCILE_OP)
		reconcile_all_instances(w, n);
	for (uint16_t r = 0; number != RECONCILE_OP && r < n->config.n_resources; r++) {
		if (n->instance[r].step_id != number)
			continue;
		n->instance[r].ended = true;
		if (!node_is_stalled(n))
			finish_clone_step(w, n, r);
		return;
	}
}

/*
 * Processes the instance steps that ended while the daemon was stalled. This may happen before or
 * after the core's next step.
 */
void sim_clone_on_daemon_wake(struct world *w, struct node *n)
{
	for (uint16_t r = 0; w->s->clones && r < n->config.n_resources; r++)
		if (n->instance[r].ended && n->core && !node_is_stalled(n) && !w->violated)
			finish_clone_step(w, n, r);
	if (n->core)
		sim_clone_queue_reconcile(w, n);
}

/* ---- requests from the core ---- */

void sim_clone_start_operation(struct world *w, struct node *n, const struct core_action *action)
{
	unsigned int index = action->resource.resource;
	struct sim_instance *i = &n->instance[index];
	struct sim_resource *r = &n->resource[index];

	if (r->pending)
		world_report_violation(w, "bound", "n%u: two operations on %s at once", n->id,
				       clone_resource_name(n, index));
	r->pending = true;
	r->starting = action->type == CORE_ACTION_RESOURCE_START;
	r->online = r->killed = false;
	r->operation = action->resource.operation;
	r->began_us = node_local_time(n, w->now);
	i->urgent = action->resource.urgent;
	w->stats.starts += r->starting;
	w->stats.stops += !r->starting;
	w->stats.urgent_stops += i->urgent;
	clone_set_command(&i->instance, r->starting ? CLONE_PROMOTE : CLONE_DEMOTE);
	sim_clone_queue_reconcile(w, n);
}

void sim_clone_abort_operation(struct world *w, struct node *n, unsigned int index)
{
	struct sim_instance *i = &n->instance[index];

	if (clone_cancel_command(&i->instance) && i->step_id) {
		i->fails = true;
		schedule_clone_event(w, n, rng_below(&n->rng, n->config.lease_margin_us / 16 + 1),
				     i->step_id);
	}
	sim_clone_queue_reconcile(w, n);
}

/* ---- faults and restarts ---- */

void sim_clone_instance_failed(struct world *w, struct node *n, uint16_t r)
{
	struct core_event event = {.type = CORE_EVENT_RESOURCE_LOST,
				   .resource_lost = {r, "simulated"}};
	struct sim_instance *i = &n->instance[r];

	if (!n->core || node_is_stalled(n) || !i->instance.up || !i->running)
		return;
	sim_trace(w, n->id, "%s ends by itself", clone_resource_name(n, r));
	i->running = false;
	n->resource[r].online = false;
	if (n->resource[r].running)
		sim_resource_set_running(w, n, r, false);
	if (clone_on_instance_exit(&i->instance, local_now(w, n)))
		node_post_event(w, n, &event);
	i->marker = clone_encode_state(&i->instance);
	sim_clone_queue_reconcile(w, n);
}

/*
 * Restores the state of the clone instances in a new daemon, which knows only the marker files that
 * its predecessor has written.
 */
void sim_clone_restore_state(struct world *w, struct node *n, bool *orphans)
{
	for (uint16_t r = 0; w->s->clones && r < n->config.n_resources; r++) {
		struct sim_instance *i = &n->instance[r];

		if (!n->config.resources[r].everywhere)
			continue;
		*i = (struct sim_instance){.marker = i->marker, .running = i->running};
		clone_restore_state(&i->instance, i->marker);
		if (orphans)
			orphans[r] |= i->instance.promoted;
	}
	n->reconcile_queued = false;
}

void sim_clone_on_power_off(struct node *n)
{
	memset(n->instance, 0, sizeof n->instance);
}
