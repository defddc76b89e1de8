/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The default view of `holdfast status`: tables that show what runs where. */
#include "cli/render/render.h"
#include "cli/text.h"

#include <string.h>

/* A list continues on the next line if its cell would become wider than this. */
#define LIST_WIDTH 48

/* clang-format off */
#define COLUMN(key, heading) {.name = key, .type = STATUS_TEXT, .column = heading}
#define LIST_COLUMN(heading) {.name = "list", .type = STATUS_TEXT, .column = heading, .none = "-"}
/* clang-format on */

/* ---- Selection by name ---- */

static bool is_named(const json_t *object, const char *name)
{
	return field_equals(object, "name", name) || field_equals(object, "provides", name);
}

/* Returns true if `name` is the group, its node, or one of its resources. */
static bool is_group_selected(const json_t *status, const json_t *group, const char *name)
{
	const json_t *resource;

	if (!name)
		return true;
	field_each (resource, status, "resources")
		if (is_named(resource, name) &&
		    is_named(group, field_get_string(resource, "group")))
			return true;
	return is_named(group, name) || field_equals(group, "current", name);
}

static bool is_resource_selected(const json_t *status, const json_t *resource, const char *name)
{
	return is_group_selected(
		status, field_find_by_name(status, "groups", field_get_string(resource, "group")),
		name);
}

static bool is_monitor_selected(const json_t *status, const json_t *monitor, const char *name)
{
	const char *target = field_get_string(monitor, "recovery");

	return is_group_selected(status, field_find_by_name(status, "groups", target), name) ||
	       is_resource_selected(status, field_find_by_name(status, "resources", target),
				    name) ||
	       is_named(monitor, name);
}

static bool is_node_selected(const json_t *, const json_t *node, const char *name)
{
	return !name || is_named(node, name);
}

json_t *render_select_related(const json_t *status, const char *name)
{
	static const struct {
		const char *list;
		bool (*is_selected)(const json_t *status, const json_t *object, const char *name);
	} kinds[] = {{"nodes", is_node_selected},
		     {"groups", is_group_selected},
		     {"resources", is_resource_selected},
		     {"monitors", is_monitor_selected}};
	json_t *selection = json_object(), *object;
	size_t n = 0;

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		json_t *rows = json_array();

		field_each (object, status, kinds[i].list)
			if (kinds[i].is_selected(status, object, name))
				n += json_array_append(rows, object) == 0;
		(void)json_object_set_new(selection, kinds[i].list, rows);
	}
	if (n)
		return selection;
	json_decref(selection);
	return NULL;
}

/* ---- Building the rows ---- */

/* Appends an item to the list in the last column, on a new line if it does not fit. */
static void append_list_item(json_t *rows, const char *item)
{
	json_t *row = json_array_get(rows, json_array_size(rows) - 1);
	const char *list = field_get_string(row, "list");

	if (*list && strlen(list) + 2 + strlen(item) > LIST_WIDTH)
		(void)json_array_append_new(rows, json_pack("{s:s}", "list", item));
	else
		(void)json_object_set_new(row, "list",
					  json_sprintf("%s%s%s", list, *list ? ", " : "", item));
}

/*
 * Returns the display text for an enum value from the socket API. `texts` ends with a NULL entry.
 */
static const char *translate_word(const char *const texts[][2], const char *word)
{
	for (; (*texts)[0]; texts++)
		if (strcmp((*texts)[0], word) == 0)
			return (*texts)[1];
	return *word ? word : "unknown";
}

static const char *describe_node_state(const json_t *status, const json_t *node)
{
	static const char *const texts[][2] = {
		{"reachable", "not a member"}, {"left", "stopped"},
		{"mismatch", "misconfigured"}, {"stalled", "not responding"},
		{"cut-off", "cut off"},	       {NULL, NULL}};

	if (field_get_bool(node, "self") && !field_get_bool(status, "quorate") &&
	    !field_equals(node, "state", "left"))
		return "no quorum";
	if (field_equals(node, "state", "member") && field_get_bool(node, "standby"))
		return "standby";
	if (field_equals(node, "state", "member") && field_get_bool(node, "maintenance"))
		return "maintenance";
	return translate_word(
		texts,
		field_get_string(node, field_equals(node, "state", "member") ? "mode" : "state"));
}

