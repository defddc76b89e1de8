/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What is common to resources of every type: operations, marks of what runs, answers. An order of
 * the core comes to resources_action(), which has the type's run() carry it out (fip.c, exec.c...).
 * The operation ends in ended(), at once or when the type says so, and the core gets its answer.
 */
#include "resource/held.h"
#include "resource/internal.h"
#include "resource/others.h"
#include "util/log.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define LOOK_US	  (20 * USEC_PER_SEC)
#define LOOK_PART "/look" /* of its cgroup */
#define ROLE_PART "/role"

const struct resource_host *resources_host(const struct resources *r)
{
	return &r->host;
}

void *resources_state(const struct resources *r, const struct resource_type *type)
{
	return driver_state(r, type);
}

uint16_t resources_number(const struct resources *r, uint16_t index)
{
	return r->runs[index].number;
}

bool *resources_leftovers(struct resources *r)
{
	return r->leftovers;
}

static uint16_t index_of(const struct resources *r, uint16_t number)
{
	for (uint16_t i = 0; i < r->host.config->n_resources; i++)
		if (r->runs[i].number == number)
			return i;
	return UINT16_MAX; /* it is in no configuration any more */
}

/* ---- what the core is told ---- */

void resources_answer(struct resources *r, uint32_t operation, uint8_t result, const char *text)
{
	r->host.post(
		&(struct core_event){
			.type = CORE_EVENT_RESOURCE_DONE,
			.resource_done = {.operation = operation, .result = result, .text = text}},
		r->host.userdata);
}

void resources_tell_lost(struct resources *r, uint16_t index, const char *text)
{
	r->host.post(&(struct core_event){.type = CORE_EVENT_RESOURCE_LOST,
					  .resource_lost = {.resource = index, .text = text}},
		     r->host.userdata);
}

static void gone(struct resources *r, uint16_t index, const char *text)
{
	if (verify_defer_loss(r, index, text))
		return;
	if (resources_at(r, index)->everywhere)
		instances_lost(r, index, text);
	else
		resources_tell_lost(r, index, text);
}

void resources_found(struct resources *r, uint16_t index, enum found_state state, const char *text)
{
	r->host.post(&(struct core_event){.type = CORE_EVENT_FOUND,
					  .found = {index, (uint8_t)state, text}},
		     r->host.userdata);
}

static uint8_t *doubt_of(struct resources *r, uint16_t index)
{
	return &r->doubts[r->runs[index].number];
}

bool resources_monitor_is_blind(const struct resources *r, uint16_t index)
{
	return r->doubts[r->runs[index].number] == MONITOR_DOUBT_BLIND;
}

/*
 * A monitor that never says "not running" would hide every crash of its service (rule G22a).
 * Returns true if this answer was only a test of the monitor, which the core must not act on.
 */
static bool judge_monitor(struct resources *r, uint16_t index, uint8_t result)
{
	const struct resource_config *config = resources_at(r, index);
	uint8_t *doubt = doubt_of(r, index);

	if (*doubt == MONITOR_DOUBT_TESTING) {
		*doubt = result == RESOURCE_RESULT_OK ? MONITOR_DOUBT_BLIND : MONITOR_DOUBT_NONE;
		if (*doubt == MONITOR_DOUBT_BLIND)
			r->host.say(EVENT_MONITOR_BLIND, index, "", r->host.userdata);
		return true;
	}
	if (result == RESOURCE_RESULT_FAILED)
		*doubt = MONITOR_DOUBT_NONE;
	else if (result == RESOURCE_RESULT_OK && *doubt == MONITOR_DOUBT_NONE &&
		 config->type->untrusted_look && !config->everywhere &&
		 !held_is_marked(r->held_fd, config->name))
		*doubt = MONITOR_DOUBT_RAISED;
	return false;
}

static void look(struct resources *r, uint16_t index, bool again);

static void test_monitor_after_stop(struct resources *r, uint16_t index)
{
	if (*doubt_of(r, index) != MONITOR_DOUBT_RAISED || r->runs[index].operation)
		return;
	look(r, index, true);
	*doubt_of(r, index) = r->runs[index].operation ? MONITOR_DOUBT_TESTING : MONITOR_DOUBT_NONE;
}

