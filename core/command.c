/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What the coordinator makes of commands about groups and resources (rules N4, G8 to G13), when
 * request.c has brought them here. A command starts and stops nothing: it is refused, or it writes
 * the group's row. The rest follows from the row: the former owner stops the group (group.c), and
 * a group without an owner is given to a node (place.c), best to the target in the row.
 *
 * Each command_*() for a request returns an enum answer_code; ANSWER_NONE: the row is written.
 */
#include "core/internal.h"

#include <string.h>

/* ---- where the group is ---- */

static bool active(uint8_t state)
{
	return state == GROUP_STARTING || state == GROUP_ONLINE;
}

/* The member where it is active; NODE_NONE if on none. */
static uint8_t active_on(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (active(c->peers[n].groups[group].state))
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static bool all_offline(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE)
			return false;
	}
	return true;
}

/* The group runs by order, and only there: what is to change can change in place. */
static bool settled(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->intents[group];

	return row->owner != NODE_NONE && active_on(c, group) == row->owner &&
	       !place_failed(c, group, row->owner);
}

/* One of these resources failed to start or stop on `node`: an order to start has a meaning. */
static bool has_failed(const struct core *c, uint16_t first, uint16_t end, uint8_t node)
{
	for (uint16_t i = first; i < end; i++) {
		enum resource_state state = core_resource_state(c, i, node);

		if (state == RESOURCE_START_FAILED || state == RESOURCE_STOP_FAILED)
			return true;
	}
	return false;
}

static bool group_has_failed(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups[group];

	return has_failed(c, g->first, (uint16_t)(g->first + g->n), c->intents[group].owner);
}

/* Where the group is well, or is sent from there; NODE_NONE: it can still start where an order
 * says. */
static uint8_t running_on(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->intents[group];

	if (row->wanted != WANTED_ONLINE || !settled(c, group) || group_has_failed(c, group))
		return NODE_NONE;
	return team_is_sent(row) ? row->target : row->owner;
}

/* ---- where it may go ---- */

/* A named target must be in the group's list and be able to take it now. */
static uint8_t check_target(const struct core *c, uint16_t group, uint8_t target)
{
	if (target == NODE_NONE)
		return ANSWER_NONE;
	if (!place_listed(c, group, target) || !c->cfg.nodes[target].hosts)
		return ANSWER_BAD_TARGET;
	uint8_t mode = c->peers[target].head.mode;
	if (!node_mask_has(own(c)->installed.members, target) || mode != NODE_MODE_ONLINE ||
	    place_leaves(c, target))
		return ANSWER_TARGET_DOWN;
	if (exclude_forbids(c, group, target))
		return ANSWER_EXCLUDED;
	if (place_barred(c, group, target))
		return ANSWER_OBSTACLE;
	if (!copies_complete(c, group, target))
		return ANSWER_OLD_COPY;
	/* it would go on to a better one at once (M9) */
	return place_unfit(c, group, target) || place_preferred(c, group, target) != NODE_NONE
		       ? ANSWER_UNFIT
		       : ANSWER_NONE;
}

/* check_target() for the group and for its team, which goes with it (rule G21). */
static uint8_t check_team(const struct core *c, uint16_t group, uint8_t target)
{
	uint8_t code = check_target(c, group, target);

	for (uint16_t g = 0; target != NODE_NONE && g < c->cfg.n_groups; g++)
		if (code == ANSWER_NONE && team_has(c, group, g) &&
		    c->intents[g].owner != NODE_NONE && c->intents[g].wanted == WANTED_ONLINE &&
		    check_target(c, g, target))
			code = ANSWER_TOGETHER;
	return code;
}

/* Whether the group may start on `target`, or anywhere: not apart from those that it follows. */
static uint8_t check_start(const struct core *c, uint16_t group, uint8_t target)
{
	uint8_t at = running_on(c, group), code;

	if (target != NODE_NONE && target == at)
		return ANSWER_NONE;
	code = check_target(c, group, target);
	if (code == ANSWER_NONE && target != NODE_NONE && at != NODE_NONE)
		return ANSWER_ELSEWHERE;
	if (code == ANSWER_NONE && target != NODE_NONE && c->cfg.groups[group].start_same_node &&
	    team_is_elsewhere(c, group, target))
		return ANSWER_TOGETHER;
	return code;
}

/* ---- its row ---- */

/* An order: whatever is known of failures is forgotten (rules G6, G8, G10). */
static void write_group_row(struct core *c, const struct request *r, uint16_t group, uint8_t wanted)
{
	struct group_intent *row = &c->intents[group];

	row->version = intent_next_version(c);
	row->request = r->id;
	row->wanted = wanted;
	row->paused = false;
	row->attempt = next_attempt(row->attempt);
	row->failovers = 0;
	c->groups[group].retries = 0;
	intent_changed(c);
}

