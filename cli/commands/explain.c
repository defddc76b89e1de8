/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast explain` summarizes a failover. With --detail it prints each step with its timing. */
#include "cli/call.h"
#include "include/status.h"
#include "cli/text.h"
#include "lib/util/time.h"

#include <string.h>

#define TIMEOUT_US (30 * USEC_PER_SEC)

static void print_timeline_steps(FILE *out, const json_t *reply)
{
	int width = text_max_field_width(field_get_array(reply, "steps"), "origin", "node");
	const json_t *step;

	text_printf(out, "\n       at ms    step ms  %-*s  what\n", width, "node");
	field_each (step, reply, "steps")
		text_printf(out, "%12.3f %+10.3f  %-*s  %s\n", field_get_double(step, "at_ms"),
			    field_get_double(step, "step_ms"), width,
			    field_get_string(step, "origin"),
			    field_get_string(step, "description"));
}

static const char *get_time_qualifier(const json_t *failover)
{
	return field_get_bool(failover, "start_unknown") ? "before " : "";
}

/* Prints the time at which the failover began, according to the clock of the queried node. */
static void print_failover_start_time(FILE *out, const json_t *reply)
{
	const json_t *steps = field_get_array(reply, "steps");
	size_t n = json_array_size(steps);
	const json_t *last = n ? json_array_get(steps, n - 1) : NULL;
	double ms = field_get_double(last, "at_ms");
	int64_t wall_us = field_get_int(field_get_object(last, "event"), "local_wall_us");

	if (wall_us > 0 && ms >= 0 && ms < 1e12)
		fprintf(out, "%s%s  ", get_time_qualifier(reply),
			text_timestamp(time_diff_saturated_us((int64_t)(ms * 1000), wall_us)));
}

static void print_bullet_list(FILE *out, const json_t *reply, const char *name)
{
	const json_t *line;

	field_each (line, reply, name)
		text_printf(out, "  - %s\n", json_string_value(line));
}

/* Lists the interruptions with the newest last, like the other history commands. */
static enum cli_exit list_failovers(struct cli *cli, const char *group)
{
	json_t *reply =
		call_agent(cli, "GetFailovers", json_pack("{s:b}", "all", true), TIMEOUT_US);
	const json_t *rows = field_get_array(reply, "failovers");

	if (cli->json)
		return cli_print_json(cli, reply);
	for (size_t i = json_array_size(rows); i-- > 0;) {
		const json_t *row = json_array_get(rows, i);

		if (group && !field_equals(row, "group", group))
			continue;
		if (field_get_int(row, "number"))
			fprintf(cli->out, "%6lld", field_get_int(row, "number"));
		else /* The events have been dropped, so there is no timeline. */
			fprintf(cli->out, "%6s", "-");
		text_printf(cli->out, "  %s%s  %s\n", get_time_qualifier(row),
			    text_timestamp(field_get_int(row, "started_wall_us")),
			    field_get_string(row, "title"));
	}
	return CLI_OK;
}

/* The default timeline is that of the last placement, which a restart in place does not change. */
static void print_later_interruption(const struct cli *cli, const char *group, const json_t *reply)
{
	const json_t *steps = field_get_array(reply, "steps"), *row;
	const json_t *last = json_array_get(steps, json_array_size(steps) - 1);
	int64_t ended_us = field_get_int(field_get_object(last, "event"), "local_wall_us");
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_json_ json_t *list = last ? call_agent(&quiet, "GetFailovers",
							json_pack("{s:b}", "all", true), TIMEOUT_US)
					   : NULL;

	/* The newest comes first. */
	field_each (row, list, "failovers") {
		if ((group && !field_equals(row, "group", group)) ||
		    !field_get_int(row, "number") ||
		    field_get_int(row, "started_wall_us") <= ended_us)
			continue;
		text_printf(cli->out, "\nLater: %s. See: holdfast explain --event %lld\n",
			    field_get_string(row, "title"), field_get_int(row, "number"));
		return;
	}
}

enum cli_exit cli_explain_failover(struct cli *cli, const struct cli_args *args)
{
	json_int_t number = (json_int_t)cli_option_number(cli, args, "event");
	bool by_number = cli_has_option(args, "event");
	const char *title;
	json_t *reply;

	if (by_number && args->arg[0])
		cli_usage_error(cli, "give either a group or --event, not both");
	if (by_number && cli_has_option(args, "list"))
		cli_usage_error(cli, "give either --list or --event, not both");
	if (cli_has_option(args, "list"))
		return list_failovers(cli, args->arg[0]);
	/*
	 * Event numbers refer to the local journal, so a query by number must not be redirected to
	 * another node.
	 */
	if (!by_number)
		call_redirect_to_member(cli, cli->err);
	reply = call_agent(cli, "Explain",
			   json_pack("{s:s*, s:o*}", "group", args->arg[0], "number",
				     by_number ? json_integer(number) : NULL),
			   TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	title = field_get_string(reply, "title");
	print_failover_start_time(cli->out, reply);
	text_printf_color(cli->out, cli->color, TEXT_BOLD, "%s", *title ? title : "(no title)");
	fputc('\n', cli->out);
	print_bullet_list(cli->out, reply, "evidence");
	if (json_array_size(field_get_array(reply, "steps")) > 0 && cli_has_option(args, "detail"))
		print_timeline_steps(cli->out, reply);
	if (json_array_size(field_get_array(reply, "waits")) > 0)
		fputs("\nNow:\n", cli->out);
	print_bullet_list(cli->out, reply, "waits");
	if (!by_number)
		print_later_interruption(cli, args->arg[0], reply);
	return CLI_OK;
}
