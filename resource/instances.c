/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Resources that run on all nodes of their group (rules G40 to G47). core/instance.c says what
 * comes next; here it is done, one thing at a time for each resource.
 */
#include "include/ocf_roles.h"
#include "resource/held.h"
#include "resource/internal.h"
#include "util/clock.h"
#include "util/log.h"

#include <stdio.h>
#include <string.h>

#define TEND_US (500 * USEC_PER_MSEC) /* from one tending to the next, at least */

static struct service *service_of(struct resources *r, uint16_t index)
{
	return &r->services[r->runs[index].number];
}

/* Written before a step begins, and when it has ended: the next agent goes on from there. */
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
	/* no promotion without its mark: the next agent would not know of it */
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

static void forget_tending(struct service *s)
{
	s->ready = s->may_start = false;
	s->waits[0] = '\0';
}

/* Rule G48. */
static void tend(struct resources *r, uint16_t index, const struct instance_facts *facts)
{
	struct service *s = service_of(r, index);
	const struct instance *i = &s->instance;
	struct resource_order order =
		resources_order_for(r, index, OPERATION_TEND | r->runs[index].number);

	if (!facts->wanted && !i->up)
		forget_tending(s);
	if (!order.config->type->tend || r->runs[index].operation || i->dirty || !facts->leased ||
	    facts->leaves || !(facts->wanted || i->up) ||
	    !ha_time_reached(s->tend_at, clock_boot()))
		return;
	s->tend_at = ha_time_add(clock_boot(), TEND_US);
	r->runs[index] = (struct run){.operation = order.operation, .number = order.number};
	order.waits = s->waits;
	r->host.describe(index, &order.context, r->host.userdata);
	if (order.config->type->tend(&order, i->up) >= 0)
		return;
	r->runs[index].operation = 0;
	s->ready = false;
	(void)snprintf(s->waits, sizeof s->waits, "cannot run " OCF_ROLES_PROGRAM);
}

/* Kills a tending that is under way: nothing is to wait for it. */
static void end_tending(struct resources *r, uint16_t index)
{
	if ((r->runs[index].operation & OPERATION_TEND) == OPERATION_TEND)
		resources_kill(r, index, r->runs[index].operation);
}

static void settle(struct resources *r, uint16_t index)
{
	struct service *s = service_of(r, index);
	struct instance_facts facts;
	enum instance_step step;

	/* a look: its answer comes first */
	while (!(r->runs[index].operation & OPERATION_LOOK)) {
		r->host.instance(index, &facts, r->host.userdata);
		facts.alone |= resources_at(r, index)->type->tend && !s->may_start;
		step = instance_next(&s->instance, &facts, clock_boot());
		if (step == INSTANCE_SUCCEEDED || step == INSTANCE_FAILED)
			answer(r, index, step == INSTANCE_SUCCEEDED);
		else if (step != INSTANCE_NOTHING)
			begin(r, index, step);
		else
			break;
	}
	r->host.instance(index, &facts, r->host.userdata);
	if (facts.leaves)
		end_tending(r, index);
	tend(r, index, &facts);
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
	s->tend_at = HA_TIME_ZERO;
	s->late = false;
	if (step == INSTANCE_START || step == INSTANCE_STOP)
		forget_tending(s);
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

/* A second time-out in a row is a failure. A tending that was ended for an order says nothing. */
void instances_tended(struct resources *r, uint16_t index, const struct proc_end *end,
		      const char *text)
{
	struct service *s = service_of(r, index);
	int code = end->how == PROC_EXITED && !end->cut ? end->code : TENDED_UNSURE;
	bool late = end->cut && end->took_us >= resources_at(r, index)->start_timeout_us;
	bool known = code == TENDED_READY || code == TENDED_NO_PROMOTION || code == TENDED_NO_START;
	bool failed = (late && s->late) || (!known && code != TENDED_UNSURE);

	r->runs[index].operation = 0;
	s->late = late;
	if (known || failed || late || end->how == PROC_NOT_RUN) {
		s->ready = code == TENDED_READY;
		s->may_start = s->ready || code == TENDED_NO_PROMOTION;
		(void)snprintf(s->waits, sizeof s->waits, "%s",
			       late ? "its agent does not answer" : text);
	}
	if (code == TENDED_NO_START && s->instance.promoted) /* no obstacle is told of that */
		r->host.say(EVENT_RESOURCE_CHECK, index, s->waits, r->host.userdata);
	if (failed)
		instances_lost(r, index, s->waits);
	else
		settle(r, index);
	r->host.turn(r->host.userdata);
}

void instances_action(struct resources *r, const struct core_action *action)
{
	uint16_t index = action->resource.resource;
	struct service *s = service_of(r, index);

	end_tending(r, index);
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

const char *resources_instance_waits(const struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_at(r, index);
	const struct service *s = &r->services[r->runs[index].number];

	if (!config->everywhere || !config->type->tend || !promotes(config) ||
	    (s->ready && s->instance.up))
		return NULL;
	return s->waits[0] ? s->waits : "it has not started yet";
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
