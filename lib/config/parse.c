/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Converts the libconfig tree into a struct config, using the key tables. Each part of the file is
 * read in two passes: the first registers all objects with their names, and the second reads their
 * keys, which may refer to other objects.
 */
#include "lib/config/read.h"
#include "include/resource_type.h"
#include "lib/util/parse.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

/* One { } block of the file. */
struct object {
	enum config_section section;
	/* NULL if the block is absent, so that all keys have their defaults. */
	const config_setting_t *setting;
	void *dest;
	char label[80]; /* Names the object in error messages, for example: node "n1". */
};

#define OBJECTS_MAX                                                                                \
	(8 + FENCE_DEVICES_MAX + NODES_MAX * (1 + FENCE_LEVELS_MAX) + GROUPS_MAX + RESOURCES_MAX + \
	 EXCLUSIONS_MAX + MONITORS_MAX + 2 * VOLUMES_MAX + SITES_MAX + ACCOUNTS_MAX)

struct parser {
	struct config *config;
	struct config_report *report;
	const struct config_checker *checker; /* NULL if the text is not to be validated. */
	size_t n, n_read;
	struct object objects[OBJECTS_MAX];
};

/* ---- the keys of an object ---- */

static unsigned int setting_line(const config_setting_t *setting)
{
	return setting ? config_setting_source_line(setting) : 0;
}

static const config_setting_t *get_member_setting(const struct object *object, const char *key)
{
	return object->setting ? config_setting_get_member(object->setting, key) : NULL;
}

static void read_key_value(struct parser *parser, const struct object *object,
			   const struct config_key *key, const config_setting_t *setting)
{
	struct config_slot slot =
		config_make_slot(parser->config, object->section, key, object->dest);

	config_read_value(&slot, object->label, setting, parser->report);
}

static void read_key_default(struct parser *parser, const struct object *object,
			     const struct config_key *key)
{
	struct config_slot slot =
		config_make_slot(parser->config, object->section, key, object->dest);

	config_read_default(&slot, parser->report);
}

/* Applies the defaults of absent keys, and reports absent keys that are required. */
static void handle_missing_keys(struct parser *parser, const struct object *object)
{
	const struct config_key *key = NULL;

	while ((key = config_key_next(object->section, object->dest, key))) {
		const config_setting_t *alias =
			key->alias ? get_member_setting(object, key->alias) : NULL;

		if (alias && get_member_setting(object, key->name))
			config_report_error(parser->report, setting_line(alias),
					    "%s: %s is a former name of %s, and both are set. "
					    "Remove one of them",
					    object->label, key->alias, key->name);
		if (alias || get_member_setting(object, key->name))
			continue;
		if (key->default_value)
			read_key_default(parser, object, key);
		else if (key->required && object->setting)
			config_report_error(parser->report, setting_line(object->setting),
					    "%s: key \"%s\" is missing. %s", object->label,
					    key->name, key->help);
	}
}

static void report_unknown_key(struct parser *parser, const struct object *object,
			       const config_setting_t *setting)
{
	const char *name = config_setting_name(setting);
	char hint[CONFIG_HINT_SIZE] = "";

	if (parser->checker)
		parser->checker->guess_key(object->section, object->dest, name, hint);
	config_report_error(parser->report, setting_line(setting), "%s: unknown key \"%.40s\". %s",
			    object->label, name, hint);
}

/*
 * Reads the `type` key of a resource or monitor, which determines the other keys that the object
 * can have. Returns false if the type is missing or unknown, in which case the caller reads no
 * other key.
 */
static bool read_type_key(struct parser *parser, const struct object *object)
{
	const struct config_key *key = config_key_find(object->section, object->dest, "type");
	const config_setting_t *type = key ? get_member_setting(object, "type") : NULL;
	size_t before = parser->report->errors;

	if (type)
		read_key_value(parser, object, key, type);
	else if (key)
		config_report_error(parser->report, setting_line(object->setting),
				    "%s: key \"type\" is missing. %s", object->label, key->help);
	return parser->report->errors == before;
}