/* As write_group_row(), and the group is placed anew, best at `target`. */
static void place_anew(struct core *c, const struct request *r, uint16_t group, uint8_t target)
{
	struct group_intent *row = &c->intents[group];

	if (row->owner != NODE_NONE)
		c->groups[group].last_owner = row->owner;
	row->owner = NODE_NONE;
	row->target = target;
	row->cause = CAUSE_ADMIN;
	c->groups[group].under_way = true;
	write_group_row(c, r, group, WANTED_ONLINE);
}

/* ---- single resources (rule G12) ---- */

static bool any_stopped(const struct core *c, uint16_t group)
{
	for (uint16_t i = 0; i < c->groups[group].n; i++)
		if (row_stops(&c->intents[group], i))
			return true;
	return false;
}

static bool depends(const struct core *c, uint16_t dependent, uint16_t on)
{
	const struct core_resource_config *r = &c->cfg.resources[dependent];

	for (uint8_t d = 0; d < r->n_deps; d++)
		if (r->deps[d] == on)
			return true;
	return false;
}

/* The bits of `index` and of all that depends on it are set, or those of what it depends on
 * cleared. True if one has changed. */
static bool mark(struct core *c, uint16_t index, bool stopped)
{
	uint16_t group = c->cfg.resources[index].group, first = c->groups[group].first;
	uint16_t end = (uint16_t)(first + c->groups[group].n);
	struct group_intent *row = &c->intents[group];
	bool concerned[RESOURCES_MAX] = {false}, changed = false;

	concerned[index] = true;
	for (uint16_t i = index; stopped && i < end; i++)
		for (uint16_t j = (uint16_t)(i + 1); concerned[i] && j < end; j++)
			concerned[j] |= depends(c, j, i);
	for (uint16_t i = index; !stopped && i-- > first;)
		for (uint16_t j = (uint16_t)(i + 1); j <= index; j++)
			concerned[i] |= concerned[j] && depends(c, j, i);
	for (uint16_t i = first; i < end; i++) {
		if (!concerned[i] || row_stops(row, i - first) == stopped)
			continue;
		row_set_stop(row, i - first, stopped);
		changed = true;
	}
	return changed;
}

uint8_t command_resource_start(struct core *c, const struct request *r)
{
	uint16_t group = c->cfg.resources[r->object].group;
	struct group_intent *row = &c->intents[group];
	uint8_t code = check_start(c, group, r->target);

	if (code != ANSWER_NONE)
		return code;
	bool wanted = row->wanted == WANTED_ONLINE, here = settled(c, group);
	bool failed = here && has_failed(c, r->object, (uint16_t)(r->object + 1), row->owner);
	for (uint16_t i = 0; !wanted && i < c->groups[group].n; i++)
		row_set_stop(row, i, true);
	if (!mark(c, r->object, false) && wanted && here && !failed)
		return ANSWER_NOTHING_TO_DO;
	if (here)
		write_group_row(c, r, group, WANTED_ONLINE);
	else
		place_anew(c, r, group, r->target);
	return ANSWER_NONE;
}

uint8_t command_resource_stop(struct core *c, const struct request *r)
{
	uint16_t group = c->cfg.resources[r->object].group;
	struct group_intent *row = &c->intents[group];
	bool stuck = row->owner != NODE_NONE &&
		     core_resource_state(c, r->object, row->owner) == RESOURCE_STOP_FAILED;

	if (row->wanted == WANTED_OFFLINE || (!mark(c, r->object, true) && !stuck))
		return ANSWER_NOTHING_TO_DO;
	row->version = intent_next_version(c);
	row->request = r->id;
	if (stuck) /* a new attempt tries it again at once (rule G15) */
		row->attempt = next_attempt(row->attempt);
	intent_changed(c);
	return ANSWER_NONE;
}

/* ---- groups: start, stop, pause ---- */

uint8_t command_group_start(struct core *c, const struct request *r)
{
	struct group_intent *row = &c->intents[r->group];
	uint8_t code = check_start(c, r->group, r->target);
	bool whole = !any_stopped(c, r->group);

	if (code != ANSWER_NONE)
		return code;
	/* where it goes by a former order or a failure is not where this one wants it */
	bool goes = row->wanted == WANTED_ONLINE && active_on(c, r->group) != NODE_NONE &&
		    !settled(c, r->group) && r->target == NODE_NONE;
	if (whole && (goes || running_on(c, r->group) != NODE_NONE))
		return ANSWER_NOTHING_TO_DO;
	memset(row->stopped, 0, sizeof row->stopped);
	if (settled(c, r->group) && (r->target == NODE_NONE || r->target == row->owner ||
				     r->target == running_on(c, r->group)))
		write_group_row(c, r, r->group, WANTED_ONLINE);
	else
		place_anew(c, r, r->group, r->target);
	return ANSWER_NONE;
}

