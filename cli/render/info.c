/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The configuration list: "[Server0 : name]", followed by "Label : value" lines with the ':' in
 * column 59. Scripts take node names from lines containing "Server", so no label may contain that
 * word. The fields and their labels are defined in include/schema/status.h.
 */
#include "cli/render/render.h"
#include "cli/text.h"

#include <string.h>

#define LABEL_WIDTH 55

const struct render_kind render_kinds[] = {
	{RENDER_CLUSTER, "Cluster", "cluster", NULL, fields_of_cluster},
	{RENDER_SERVERS, "Server", "node", "nodes", fields_of_node},
	{RENDER_HEARTBEATS, "HB", NULL, NULL, NULL},
	{RENDER_GROUPS, "Group", "group", "groups", fields_of_group},
	{RENDER_RESOURCES, "Resource", "resource", "resources", fields_of_resource},
	{RENDER_MONITORS, "Monitor", "monitor", "monitors", fields_of_monitor},
	{RENDER_EXCLUSIONS, "Exclusion", "exclusion", "exclusions", fields_of_exclusion},
	{RENDER_VOLUMES, "Volume", "volume", "volumes", fields_of_volume},
	{0},
};

json_t *render_select_objects(const json_t *status, const struct render_kind *kind,
			      const char *name)
{
	json_t *rows = json_array(), *row;

	field_each (row, status, kind->member)
		if (!name || field_equals(row, "name", name))
			(void)json_array_append(rows, row);
	return rows;
}

/* ---- Label and value lines ---- */

void render_label(const struct render *render, const char *text)
{
	fputs("   ", render->out);
	text_put_padded(render->out, text, LABEL_WIDTH, LABEL_WIDTH);
	fputs(": ", render->out);
}

static void print_labeled_value(const struct render *render, const char *label, const char *value)
{
	render_label(render, label);
	text_printf(render->out, "%s\n", value);
}

static bool has_nonempty_value(const json_t *value)
{
	return json_is_true(value) || json_number_value(value) > 0 || json_array_size(value) > 0 ||
	       json_object_size(value) > 0 || json_string_length(value) > 0;
}

void render_labeled_fields(const struct render *render, const struct status_field *fields,
			   const json_t *row, bool detail)
{
	for (const struct status_field *f = fields; f->name; f++) {
		bool rare = f->rare || f->type == STATUS_LEFT;

		if (!f->label || f->detail != detail ||
		    (rare && !has_nonempty_value(json_object_get(row, f->name))))
			continue;
		render_label(render, f->label);
		render_field_value(render, f, row, " ");
		fputc('\n', render->out);
	}
}

/*
 * Prints the object's settings, with their configuration keys as labels. The keys are lower case,
 * so no label can contain the word "Server", which scripts search for.
 */
static void print_object_settings(const struct render *render, const json_t *row)
{
	_cleanup_free_ char *text = strdup(field_get_string(row, "settings"));
	char *next = text, *line;

	while ((line = strsep(&next, "\n"))) {
		char *value = strstr(line, " = ");
		size_t n = value ? strlen(value) : 0;

		if (!value)
			continue;
		*value = '\0';
		if (value[n - 1] == ';')
			value[n - 1] = '\0';
		print_labeled_value(render, line + strspn(line, " \t"), value + 3);
	}
}

/* ---- Nodes and heartbeats ---- */

/*
 * Returns any peer's status entry for link `number`, or NULL. The caller needs only the link's
 * local address, which is the same in all entries.
 */
static const json_t *find_link_by_number(const json_t *status, json_int_t number)
{
	const json_t *server, *link;

	field_each (server, status, "nodes")
		field_each (link, server, "links")
			if (field_get_int(link, "link") == number)
				return link;
	return NULL;
}

static void print_link_address(const struct render *render, json_int_t link, const char *address)
{
	char name[32];

	snprintf(name, sizeof(name), "Address of lanhb%d", (int)link + 1);
	print_labeled_value(render, name, address);
}

static void print_node_addresses(const struct render *render, const json_t *status,
				 const json_t *server)
{
	unsigned int n = field_get_bool(server, "self") ? heartbeat_link_count(status) : 0;
	const json_t *link;

	for (unsigned int i = 0; i < n; i++)
		print_link_address(render, i,
				   field_get_string(find_link_by_number(status, i), "address"));
	field_each (link, server, "links") {
		json_int_t number = field_get_int(link, "link");

		if (n == 0 && number >= 0 && number < HEARTBEATS_MAX)
			print_link_address(render, number, field_get_string(link, "peer_address"));
	}
}

static void print_heartbeat_list(const struct render *render, const json_t *status)
{
	struct heartbeat_resource h;

	for (unsigned int i = 0; heartbeat_get_by_index(status, i, &h); i++) {
		if (render->only && strcmp(h.name, render->only) != 0)
			continue;
		fprintf(render->out, " [HB%u : %s]\n", i, h.name);
		print_labeled_value(render, "Type", h.type);
		print_labeled_value(render, "Comment", h.comment);
	}
}

/* ---- Printing the configuration list ---- */

static void print_object_info(const struct render *render, const struct render_kind *kind,
			      const json_t *row, const json_t *status)
{
	/* If only the cluster or only the monitors were requested, show their state as well. */
	bool detail =
		render->detail || (render->parts == kind->part &&
				   (kind->part == RENDER_CLUSTER || kind->part == RENDER_MONITORS));

	if (kind->part == RENDER_GROUPS)
		print_labeled_value(render, "Type", "failover");
	render_labeled_fields(render, kind->fields, row, false);
	if (kind->part == RENDER_SERVERS)
		print_node_addresses(render, status, row);
	if (detail)
		render_labeled_fields(render, kind->fields, row, true);
	if (detail && kind->part == RENDER_MONITORS)
		render_monitor_state(render, row, status);
	print_object_settings(render, row);
}

static void print_info_section(const struct render *render, const struct render_kind *kind,
			       const json_t *status)
{
	const json_t *row;

	if (kind->part == RENDER_CLUSTER) {
		text_printf(render->out, " [Cluster : %s]\n", field_get_string(status, "cluster"));
		print_object_info(render, kind, status, status);
	} else if (kind->part == RENDER_HEARTBEATS) {
		print_heartbeat_list(render, status);
	}
	if (!kind->member)
		return;
	field_each (row, status, kind->member) {
		const char *name = field_get_string(row, "name");

		if (render->only && strcmp(name, render->only) != 0)
			continue;
		text_printf(render->out, " [%s%zu : %s]\n", kind->title, row_i, name);
		print_object_info(render, kind, row, status);
	}
}

void render_config_list(const struct render *render, const json_t *status)
{
	unsigned int wanted = render->parts ? render->parts : RENDER_ALL;

	render_title(render, 23, "  CLUSTER INFORMATION  ", 23);
	for (const struct render_kind *kind = render_kinds; kind->part; kind++)
		if (wanted & kind->part)
			print_info_section(render, kind, status);
	render_closing_separator_line(render);
}