static void read_object_keys(struct parser *parser, const struct object *object)
{
	int n = object->setting ? config_setting_length(object->setting) : 0;

	if (!read_type_key(parser, object))
		return;
	for (int i = 0; i < n; i++) {
		const config_setting_t *setting =
			config_setting_get_elem(object->setting, (unsigned int)i);
		const char *name = config_setting_name(setting);
		const struct config_key *key = config_key_find(object->section, object->dest, name);

		if (!key)
			report_unknown_key(parser, object, setting);
		else if (key->type && strcmp(name, "type") != 0)
			read_key_value(parser, object, key, setting);
		if (key && object->section == CONFIG_CLUSTER)
			parser->config->key_line[key - config_section_keys[CONFIG_CLUSTER]] =
				setting_line(setting);
	}
	handle_missing_keys(parser, object);
}

/* ---- finding objects ---- */

static void register_child_objects(struct parser *parser, const struct object *parent,
				   const struct config_key *key);

static void set_object_label(struct object *object, const struct object *parent, int i)
{
	const char *section_name = config_section_to_string(object->section);
	const config_setting_t *name = object->setting && config_setting_is_group(object->setting)
					       ? get_member_setting(object, "name")
					       : NULL;

	if (i == 0)
		(void)snprintf(object->label, sizeof object->label, "%s", section_name);
	else if (object->section == CONFIG_LEVEL)
		(void)snprintf(object->label, sizeof object->label, "%.50s: %s %d", parent->label,
			       section_name, i);
	else if (name && config_setting_get_string(name))
		(void)snprintf(object->label, sizeof object->label, "%s \"%.*s\"", section_name,
			       NAME_SIZE - 1, config_setting_get_string(name));
	else
		(void)snprintf(object->label, sizeof object->label, "%s number %d", section_name,
			       i);
}

/*
 * Creates the object in the configuration, so that other objects can refer to it before its keys
 * are read.
 */
static void allocate_object(struct parser *parser, struct object *object,
			    const struct object *parent, int i)
{
	bool level = object->section == CONFIG_LEVEL;
	const config_setting_t *name = get_member_setting(object, "name");
	const char *text = name ? config_setting_get_string(name) : NULL;

	object->dest = config_object_add(level ? parent->dest : parser->config, object->section);
	config_set_line(object->section, object->dest, setting_line(object->setting));
	if (level)
		(void)snprintf(object->dest, NAME_SIZE, "%d", i);
	else if (i > 0 && text && parse_object_name(text) == 0)
		(void)snprintf(object->dest, NAME_SIZE, "%s", text);
	if (object->section == CONFIG_RESOURCE)
		((struct resource_config *)object->dest)->group =
			(uint16_t)((struct group_config *)parent->dest - parser->config->groups);
}

/*
 * Registers one object, and recursively the objects nested in it, so that their keys can be read
 * later. `i` is the object's position in its list, counted from 1, or 0 for a section that occurs
 * only once.
 */
static void register_object(struct parser *parser, const struct object *parent,
			    const struct config_key *key, const config_setting_t *setting, int i)
{
	struct object *object = &parser->objects[parser->n];

	assert(parser->n < OBJECTS_MAX);
	*object = (struct object){.section = key->section, .setting = setting};
	set_object_label(object, parent, i);
	if (setting && !config_setting_is_group(setting)) {
		config_report_error(parser->report, setting_line(setting),
				    "%s must be a group of keys, such as { key = value; ... }",
				    object->label);
		return;
	}
	allocate_object(parser, object, parent, i);
	parser->n++;
	for (key = config_section_keys[object->section]; key->name; key++)
		if (!key->type)
			register_child_objects(parser, object, key);
}

static void register_list_objects(struct parser *parser, const struct object *parent,
				  const struct config_key *key, const config_setting_t *list)
{
	const void *container = key->section == CONFIG_LEVEL ? parent->dest : parser->config;
	int n = config_check_list_length(key, parent->label, list, parser->report);

	for (int i = 0; i < n; i++) {
		const config_setting_t *setting = config_setting_get_elem(list, (unsigned int)i);

		if (config_get_object(container, key->section, (size_t)key->max - 1)) {
			config_report_error(parser->report, setting_line(setting),
					    "%s: too many %s. The cluster can have at most %d",
					    parent->label, key->name, (int)key->max);
			return;
		}
		register_object(parser, parent, key, setting, i + 1);
	}
}