/* What does not run is told both as lost and as not found: the core knows which is news. */
static void looked(struct resources *r, uint16_t index, uint8_t result, const char *text)
{
	if (judge_monitor(r, index, result))
		return;
	if (result == RESOURCE_RESULT_FAILED)
		gone(r, index, text);
	else if (resources_at(r, index)->everywhere)
		instances_looked(r, index);
	if (resources_at(r, index)->everywhere ||
	    (r->runs[index].again && !others_take(r->others, index, result)))
		return;
	resources_found(r, index,
			result == RESOURCE_RESULT_OK ? FOUND_RUNNING
			: result == OTHERS_IN_USE    ? FOUND_IN_USE
						     : FOUND_NOTHING,
			text);
}

void resources_lost(struct resources *r, uint16_t number, const char *text)
{
	uint16_t index = index_of(r, number);

	if (index != UINT16_MAX)
		gone(r, index, text);
}

void resources_say(struct resources *r, uint16_t number, enum event_id id, const char *text)
{
	uint16_t index = index_of(r, number);

	if (index != UINT16_MAX)
		r->host.say(id, index, text, r->host.userdata);
}

/* Nothing of it runs here any more. */
static void stopped(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_at(r, index);
	int k = config->type->address ? 0 : held_clear(r->held_fd, config->name);

	if (k < 0) /* costs one needless stop after a crash */
		log_warning(
			"cannot remove the note that %s runs from the run directory: %s, ignoring",
			config->name, strerror(-k));
	if (r->leftovers[index])
		r->host.say(EVENT_CLEANED_LEFTOVER, index, "", r->host.userdata);
	r->leftovers[index] = false;
}

/* The resource whose operation this is; UINT16_MAX: another one has taken its place. */
static uint16_t run_of(const struct resources *r, uint32_t operation)
{
	for (uint16_t i = 0; i < r->host.config->n_resources; i++)
		if (r->runs[i].operation == operation)
			return i;
	return UINT16_MAX;
}

/* Rules U10, E13: a stop that failed counts as done if what is left can never harm the next
 * owner. */
static bool lets_go(const struct resources *r, uint16_t index, uint8_t result)
{
	return r->runs[index].stop && result != RESOURCE_RESULT_OK &&
	       !resources_at(r, index)->everywhere && resource_lets_go(resources_at(r, index)) &&
	       !resource_reserves(resources_at(r, index));
}

static void finish(struct resources *r, uint32_t operation, uint8_t result, const char *text)
{
	uint16_t index = run_of(r, operation);
	char left[EVENT_TEXT_SIZE];

	if (index != UINT16_MAX) {
		r->runs[index].operation = 0;
		if (operation & OPERATION_LOOK)
			looked(r, index, result, text);
		if (lets_go(r, index, result)) {
			(void)snprintf(left, sizeof left,
				       "not completely, which harms no other node: %.60s",
				       text ? text : "");
			text = left;
			result = RESOURCE_RESULT_OK;
		}
		if (r->runs[index].stop && result == RESOURCE_RESULT_OK)
			stopped(r, index);
	}
	if (!(operation & (OPERATION_LOOK | OPERATION_INSTANCE)))
		resources_answer(r, operation, result, text);
	else if (operation & OPERATION_INSTANCE && index != UINT16_MAX)
		instances_done(r, index, result, text);
	if (index != UINT16_MAX && r->runs[index].stop && result == RESOURCE_RESULT_OK)
		test_monitor_after_stop(r, index);
}

/* The driver has answered. */
static void ended(struct resources *r, uint32_t operation, uint8_t result, const char *text)
{
	uint16_t index = run_of(r, operation);
	int k = index == UINT16_MAX ? 0 : verify_result(r, index, result, text);
	char why[EVENT_TEXT_SIZE];

	if (k == 0)
		finish(r, operation, result, text);
	if (k >= 0)
		return;
	(void)snprintf(why, sizeof why, "the stop cannot be verified: %s", strerror(-k));
	finish(r, operation, RESOURCE_RESULT_FAILED, why);
}

void resources_ended(struct resources *r, uint16_t number, bool good, const char *text)
{
	uint16_t index = index_of(r, number);

	if (index != UINT16_MAX && r->runs[index].operation)
		ended(r, r->runs[index].operation,
		      good ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED, text);
	else if (index != UINT16_MAX && !good)
		gone(r, index, text);
}

/* ---- orders ---- */

struct resource_order resources_order_for(struct resources *r, uint16_t index, uint32_t operation)
{
	const struct resource_config *config = resources_at(r, index);

