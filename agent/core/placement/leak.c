/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Carries a leak of an isolated resource from the node that found it into the group's record (K23).
 * placement_find_blocking_absentee() then rules out a takeover by lease alone (Q7).
 */
#include "agent/core/state.h"

/* ---- the node that runs the resource ---- */

void leak_on_check_result(struct core *c, const struct core_event *event)
{
	uint16_t index = event->leak.resource;
	uint8_t kind = event->leak.kind;

	/* With an arbiter, no takeover relies on isolation (K18). */
	if (index >= c->cfg.n_resources || kind >= LEAK_KIND_COUNT_ || c->cfg.arbiter ||
	    kind == c->groups.resources[index].leak)
		return;
	uint16_t group = c->cfg.resources[index].group;

	c->groups.resources[index].leak = kind;
	c->groups.entries[group].leak_unstored |= kind == LEAK_PROVEN;
	core_set_pending(c, TODO_GROUPS | TODO_AGAIN);
	if (kind) {
		struct event *e = core_log_group(c, EVENT_LEAK_FOUND, group, c->self, kind);

		e->resource = index;
		core_set_event_text(e, event->leak.text);
	}
}

uint8_t leak_get_local(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	uint8_t kind = g->leak_unstored ? LEAK_PROVEN : LEAK_NONE;

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].leak > kind)
			kind = c->groups.resources[i].leak;
	return kind;
}

uint8_t leak_update_local(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	g->leak_unstored &= c->desired.groups[group].leak != LEAK_PROVEN;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].state == RESOURCE_OFFLINE)
			c->groups.resources[i].leak = LEAK_NONE;
	uint8_t kind = leak_get_local(c, group);

	if (kind != c->peers[c->self].groups[group].leak)
		core_set_pending(c, TODO_PLACE | TODO_AGAIN);
	return kind;
}

/* ---- the coordinator ---- */

/* The last report of an absent owner counts, because its coordinator may not have stored it. */
static uint8_t find_reported_leak(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;
	uint8_t kind = owner < c->cfg.n_nodes ? c->peers[owner].groups[group].leak : 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (c->peers[n].groups[group].leak > kind)
			kind = c->peers[n].groups[group].leak;
	return kind;
}

/* Returns true if the record has changed. */
static bool store_reported_leak(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	uint8_t kind = find_reported_leak(c, group);
	unsigned int n;

	if (kind <= record->leak)
		return false;
	record->leak = kind;
	if (record->owner != NODE_NONE)
		record_set_leak_node(record, record->owner);
	node_mask_for_each (n, local_hb(c)->installed.members)
		if (!record->leak_on && c->peers[n].groups[group].state != GROUP_OFFLINE)
			record_set_leak_node(record, (uint8_t)n);
	return true;
}

void leak_before_owner_change(struct core *c, uint16_t group, uint8_t owner)
{
	(void)store_reported_leak(c, group);
	if (c->desired.groups[group].leak && owner != NODE_NONE)
		record_set_leak_node(&c->desired.groups[group], owner);
}

static void forget_leak(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];

	core_log_group(c, EVENT_LEAK_ENDED, group, c->self, record->leak);
	record->leak = LEAK_NONE;
	record_set_leak_node(record, NODE_NONE);
}

static bool has_stopped_on(const struct core *c, uint16_t group, uint8_t node)
{
	if (node_mask_has(local_hb(c)->installed.members, node))
		return c->peers[node].groups[group].state == GROUP_OFFLINE;
	return down_all_confirmed_stopped(c, node_bit(node) & votes_all_nodes(c));
}

/* Drops what no longer holds. The members must be in sync. Returns true if the record changed. */
static bool expire_leak(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	uint8_t node = record_get_leak_node(record);
	bool stopped =
		node != NODE_NONE && record->owner == NODE_NONE && has_stopped_on(c, group, node);
	/* In any other state, a restarted daemon may not have checked the resources yet. */
	bool checked = node_mask_has(local_hb(c)->installed.members, node) &&
		       c->peers[node].groups[group].state == GROUP_ONLINE;

	if (stopped)
		record_set_leak_node(record, NODE_NONE);
	if (record->leak != LEAK_TEMPORARY || (record->leak_on && !checked) ||
	    find_reported_leak(c, group))
		return stopped;
	forget_leak(c, group);
	return true;
}

bool leak_update_records(struct core *c, bool in_sync)
{
	bool changed = false;

	/* The peer may still rely on the records (A7). */
	if (arbiter_in_single_node_view(c))
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (store_reported_leak(c, g) || (in_sync && expire_leak(c, g))) {
			c->desired.groups[g].version = records_next_version(c);
			changed = true;
		}
	return changed;
}

uint8_t leak_handle_clear_request(struct core *c, const struct request *r)
{
	struct group_desired *record = &c->desired.groups[r->group];

	if (find_reported_leak(c, r->group))
		return REPLY_UNMET_PREREQ;
	if (!record->leak)
		return REPLY_NOTHING_TO_DO;
	/* Otherwise this command would start a second instance, without saying so. */
	if (record->leak_on &&
	    !node_mask_has(local_hb(c)->installed.members, record_get_leak_node(record)))
		return REPLY_NOT_CONFIRMED_DOWN;
	forget_leak(c, r->group);
	record->version = records_next_version(c);
	records_on_desired_change(c);
	return REPLY_NONE;
}
