/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Groups that share their node (rule G21): one follows those of its start_after. All that are tied
 * to each other by that, directly or not, are a team. Questions only.
 */
#include "core/internal.h"

static bool follows(const struct core *c, uint16_t group, uint16_t other)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	for (uint8_t i = 0; cfg->start_same_node && i < cfg->n_start_after; i++)
		if (cfg->start_after[i] == other)
			return true;
	return false;
}

void team_find(struct core *c)
{
	bool changed = true;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		c->groups.entries[g].team = g;
	while (changed) {
		changed = false;
		for (uint16_t g = 0; g < c->cfg.n_groups; g++)
			for (uint16_t o = 0; o < c->cfg.n_groups; o++) {
				struct group *a = &c->groups.entries[g], *b = &c->groups.entries[o];

				if (a->team == b->team || !follows(c, g, o))
					continue;
				a->team = b->team = a->team < b->team ? a->team : b->team;
				changed = true;
			}
	}
}

bool team_has(const struct core *c, uint16_t group, uint16_t other)
{
	return c->groups.entries[other].team == c->groups.entries[group].team;
}

bool team_is_sent(const struct group_intent *row)
{
	return row->owner != NODE_NONE && row->target != NODE_NONE && row->target != row->owner;
}

/* Nothing of its own takes it away from its node. */
static bool is_settled(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	return row->owner != NODE_NONE && !row_stops_group(row) && !team_is_sent(row) &&
	       !place_leaves(c, row->owner) && !place_failed(c, group, row->owner) &&
	       !node_mask_has(c->groups.entries[group].shut, row->owner);
}

bool team_stays(const struct core *c, uint16_t group)
{
	uint16_t next[GROUPS_MAX] = {group}, n = 1;
	bool seen[GROUPS_MAX] = {false};

	seen[group] = true;
	while (n > 0) {
		uint16_t at = next[--n];
		const struct core_group_config *cfg = &c->cfg.groups[at];

		if (!is_settled(c, at) ||
		    c->desired.groups[at].owner != c->desired.groups[group].owner)
			return false;
		/* one that can do without the others stays without them */
		if (!cfg->start_same_node || cfg->start_wait_continue)
			continue;
		for (uint8_t i = 0; i < cfg->n_start_after; i++) {
			uint16_t leader = cfg->start_after[i];

			if (!seen[leader])
				next[n++] = leader;
			seen[leader] = true;
		}
	}
	return true;
}

uint16_t team_stops_first(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (follows(c, g, group) && !team_stays(c, g) &&
		    c->peers[owner].groups[g].state != GROUP_OFFLINE)
			return g;
	return UINT16_MAX;
}

static bool is_lost(uint8_t cause)
{
	return cause == CAUSE_FAILOVER || cause == CAUSE_FAILURE || cause == CAUSE_MONITOR;
}

/* The group is to run, and needs no command for that: the others are to be where it can be. */
static bool counts(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	if (row->wanted != WANTED_ONLINE || row->owner != NODE_NONE)
		return row->wanted == WANTED_ONLINE;
	return !is_lost(row->cause) ||
	       (!c->cfg.groups[group].failover_manual && !place_worn_out(c, group));
}

bool team_fits(const struct core *c, uint16_t group, unsigned int node)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (g == group || !team_has(c, group, g) || !counts(c, g))
			continue;
		/* one that runs would be in the way there, too */
		if (!place_possible(c, g, node_bit(node)) ||
		    (c->desired.groups[g].owner != NODE_NONE && exclude_parts(c, group, g)))
			return false;
	}
	return true;
}

bool team_is_elsewhere(const struct core *c, uint16_t group, unsigned int node)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (g != group && team_has(c, group, g) && is_settled(c, g) &&
		    c->desired.groups[g].owner != node)
			return true;
	return false;
}