	return (struct resource_order){
		.resources = r,
		.config = config,
		.own = config->own,
		.state = resources_state(r, config->type),
		.operation = operation,
		.number = r->runs[index].number,
		.leftover = r->leftovers[index],
		.running = r->runs[index].operation == operation,
		.context = {.group = r->host.config->groups[config->group].name,
			    .resource = config->name},
	};
}

static void fail(struct resources *r, uint32_t operation, const char *what, int error)
{
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%s: %s", what, strerror(-error));
	ended(r, operation, RESOURCE_RESULT_FAILED, text);
}

static void call_driver(struct resources *r, const struct resource_order *order)
{
	const struct resource_type *type = order->config->type;
	int k = type->run(order);

	if (k < 0)
		fail(r, order->operation, type->cannot[order->stop], k);
	else if (k == RESOURCE_DONE)
		ended(r, order->operation, RESOURCE_RESULT_OK, NULL);
}

/* Calls the driver for a start that has waited for verify_before_start(). */
static void resume_start(struct resources *r, uint16_t index, const struct resource_order *saved)
{
	struct resource_order order = resources_order_for(r, index, saved->operation);
	struct exec_context context = saved->context;

	context.group = order.context.group;
	context.resource = order.context.resource;
	order.context = context;
	order.role = saved->role;
	order.proven = saved->proven;
	call_driver(r, &order);
}

static void verified(uint32_t job, const struct proc_end *end, void *userdata)
{
	_cleanup_free_ struct verification *v = NULL;
	struct resources *r = userdata;
	uint16_t index;

	/* The lease may have ended while this process was stalled. The core then cancels the start
	 * in this turn, before its driver is called. */
	r->host.turn(r->host.userdata);
	v = verify_take(r, job, end);
	index = v ? run_of(r, v->operation) : UINT16_MAX;
	if (index == UINT16_MAX)
		return;
	if (v->stage == STAGE_BEFORE && !v->aborted)
		resume_start(r, index, &v->order);
	else
		finish(r, v->operation, v->result, v->text);
	if (v->lost)
		gone(r, index, v->lost_text);
	r->host.turn(r->host.userdata);
}

void resources_run(struct resources *r, struct resource_order *order, uint16_t index)
{
	const struct resource_type *type = order->config->type;
	int k = 0;

	if (*doubt_of(r, index) == MONITOR_DOUBT_TESTING ||
	    (*doubt_of(r, index) == MONITOR_DOUBT_RAISED && !order->stop))
		*doubt_of(r, index) = MONITOR_DOUBT_NONE;
	/* Also if this ends a start that was not answered: the core has replaced its operation. */
	verify_cancel(r, order->number);
	r->runs[index] = (struct run){.operation = order->operation,
				      .watch = order->role ? r->runs[index].watch : 0,
				      .stop = order->stop && !order->role,
				      .role = order->role,
				      .demote = order->stop && order->role,
				      .urgent = order->context.urgent,
				      .number = order->number};
	if (!type->address) /* for programs; there may be very many addresses */
		r->host.describe(index, &order->context, r->host.userdata);
	/* Without the mark a successor would not know that it must be stopped. */
	if (!order->stop && !order->role && !type->address)
		k = held_mark(r->held_fd, order->config->name);
	if (k < 0) {
		fail(r, order->operation, "cannot write a note that it runs to the run directory",
		     k);
		return;
	}
	if (!verify_before_start(r, index, order))
		call_driver(r, order);
}

void resources_kill(struct resources *r, uint16_t index, uint32_t operation)
{
	struct resource_order order = resources_order_for(r, index, operation);
	const struct resource_type *type = order.config->type;

	if (!verify_abort(r, index, operation) && type->kill(&order) == RESOURCE_DONE)
		ended(r, operation, RESOURCE_RESULT_TIMEOUT, type->too_late);
}

void resources_action(struct resources *r, const struct core_action *action)
{
	uint16_t index = action->resource.resource;
	struct resource_order order = resources_order_for(r, index, action->resource.operation);

	order.stop = action->type == CORE_ACTION_RESOURCE_STOP;
	order.proven = action->resource.proven;
	order.context.stop = order.stop;
	order.context.cause = action->resource.cause;
	order.context.urgent = action->resource.urgent;
	order.context.alone = action->resource.alone;
	order.context.force = action->resource.force;
	for (size_t i = 0; action->type != CORE_ACTION_RESOURCE_START && r->host.types[i]; i++)
		if (r->host.types[i]->stop_begins)
			r->host.types[i]->stop_begins(r->states[i]);
	if (order.config->everywhere)
		instances_action(r, action);
	else if (action->type != CORE_ACTION_RESOURCE_KILL)
		resources_run(r, &order, index);
	else
		resources_kill(r, index, order.operation);
}

