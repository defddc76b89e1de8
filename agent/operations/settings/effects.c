/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Predicts what a change does to the running groups, and plans the moves that its rules need. */
#include "agent/operations/settings/settings.h"

#include "include/config_services.h"

#include <string.h>

/* ---- restarts and losses ---- */

static bool has_group(const uint8_t set[GROUPS_MAX / 8], int group)
{
	return group >= 0 && set[group / 8] & 1U << group % 8;
}

bool change_restarts_group(const struct change *change, const char *name)
{
	uint8_t affected[GROUPS_MAX / 8];

	config_find_affected_groups(change->op->config, change->next, affected);
	return has_group(affected, config_find_group(change->op->config, name));
}

static void find_touched_groups(struct change *change)
{
	const struct config *from = change->op->config, *to = change->next;
	uint8_t affected[GROUPS_MAX / 8];

	config_find_affected_groups(from, to, affected);
	for (uint16_t g = 0; g < to->n_groups; g++) {
		const char *name = to->groups[g].name;
		bool is_touched = has_group(affected, config_find_group(from, name));

		for (uint16_t r = 0; r < to->n_resources; r++)
			is_touched |= to->resources[r].group == g &&
				      config_find_resource(from, to->resources[r].name) < 0;
		if (is_touched && cluster_find_owner(change->op->status, name))
			(void)json_array_append_new(change->touched, json_string(name));
	}
}

/* Describes the groups that stop only because they follow a group that restarts (G21). */
static void describe_followers(struct change *change)
{
	const struct config *from = change->op->config;
	uint8_t stops[GROUPS_MAX / 8];

	config_find_affected_groups(from, change->next, stops);
	for (bool has_grown = true; has_grown;) {
		has_grown = false;
		for (uint16_t g = 0; g < from->n_groups; g++) {
			const struct group_config *group = &from->groups[g];
			bool follows = false;

			for (uint8_t i = 0; i < group->n_start_after; i++)
				follows |= has_group(stops, group->start_after[i]);
			if (!follows || has_group(stops, g) || !group->start_same_node ||
			    group->start_wait_continue)
				continue;
			stops[g / 8] |= (uint8_t)(1U << g % 8);
			has_grown = true;
			if (cluster_find_owner(change->op->status, group->name))
				plan_add_line(
					change->effects,
					"group %s will restart with the group that it follows",
					group->name);
		}
	}
}

static bool has_node(const struct group_config *group, uint8_t node)
{
	return memchr(group->nodes, node, group->n_nodes);
}

/* A new list of nodes replaces the old one, and the nodes of a database are its replicas. */
static void describe_changed_nodes(struct change *change, uint16_t g)
{
	const struct config *from = change->op->config;
	const struct group_config *old = &from->groups[g], *next;
	int i = config_find_group(change->next, old->name);

	next = i < 0 ? old : &change->next->groups[i];
	for (uint8_t n = 0; n < from->n_nodes; n++) {
		if (has_node(next, n) && !has_node(old, n) && !change->ends_bans_on_purpose)
			plan_add_line(change->effects, "group %s will no longer be banned from %s",
				      old->name, from->nodes[n].name);
		for (uint16_t r = 0;
		     has_node(old, n) && !has_node(next, n) && r < from->n_resources; r++)
			if (from->resources[r].group == g &&
			    config_resource_volume_index(from, r) >= 0)
				plan_add_line(change->effects,
					      "database %s will no longer have a replica on %s",
					      from->resources[r].name, from->nodes[n].name);
	}
}

/* ---- the moves that the cluster makes ---- */

static json_t *get_placement(const json_t *status)
{
	json_t *placement = json_object();
	const json_t *group;

	field_each (group, status, "groups")
		if (*field_get_string(group, "current") &&
		    field_equals(group, "target_state", "online"))
			(void)json_object_set(placement, field_get_string(group, "name"),
					      json_object_get(group, "current"));
	return placement;
}

/* Some keys, such as failback, make the cluster move a group by itself. */
static void predict_automatic_moves(struct change *change)
{
	json_auto_t *prediction = cluster_simulate(change->op, change->text, NULL);
	const json_t *row;

	if (!prediction)
		operation_say(change->op, OPERATION_NOTICE,
			      "Holdfast cannot predict whether groups will move.");
	field_each (row, prediction, "groups") {
		const char *name = field_get_string(row, "name"),
			   *to = field_get_string(row, "after");
		const char *from = cluster_find_owner(change->op->status, name);

		if (!from || strcmp(from, to) == 0)
			continue;
		if (*to)
			plan_add_line(change->effects, "group %s will move from %s to %s", name,
				      from, to);
		else
			plan_add_line(change->effects, "group %s will stop on %s", name, from);
		(void)json_object_set_new(change->placement, name, json_string(to));
	}
}

