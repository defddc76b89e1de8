/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Acting and saying: the only ways in which a step has an effect outside of the core. */
#include "core/internal.h"

#include <assert.h>
#include <string.h>

void todo(struct core *c, unsigned int what)
{
	c->todo |= what;
}

void todo_done(struct core *c, unsigned int what)
{
	c->todo &= ~what;
}

bool todo_is(const struct core *c, enum todo what)
{
	return c->todo & what;
}

struct core_action *core_act(struct core *c, enum core_action_type type)
{
	struct core_actions *list = c->actions;

	assert(list->n < CORE_ACTIONS_MAX);
	struct core_action *action = &list->action[list->n++];
	memset(action, 0, sizeof *action);
	action->type = type;
	return action;
}

struct event *core_say_with(struct core *c, enum event_id id, uint8_t node, const uint64_t arg[4])
{
	struct event *e = &core_act(c, CORE_ACTION_EVENT)->event;

	e->id = (uint16_t)id;
	e->at = c->now;
	e->origin = c->self;
	e->node = node;
	e->group = UINT16_MAX;
	e->resource = UINT16_MAX;
	e->epoch = own(c)->installed.epoch;
	memcpy(e->arg, arg, sizeof e->arg);
	return e;
}

void core_say_text(struct event *e, const char *text)
{
	size_t n = text ? strlen(text) : 0;

	if (n >= sizeof e->text)
		n = sizeof e->text - 1;
	if (n)
		memcpy(e->text, text, n);
}

struct event *group_say_with(struct core *c, enum event_id id, uint16_t group, uint8_t node,
			     const uint64_t arg[4])
{
	struct event *e = core_say_with(c, id, node, arg);

	e->group = group;
	return e;
}

struct event *resource_say(struct core *c, enum event_id id, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];
	struct event *e = group_say(c, id, c->cfg.resources[index].group, c->self);

	e->resource = index;
	e->arg[0] = r->operation;
	e->arg[1] = r->operation ? ha_time_since(c->now, r->started) : 0;
	return e;
}

uint32_t operation_next(struct core *c)
{
	c->last_operation = c->last_operation >= OPERATION_MAX ? 1 : c->last_operation + 1;
	return c->last_operation;
}
