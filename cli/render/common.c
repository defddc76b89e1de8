/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Formatting helpers that the status views share. */
#include "cli/render/render.h"
#include "cli/text.h"

#include <string.h>

#define RULE_WIDTH   69
#define HEAD_WIDTH   17
#define ITEM_WIDTH   15
#define STATUS_WIDTH 17

static const struct status_style {
	const char *text;
	enum text_color color;
} status_styles[] = {
	{"Unknown", TEXT_WARNING},
	{"Normal", TEXT_GOOD},
	{"Caution", TEXT_WARNING},
	{"Error", TEXT_BAD},
	{"Unused", TEXT_PLAIN},
	{"Suspend", TEXT_WARNING},
	{"Maintenance", TEXT_WARNING},
	{"Online", TEXT_GOOD},
	{"Offline", TEXT_BAD},
	{"Online Pending", TEXT_WARNING},
	{"Offline Pending", TEXT_WARNING},
	{"Online Failure", TEXT_BAD},
	{"Offline Failure", TEXT_BAD},
};

static const struct status_style *find_status_style(const char *status)
{
	for (size_t i = 0; i < sizeof(status_styles) / sizeof(*status_styles); i++)
		if (strcmp(status_styles[i].text, status) == 0)
			return &status_styles[i];
	return &status_styles[0];
}

const char *render_normalize_status(const char *status)
{
	return find_status_style(status)->text;
}

void render_colored_status(const struct render *render, const char *status, size_t width)
{
	const struct status_style *style = find_status_style(status);
	int blanks = (int)width - (int)strlen(style->text);

	text_printf_color(render->out, render->color, style->color, "%s", style->text);
	fprintf(render->out, "%*s", blanks > 0 ? blanks : 0, "");
}

/* ---- Status fields ---- */

/*
 * Prints the text for a boolean value. `choices` holds the texts for true and false, as in
 * "yes|no".
 */
static void print_boolean_as_word(FILE *out, const char *choices, bool flag)
{
	size_t n = strcspn(choices, "|");

	if (flag)
		(void)text_put_truncated(out, choices, n);
	else
		fputs(choices + n + (choices[n] == '|'), out);
}

void render_field_value(const struct render *render, const struct status_field *field,
			const json_t *row, const char *between)
{
	const json_t *value = json_object_get(row, field->name);
	FILE *out = render->out;

	switch (field->type) {
	case STATUS_STATE:
		render_colored_status(render, field_get_string(row, field->name), 0);
		break;
	case STATUS_FLAG:
		print_boolean_as_word(out, field->words, json_is_true(value));
		break;
	case STATUS_US:
		fprintf(out, "%.12g", json_number_value(value) / 1000);
		break;
	case STATUS_BYTES:
		fputs(text_bytes(json_integer_value(value)), out);
		break;
	case STATUS_LEFT:
		fputs(text_duration(json_integer_value(value)), out);
		break;
	case STATUS_WALL:
		fputs(json_integer_value(value) > 0 ? text_timestamp(json_integer_value(value))
						    : "-",
		      out);
		break;
	case STATUS_NUMBER:
	case STATUS_MS:
		fprintf(out, "%.12g", json_number_value(value));
		break;
	case STATUS_JSON:
		if (json_is_object(value))
			text_put_escaped(out, field_get_string(value, "text"));
		if (json_is_array(value) && json_array_size(value) == 0 && field->none)
			fputs(field->none, out);
		text_put_joined(out, value, between);
		break;
	case STATUS_TEXT:
	default:
		text_put_escaped(out, json_string_length(value) == 0 && field->none
					      ? field->none
					      : field_get_string(row, field->name));
	}
}

static enum text_color get_replica_color(const char *state)
{
	static const struct status_style states[] = {
		{"in-sync", TEXT_GOOD},	   {"active", TEXT_GOOD},	{"idle", TEXT_GOOD},
		{"syncing", TEXT_WARNING}, {"unknown", TEXT_WARNING},	{"waiting", TEXT_WARNING},
		{"paused", TEXT_WARNING},  {"switching", TEXT_WARNING},
	};

	for (size_t i = 0; i < sizeof states / sizeof *states; i++)
		if (strcmp(states[i].text, state) == 0)
			return states[i].color;
	return TEXT_BAD;
}

void render_replica_state(const struct render *render, const json_t *replica)
{
	const char *state = field_get_string(replica, "state");
	json_int_t percent = field_get_int(replica, "percent"),
		   left = field_get_int(replica, "left_us");
	enum text_color color = get_replica_color(state);

	text_printf_color(render->out, render->color, color, "%s", state);
	if (*field_get_string(replica, "position"))
		text_printf(render->out, " at %s", field_get_string(replica, "position"));
	if (strcmp(state, "syncing") != 0)
		return;
	fprintf(render->out, " %d %%", (int)percent);
	if (left > 0)
		fprintf(render->out, ", %s left", text_duration(left));
}

/* ---- Titles, headings and summary lines ---- */

void render_title(const struct render *render, size_t left, const char *title, size_t right)
{
	fputc(' ', render->out);
	text_put_repeated(render->out, '=', left);
	fputs(title, render->out);
	text_put_repeated(render->out, '=', right);
	fputc('\n', render->out);
}

void render_closing_separator_line(const struct render *render)
{
	render_title(render, RULE_WIDTH, "", 0);
}

void render_cluster_line(const struct render *render, const json_t *status)
{
	text_printf(render->out, "  Cluster : %s\n", field_get_string(status, "cluster"));
}

void render_server_list(const struct render *render, const json_t *status)
{
	const json_t *server;

	field_each (server, status, "nodes")
		text_printf(render->out, "   %cserver%zu : %s\n",
			    field_get_bool(server, "self") ? '*' : ' ', server_i,
			    field_get_string(server, "name"));
	fputc('\n', render->out);
}

char render_get_node_status_symbol(const json_t *server)
{
	const char *status = render_normalize_status(field_get_string(server, "status"));

	if (strcmp(status, "Offline") == 0)
		return 'x';
	return strcmp(status, "Unknown") == 0 ? '-' : 'o';
}

size_t render_name_width(const struct render *render, size_t width)
{
	/* Leave room for a space after the name. */
	return render->long_names ? TEXT_ALL : width - 1;
}

void render_summary_heading(const struct render *render, const json_t *object, const char *status)
{
	FILE *out = render->out;
	size_t n;

	fprintf(out, "   %c", field_get_bool(object, "self") ? '*' : ' ');
	n = text_put_truncated(out, field_get_string(object, "name"),
			       render_name_width(render, HEAD_WIDTH)) +
	    1;
	fputc(' ', out);
	if (n < HEAD_WIDTH)
		text_put_repeated(out, '.', HEAD_WIDTH - n);
	fputs(": ", out);
	render_colored_status(render, status, STATUS_WIDTH);
	fputc('\n', out);
}

void render_item_name(const struct render *render, const char *name)
{
	fputs("      ", render->out);
	text_put_padded(render->out, name, render_name_width(render, ITEM_WIDTH), ITEM_WIDTH);
	fputs(": ", render->out);
}

void render_item_status(const struct render *render, const char *name, const char *status)
{
	render_item_name(render, name);
	render_colored_status(render, status, STATUS_WIDTH);
}

void render_summary_item(const struct render *render, const char *name, const char *status,
			 const char *comment)
{
	render_item_status(render, name, status);
	text_printf(render->out, "%s\n", comment);
}