/* ---- the moves that the operation makes ---- */

static bool can_take_group(const json_t *node, const json_t *group)
{
	const char *name = field_get_string(node, "name");
	const json_t *unmet;

	field_each (unmet, group, "unmet_prerequisites")
		if (field_equals(unmet, "node", name))
			return false;
	/* A group in maintenance mode takes no move. */
	return field_get_bool(group, "managed") && field_get_bool(node, "can_host") &&
	       field_equals(node, "state", "member") && field_equals(node, "mode", "online") &&
	       !field_get_bool(node, "standby") && !field_get_bool(node, "maintenance") &&
	       !string_array_contains(field_get_array(group, "stale_on"), name);
}

static node_mask find_usable_nodes(const struct change *change, uint16_t group)
{
	const json_t *status = change->op->status;
	node_mask usable = 0;

	for (uint8_t n = 0; n < change->next->n_nodes; n++)
		if (can_take_group(
			    field_find_by_name(status, "nodes", change->next->nodes[n].name),
			    field_find_by_name(status, "groups", change->next->groups[group].name)))
			usable |= node_bit(n);
	return usable;
}

struct placements {
	uint8_t before[GROUPS_MAX], after[GROUPS_MAX];
};

static void read_placement(const struct config *config, const json_t *nodes_by_group,
			   uint8_t ret[GROUPS_MAX])
{
	memset(ret, NODE_NONE, GROUPS_MAX);
	for (uint16_t g = 0; g < config->n_groups; g++) {
		int node = config_find_node(
			config, field_get_string(nodes_by_group, config->groups[g].name));

		ret[g] = node < 0 ? NODE_NONE : (uint8_t)node;
	}
}

/*
 * A group does not fail back from a node that an earlier command has named (G9), which includes a
 * restart. A new preference is the later wish.
 */
static bool has_new_preference(const struct group_config *old, const struct group_config *next)
{
	return next->failback && !next->has_priorities &&
	       (!old->failback || old->nodes[0] != next->nodes[0]);
}

/* A rule that was violated before is no reason to interrupt a service for an unrelated change. */
static void plan_move(struct change *change, struct placements *p, uint16_t group)
{
	const struct config *from = change->op->config, *to = change->next;
	bool is_violated = config_adds_violation(from, p->before, to, p->after, group);
	const char *name = to->groups[group].name, *origin = config_node_name(to, p->after[group]);
	uint8_t former[GROUPS_MAX], node;

	if (!origin ||
	    (!is_violated && !has_new_preference(&from->groups[group], &to->groups[group])))
		return;
	memcpy(former, p->after, sizeof former);
	node = config_plan_correction(to, p->after, group, find_usable_nodes(change, group));
	if (node == NODE_NONE && is_violated)
		plan_add_line(
			change->effects,
			"group %s will stay on %s against the rule, because it cannot move now",
			name, origin);
	if (node == NODE_NONE || node == former[group])
		return;
	plan_add_line(change->effects, "group %s will move from %s to %s", name, origin,
		      to->nodes[node].name);
	for (uint16_t g = 0; g < to->n_groups; g++)
		if (g != group && former[g] != p->after[g])
			plan_add_line(change->effects, "group %s will move with it",
				      to->groups[g].name);
	(void)json_array_append_new(change->moves,
				    json_pack("{s:s, s:s, s:s}", "group", name, "from", origin,
					      "to", to->nodes[node].name));
}

static bool has_same_groups(const struct config *a, const struct config *b)
{
	for (uint16_t g = 0; a->n_groups == b->n_groups && g < a->n_groups; g++)
		if (strcmp(a->groups[g].name, b->groups[g].name) != 0)
			return false;
	return a->n_groups == b->n_groups;
}

/* The rules are compared group by group. Without that, a violation is only reported afterwards. */
static void plan_moves(struct change *change)
{
	json_auto_t *present = get_placement(change->op->status);
	int named = config_find_group(change->next, change->group ?: "");
	struct placements p;

	if (!has_same_groups(change->op->config, change->next))
		return;
	read_placement(change->op->config, present, p.before);
	read_placement(change->next, change->placement, p.after);
	if (named >= 0)
		plan_move(change, &p, (uint16_t)named);
	for (uint16_t g = change->next->n_groups; g-- > 0;)
		if (g != named)
			plan_move(change, &p, g);
}

void change_predict(struct change *change)
{
	change->placement = operation_require(get_placement(change->op->status));
	change->touched = operation_require(json_array());
	change->moves = operation_require(json_array());
	change->effects = operation_require(json_array());
	find_touched_groups(change);
	describe_followers(change);
	for (uint16_t g = 0; g < change->op->config->n_groups; g++)
		describe_changed_nodes(change, g);
	predict_automatic_moves(change);
	if (!operation_has_option(change->op, "no-move"))
		plan_moves(change);
}
