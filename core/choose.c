/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Where a group could go, and why it is placed nowhere (rules G5, G8, G10, G11, G13). Questions
 * only, answered from what this node knows; the coordinator acts on them in place.c.
 */
#include "core/internal.h"

#define UNFITTING (4U * (GROUPS_MAX * (MONITORS_MAX + 1U) + 1U)) /* more than all below it */
#define RANKS	  (2 * UNFITTING)

/*
 * Rule M9: how many preference monitors of the group and its team fail on `node`. One that has yet
 * to check counts as well, unless the group `runs` there: that is no reason to go.
 */
static unsigned int against(const struct core *c, uint16_t group, unsigned int node, bool runs)
{
	unsigned int sum = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (!team_has(c, group, g) ||
		    (g != group && c->desired.groups[g].wanted != WANTED_ONLINE))
			continue;
		sum += c->groups.entries[g].against[node];
		sum += !runs && node_mask_has(c->groups.entries[g].unsure, node);
	}
	return sum;
}

/* Less is better; within one rank the order of the list decides. */
static unsigned int rank(const struct core *c, uint16_t group, unsigned int node)
{
	struct connectivity report = connectivity_of(c, node); /* rules A24, L21 */
	bool doubtful = monitor_any_error(c, node) || report.arbiter == ARBITER_REACH_LOST;

	return (place_barred(c, group, node) || report.starved ? RANKS : 0U) +
	       (team_fits(c, group, node) ? 0U : UNFITTING) + 4 * against(c, group, node, false) +
	       (exclude_avoids(c, group, node) ? 2U : 0U) + (doubtful ? 1U : 0U);
}

/* Rule G22: what runs there goes on without a break, if anybody reaches it. */
static bool runs_already(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].groups[group].found == FOUND_RUNNING && !place_barred(c, group, node);
}

/* The target of a command first, then the best of its list that could take it (G5). Where it ran
 * before a change (C7) is only the best of those where it does not run already. */
uint8_t place_choose(const struct core *c, uint16_t group)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	const struct group_intent *row = &c->desired.groups[group];
	node_mask nodes = wait_nodes(c, group);
	unsigned int best_rank = UINT32_MAX;
	uint8_t best = NODE_NONE;

	for (uint8_t i = 0; i < g->n_nodes; i++) {
		uint8_t n = g->nodes[i];
		/* those of its team that run need not go for it */
		bool ran = n == row->target && row->cause == CAUSE_CHANGE;
		unsigned int r = (ran ? 0 : rank(c, group, n)) +
				 (runs_already(c, group, n) ? 0 : RANKS) +
				 (team_is_elsewhere(c, group, n) ? 2 * RANKS : 0);

		r = 2 * r + !ran;

		if (!node_mask_has(nodes, n) || !place_candidate(c, group, n))
			continue;
		if (n == row->target && !ran)
			return n;
		if (r < best_rank) {
			best_rank = r;
			best = n;
		}
	}
	return best;
}

uint8_t place_other(const struct core *c, uint16_t group, node_mask nodes)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	uint8_t best = NODE_NONE;

	for (uint8_t i = 0; i < g->n_nodes; i++) {
		uint8_t n = g->nodes[i];

		/* who follows nobody goes all the same, and the others if they can */
		if (node_mask_has(nodes, n) && place_possible(c, group, node_bit(n)) &&
		    (!g->start_same_node || team_fits(c, group, n)) &&
		    (best == NODE_NONE || rank(c, group, n) < rank(c, group, best)))
			best = n;
	}
	return best;
}

uint8_t place_preferred(const struct core *c, uint16_t group, uint8_t than)
{
	unsigned int n, now = against(c, group, than, true);
	node_mask better = 0;

	node_mask_for_each (n, now ? own(c)->installed.members & ~node_bit(than) : 0) {
		if (against(c, group, n, false) < now && team_fits(c, group, n))
			better |= node_bit(n);
	}
	return better ? place_other(c, group, better) : (uint8_t)NODE_NONE;
}

/* Rule G9: a better one than its owner, where nothing would hold it up. */
uint8_t place_better(const struct core *c, uint16_t group)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	const struct group_intent *row = &c->desired.groups[group];
	node_mask nodes = wait_nodes(c, group);
	uint16_t other;

	if (wait_block(c, group, &other) != GROUP_BLOCK_NONE)
		return NODE_NONE;
	for (uint8_t i = 0; i < g->n_nodes && g->nodes[i] != row->owner; i++) {
		uint8_t n = g->nodes[i];

		if (node_mask_has(nodes, n) && place_candidate(c, group, n) &&
		    rank(c, group, n) == 0)
			return n;
	}
	return NODE_NONE;
}

/* The group itself is to blame, often enough. */
static bool at_limit(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	return place_worn_out(c, group) &&
	       (row->cause == CAUSE_FAILURE || row->cause == CAUSE_MONITOR);
}

static bool needs_person(const struct core *c, uint16_t group)
{
	uint8_t cause = c->desired.groups[group].cause;

	if (!c->cfg.groups[group].failover_manual)
		return false;
	if (cause == CAUSE_GATE) /* it waits for the node where it was (rule M8) */
		return place_choose(c, group) != c->desired.groups[group].target;
	return cause == CAUSE_FAILOVER || cause == CAUSE_FAILURE || cause == CAUSE_MONITOR;
}

enum group_block place_block(const struct core *c, uint16_t group, uint16_t *ret_for)
{
	*ret_for = UINT16_MAX;
	if (!site_lets_place(c, group))
		return GROUP_BLOCK_SITE;
	if (pause_lasts(c, group))
		return GROUP_BLOCK_CHANGE;
	if (core_suspended(c) &&
	    !c->groups.entries[group].under_way) /* nothing starts by itself (O1) */
		return GROUP_BLOCK_SUSPENDED;
	if (c->desired.groups[group].failovers == FAILOVERS_HALTED)
		return GROUP_BLOCK_HALTED;
	if (at_limit(c, group))
		return GROUP_BLOCK_LIMIT;
	if (needs_person(c, group))
		return GROUP_BLOCK_MANUAL;
	if (place_in_use(c, group))
		return GROUP_BLOCK_IN_USE;
	enum group_block block = wait_block(c, group, ret_for);
	if (block != GROUP_BLOCK_NONE || place_choose(c, group) != NODE_NONE)
		return block;
	if (place_waits_for_stalled(c, group))
		return GROUP_BLOCK_STALLED;
	static const enum group_block left_out[] = {GROUP_BLOCK_UNCHECKED, GROUP_BLOCK_EXCLUDED,
						    GROUP_BLOCK_UNFIT, GROUP_BLOCK_MISSING,
						    GROUP_BLOCK_DATA};
	for (size_t i = 0; i < sizeof left_out / sizeof *left_out; i++)
		if (place_left_out(c, group, left_out[i]))
			return left_out[i];
	return GROUP_BLOCK_NONE;
}
