/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Resources that run on all nodes of their group (rules G40 to G47). core/instance.c says what
 * comes next; here it is done, one thing at a time for each resource.
 */
#include "resource/held.h"
#include "resource/internal.h"
#include "util/clock.h"
#include "util/log.h"

#include <stdio.h>
#include <string.h>

static struct service *service_of(struct resources *r, uint16_t index)
{
	return &r->services[r->runs[index].number];
}

/* Before it begins, and when it has ended: the next agent goes on from there. */
static int write_mark(struct resources *r, uint16_t index)
{
	struct service *s = service_of(r, index);
	uint8_t mark = instance_mark(&s->instance);
	int k = mark == s->mark ? 0
				: held_set_instance(r->held_fd, resources_at(r, index)->name, mark);

	if (k >= 0)
		s->mark = mark;
	else
		log_warning(
			"cannot save the state of resource %s in the run directory: %s, ignoring",
			resources_at(r, index)->name, strerror(-k));
	return k;
}

static void keep_text(struct service *s, bool ok, const char *text)
{
	(void)snprintf(s->text, sizeof s->text, "%.*s", EVENT_TEXT_SIZE - 1, text ? text : "");
	if (!ok)
		memcpy(s->why, s->text, sizeof s->why);
}

/* ---- what is done ---- */

static bool promotes(const struct resource_config *config)
{
	return config->type->promotes && config->type->promotes(config);
}

static void begin(struct resources *r, uint16_t index, enum instance_step step)
{
	struct service *s = service_of(r, index);
	struct resource_order order =
		resources_order_for(r, index, OPERATION_INSTANCE | r->runs[index].number);

	order.role = step == INSTANCE_PROMOTE || step == INSTANCE_DEMOTE;
	order.context.stop = order.stop = step == INSTANCE_STOP || step == INSTANCE_DEMOTE;
	order.context.cause = s->instance.order ? s->cause : (uint8_t)CAUSE_START;
	order.context.urgent = s->instance.order && s->urgent;
	order.context.alone = step == INSTANCE_PROMOTE && s->alone;
	order.context.force = step == INSTANCE_PROMOTE && s->force;
	/* of a promotion that no successor knows of, nobody would be told */
	if (write_mark(r, index) < 0 && step == INSTANCE_PROMOTE)
		instances_done(r, index, RESOURCE_RESULT_FAILED,
			       "cannot write a note about it to the run directory");
	else if (order.role && !promotes(order.config))
		instances_done(r, index, RESOURCE_RESULT_OK, NULL);
	else
		resources_run(r, &order, index);
}

static void answer(struct resources *r, uint16_t index, bool ok)
{
	struct service *s = service_of(r, index);
	uint8_t result = ok			? RESOURCE_RESULT_OK
			 : s->instance.given_up ? RESOURCE_RESULT_TIMEOUT
						: RESOURCE_RESULT_FAILED;

	if (ok && !s->instance.promoted)
		r->leftovers[index] = false;
	if (!ok && !s->text[0])
		keep_text(s, false, "the node lost quorum before it was promoted");
	resources_answer(r, s->operation, result, s->text);
}

static void tell(struct resources *r, uint16_t index)
{
	struct service *s = service_of(r, index);
	bool up = s->instance.up;

	if (s->told && s->up == up)
		return;
	resources_found(r, index, up ? FOUND_STANDBY : FOUND_NOTHING, NULL);
	s->told = true;
	s->up = up;
}

static void settle(struct resources *r, uint16_t index)
{
	struct service *s = service_of(r, index);
	struct instance_facts facts;
	enum instance_step step;

	/* a look: its answer comes first */
	while (!(r->runs[index].operation & OPERATION_LOOK)) {
		r->host.instance(index, &facts, r->host.userdata);
		step = instance_next(&s->instance, &facts, clock_boot());
		if (step == INSTANCE_SUCCEEDED || step == INSTANCE_FAILED)
			answer(r, index, step == INSTANCE_SUCCEEDED);
		else if (step != INSTANCE_NOTHING)
			begin(r, index, step);
		else
			break;
	}
	tell(r, index);
}

/* ---- what has happened ---- */

/* What the core has ordered has events of its own. */
static void say(struct resources *r, uint16_t index, enum instance_step step, bool ok)
{
	const struct service *s = service_of(r, index);
	enum event_id id = !ok			    ? EVENT_INSTANCE_FAILED
			   : step == INSTANCE_START ? EVENT_INSTANCE_STARTED
						    : EVENT_INSTANCE_STOPPED;

	if (step == INSTANCE_START || step == INSTANCE_STOP)
		r->host.say(id, index, s->text, r->host.userdata);
}

void instances_done(struct resources *r, uint16_t index, uint8_t result, const char *text)
{
	struct service *s = service_of(r, index);
	enum instance_step step = s->instance.doing;

	keep_text(s, result == RESOURCE_RESULT_OK, text);
	instance_done(&s->instance, result == RESOURCE_RESULT_OK, clock_boot());
	(void)write_mark(r, index);
	say(r, index, step, result == RESOURCE_RESULT_OK);
	settle(r, index);
}

void instances_looked(struct resources *r, uint16_t index)
{
	settle(r, index);
}

void instances_lost(struct resources *r, uint16_t index, const char *text)
{
	struct service *s = service_of(r, index);
	bool was_up = s->instance.up, promoted = instance_lost(&s->instance, clock_boot());

	keep_text(s, false, text);
	(void)write_mark(r, index);
	if (promoted)
		resources_tell_lost(r, index, s->text);
	else if (was_up)
		r->host.say(EVENT_INSTANCE_FAILED, index, s->text, r->host.userdata);
	settle(r, index);
}

void instances_action(struct resources *r, const struct core_action *action)
{
	uint16_t index = action->resource.resource;
	struct service *s = service_of(r, index);

	if (action->type == CORE_ACTION_RESOURCE_KILL) {
		if (instance_give_up(&s->instance) && r->runs[index].operation)
			resources_kill(r, index, r->runs[index].operation);
	} else {
		s->operation = action->resource.operation;
		s->cause = action->resource.cause;
		s->urgent = action->resource.urgent;
		s->alone = action->resource.alone;
		s->force = action->resource.force;
		s->text[0] = '\0';
		instance_order(&s->instance, action->type == CORE_ACTION_RESOURCE_START
						     ? INSTANCE_PROMOTE
						     : INSTANCE_DEMOTE);
	}
	settle(r, index);
}

void resources_settle(struct resources *r)
{
	for (uint16_t i = 0; i < r->host.config->n_resources; i++)
		if (resources_at(r, i)->everywhere)
			settle(r, i);
}

/* ---- what others ask ---- */

bool resources_have_instances(const struct resources *r)
{
	for (uint16_t i = 0; i < r->host.config->n_resources; i++)
		if (resources_at(r, i)->everywhere &&
		    instance_mark(&r->services[r->runs[i].number].instance))
			return true;
	return false;
}

const char *resources_instance_problem(const struct resources *r, uint16_t index)
{
	const struct service *s = &r->services[r->runs[index].number];

	if (!resources_at(r, index)->everywhere || !instance_is_down(&s->instance))
		return NULL;
	return s->why[0] ? s->why : "reason unknown";
}

void instances_restore(struct resources *r)
{
	for (uint16_t i = 0; i < r->host.config->n_resources; i++) {
		struct service *s = service_of(r, i);

		if (!resources_at(r, i)->everywhere)
			continue;
		s->mark = held_get_instance(r->held_fd, resources_at(r, i)->name);
		instance_restore(&s->instance, s->mark);
	}
}
