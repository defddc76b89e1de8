/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys `ban`, `together` and `apart` of a service, which stand for placement rules. */
#include "lib/config/settings.h"

#include "include/config_node_names.h"
#include "lib/util/distance.h"

#include <errno.h>

#include <string.h>

/* ---- ban ---- */

static bool can_host(const struct node_config *node)
{
	return !node->witness && !node->removed;
}

static void get_ban(const struct config *config, const struct settings_object *object,
		    struct settings_list *ret)
{
	const struct config_service *service = &object->service;
	node_mask listed = group_node_mask(&config->groups[service->group]);

	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (can_host(&config->nodes[n]) && !node_mask_has(listed, n))
			settings_list_add(ret, config->nodes[n].name);
}

/* Replaces each word with the name that the configuration has for that node. */
static int resolve_node_names(struct settings_edit *edit, struct settings_list *names)
{
	for (size_t i = 0; i < names->n; i++) {
		struct nearest_name nearest = {.typed = names->words[i]};
		int node = config_match_node(edit->config, names->words[i]);

		if (node == -ENOTUNIQ)
			return settings_refuse(edit, "'%.100s': " NODE_MATCH_AMBIGUOUS,
					       names->words[i]);
		if (node >= 0 && !edit->config->nodes[node].removed) {
			names->words[i] = edit->config->nodes[node].name;
			continue;
		}
		for (uint8_t n = 0; n < edit->config->n_nodes; n++)
			if (can_host(&edit->config->nodes[n]))
				nearest_name_offer(&nearest, edit->config->nodes[n].name);
		return settings_refuse(edit, "there is no node '%.100s'%s%s%s", names->words[i],
				       *nearest.name ? ". Did you mean '" : "", nearest.name,
				       *nearest.name ? "'?" : "");
	}
	return 0;
}

static bool also_sets_nodes(const struct settings_edit *edit)
{
	for (size_t i = 0; i < edit->change->n; i++)
		if (strcmp(edit->change->assignments[i].key, "nodes") == 0)
			return true;
	return false;
}

/*
 * The remaining nodes keep their order, and a node whose ban ends comes last. A node that the same
 * change has left out of `nodes` stays out.
 */
static int set_ban(struct settings_edit *edit, const char *value)
{
	const struct config *config = edit->config;
	const struct group_config *group = edit->object.target.object;
	_cleanup_list_ struct settings_list banned = {};
	struct settings_list nodes = {};
	int r = settings_list_parse(edit, value, ", ", &banned);

	if (r >= 0)
		r = resolve_node_names(edit, &banned);
	if (r < 0)
		return r;
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (!settings_list_has(&banned, config->nodes[group->nodes[i]].name))
			settings_list_add(&nodes, config->nodes[group->nodes[i]].name);
	for (uint8_t n = 0; !also_sets_nodes(edit) && n < config->n_nodes; n++)
		if (can_host(&config->nodes[n]) &&
		    !settings_list_has(&banned, config->nodes[n].name))
			settings_list_add(&nodes, config->nodes[n].name);
	if (nodes.n == 0)
		return settings_refuse(edit,
				       "no node would be left for group %s. To stop it: holdfast "
				       "group stop %s",
				       group->name, group->name);
	return settings_list_write(edit, edit->object.target, "nodes", &nodes);
}

static const struct settings_shortcut ban = {.name = "ban",
					     .section = CONFIG_GROUP,
					     .expects = "nodes that must not run it",
					     .help = "Nodes that must not run the service.",
					     .set = set_ban,
					     .get = get_ban};

/* ---- lists of other services ---- */

static int refuse_unknown_service(struct settings_edit *edit, const char *name)
{
	struct nearest_name nearest = {.typed = name};
	struct config_service service;

	for (size_t cursor = 0; config_next_service(edit->config, &cursor, &service);) {
		nearest_name_offer(&nearest, service.name);
		nearest_name_offer(&nearest, edit->config->groups[service.group].name);
	}
	return settings_refuse(edit, "there is no service or group '%.100s'%s%s%s", name,
			       *nearest.name ? ". Did you mean '" : "", nearest.name,
			       *nearest.name ? "'?" : "");
}

/* Converts names of services and groups into names of groups, which belong to edit->config. */
static int parse_other_groups(struct settings_edit *edit, const char *value,
			      struct settings_list *ret)
{
	_cleanup_list_ struct settings_list names = {};
	int r = settings_list_parse(edit, value, ", ", &names);

	for (size_t i = 0; r >= 0 && i < names.n; i++) {
		int group = config_find_group(edit->config, names.words[i]);
		struct config_service service;

		if (group < 0 && config_find_service(edit->config, names.words[i], &service))
			group = service.group;
		if (group < 0)
			return refuse_unknown_service(edit, names.words[i]);
		if (group == edit->object.service.group)
			return settings_refuse(edit,
					       "%s and %s are in group %s, and always share a node",
					       edit->object.service.name, names.words[i],
					       edit->config->groups[group].name);
		settings_list_add(ret, edit->config->groups[group].name);
	}
	return r;
}

/* ---- together ---- */

static void get_together(const struct config *config, const struct settings_object *object,
			 struct settings_list *ret)
{
	const struct config_service *service = &object->service;
	const struct group_config *group = &config->groups[service->group];