static void register_child_objects(struct parser *parser, const struct object *parent,
				   const struct config_key *key)
{
	const config_setting_t *setting = get_member_setting(parent, key->name);

	if (!config_section_is_list(key->section))
		register_object(parser, parent, key, setting, 0);
	else if (setting && (config_setting_is_list(setting) || config_setting_is_array(setting)))
		register_list_objects(parser, parent, key, setting);
	else if (setting)
		config_report_error(
			parser->report, setting_line(setting),
			"%s must be a list in round brackets, such as %s = ( { ... }, { ... } );",
			key->name, key->name);
}

/* ---- values derived from several keys ---- */

/* By default the socket is in run_directory. */
static void set_default_socket_path(struct parser *parser)
{
	struct config *config = parser->config;
	const struct config_key *key = config_key_find(CONFIG_AGENT, config, "socket");
	struct config_slot slot = config_make_slot(config, CONFIG_AGENT, key, config);
	_cleanup_free_ char *path = NULL;
	struct config_errmsg errmsg = {"out of memory"};

	if (config->socket_path || !config->run_directory)
		return;
	if (asprintf(&path, "%s/agent.sock", config->run_directory) < 0)
		path = NULL;
	if (!path || key->type->parse(&slot, path, &errmsg) < 0)
		config_report_error(
			parser->report, 0,
			"agent: the socket path in run_directory is invalid (%s). Set socket to a "
			"shorter path",
			errmsg.text);
}

static void set_default_group_nodes(const struct config *config, struct group_config *group)
{
	for (uint8_t i = 0; i < config->n_nodes; i++)
		if (!config->nodes[i].witness)
			group->nodes[group->n_nodes++] = i;
}

/*
 * By default a monitor runs on the nodes of its group, or on all nodes except witnesses if it has
 * no group.
 */
static node_mask default_monitor_nodes(const struct config *config, uint16_t group)
{
	node_mask mask = 0;

	for (uint8_t i = 0; group == UINT16_MAX && i < config->n_nodes; i++)
		if (!config->nodes[i].witness)
			mask |= node_bit(i);
	for (uint8_t i = 0; group != UINT16_MAX && i < config->groups[group].n_nodes; i++)
		mask |= node_bit(config->groups[group].nodes[i]);
	return mask;
}

/*
 * Derives the defaults of a monitor that depend on its other keys. For example, a monitor that
 * checks only while a group or resource is online recovers that group or resource by default.
 */
static void derive_monitor_defaults(struct parser *parser, const struct object *object)
{
	struct monitor_config *m = object->dest;
	const config_setting_t *timing = get_member_setting(object, "timing");
	bool grouped = m->active_group != UINT16_MAX, followed;

	if (!grouped && m->active_resource == UINT16_MAX)
		m->active_resource = m->resource;
	followed = grouped || m->active_resource != UINT16_MAX;
	if (followed && !get_member_setting(object, "recovery")) {
		m->recovery = grouped ? RECOVER_GROUP : RECOVER_RESOURCE;
		m->target = grouped ? m->active_group : m->active_resource;
	}
	if (!timing)
		m->timing = followed && !m->gate;
	if (m->timing && !followed)
		config_report_error(
			parser->report, setting_line(timing),
			"%s: timing = \"active\" requires a target. Set target to the resource or "
			"group that must be online",
			object->label);
	if (m->timing && !get_member_setting(object, "first_wait"))
		m->first_wait_us = config_monitor_types[m->type].first_wait_us;
	if (!m->timing)
		m->active_group = m->active_resource = UINT16_MAX;
	if (m->nodes == 0)
		m->nodes = default_monitor_nodes(parser->config,
						 config_get_monitor_group(parser->config, m));
}

/*
 * Reports an error if the `nodes` key lists only removed nodes. Without this check, the resulting
 * empty list would silently be replaced by the default, which is all nodes.
 */
static void reject_list_of_only_removed_nodes(struct parser *parser, const struct object *object,
					      bool any)
{
	const config_setting_t *nodes = get_member_setting(object, "nodes");

	if (!any && nodes && config_setting_length(nodes) > 0)
		config_report_error(parser->report, setting_line(nodes),
				    "%s: all nodes in the node list have been removed from the "
				    "cluster. Add a node to the list, or delete the list to allow "
				    "all nodes",
				    object->label);
}