static json_t *describe_links(const json_t *node)
{
	unsigned int up = 0, all = 0;
	const json_t *link;

	field_each (link, node, "links") {
		up += field_equals(link, "status", "Normal");
		all += !field_equals(link, "status", "Unused");
	}
	return field_get_bool(node, "self") ? json_string("this node")
					    : json_sprintf("%u of %u up", up, all);
}

static void add_node_rows(json_t *rows, const json_t *status, const json_t *node)
{
	static const char *const fencing_texts[][2] = {{"Normal", "ready"}, {"Caution", "degraded"},
						       {"Error", "failed"}, {"Unknown", "unknown"},
						       {"Unused", "-"},	    {"", "-"},
						       {NULL, NULL}};
	const char *name = field_get_string(node, "name");
	const char *address =
		json_string_value(json_array_get(field_get_array(node, "addresses"), 0));
	const char *fencing = field_get_string(render_find_node_fencing(status, name), "check");
	const json_t *group;

	(void)json_array_append_new(rows, json_pack("{s:s, s:s, s:s, s:o, s:s}", "name", name,
						    "condition", describe_node_state(status, node),
						    "address", address ?: "-", "links",
						    describe_links(node), "fencing",
						    translate_word(fencing_texts, fencing)));
	if (!field_get_bool(node, "can_host"))
		append_list_item(rows, "(witness)");
	field_each (group, status, "groups")
		if (field_equals(group, "current", name))
			append_list_item(rows, field_get_string(group, "name"));
}

static const char *describe_group_state(const json_t *group)
{
	static const char *const texts[][2] = {{"partial", "partly stopped"},
					       {"full", "disk full"},
					       {"address-in-use", "address in use"},
					       {"elsewhere", "at other site"},
					       {"off", "stopped"},
					       {NULL, NULL}};

	if (field_equals(group, "service", "partial") && !field_equals(group, "status", "Online"))
		return "partly failed";
	if (field_equals(group, "status", "Error"))
		return "failed";
	if (field_get_bool(group, "parked"))
		return "parked";
	if (field_equals(group, "status", "Offline Pending"))
		return "stopping";
	if (field_equals(group, "service", "online") &&
	    json_is_false(json_object_get(group, "managed")))
		return "maintenance";
	return translate_word(texts, field_get_string(group, "service"));
}

/* Adds a line such as "replica of db on n2: in sync, lag 0 bytes". `lag` holds the lag fields. */
static void add_replica_row(json_t *rows, const json_t *object, const char *where,
			    const json_t *replica, const json_t *lag)
{
	static const char *const texts[][2] = {{"in-sync", "in sync"},
					       {"split", "split brain"},
					       {"rolled-back", "rolled back"},
					       {NULL, NULL}};
	const char *state = translate_word(texts, field_get_string(replica, "state"));
	json_int_t bytes = field_get_int(lag, "lag_bytes");
	char detail[2 * TEXT_VALUE_SIZE] = "";

	if (field_equals(replica, "state", "syncing"))
		snprintf(detail, sizeof detail, " %lld %%", field_get_int(replica, "percent"));
	else if (field_get_int(lag, "lag_us") > 0)
		snprintf(detail, sizeof detail, ", lag %s",
			 text_duration(field_get_int(lag, "lag_us")));
	else if (bytes >= 1 << 20)
		snprintf(detail, sizeof detail, ", lag %s", text_bytes(bytes));
	else if (json_is_integer(json_object_get(lag, "lag_bytes")))
		snprintf(detail, sizeof detail, ", lag %lld bytes", bytes);
	(void)json_array_append_new(rows, json_pack("{s:o}", "list",
						    json_sprintf("replica of %s on %s: %s%s",
								 field_get_string(object, "name"),
								 where, state, detail)));
}