	for (uint8_t i = 0; group->start_same_node && i < group->n_start_after; i++)
		settings_list_add(ret, config->groups[group->start_after[i]].name);
}

static int set_together(struct settings_edit *edit, const char *value)
{
	const struct group_config *group = edit->object.target.object;
	struct settings_list leaders = {};
	int r = parse_other_groups(edit, value, &leaders);

	if (r < 0)
		return r;
	if (leaders.n == 0 && !group->start_same_node)
		return 0;
	for (uint8_t i = 0; !group->start_same_node && i < group->n_start_after; i++) {
		const char *earlier = edit->config->groups[group->start_after[i]].name;

		if (!settings_list_has(&leaders, earlier))
			return settings_refuse(
				edit,
				"group %s starts after %s, and would have to follow that group "
				"too. Add it to the list, or first run: holdfast unset %s "
				"start_after",
				group->name, earlier, group->name);
	}
	/* Root may have set the order, so the role ends only the colocation. */
	if (leaders.n > 0 || !edit->is_delegated)
		r = settings_list_write(edit, edit->object.target, "start_after", &leaders);
	if (r < 0)
		return r;
	return settings_write(edit, edit->object.target, "start_after_same_node",
			      leaders.n ? "true" : NULL);
}

static const struct settings_shortcut together = {
	.name = "together",
	.section = CONFIG_GROUP,
	.expects = "services on whose node it runs, and after which it starts",
	.help = "Services on whose node this one runs, and after which it starts.",
	.set = set_together,
	.get = get_together};

/* ---- apart ---- */

static void add_other_members(const struct config *config, const struct exclusion_config *rule,
			      uint16_t group, struct settings_list *list)
{
	for (uint16_t g = 0; exclusion_has_group(rule, group) && g < config->n_groups; g++)
		if (g != group && exclusion_has_group(rule, g))
			settings_list_add(list, config->groups[g].name);
}

static void get_apart(const struct config *config, const struct settings_object *object,
		      struct settings_list *ret)
{
	const struct config_service *service = &object->service;

	for (uint8_t i = 0; i < config->n_exclusions; i++)
		add_other_members(config, &config->exclusions[i], service->group, ret);
}

/* Takes the group out of a rule with unwanted members. Otherwise adds its members to `covered`. */
static int review_exclusion(struct settings_edit *edit, const struct exclusion_config *rule,
			    const struct settings_list *wanted, struct settings_list *covered)
{
	struct settings_list others = {};
	size_t n_wanted = 0;

	add_other_members(edit->config, rule, edit->object.service.group, &others);
	for (size_t i = 0; i < others.n; i++)
		n_wanted += settings_list_has(wanted, others.words[i]);
	if (n_wanted == others.n) {
		add_other_members(edit->config, rule, edit->object.service.group, covered);
		return 0;
	}
	if (n_wanted > 0 && rule->absolute)
		return settings_refuse(edit,
				       "the absolute exclusion %s has further groups. Change it "
				       "with: holdfast set %s groups=LIST",
				       rule->name, rule->name);
	if (others.n == 1)
		return settings_remove(edit, (struct settings_target){CONFIG_EXCLUSION, rule});
	return settings_list_write(edit, (struct settings_target){CONFIG_EXCLUSION, rule}, "groups",
				   &others);
}

/* `number` is that of the previous new rule, or 0. */
static int add_exclusion(struct settings_edit *edit, const char *other, unsigned int *number)
{
	char name[NAME_SIZE];

	do
		(void)snprintf(name, sizeof name, "apart%u", ++*number);
	while (config_find_object(edit->config, CONFIG_EXCLUSION, name) >= 0);
	return settings_check_edit(
		edit,
		config_editor_add(&edit->text, (struct config_place){.section = CONFIG_EXCLUSION},
				  json_pack("{s:s, s:[s, s]}", "name", name, "groups",
					    settings_get_name(edit->object.target), other)));
}

static int set_apart(struct settings_edit *edit, const char *value)
{
	struct settings_list wanted = {}, covered = {};
	unsigned int number = 0;
	int r = parse_other_groups(edit, value, &wanted);

	for (uint8_t i = 0; r >= 0 && i < edit->config->n_exclusions; i++)
		r = review_exclusion(edit, &edit->config->exclusions[i], &wanted, &covered);
	for (size_t i = 0; r >= 0 && i < wanted.n; i++)
		if (!settings_list_has(&covered, wanted.words[i]))
			r = add_exclusion(edit, wanted.words[i], &number);
	return r;
}

static const struct settings_shortcut apart = {
	.name = "apart",
	.section = CONFIG_GROUP,
	.expects = "services with which it shares a node only if no other is left",
	.help = "Services with which this one shares a node only if no other is left.",
	.set = set_apart,
	.get = get_apart};

const struct settings_shortcut *const settings_shortcuts[] = {&settings_address_key,
							      &settings_check_key,
							      &ban,
							      &together,
							      &apart,
							      &settings_levels_key,
							      &settings_fenced_nodes_key,
							      &settings_monitor_name_key,
							      &settings_device_name_key,
							      &settings_record_key,
							      NULL};
