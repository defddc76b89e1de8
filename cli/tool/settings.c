/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The plans of `holdfast set` and `unset` (docs/design/settings.md). Each subcommand reads a JSON
 * object with the active configuration in "text" and the name in "object", and prints another.
 */
#include "cli/tool/tools.h"
#include "include/config_services.h"
#include "include/config_settings.h"
#include "include/net.h"
#include "include/resource_type.h"
#include "include/status.h"

#include <arpa/inet.h>
#include <err.h>
#include <string.h>
#include <sysexits.h>

static json_t *make_error(const struct config_settings_error *error)
{
	return json_pack("{s:{s:s, s:o}}", "error", "name", error->name, "message",
			 status_string_to_json(error->text));
}

/* Exits if the text is invalid. */
static struct config *load_text(const char *text)
{
	char errmsg[CONFIG_EDIT_ERRMSG_SIZE] = "";
	struct config *config = NULL;

	if (edit_parse_config(text, &config, errmsg) < 0)
		errx(EX_DATAERR, "cannot read the configuration: %s", errmsg);
	return config;
}

/* Replies with "keys", as config_settings_describe() returns them. */
static json_t *describe_keys(const json_t *input, const struct config *active)
{
	struct config_settings_error error;
	json_t *keys = config_settings_describe(active, field_get_string(input, "object"), &error);

	return keys ? json_pack("{s:o}", "keys", keys) : make_error(&error);
}

/* ---- the edit ---- */

static bool has_group(const uint8_t set[GROUPS_MAX / 8], uint16_t group)
{
	return set[group / 8] & 1U << group % 8;
}

/* A group that restarts for the change may need the change to pass its new checks. */
static json_t *list_changed_checks(const struct config *from, const struct config *to)
{
	uint8_t affected[GROUPS_MAX / 8];
	json_t *checks = json_array();

	config_find_affected_groups(from, to, affected);
	for (uint16_t m = 0; m < to->n_monitors; m++) {
		uint16_t group = config_get_monitor_group(to, &to->monitors[m]);
		_cleanup_free_ char *entry = config_format_changed_check(from, to, m);

		if (!entry || (group < from->n_groups && has_group(affected, group)))
			continue;
		(void)json_array_append_new(
			checks,
			json_pack("{s:s, s:s?, s:s}", "monitor", to->monitors[m].name, "group",
				  group < to->n_groups ? to->groups[group].name : NULL, "entry",
				  entry));
	}
	return checks;
}

/* Lists the groups that stop only because they follow a group that restarts (G21). */
static json_t *list_followers(const struct config *from, const struct config *to)
{
	uint8_t stops[GROUPS_MAX / 8];
	json_t *names = json_array();
	size_t n_before;

	config_find_affected_groups(from, to, stops);
	do {
		n_before = json_array_size(names);
		for (uint16_t g = 0; g < from->n_groups; g++) {
			const struct group_config *group = &from->groups[g];

			for (uint8_t i = 0; i < group->n_start_after; i++) {
				if (has_group(stops, g) ||
				    !has_group(stops, group->start_after[i]) ||
				    !group->start_same_node || group->start_wait_continue)
					continue;
				stops[g / 8] |= (uint8_t)(1U << g % 8);
				(void)json_array_append_new(names, json_string(group->name));
			}
		}
	} while (json_array_size(names) > n_before);
	return names;
}

/* The nodes of a database's group are those of its replicas. */
static json_t *list_dropped_replicas(const struct config *from, const struct config *to)
{
	json_t *replicas = json_array();

	for (uint8_t d = 0; d < from->n_databases; d++) {
		const struct resource_config *database =
			&from->resources[from->databases[d].resource];
		const struct group_config *old = &from->groups[database->group];
		const struct group_config *next = &to->groups[database->group];

		for (uint8_t i = 0; i < old->n_nodes; i++)
			if (!memchr(next->nodes, old->nodes[i], next->n_nodes))
				(void)json_array_append_new(
					replicas,
					json_pack("{s:s, s:s}", "database", database->name, "node",
						  from->nodes[old->nodes[i]].name));
	}
	return replicas;
}

