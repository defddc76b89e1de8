/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What runs here although no agent has started it (rule G22): systemd did at boot, or a person. It
 * goes on as part of its group where that is to run, and is stopped elsewhere. Leases and proofs
 * know nothing of it.
 */
#include "core/internal.h"

static void say(struct core *c, uint16_t index, uint8_t former, const char *text)
{
	uint8_t found = c->groups.resources[index].found;

	if (former == FOUND_IN_USE)
		resource_say(c, EVENT_DISK_FREE, index);
	if (found == FOUND_RUNNING)
		core_say_text(resource_say(c, EVENT_RESOURCE_FOUND, index), text);
	if (found == FOUND_IN_USE)
		core_say_text(resource_say(c, EVENT_DISK_IN_USE, index), text);
}

void found_note(struct core *c, const struct core_event *event)
{
	uint16_t i = event->found.resource;
	uint8_t found = event->found.found;
	struct resource *r;
	uint8_t former;

	if (i >= c->cfg.n_resources || found > FOUND_STANDBY)
		return;
	r = &c->groups.resources[i];
	if (found == FOUND_STANDBY || r->standby) { /* nothing else is told of these (rule G47) */
		r->standby = found == FOUND_STANDBY;
		todo(c, TODO_GROUPS);
		return;
	}
	former = r->found;
	if (r->state != RESOURCE_OFFLINE || former == found ||
	    (former == FOUND_IN_USE && found == FOUND_LOOKING)) /* it counts until the answer */
		return;
	r->booted = found == FOUND_LOOKING ? own(c)->mode == NODE_MODE_STARTING
					   : r->booted && r->found == FOUND_LOOKING;
	r->found = found;
	say(c, i, former, event->found.text);
	todo(c, TODO_PLACE | TODO_GROUPS);
}

uint8_t found_of(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	uint8_t all = FOUND_NOTHING;

	for (uint16_t i = g->first; !g->run && i < g->first + g->n; i++) {
		if (c->groups.resources[i].found == FOUND_LOOKING)
			return FOUND_LOOKING;
		if (c->groups.resources[i].found == FOUND_RUNNING)
			all = FOUND_RUNNING;
	}
	return all;
}

bool found_in_use(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].found == FOUND_IN_USE)
			return true;
	return false;
}

/*
 * What was found may have begun with wrong data, such as those below a mount that came too late.
 * While that is still looked for nobody knows, and found_in_the_way() has the start wait.
 */
static bool came_too_early(const struct core *c, uint16_t index)
{
	const struct core_resource_config *cfg = &c->cfg.resources[index];

	for (uint8_t d = 0; d < cfg->n_deps; d++) {
		const struct resource *r = &c->groups.resources[cfg->deps[d]];

		if (!c->cfg.resources[cfg->deps[d]].address && r->found != FOUND_RUNNING &&
		    r->found != FOUND_LOOKING && r->state != RESOURCE_ONLINE &&
		    !(r->state == RESOURCE_STARTING && r->goes_on))
			return true;
	}
	return false;
}

/* It is known where the group belongs, and this node may act on that by itself. */
static bool is_decided(const struct core *c, uint16_t group)
{
	return own(c)->installed.epoch && c->lease.valid && own(c)->warm &&
	       own(c)->mode == NODE_MODE_ONLINE && !core_suspended(c) &&
	       c->desired.groups[group].version.epoch == own(c)->installed.epoch;
}

bool found_astray(const struct core *c, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];
	uint16_t group = c->cfg.resources[index].group;
	const struct group_intent *row = &c->desired.groups[group];
	uint8_t next;

	if (r->state != RESOURCE_OFFLINE || r->found != FOUND_RUNNING || !is_decided(c, group))
		return false;
	/* an order stands, also after a boot; what a person has started since is his business */
	if (row->wanted == WANTED_OFFLINE)
		return r->booted && row->request.number;
	next = row->owner != NODE_NONE ? row->owner
	       : row->paused && row->cause == CAUSE_CHANGE
		       ? (uint8_t)NODE_NONE /* wherever it runs (C7) */
		       : row->target;
	if (next != c->self)
		return next != NODE_NONE && node_mask_has(own(c)->installed.members, next);
	if (row->owner == NODE_NONE)
		return false;
	return r->stop ? r->booted : came_too_early(c, index);
}

bool found_in_the_way(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].astray ||
		    c->groups.resources[i].found == FOUND_LOOKING || found_astray(c, i))
			return true;
	return false;
}
