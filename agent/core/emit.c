/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Emits actions and events, which are the only effects that a step has outside the core. */
#include "agent/core/state.h"

#include <assert.h>
#include <string.h>

void core_set_pending(struct core *c, unsigned int work)
{
	c->todo |= work;
}

void core_clear_pending(struct core *c, unsigned int work)
{
	c->todo &= ~work;
}

bool core_is_pending(const struct core *c, unsigned int work)
{
	return c->todo & work;
}

struct core_action *core_emit_action(struct core *c, enum core_action_type type)
{
	struct core_actions *list = c->actions;

	assert(list->n < CORE_ACTIONS_MAX);
	struct core_action *action = &list->action[list->n++];
	memset(action, 0, sizeof *action);
	action->type = type;
	return action;
}

/* The daemons restart in turn during a membership change, and so briefly lose contact (J7). */
static bool is_expected_now(const struct core *c, enum event_id id)
{
	return (id == EVENT_NODE_LATE || id == EVENT_NODE_STALLED || id == EVENT_LINK_DOWN ||
		id == EVENT_NODE_ISOLATED || id == EVENT_TAKEOVER_WAITING) &&
	       c->desired.cluster.changes_members;
}

struct event *core_log_event(struct core *c, enum event_id id, uint8_t node, const uint64_t arg[4])
{
	struct event *e = &core_emit_action(c, CORE_ACTION_EVENT)->event;

	e->id = (uint16_t)id;
	e->at = c->now;
	e->origin = c->self;
	e->node = node;
	e->group = UINT16_MAX;
	e->resource = UINT16_MAX;
	e->epoch = local_hb(c)->installed.epoch;
	memcpy(e->arg, arg, sizeof e->arg);
	if (is_expected_now(c, id)) {
		e->arg[3] = 1; /* makes the event a notice */
		core_set_event_text(e, "this is expected while nodes or links are being changed");
	}
	return e;
}

void core_set_event_text(struct event *e, const char *text)
{
	size_t n = text ? strlen(text) : 0;

	if (n >= sizeof e->text)
		n = sizeof e->text - 1;
	if (n)
		memcpy(e->text, text, n);
}

struct event *core_log_group_event(struct core *c, enum event_id id, uint16_t group, uint8_t node,
				   const uint64_t arg[4])
{
	struct event *e = core_log_event(c, id, node, arg);

	e->group = group;
	return e;
}

struct event *core_log_resource_event(struct core *c, enum event_id id, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];
	struct event *e = core_log_group(c, id, c->cfg.resources[index].group, c->self);

	e->resource = index;
	e->arg[0] = r->operation;
	e->arg[1] = r->operation ? ha_time_since(c->now, r->started) : 0;
	return e;
}

uint32_t core_next_operation_id(struct core *c)
{
	c->last_operation = c->last_operation >= OPERATION_MAX ? 1 : c->last_operation + 1;
	return c->last_operation;
}
