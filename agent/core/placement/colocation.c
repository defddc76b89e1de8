/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Queries about colocated groups (G21). A group with `start_same_node` follows the groups in its
 * `start_after`. All groups that are connected in this way, directly or not, form a colocation set.
 */
#include "agent/core/state.h"

static bool group_follows(const struct core *c, uint16_t group, uint16_t other)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	for (uint8_t i = 0; cfg->start_same_node && i < cfg->n_start_after; i++)
		if (cfg->start_after[i] == other)
			return true;
	return false;
}

void colocation_compute_sets(struct core *c)
{
	bool changed = true;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		c->groups.entries[g].colocation_set = g;
	while (changed) {
		changed = false;
		for (uint16_t g = 0; g < c->cfg.n_groups; g++)
			for (uint16_t o = 0; o < c->cfg.n_groups; o++) {
				struct group *a = &c->groups.entries[g], *b = &c->groups.entries[o];

				if (a->colocation_set == b->colocation_set ||
				    !group_follows(c, g, o))
					continue;
				a->colocation_set = b->colocation_set =
					a->colocation_set < b->colocation_set ? a->colocation_set
									      : b->colocation_set;
				changed = true;
			}
	}
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		for (uint16_t o = 0; o < c->cfg.n_groups; o++)
			if (colocation_in_same_set(c, g, o))
				c->groups.entries[g].colocation_end = (uint16_t)(o + 1);
}

bool colocation_in_same_set(const struct core *c, uint16_t group, uint16_t other)
{
	return c->groups.entries[other].colocation_set == c->groups.entries[group].colocation_set;
}

bool colocation_move_is_pending(const struct group_desired *record)
{
	return record->owner != NODE_NONE && record->target != NODE_NONE &&
	       record->target != record->owner;
}

/*
 * Returns whether the group itself has no reason to leave its node, regardless of the groups with
 * which it is colocated.
 */
static bool has_no_reason_to_move(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	return record->owner != NODE_NONE && !record_stops_group(record) &&
	       !colocation_move_is_pending(record) && !node_is_draining(c, record->owner) &&
	       !node_has_failed_group(c, group, record->owner) &&
	       !node_mask_has(c->groups.entries[group].banned_on, record->owner);
}

bool colocation_group_stays(const struct core *c, uint16_t group)
{
	uint16_t next[GROUPS_MAX] = {group}, n = 1;
	bool seen[GROUPS_MAX] = {false};

	seen[group] = true;
	while (n > 0) {
		uint16_t at = next[--n];
		const struct core_group_config *cfg = &c->cfg.groups[at];

		if (!has_no_reason_to_move(c, at) ||
		    c->desired.groups[at].owner != c->desired.groups[group].owner)
			return false;
		/*
		 * A group that can run without the groups in its `start_after` stays on its node
		 * when those groups leave.
		 */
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

uint16_t colocation_follower_to_stop(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (group_follows(c, g, group) && !colocation_group_stays(c, g) &&
		    c->peers[owner].groups[g].state != GROUP_OFFLINE)
			return g;
	return UINT16_MAX;
}

static bool is_failure_cause(uint8_t cause)
{
	return cause == CAUSE_FAILOVER || cause == CAUSE_FAILURE || cause == CAUSE_MONITOR;
}

/*
 * Returns whether the group should run and can start without an administrator's request. If so, the
 * other groups of its colocation set must be placed on a node where this group can run.
 */
static bool group_constrains_colocation_set(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (record->target_state != TARGET_ONLINE || record->owner != NODE_NONE)
		return record->target_state == TARGET_ONLINE;
	return !is_failure_cause(record->cause) ||
	       (!c->cfg.groups[group].failover_manual && !placement_at_failover_limit(c, group));
}

bool colocation_set_fits_node(const struct core *c, uint16_t group, unsigned int node)
{
	colocation_for_each (g, c, group) {
		if (g == group || !group_constrains_colocation_set(c, g))
			continue;
		/*
		 * Reject the node if the colocated group `g` cannot run there, or if `g` is running
		 * and may not share a node with `group`.
		 */
		if (!placement_any_eligible(c, g, node_bit(node)) ||
		    (c->desired.groups[g].owner != NODE_NONE &&
		     exclusion_separates_groups(c, group, g)))
			return false;
	}
	return true;
}

bool colocation_set_stays_elsewhere(const struct core *c, uint16_t group, unsigned int node)
{
	colocation_for_each (g, c, group)
		if (g != group && has_no_reason_to_move(c, g) && c->desired.groups[g].owner != node)
			return true;
	return false;
}