/* Adds {group, unit, from, to} for each unit of the group of a floating IP that is replaced. */
static void add_changed_address(const struct config *from, const struct config *to,
				const struct resource_config *old, json_t *addresses)
{
	char before[RESOURCE_DESCRIPTION_SIZE], after[RESOURCE_DESCRIPTION_SIZE];
	int i = config_find_resource(to, old->name);
	const struct resource_config *r;

	if (!old->fip || i < 0)
		return;
	old->type->describe(from, old, before);
	old->type->describe(to, &to->resources[i], after);
	for (size_t k = 0; (r = config_get_object(from, CONFIG_RESOURCE, k)); k++)
		if (r->group == old->group && r->type->get_unit && strcmp(before, after) != 0)
			(void)json_array_append_new(addresses,
						    json_pack("{s:s, s:s, s:s, s:s}", "group",
							      from->groups[r->group].name, "unit",
							      r->type->get_unit(r), "from", before,
							      "to", after));
}

static json_t *describe_new_address(const struct config *config, const struct resource_config *r)
{
	const struct group_config *group = &config->groups[r->group];
	json_t *nodes = json_array();
	char text[INET6_ADDRSTRLEN];

	(void)inet_ntop(r->fip->family, &r->fip->address, text, sizeof text);
	for (uint8_t i = 0; i < group->n_nodes; i++)
		(void)json_array_append_new(nodes,
					    json_string(config->nodes[group->nodes[i]].name));
	return json_pack("{s:s, s:o, s:s, s:o, s:s}", "group", group->name, "nodes", nodes,
			 "address", text, "as_written",
			 r->fip->prefix ? json_sprintf("%s/%u", text, r->fip->prefix)
					: json_string(text),
			 "interface", r->fip->interface);
}

/* Lists the floating IPs whose start would fail on a duplicate. */
static json_t *list_new_addresses(const struct config *from, const struct config *to)
{
	json_t *addresses = json_array();

	for (uint16_t r = 0; r < to->n_resources; r++) {
		const struct net_fip_config *fip = to->resources[r].fip;

		if (!fip || fip->routed || !fip->check_ms || config_has_address(from, fip))
			continue;
		(void)json_array_append_new(addresses, describe_new_address(to, &to->resources[r]));
	}
	return addresses;
}

/* Lists {group, node} for each node that a group's list has gained. */
static json_t *list_ended_bans(const struct config *from, const struct config *to)
{
	json_t *bans = json_array();

	for (uint16_t g = 0; g < to->n_groups; g++) {
		const struct group_config *old = &from->groups[g], *next = &to->groups[g];

		for (uint8_t i = 0; i < next->n_nodes; i++)
			if (!memchr(old->nodes, next->nodes[i], old->n_nodes))
				(void)json_array_append_new(
					bans, json_pack("{s:s, s:s}", "group", next->name, "node",
							to->nodes[next->nodes[i]].name));
	}
	return bans;
}

/* Lists the groups that the change restarts, or in which it starts a resource. */
static json_t *list_touched_groups(const struct config *from, const struct config *to)
{
	uint8_t touched[GROUPS_MAX / 8];
	json_t *names = json_array();

	config_find_affected_groups(from, to, touched);
	for (uint16_t r = 0; r < to->n_resources; r++) {
		uint16_t g = to->resources[r].group;

		if (config_find_resource(from, to->resources[r].name) < 0)
			touched[g / 8] |= (uint8_t)(1U << g % 8);
	}
	for (uint16_t g = 0; g < to->n_groups; g++)
		if (has_group(touched, g))
			(void)json_array_append_new(names, json_string(to->groups[g].name));
	return names;
}

/*
 * "assignments" has {key, value}, where a null value removes the key. Replies with the new "text",
 * the "touched" groups and the "followers" that it interrupts, the "dropped_replicas" and
 * "ended_bans", and the "checks", "addresses" and "new_addresses" that the command must try.
 */
static json_t *edit_keys(const json_t *input, const struct config *active)
{
	struct config_settings_change change = {.object = field_get_string(input, "object")};
	struct config_settings_error error;
	_cleanup_free_ char *text = NULL;
	json_t *addresses, *reply;
	const json_t *entry;
	struct config *next;

	field_each (entry, input, "assignments")
		if (change.n < CONFIG_ASSIGNMENTS_MAX)
			change.assignments[change.n++] = (struct config_assignment){
				field_get_string(entry, "key"),
				json_string_value(json_object_get(entry, "value"))};
	if (config_settings_edit(field_get_string(input, "text"), &change, &text, &error) < 0)
		return make_error(&error);
	next = load_text(text);
	addresses = json_array();
	for (uint16_t r = 0; r < active->n_resources; r++)
		add_changed_address(active, next, &active->resources[r], addresses);
	reply = json_pack(
		"{s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "text", text, "touched",
		list_touched_groups(active, next), "ended_bans", list_ended_bans(active, next),
		"new_addresses", list_new_addresses(active, next), "dropped_replicas",
		list_dropped_replicas(active, next), "followers", list_followers(active, next),
		"checks", list_changed_checks(active, next), "addresses", addresses);
	config_free(next);
	return reply;
}

