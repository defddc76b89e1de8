/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Compares a placement of the groups with the rules of the configuration. */
#include "include/config_services.h"

#include "lib/config/internal.h"

#include <string.h>

static bool follows_group(const struct group_config *group, uint16_t leader)
{
	for (uint8_t i = 0; group->start_same_node && i < group->n_start_after; i++)
		if (group->start_after[i] == leader)
			return true;
	return false;
}

/* Returns the rule that two running groups violate together. */
static enum violation_kind judge_pair(const struct config *config,
				      const uint8_t placement[GROUPS_MAX], uint16_t group,
				      uint16_t other)
{
	enum violation_kind kind = VIOLATION_NONE;

	if (other == group || placement[group] == NODE_NONE || placement[other] == NODE_NONE)
		return VIOLATION_NONE;
	if (placement[group] != placement[other])
		return follows_group(&config->groups[group], other) ? VIOLATION_SEPARATED
								    : VIOLATION_NONE;
	for (uint8_t i = 0; i < config->n_exclusions; i++) {
		const struct exclusion_config *rule = &config->exclusions[i];

		if (!exclusion_has_group(rule, group) || !exclusion_has_group(rule, other))
			continue;
		if (rule->absolute)
			return VIOLATION_EXCLUDED;
		kind = VIOLATION_DISCOURAGED;
	}
	return kind;
}

struct config_violation config_find_violation(const struct config *config,
					      const uint8_t placement[GROUPS_MAX], uint16_t group)
{
	struct config_violation worst = {VIOLATION_NONE, UINT16_MAX};

	if (placement[group] == NODE_NONE)
		return worst;
	if (!node_mask_has(group_node_mask(&config->groups[group]), placement[group]))
		return (struct config_violation){VIOLATION_BANNED, UINT16_MAX};
	for (uint16_t other = 0; other < config->n_groups; other++) {
		enum violation_kind kind = judge_pair(config, placement, group, other);

		if (kind > worst.kind)
			worst = (struct config_violation){kind, other};
	}
	return worst;
}

bool config_adds_violation(const struct config *from, const uint8_t before[GROUPS_MAX],
			   const struct config *to, const uint8_t after[GROUPS_MAX], uint16_t group)
{
	if (config_find_violation(to, after, group).kind == VIOLATION_BANNED &&
	    config_find_violation(from, before, group).kind != VIOLATION_BANNED)
		return true;
	for (uint16_t other = 0; other < to->n_groups; other++)
		if (judge_pair(to, after, group, other) > judge_pair(from, before, group, other))
			return true;
	return false;
}

/* Marks the groups that a move of `group` takes along (G21). */
static void find_colocation_set(const struct config *config, uint16_t group, bool ret[GROUPS_MAX])
{
	uint16_t queue[GROUPS_MAX] = {group}, n = 1;

	memset(ret, 0, GROUPS_MAX);
	ret[group] = true;
	for (uint16_t i = 0; i < n; i++) {
		for (uint16_t g = 0; g < config->n_groups; g++) {
			if (ret[g] || (!follows_group(&config->groups[g], queue[i]) &&
				       !follows_group(&config->groups[queue[i]], g)))
				continue;
			ret[g] = true;
			queue[n++] = g;
		}
	}
}

bool config_rules_contradict(const struct config *config, uint16_t a, uint16_t b)
{
	const uint8_t on_one_node[GROUPS_MAX] = {};
	bool set[GROUPS_MAX];

	if (judge_pair(config, on_one_node, a, b) == VIOLATION_NONE)
		return false;
	find_colocation_set(config, a, set);
	return set[b];
}

/* Moves the set to `node`, unless a group would then violate a rule beyond `tolerated`. */
static bool try_move(const struct config *config, uint8_t placement[GROUPS_MAX],
		     const bool set[GROUPS_MAX], uint8_t node, enum violation_kind tolerated)
{
	uint8_t trial[GROUPS_MAX];

	memcpy(trial, placement, sizeof trial);
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (set[g] && trial[g] != NODE_NONE)
			trial[g] = node;
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (set[g] && config_find_violation(config, trial, g).kind > tolerated)
			return false;
	memcpy(placement, trial, sizeof trial);
	return true;
}

uint8_t config_plan_correction(const struct config *config, uint8_t placement[GROUPS_MAX],
			       uint16_t group, node_mask usable)
{
	const struct config_violation violation = config_find_violation(config, placement, group);
	const struct group_config *g = &config->groups[group];
	/* A binding rule is worth the violation of a normal exclusion. */
	const enum violation_kind worst =
		violation.kind > VIOLATION_DISCOURAGED ? VIOLATION_DISCOURAGED : VIOLATION_NONE;
	bool set[GROUPS_MAX];

	find_colocation_set(config, group, set);
	/* The follower moves, and not its leader. */
	if (violation.kind == VIOLATION_SEPARATED) {
		uint8_t node = placement[violation.other];

		if (node_mask_has(usable, node) && try_move(config, placement, set, node, worst))
			return node;
	}
	for (enum violation_kind tolerated = VIOLATION_NONE; tolerated <= worst; tolerated++)
		for (uint8_t i = 0; i < g->n_nodes; i++)
			if (node_mask_has(usable, g->nodes[i]) &&
			    try_move(config, placement, set, g->nodes[i], tolerated))
				return g->nodes[i];
	return NODE_NONE;
}