/*
 * Adds a row for each replica of the group's volumes or databases. The active replica is omitted if
 * it is healthy.
 */
static void add_replica_rows(json_t *rows, const json_t *status, const char *list,
			     const char *group)
{
	const json_t *object, *replica;

	field_each (object, status, list) {
		const json_t *pair = field_get_object(object, "pair");

		if (!field_equals(object, "group", group))
			continue;
		field_each (replica, object, "replicas") {
			const char *node = field_get_string(replica, "node");

			if (!field_equals(object, "current", node) ||
			    !field_equals(replica, "state", "in-sync"))
				add_replica_row(rows, object, node, replica,
						field_equals(replica, "state", "in-sync") ? object
											  : NULL);
		}
		if (*field_get_string(pair, "site"))
			add_replica_row(rows, object, field_get_string(pair, "site"), pair, pair);
	}
}

/* Returns a new object that maps the name of each group to the array of its resources. */
static json_t *index_resources_by_group(const json_t *status)
{
	json_t *by_group = json_object(), *resource;

	field_each (resource, status, "resources") {
		const char *group = field_get_string(resource, "group");

		if (!json_object_get(by_group, group))
			(void)json_object_set_new(by_group, group, json_array());
		(void)json_array_append(json_object_get(by_group, group), resource);
	}
	return by_group;
}

static void add_group_rows(json_t *rows, const json_t *status, const json_t *by_group,
			   const json_t *group)
{
	const char *name = field_get_string(group, "name"),
		   *node = field_get_string(group, "current");
	const json_t *resource;

	(void)json_array_append_new(rows, json_pack("{s:s, s:s, s:s}", "name", name, "condition",
						    describe_group_state(group), "node",
						    *node ? node : "-"));
	/* Floating IPs come first, so that they are on the same line as their node. */
	for (int addresses = 1; addresses >= 0; addresses--)
		field_each (resource, by_group, name)
			if (field_equals(resource, "type", "fip") == addresses)
				append_list_item(
					rows,
					field_get_string(resource,
							 *field_get_string(resource, "provides")
								 ? "provides"
								 : "name"));
	add_replica_rows(rows, status, "volumes", name);
	add_replica_rows(rows, status, "databases", name);
}

static void print_table(const struct render *render, const struct status_field *columns,
			const json_t *rows)
{
	if (json_array_size(rows) == 0)
		return;
	fputc('\n', render->out);
	render_table(render, columns, rows);
}

void render_overview(const struct render *render, const json_t *status)
{
	static const struct status_field node_columns[] = {COLUMN("name", "NODE"),
							   COLUMN("condition", "STATE"),
							   COLUMN("address", "ADDRESS"),
							   COLUMN("links", "LINKS"),
							   COLUMN("fencing", "FENCING"),
							   LIST_COLUMN("GROUPS"),
							   {.name = NULL}};
	static const struct status_field group_columns[] = {COLUMN("name", "GROUP"),
							    COLUMN("condition", "STATE"),
							    COLUMN("node", "NODE"),
							    LIST_COLUMN("RESOURCES"),
							    {.name = NULL}};
	json_t *selection = render_select_related(status, render->only);
	json_t *nodes = json_array(), *groups = json_array();
	json_t *by_group = index_resources_by_group(status);
	struct render table = *render;
	const json_t *object;

	table.status = status;
	field_each (object, selection, "nodes")
		add_node_rows(nodes, status, object);
	field_each (object, selection, "groups")
		add_group_rows(groups, status, by_group, object);
	print_table(&table, node_columns, nodes);
	print_table(&table, group_columns, groups);
	if (render->only || render->detail) {
		print_table(&table, fields_of_resource, field_get_array(selection, "resources"));
		print_table(&table, fields_of_monitor, field_get_array(selection, "monitors"));
	}
	json_decref(by_group);
	json_decref(groups);
	json_decref(nodes);
	json_decref(selection);
}