void resources_end_stop(struct resources *r, uint16_t index)
{
	const struct run *run = &r->runs[index];

	if (run->operation && (run->stop || run->role))
		resources_kill(r, index, run->operation);
}

void resources_stop_addresses(struct resources *r)
{
	for (uint16_t i = 0; i < r->host.config->n_resources; i++) {
		struct resource_order order = resources_order_for(r, i, 0);

		order.stop = true;
		if (order.config->type->address && order.config->type->run(&order) < 0)
			log_err("cannot remove the floating IP of %s", order.config->name);
	}
}

/* `services`: NULL if it is unknown which instances are promoted. */
static bool group_may_run(const struct config *config, uint16_t group, int held_fd,
			  const struct resources *services)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (resource->group != group || resource->type->address ||
		    resource_is_alike(resource))
			continue;
		if (resource->everywhere && services
			    ? services->services[services->runs[i].number].instance.promoted
			    : held_is_marked(held_fd, resource->name))
			return true;
	}
	return false;
}

bool resources_may_serve(const struct resources *r, int family, const void *ip)
{
	const struct config *config = r->host.config;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct net_fip_config *fip = config->resources[i].fip;

		if (fip && fip->family == family &&
		    memcmp(&fip->address, ip, family == AF_INET ? 4 : 16) == 0)
			return group_may_run(config, config->resources[i].group, r->held_fd, r);
	}
	return false;
}

bool resources_left_serving(const struct config *config)
{
	_cleanup_close_ int held_fd = held_open(config->run_directory);

	for (uint16_t i = 0; held_fd >= 0 && i < config->n_resources; i++)
		if (config->resources[i].fip &&
		    group_may_run(config, config->resources[i].group, held_fd, NULL))
			return true;
	return false;
}

/* ---- its processes ---- */

static bool by_processes(const struct resource_config *config)
{
	return config->type->by_processes && config->type->by_processes(config);
}

static void watch(struct resources *r, uint16_t index);

static void processes_ended(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct resources *r = userdata;
	uint16_t i = 0;

	while (i < r->host.config->n_resources && r->runs[i].watch != job)
		i++;
	if (i == r->host.config->n_resources || !by_processes(resources_at(r, i)))
		return; /* it was stopped, or nobody wants to know any more */
	r->runs[i].watch = 0;
	if (end->how != PROC_EXITED) { /* who looked has died */
		watch(r, i);
		return;
	}
	if (end->left) {
		/* a mark without processes: the next agent does not watch it either */
		if (held_mark(r->held_fd, resources_at(r, i)->name) < 0)
			log_warning("cannot note in the run directory that %s is not watched",
				    resources_at(r, i)->name);
		resources_say(r, r->runs[i].number, EVENT_RESOURCE_CHECK,
			      "its processes are in another cgroup now, as those of su(1) are");
		return;
	}
	gone(r, i, "its last process has ended");
	r->host.turn(r->host.userdata);
}

static void watch(struct resources *r, uint16_t index)
{
	const char *name = resources_at(r, index)->name;
	int k = proc_job_watch(r->host.jobs, name, processes_ended, r);

	if (k < 0)
		log_warning("cannot watch the processes of %s: %s, ignoring", name, strerror(-k));
	r->runs[index].watch = k < 0 ? 0 : (uint32_t)k;
}

/* The resource was started. Returns what there is to say. */
static const char *watch_started(struct resources *r, uint16_t index, const struct proc_end *end)
{
	const struct resource_config *config = resources_at(r, index);
	int k;

	if (!by_processes(config) || proc_jobs_cgroups(r->host.jobs) < 0)
		return end->text;
	if (!end->left)
		return "not watched, because its start program left no process running";
	k = held_mark_processes(r->held_fd, config->name);
	if (k < 0)
		log_warning("cannot note in the run directory that %s has processes: %s, ignoring",
			    config->name, strerror(-k));
	watch(r, index);
	return "";
}

/* ---- does it run? ---- */