/* ---- the moves ---- */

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

struct move_plan {
	const struct config *active, *next;
	uint8_t before[GROUPS_MAX], after[GROUPS_MAX];
	const json_t *usable; /* for each group, the nodes that can take it */
	json_t *moves;
};

static node_mask read_usable_nodes(const struct move_plan *plan, uint16_t group)
{
	const json_t *names = field_get_array(plan->usable, plan->next->groups[group].name);
	node_mask usable = 0;

	for (uint8_t n = 0; n < plan->next->n_nodes; n++)
		if (string_array_contains(names, plan->next->nodes[n].name))
			usable |= node_bit(n);
	return usable;
}

/*
 * A group does not fail back from a node that an earlier command has named (G9), which includes a
 * restart. A new preference is the later wish.
 */
static bool has_new_preference(const struct move_plan *plan, uint16_t group)
{
	const struct group_config *old = &plan->active->groups[group];
	const struct group_config *next = &plan->next->groups[group];

	return next->failback && !next->has_priorities && plan->after[group] != NODE_NONE &&
	       (!old->failback || old->nodes[0] != next->nodes[0]);
}

/* A rule that was violated before is no reason to interrupt a service for an unrelated change. */
static void plan_move(struct move_plan *plan, uint16_t group)
{
	const struct config *config = plan->next;
	bool is_violated =
		config_adds_violation(plan->active, plan->before, config, plan->after, group);
	uint8_t origin[GROUPS_MAX], node;
	json_t *along;

	if (!is_violated && !has_new_preference(plan, group))
		return;
	memcpy(origin, plan->after, sizeof origin);
	node = config_plan_correction(config, plan->after, group, read_usable_nodes(plan, group));
	if (!is_violated && (node == NODE_NONE || node == origin[group]))
		return;
	along = json_array();
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (g != group && origin[g] != plan->after[g])
			(void)json_array_append_new(along, json_string(config->groups[g].name));
	(void)json_array_append_new(
		plan->moves, json_pack("{s:s, s:s, s:s?, s:o}", "group", config->groups[group].name,
				       "from", config_node_name(config, origin[group]), "to",
				       config_node_name(config, node), "along", along));
}

/*
 * "before" and "after" map the running groups to their nodes, now and after the moves that the text
 * "new_text" causes by itself. "usable" has the nodes that can take each group. Replies with
 * "moves": {group, from, to, along}, where `to` is null if no node can end the violation.
 */
static json_t *plan_moves(const json_t *input, const struct config *active)
{
	struct config *next = load_text(field_get_string(input, "new_text"));
	struct move_plan plan = {.active = active, .next = next, .moves = json_array()};
	uint16_t named = config_settings_get_group(active, field_get_string(input, "object"));

	read_placement(active, field_get_object(input, "before"), plan.before);
	read_placement(next, field_get_object(input, "after"), plan.after);
	plan.usable = field_get_object(input, "usable");
	/* Of two groups that must part, the one that the command names moves. */
	if (named < next->n_groups)
		plan_move(&plan, named);
	for (uint16_t g = next->n_groups; g-- > 0;)
		if (g != named)
			plan_move(&plan, g);
	config_free(next);
	return json_pack("{s:o}", "moves", plan.moves);
}

int settings_main(int argc, char **argv)
{
	json_auto_t *input = argc == 1 ? json_loadf(stdin, 0, NULL) : NULL, *reply = NULL;
	struct config *active;

	if (!*field_get_string(input, "text"))
		return EX_USAGE;
	active = load_text(field_get_string(input, "text"));
	if (strcmp(argv[0], "describe-keys") == 0)
		reply = describe_keys(input, active);
	else if (strcmp(argv[0], "edit-keys") == 0)
		reply = edit_keys(input, active);
	else
		reply = plan_moves(input, active);
	config_free(active);
	if (json_dumpf(check_alloc(reply), stdout, JSON_ENSURE_ASCII) < 0 || fflush(stdout) != 0)
		return EX_IOERR;
	return EX_OK;
}