uint8_t command_group_stop(struct core *c, const struct request *r)
{
	struct group_intent *row = &c->intents[r->group];

	if (row->wanted == WANTED_OFFLINE && all_offline(c, r->group))
		return ANSWER_NOTHING_TO_DO;
	row->wanted = WANTED_OFFLINE;
	c->groups[r->group].last_owner = NODE_NONE; /* who starts it again moves it from nowhere */
	/* rule G13: who waits keeps its owner; the order is in the row all the same */
	if (row->owner != NODE_NONE && wait_stop_for(c, r->group) == UINT16_MAX)
		row->owner = NODE_NONE;
	row->target = NODE_NONE;
	row->cause = CAUSE_ADMIN;
	write_group_row(c, r, r->group, WANTED_OFFLINE);
	return ANSWER_NONE;
}

/*
 * Stops the group for a change of the configuration (C7). Afterwards it runs where it did: pinned
 * by a command as before, or until a failback (G9). A group that somebody has stopped stays so.
 */
uint8_t command_group_pause(struct core *c, const struct request *r)
{
	struct group_intent *row = &c->intents[r->group];
	uint8_t at = row->owner != NODE_NONE ? row->owner : active_on(c, r->group);
	bool named = row->target != NODE_NONE && row->cause == CAUSE_ADMIN;

	if (row->wanted == WANTED_OFFLINE)
		return ANSWER_NOTHING_TO_DO;
	if (!pause_may_begin(c))
		return ANSWER_NOT_READY;
	write_group_row(c, r, r->group, WANTED_ONLINE);
	row->paused = true;
	row->cause = named ? CAUSE_ADMIN : CAUSE_CHANGE;
	if (row->target == NODE_NONE)
		row->target = at;
	c->groups[r->group].under_way = true;
	if (row->owner != NODE_NONE && wait_stop_for(c, r->group) == UINT16_MAX) {
		c->groups[r->group].last_owner = row->owner;
		row->owner = NODE_NONE;
	}
	intent_changed(c);
	return ANSWER_NONE;
}

/* ---- groups: move ---- */

/* The next one of the group's list after `current` that can take it, best in good company. */
static uint8_t next_target(const struct core *c, uint16_t group, uint8_t current)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	uint8_t at = 0, second = NODE_NONE;

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == current)
			at = i;
	for (uint8_t i = 1; i <= g->n_nodes; i++) {
		uint8_t n = g->nodes[(at + i) % g->n_nodes];

		if (n == current || check_team(c, group, n) != ANSWER_NONE)
			continue;
		if (!exclude_avoids(c, group, n) && !monitor_any_error(c, n))
			return n;
		if (second == NODE_NONE)
			second = n;
	}
	return second;
}

bool command_set_target(struct core *c, uint16_t group, uint8_t target, uint8_t cause)
{
	bool any = false;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct group_intent *row = &c->intents[g];

		if (!team_has(c, group, g) || row->wanted != WANTED_ONLINE ||
		    row->owner == NODE_NONE || (row->owner == target && !team_is_sent(row)))
			continue;
		row->version = intent_next_version(c);
		row->target = target;
		row->cause = g == group ? cause : (uint8_t)CAUSE_TOGETHER;
		any = true;
	}
	return any;
}

/* The group's team goes with it, also to a node where one of them has failed before. */
static void move_anew(struct core *c, const struct request *r, uint8_t target)
{
	struct group_intent *row = &c->intents[r->group];
	bool any = team_is_sent(row) && row->owner == target; /* it is still on `target` */

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct group_intent *other = &c->intents[g];

		if (g == r->group || !team_has(c, r->group, g) || other->owner == NODE_NONE)
			continue;
		other->version = intent_next_version(c);
		other->attempt = next_attempt(other->attempt);
		other->failovers = 0;
		any = true;
	}
	(void)command_set_target(c, r->group, target, CAUSE_ADMIN);
	if (any && row->owner != NODE_NONE)
		write_group_row(c, r, r->group, WANTED_ONLINE);
	else
		place_anew(c, r, r->group, target);
}

uint8_t command_group_move(struct core *c, const struct request *r)
{
	uint8_t code = check_team(c, r->group, r->target), target = r->target;
	uint8_t current = active_on(c, r->group);

	if (code != ANSWER_NONE)
		return code;
	if (c->intents[r->group].wanted != WANTED_ONLINE)
		return ANSWER_OFFLINE;
	if (target == NODE_NONE)
		target = next_target(c, r->group, current);
	if (target == NODE_NONE)
		return ANSWER_NO_TARGET;
	/* one that a former order takes away from there is to come back */
	if (target == current && target == c->intents[r->group].owner &&
	    !team_is_sent(&c->intents[r->group]))
		return ANSWER_NOTHING_TO_DO;
	if (current != NODE_NONE && current != target && place_unproven(c))
		return ANSWER_UNPROVEN; /* it would be stopped, and could not be started again */
	move_anew(c, r, target);
	return ANSWER_NONE;
}