static void look(struct resources *r, uint16_t index, bool again)
{
	uint32_t operation = OPERATION_LOOK | r->runs[index].number;
	struct resource_order order = resources_order_for(r, index, operation);
	int k;

	if (r->runs[index].operation ||
	    (order.config->everywhere &&
	     (order.config->type->tend || !r->services[order.number].instance.up)))
		return; /* it will be known at its end */
	if (!r->runs[index].watch && held_has_processes(r->held_fd, order.config->name))
		watch(r, index);
	if (!order.config->type->look)
		return;
	r->runs[index] = (struct run){.operation = operation,
				      .watch = r->runs[index].watch,
				      .again = again,
				      .number = order.number};
	order.proven = true;
	order.context.cause = CAUSE_RESTART;
	r->host.describe(index, &order.context, r->host.userdata);
	if (!again)
		resources_found(r, index, FOUND_LOOKING, NULL);
	k = order.config->type->look(&order);
	if (k == 0)
		return;
	log_warning("cannot ask whether %s runs: %s, ignoring", order.config->name, strerror(-k));
	r->runs[index].operation = 0;
	if (!again)
		resources_found(r, index, FOUND_NOTHING, NULL);
}

void resources_look(struct resources *r, uint16_t index)
{
	look(r, index, resources_at(r, index)->everywhere);
}

void resources_look_again(struct resources *r, uint16_t index)
{
	if (!held_is_marked(r->held_fd, resources_at(r, index)->name))
		look(r, index, true);
}

void resources_touched(struct resources *r, uint16_t index)
{
	if (!held_is_marked(r->held_fd, resources_at(r, index)->name))
		resources_look(r, index);
}

/* ---- answers ---- */

void resources_done(struct resources *r, uint32_t operation, uint8_t result, const char *text)
{
	ended(r, operation, result, text);
	r->host.turn(r->host.userdata);
}

uint8_t resource_result_of(const struct proc_end *end)
{
	if (end->cut)
		return RESOURCE_RESULT_TIMEOUT;
	return proc_is_good(end) ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED;
}

/* How a program ended, for people. */
static const char *describe_end(const struct resources *r, uint16_t index,
				const struct proc_end *end, char buf[static EVENT_TEXT_SIZE])
{
	const struct resource_config *config = resources_at(r, index);

	if (proc_is_good(end) && r->runs[index].stop && end->left)
		return "processes that its stop program left running were ended";
	if (end->cut && end->how != PROC_STUCK) {
		(void)snprintf(buf, EVENT_TEXT_SIZE,
			       "its program was aborted. Output: journalctl -t holdfast-%s",
			       config->name);
		return buf;
	}
	return config->type->explain ? config->type->explain(end, buf) : end->text;
}

/* The end of a program that was given up, and another one begun, is ignored. */
static void program_done(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct resources *r = userdata;
	uint8_t result = resource_result_of(end);
	char buf[EVENT_TEXT_SIZE];

	for (uint16_t i = 0; i < r->host.config->n_resources; i++) {
		const struct run *run = &r->runs[i];
		bool look = run->operation & OPERATION_LOOK;
		bool started = !look && !run->stop && !run->role && proc_is_good(end);
		const char *text;

		if (run->job != job || !run->operation)
			continue;
		r->runs[i].job = 0;
		if ((run->operation & OPERATION_TEND) == OPERATION_TEND) {
			instances_tended(r, i, end, describe_end(r, i, end, buf));
			return;
		}
		if (look)
			result = others_judge(resources_at(r, i)->type, end);
		text = started ? watch_started(r, i, end) : describe_end(r, i, end, buf);
		resources_done(r, run->operation, result, text);
		return;
	}
}

int resources_run_program(const struct resource_order *order, struct proc_program *program)
{
	struct resources *r = order->resources;
	char part[NAME_SIZE + sizeof LOOK_PART];
	int k = proc_jobs_cgroups(r->host.jobs);

	if (k < 0 && !r->said_no_cgroups) {
		r->said_no_cgroups = true;
		resources_say(r, order->number, EVENT_NO_CGROUPS, strerror(-k));
	}
	program->name = program->cgroup = order->config->name;
	program->whole = order->stop;
	program->tracked = order->config->type->footprint && !(order->operation & OPERATION_LOOK);
	program->ends_with_us = true;
	if (order->operation & OPERATION_LOOK) {
		/* the core has a limit of its own for what it orders */
		program->limit_us = LOOK_US;
		/* one that hangs is ended without the service */
		(void)snprintf(part, sizeof part, "%s" LOOK_PART, order->config->name);
		program->cgroup = part;
	}
	if (order->operation & OPERATION_INSTANCE)
		program->limit_us = order->stop ? order->config->stop_timeout_us
						: order->config->start_timeout_us;
	if (order->role) {
		(void)snprintf(part, sizeof part, "%s" ROLE_PART, order->config->name);
		program->cgroup = part;
	}
	k = program->env ? proc_job_run(r->host.jobs, program, program_done, r) : -ENOMEM;
	if (k > 0)
		r->runs[index_of(r, order->number)].job = (uint32_t)k;
	return k < 0 ? k : 0;
}