static void read_object(struct parser *parser, const struct object *object)
{
	struct node_config *node = object->dest;
	struct monitor_config *monitor = object->dest;
	struct resource_config *resource = object->dest;
	struct group_config *group = object->dest;
	size_t before = parser->report->errors;

	if (object->section == CONFIG_RESOURCE)
		resource->volume = UINT8_MAX;
	if (object->section == CONFIG_MONITOR)
		monitor->active_group = monitor->active_resource = monitor->resource = UINT16_MAX;
	read_object_keys(parser, object);
	if (object->section == CONFIG_RESOURCE && resource->type && resource->type->database)
		resource->everywhere = true;
	if (parser->report->errors == before && object->section == CONFIG_RESOURCE &&
	    resource->everywhere && resource->type && resource->type->get_replication)
		resource->replication = (uint8_t)resource->type->get_replication(resource);
	if (object->section == CONFIG_NODE && node->removed) {
		node->witness = true;
		node->votes = 0;
	}
	if (parser->report->errors == before && object->section == CONFIG_GROUP)
		reject_list_of_only_removed_nodes(parser, object, group->n_nodes);
	if (parser->report->errors == before && object->section == CONFIG_MONITOR)
		reject_list_of_only_removed_nodes(parser, object, monitor->nodes);
	if (object->section == CONFIG_AGENT)
		set_default_socket_path(parser);
	if (object->section == CONFIG_GROUP && group->n_nodes == 0)
		set_default_group_nodes(parser->config, group);
	/*
	 * Skip the defaults if the monitor already has an error, because deriving them would report
	 * the same problem a second time.
	 */
	if (object->section == CONFIG_MONITOR && parser->report->errors == before)
		derive_monitor_defaults(parser, object);
}

/* A witness may list fewer links than the other nodes. */
static uint8_t count_links(const struct config *config)
{
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].witness && !config->nodes[n].removed)
			return config->nodes[n].n_links;
	return config->n_nodes ? config->nodes[0].n_links : 0;
}

/* ---- entry point ---- */

/*
 * Reads the file in parts, each of which may refer to earlier ones. Returns the mask of the parts
 * that are free of errors and can be validated.
 */
static unsigned int parse_all_sections(struct parser *parser, const config_setting_t *root)
{
	static const struct {
		unsigned int check;
		const char *keys[9];
	} parts[] = {
		{CHECK_CLUSTER,
		 {"cluster", "agent", "storage", "site", "managed", "sites", "accounts", "tokens",
		  NULL}},
		{CHECK_NODES, {"quorum_disk", "fencing", "nodes", NULL}},
		{CHECK_GROUPS, {"volumes", "pairs", "groups", "exclusions", NULL}},
		{CHECK_MONITORS, {"monitors", NULL}},
	};
	const struct object file = {
		.setting = root, .dest = parser->config, .label = "the configuration"};
	struct config_report *report = parser->report;
	size_t before = 0;
	unsigned int good = 0;

	read_object_keys(parser, &file);
	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
		for (size_t k = 0; parts[i].keys[k]; k++)
			register_child_objects(
				parser, &file,
				config_key_find(CONFIG_FILE, NULL, parts[i].keys[k]));
		while (parser->n_read < parser->n)
			read_object(parser, &parser->objects[parser->n_read++]);
		parser->config->n_links = count_links(parser->config);
		if (parts[i].check == CHECK_GROUPS && report->errors == before)
			config_add_mount_dependencies(parser->config, report);
		if (parts[i].check == CHECK_GROUPS && report->errors == before)
			config_sort_resources(parser->config, report);
		if (parts[i].check == CHECK_GROUPS && report->errors == before)
			config_collect_databases(parser->config, report);
		if (report->errors == before)
			good |= parts[i].check;
		/*
		 * Monitors refer to groups, so do not validate the monitors if the groups have
		 * errors.
		 */
		if (parts[i].check != CHECK_GROUPS)
			before = report->errors;
	}
	return good;
}

int config_parse(const char *text, const struct config_checker *checker, struct config *config,
		 struct config_report *report, unsigned int *ret_parts)
{
	_cleanup_free_ struct parser *parser = calloc(1, sizeof *parser);
	config_t tree;
	int r;

	if (!parser) {
		config_report_error(report, 0, "out of memory");
		return -EINVAL;
	}
	parser->config = config;
	parser->report = report;
	parser->checker = checker;
	r = config_read_tree(text, &tree, report);
	if (r < 0)
		return r;
	config_add_implicit_groups(config_root_setting(&tree));
	*ret_parts = parse_all_sections(parser, config_root_setting(&tree));
	config_destroy(&tree);
	return 0;
}
