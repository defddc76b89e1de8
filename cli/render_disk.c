/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A quorum disk: who wrote what there, and when last. Of `dump`: all that is written there. */
#include "cli/render.h"
#include "cli/text.h"
#include "util/time.h"

#include <string.h>

#define NAME_WIDTH 16
#define DAY_US	   (24 * 3600 * (int64_t)USEC_PER_SEC)

/* ---- status: a line a node ---- */

/* By its own clock; that of this node may be another one. */
static int64_t age_us(const json_t *disk, const json_t *record)
{
	return us_between(field_integer(record, "written_wall_us"),
			  field_integer(disk, "now_wall_us"));
}

static const char *vote(const json_t *disk, const json_t *node)
{
	json_int_t us = field_integer(node, "vote_us");

	if (us == 0)
		return "no";
	return age_us(disk, node) > us ? "expired" : "yes";
}

/* Long ago, or by a clock that goes before this one: the time itself. */
static void put_age(FILE *out, int64_t us, int64_t wall_us)
{
	char ago[TEXT_VALUE_SIZE + 8];

	snprintf(ago, sizeof ago, "%s ago", text_time(us));
	text_print(out, "%-19s", us < 0 || us > DAY_US ? text_clock(wall_us) : ago);
}

static void node_line(FILE *out, const json_t *disk, const json_t *node)
{
	fputs("  ", out);
	text_put_column(out, field_string(node, "name"), NAME_WIDTH - 1, NAME_WIDTH);
	if (field_is(node, "condition", "damaged")) {
		fputs("damaged, until this node writes again\n", out);
		return;
	}
	if (!field_is(node, "condition", "whole")) {
		fputs("cannot be read\n", out);
		return;
	}
	put_age(out, age_us(disk, node), field_integer(node, "written_wall_us"));
	text_print(out, "  %-8s  %-7s  ", field_string(node, "mode"), vote(disk, node));
	if (json_array_size(field_array(node, "reaches")) > 0)
		text_put_names(out, field_array(node, "reaches"), ", ");
	else
		fputc('-', out);
	fputc('\n', out);
}

static void render_nodes(FILE *out, const json_t *disk)
{
	const json_t *node;

	fputs("  Node            Last written         State     Vote     Reaches\n", out);
	field_each (node, disk, "nodes")
		node_line(out, disk, node);
}

/* ---- dump: a paragraph a place ---- */

static bool ends_with(const char *s, const char *end)
{
	size_t n = strlen(s), k = strlen(end);

	return n >= k && strcmp(s + n - k, end) == 0;
}

/* What this node has accepted: where each group is to run. */
static void put_groups(FILE *out, const json_t *place)
{
	const json_t *group;

	field_each (group, place, "groups")
		text_print(out, "%s%s %s%s", group_i > 0 ? ", " : "", field_string(group, "name"),
			   field_bool(group, "wanted") ? "on " : "stopped",
			   field_bool(group, "wanted") ? field_string(group, "node") : "");
}

static void put_value(FILE *out, const char *name, const json_t *value)
{
	if (ends_with(name, "_wall_us"))
		fputs(text_clock_ms(json_integer_value(value)), out);
	else if (ends_with(name, "_us"))
		fputs(text_time(json_integer_value(value)), out);
	else if (json_is_array(value))
		text_put_names(out, value, ", ");
	else if (json_is_boolean(value))
		fputs(json_is_true(value) ? "yes" : "no", out);
	else if (json_is_integer(value))
		fprintf(out, "%lld", (long long)json_integer_value(value));
	else
		text_put(out, json_string_value(value));
}

/* "written_wall_us" is called "written". */
static void put_name(FILE *out, const char *name)
{
	size_t n = strlen(name);

	n -= ends_with(name, "_wall_us") ? 8 : ends_with(name, "_us") ? 3 : 0;
	fputs("  ", out);
	text_put_column(out, name, n, 14);
}

static void render_place(FILE *out, const json_t *place)
{
	static const char *const said[] = {"what", "node", "place", "condition"};
	const json_t *value;
	const char *name;

	text_print(out, "\n%s of %s, place %d: %s\n", field_string(place, "what"),
		   field_string(place, "node"), (int)field_integer(place, "place"),
		   field_string(place, "condition"));
	json_object_foreach ((json_t *)(uintptr_t)place, name, value) {
		size_t i = 0;

		while (i < sizeof said / sizeof *said && strcmp(name, said[i]) != 0)
			i++;
		if (i < sizeof said / sizeof *said)
			continue;
		put_name(out, name);
		if (strcmp(name, "groups") == 0)
			put_groups(out, place);
		else
			put_value(out, name, value);
		fputc('\n', out);
	}
}

void render_disk(const struct render *render, const json_t *disk)
{
	const json_t *place;

	text_print(render->out, "%s: quorum disk \"%s\" of cluster %s, id %s\n",
		   field_string(disk, "device"), field_string(disk, "name"),
		   field_string(disk, "cluster"), field_string(disk, "id"));
	if (json_array_size(field_array(disk, "nodes")) > 0)
		render_nodes(render->out, disk);
	else if (json_array_size(field_array(disk, "places")) == 0)
		fputs("  No node has written to it yet.\n", render->out);
	field_each (place, disk, "places")
		render_place(render->out, place);
}
