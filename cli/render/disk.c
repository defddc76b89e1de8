/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Renders a quorum disk: the last write of each node or, for `dump`, its complete contents. */
#include "cli/render/render.h"
#include "cli/text.h"
#include "lib/util/time.h"

#include <string.h>

#define NAME_WIDTH 16
#define DAY_US	   (24 * 3600 * (int64_t)USEC_PER_SEC)

/* ---- status: one line per node ---- */

/*
 * Returns how long ago a node wrote its record to the quorum disk. The timestamp comes from that
 * node's clock, which may differ from the local one.
 */
static int64_t get_record_age_us(const json_t *disk, const json_t *record)
{
	return time_diff_saturated_us(field_get_int(record, "written_wall_us"),
				      field_get_int(disk, "now_wall_us"));
}

static const char *describe_disk_vote_state(const json_t *disk, const json_t *node)
{
	json_int_t us = field_get_int(node, "vote_us");

	if (us == 0)
		return "no";
	return get_record_age_us(disk, node) > us ? "expired" : "yes";
}

/*
 * Prints an age such as "5 s ago". If the time is more than a day ago or in the future, prints the
 * date and time instead.
 */
static void print_record_age(FILE *out, int64_t us, int64_t wall_us)
{
	char ago[TEXT_VALUE_SIZE + 8];

	snprintf(ago, sizeof ago, "%s ago", text_duration(us));
	text_printf(out, "%-19s", us < 0 || us > DAY_US ? text_timestamp(wall_us) : ago);
}

static void print_node_line(FILE *out, const json_t *disk, const json_t *node)
{
	fputs("  ", out);
	text_put_padded(out, field_get_string(node, "name"), NAME_WIDTH - 1, NAME_WIDTH);
	if (field_equals(node, "condition", "damaged")) {
		fputs("damaged; the node's next write repairs it\n", out);
		return;
	}
	if (!field_equals(node, "condition", "valid")) {
		fputs("cannot be read\n", out);
		return;
	}
	print_record_age(out, get_record_age_us(disk, node),
			 field_get_int(node, "written_wall_us"));
	text_printf(out, "  %-8s  %-7s  ", field_get_string(node, "mode"),
		    describe_disk_vote_state(disk, node));
	if (json_array_size(field_get_array(node, "reachable_nodes")) > 0)
		text_put_joined(out, field_get_array(node, "reachable_nodes"), ", ");
	else
		fputc('-', out);
	fputc('\n', out);
}

static void print_node_table(FILE *out, const json_t *disk)
{
	const json_t *node;

	fputs("  Node            Last written         State     Vote     Reaches\n", out);
	field_each (node, disk, "nodes")
		print_node_line(out, disk, node);
}

/* ---- dump: one paragraph per slot ---- */

static bool ends_with(const char *s, const char *end)
{
	size_t n = strlen(s), k = strlen(end);

	return n >= k && strcmp(s + n - k, end) == 0;
}

/* Prints the desired placement of each group, as recorded in one node's slot on the quorum disk. */
static void print_group_placement(FILE *out, const json_t *slot)
{
	const json_t *group;

	field_each (group, slot, "groups")
		text_printf(
			out, "%s%s %s%s", group_i > 0 ? ", " : "", field_get_string(group, "name"),
			field_get_bool(group, "should_run") ? "on " : "stopped",
			field_get_bool(group, "should_run") ? field_get_string(group, "node") : "");
}

static void print_dump_value(FILE *out, const char *name, const json_t *value)
{
	if (ends_with(name, "_wall_us"))
		fputs(text_timestamp_ms(json_integer_value(value)), out);
	else if (ends_with(name, "_us"))
		fputs(text_duration(json_integer_value(value)), out);
	else if (json_is_array(value))
		text_put_joined(out, value, ", ");
	else if (json_is_boolean(value))
		fputs(json_is_true(value) ? "yes" : "no", out);
	else if (json_is_integer(value))
		fprintf(out, "%lld", (long long)json_integer_value(value));
	else
		text_put_escaped(out, json_string_value(value));
}

/* Prints a field name without its unit suffix, so that "written_wall_us" is shown as "written". */
static void print_dump_label(FILE *out, const char *name)
{
	size_t n = strlen(name);

	n -= ends_with(name, "_wall_us") ? 8 : ends_with(name, "_us") ? 3 : 0;
	fputs("  ", out);
	text_put_padded(out, name, n, 17);
}

static void print_disk_slot(FILE *out, const json_t *slot)
{
	static const char *const in_heading[] = {"kind", "node", "bank", "condition"};
	const json_t *value;
	const char *name;

	text_printf(out, "\n%s of %s, bank %d: %s\n", field_get_string(slot, "kind"),
		    field_get_string(slot, "node"), (int)field_get_int(slot, "bank"),
		    field_get_string(slot, "condition"));
	json_object_foreach ((json_t *)(uintptr_t)slot, name, value) {
		size_t i = 0;

		while (i < sizeof in_heading / sizeof *in_heading &&
		       strcmp(name, in_heading[i]) != 0)
			i++;
		if (i < sizeof in_heading / sizeof *in_heading)
			continue;
		print_dump_label(out, name);
		if (strcmp(name, "groups") == 0)
			print_group_placement(out, slot);
		else
			print_dump_value(out, name, value);
		fputc('\n', out);
	}
}

void render_quorum_disk(const struct render *render, const json_t *disk)
{
	const json_t *slot;

	text_printf(render->out, "%s: quorum disk \"%s\" of cluster %s, id %s\n",
		    field_get_string(disk, "device"), field_get_string(disk, "name"),
		    field_get_string(disk, "cluster"), field_get_string(disk, "id"));
	if (json_array_size(field_get_array(disk, "nodes")) > 0)
		print_node_table(render->out, disk);
	else if (json_array_size(field_get_array(disk, "records")) == 0)
		fputs("  No node has written to it yet.\n", render->out);
	field_each (slot, disk, "records")
		print_disk_slot(render->out, slot);
}
