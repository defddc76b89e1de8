/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The configuration list: "[Server0 : name]", then "   Label      : value" with the ':' in column
 * 59. Scripts take the names from the lines that hold "Server", so no label may hold that word.
 * Which members are shown, and as what, stands in include/status_fields.h.
 */
#include "cli/render.h"
#include "cli/text.h"

#include <string.h>

#define LABEL_WIDTH 55

const struct render_kind render_kinds[] = {
	{RENDER_CLUSTER, "Cluster", "cluster", NULL, fields_of_cluster},
	{RENDER_SERVERS, "Server", "server", "servers", fields_of_server},
	{RENDER_HEARTBEATS, "HB", NULL, NULL, NULL},
	{RENDER_GROUPS, "Group", "group", "groups", fields_of_group},
	{RENDER_RESOURCES, "Resource", "resource", "resources", fields_of_resource},
	{RENDER_MONITORS, "Monitor", "monitor", "monitors", fields_of_monitor},
	{RENDER_EXCLUSIONS, "Exclusion", "exclusion", "exclusions", fields_of_exclusion},
	{RENDER_VOLUMES, "Volume", "volume", "volumes", fields_of_volume},
	{0},
};

json_t *render_select(const json_t *status, const struct render_kind *kind, const char *name)
{
	json_t *rows = json_array(), *row;

	field_each (row, status, kind->member)
		if (!name || field_is(row, "name", name))
			(void)json_array_append(rows, row);
	return rows;
}

/* ---- rows ---- */

void render_label(const struct render *render, const char *text)
{
	fputs("   ", render->out);
	text_put_column(render->out, text, LABEL_WIDTH, LABEL_WIDTH);
	fputs(": ", render->out);
}

static void text_row(const struct render *render, const char *label, const char *value)
{
	render_label(render, label);
	text_print(render->out, "%s\n", value);
}

static bool is_there(const json_t *value)
{
	return json_is_true(value) || json_number_value(value) > 0 || json_array_size(value) > 0 ||
	       json_object_size(value) > 0 || json_string_length(value) > 0;
}

void render_fields(const struct render *render, const struct status_field *fields,
		   const json_t *row, bool detail)
{
	for (const struct status_field *f = fields; f->name; f++) {
		bool rare = f->rare || f->type == STATUS_LEFT;

		if (!f->label || f->detail != detail ||
		    (rare && !is_there(json_object_get(row, f->name))))
			continue;
		render_label(render, f->label);
		render_field(render, f, row, " ");
		fputc('\n', render->out);
	}
}

/* What was set for the object, in the words of the file. A label may not hold "Server" (above);
 * the keys are in small letters. */
static void settings(const struct render *render, const json_t *row)
{
	_cleanup_free_ char *text = strdup(field_string(row, "settings"));
	char *next = text, *line;

	while ((line = strsep(&next, "\n"))) {
		char *value = strstr(line, " = ");
		size_t n = value ? strlen(value) : 0;

		if (!value)
			continue;
		*value = '\0';
		if (value[n - 1] == ';')
			value[n - 1] = '\0';
		text_row(render, line + strspn(line, " \t"), value + 3);
	}
}

/* ---- servers and heartbeats ---- */

/* A row about this link of any pair; all of them name this node's own address. */
static const json_t *any_link(const json_t *status, json_int_t number)
{
	const json_t *server, *link;

	field_each (server, status, "servers")
		field_each (link, server, "links")
			if (field_integer(link, "link") == number)
				return link;
	return NULL;
}

static void address_row(const struct render *render, json_int_t link, const char *address)
{
	char name[32];

	snprintf(name, sizeof(name), "Address of lanhb%d", (int)link + 1);
	text_row(render, name, address);
}

static void addresses(const struct render *render, const json_t *status, const json_t *server)
{
	unsigned int n = field_bool(server, "self") ? heartbeat_count(status) : 0;
	const json_t *link;

	for (unsigned int i = 0; i < n; i++)
		address_row(render, i, field_string(any_link(status, i), "address"));
	field_each (link, server, "links") {
		json_int_t number = field_integer(link, "link");

		if (n == 0 && number >= 0 && number < HEARTBEATS_MAX)
			address_row(render, number, field_string(link, "peer_address"));
	}
}

static void heartbeats(const struct render *render, const json_t *status)
{
	struct heartbeat h;

	for (unsigned int i = 0; heartbeat_get(status, i, &h); i++) {
		if (render->only && strcmp(h.name, render->only) != 0)
			continue;
		fprintf(render->out, " [HB%u : %s]\n", i, h.name);
		text_row(render, "Type", h.type);
		text_row(render, "Comment", h.comment);
	}
}

/* ---- the list ---- */

static void object(const struct render *render, const struct render_kind *kind, const json_t *row,
		   const json_t *status)
{
	/* Who asks for these alone wants to know how they are. */
	bool detail =
		render->detail || (render->parts == kind->part &&
				   (kind->part == RENDER_CLUSTER || kind->part == RENDER_MONITORS));

	if (kind->part == RENDER_GROUPS)
		text_row(render, "Type", "failover");
	render_fields(render, kind->fields, row, false);
	if (kind->part == RENDER_SERVERS)
		addresses(render, status, row);
	if (detail)
		render_fields(render, kind->fields, row, true);
	if (detail && kind->part == RENDER_MONITORS)
		render_monitor_state(render, row, status);
	settings(render, row);
}

static void part(const struct render *render, const struct render_kind *kind, const json_t *status)
{
	const json_t *row;

	if (kind->part == RENDER_CLUSTER) {
		text_print(render->out, " [Cluster : %s]\n", field_string(status, "cluster"));
		object(render, kind, status, status);
	} else if (kind->part == RENDER_HEARTBEATS) {
		heartbeats(render, status);
	}
	if (!kind->member)
		return;
	field_each (row, status, kind->member) {
		const char *name = field_string(row, "name");

		if (render->only && strcmp(name, render->only) != 0)
			continue;
		text_print(render->out, " [%s%zu : %s]\n", kind->title, row_i, name);
		object(render, kind, row, status);
	}
}

void render_info(const struct render *render, const json_t *status)
{
	unsigned int wanted = render->parts ? render->parts : RENDER_ALL;

	render_title(render, 23, "  CLUSTER INFORMATION  ", 23);
	for (const struct render_kind *kind = render_kinds; kind->part; kind++)
		if (wanted & kind->part)
			part(render, kind, status);
	render_end(render);
}