int resources_end_program(const struct resource_order *order)
{
	struct resources *r = order->resources;

	if (order->running)
		proc_job_end(r->host.jobs, r->runs[index_of(r, order->number)].job);
	return 0;
}

void resources_dispatch(struct resources *r)
{
	for (size_t i = 0; r->host.types[i]; i++)
		if (r->host.types[i]->dispatch)
			r->host.types[i]->dispatch(r);
}

/* ---- another configuration: what a resource had stays with it, under another index ---- */

/* The resource of `config` with name, type and group's name of another one; UINT16_MAX: none. */
static uint16_t find_like(const struct config *config, const struct config *other, uint16_t index)
{
	const struct resource_config *like = &other->resources[index];
	const char *group = other->groups[like->group].name;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->type == like->type && strcmp(r->name, like->name) == 0 &&
		    strcmp(config->groups[r->group].name, group) == 0)
			return i;
	}
	return UINT16_MAX;
}

void resources_reload(struct resources *r, const struct config *config)
{
	struct run runs[RESOURCES_MAX] = {{0}};
	bool leftovers[RESOURCES_MAX] = {false}, used[RESOURCES_MAX] = {false};
	bool fresh[RESOURCES_MAX] = {false};
	uint16_t next = 0;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		uint16_t from = find_like(r->host.config, config, i);

		fresh[i] = from == UINT16_MAX;
		if (fresh[i])
			continue;
		runs[i] = r->runs[from];
		leftovers[i] = r->leftovers[from];
		used[runs[i].number] = true;
	}
	for (uint16_t i = 0; i < config->n_resources; i++) {
		while (fresh[i] && used[next]) /* there are as many numbers as resources */
			next++;
		if (!fresh[i])
			continue;
		r->services[next] = (struct service){0};
		verify_cancel(r, next);
		r->doubts[next] = MONITOR_DOUBT_NONE;
		runs[i].number = next++;
	}
	memcpy(r->runs, runs, sizeof r->runs);
	memcpy(r->leftovers, leftovers, sizeof r->leftovers);
	r->host.config = config;
	others_reload(r->others);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		struct resource_order order = resources_order_for(r, i, 0);

		if (!fresh[i] && order.config->type->renew)
			order.config->type->renew(&order);
	}
}

/* ---- life cycle ---- */

void resources_find_marked(struct resources *r)
{
	for (uint16_t i = 0; i < r->host.config->n_resources; i++) {
		const struct resource_config *config = resources_at(r, i);

		if (config->everywhere) /* only its promotion is the core's */
			r->leftovers[i] = r->services[r->runs[i].number].instance.promoted;
		else if (!config->type->address)
			r->leftovers[i] = held_is_marked(r->held_fd, config->name);
	}
}

int resources_new(const struct resource_host *host, const char *run_directory,
		  struct resources **ret)
{
	struct resources *r = calloc(1, sizeof *r);
	int k;

	if (!r)
		return -ENOMEM;
	r->host = *host;
	r->verified = verified;
	for (uint16_t i = 0; i < RESOURCES_MAX; i++)
		r->runs[i].number = i;
	k = r->held_fd = held_open(run_directory);
	if (k >= 0)
		instances_restore(r);
	for (size_t i = 0; k >= 0 && r->host.types[i]; i++) {
		assert(i < RESOURCE_TYPES_MAX);
		if (r->host.types[i]->begin)
			k = r->host.types[i]->begin(r, &r->states[i]);
	}
	if (k >= 0)
		k = others_new(r, &r->others);
	if (k < 0) {
		(void)resources_free(r);
		return k;
	}
	*ret = r;
	return 0;
}

struct resources *resources_free(struct resources *r)
{
	if (!r)
		return NULL;
	r->others = others_free(r->others);
	for (uint16_t i = 0; i < RESOURCES_MAX; i++)
		free(r->verifications[i]);
	for (size_t i = 0; r->host.types[i]; i++)
		if (r->states[i])
			r->host.types[i]->end(r->states[i]);
	if (r->held_fd >= 0)
		(void)close(r->held_fd);
	free(r);
	return NULL;
}
