/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast availability` prints the reply of GetAvailability as text, CSV or metrics. */
#include "cli/call.h"
#include "include/status.h"
#include "cli/text.h"
#include "lib/status/availability.h"
#include "lib/util/clock.h"
#include "lib/util/time.h"

#include <string.h>

#define TIMEOUT_US	(30 * USEC_PER_SEC)
#define BLIND_SPOTS_MAX 10 /* Without --list, only the latest are shown. */

/* ---- Text ---- */

static void measure_row(FILE *, const struct availability_row *row, const void *userdata)
{
	int *widths = (int *)(uintptr_t)userdata;

	if (widths[0] < (int)strlen(row->service))
		widths[0] = (int)strlen(row->service);
	if (widths[1] < (int)strlen(row->group))
		widths[1] = (int)strlen(row->group);
}

static const char *format_downtime(char text[TEXT_VALUE_SIZE], const json_t *totals,
				   const char *name)
{
	json_int_t us = field_get_int(totals, name);

	return us ? text_format_duration(text, us) : "-";
}

static void print_text_row(FILE *out, const struct availability_row *row, const void *userdata)
{
	char share[TEXT_VALUE_SIZE] = "-", values[3][TEXT_VALUE_SIZE];
	double available = availability_get_share(row->totals);
	const int *widths = userdata;

	/* Rounding down keeps a short interruption from reading as 100 %. */
	if (available >= 0)
		(void)snprintf(share, sizeof share, "%.3f %%", (int)(available * 100000) / 1000.0);
	text_printf(out, "%-*s  %-*s  %9s  %13lld  %-11s  %-11s  %s\n", widths[0],
		    *row->service ? row->service : "-", widths[1], row->group, share,
		    field_get_int(row->totals, "interruptions"),
		    format_downtime(values[0], row->totals, "unplanned_us"),
		    format_downtime(values[1], row->totals, "planned_us"),
		    format_downtime(values[2], row->totals, "recorded_us"));
}

static void print_interruptions(FILE *out, const json_t *reply)
{
	int width = text_max_field_width(field_get_array(reply, "interruptions"), "group", "GROUP");
	const json_t *entry;

	if (json_array_size(field_get_array(reply, "interruptions")) > 0)
		text_printf(out, "\n%-19s  %-*s  %-12s  %-7s  %-11s  %6s  CAUSE\n", "START", width,
			    "GROUP", "KIND", "PLANNED", "LENGTH", "EVENT");
	field_each (entry, reply, "interruptions") {
		char number[TEXT_VALUE_SIZE] = "-";

		if (field_get_int(entry, "number"))
			(void)snprintf(number, sizeof number, "%lld",
				       field_get_int(entry, "number"));
		text_printf(out, "%s  %-*s  %-12s  %-7s  %-11s  %6s  %s%s\n",
			    text_timestamp(field_get_int(entry, "started_wall_us")), width,
			    field_get_string(entry, "group"), field_get_string(entry, "kind"),
			    field_get_bool(entry, "planned") ? "yes" : "no",
			    text_duration(field_get_int(entry, "length_us")), number,
			    field_get_string(entry, "cause"),
			    field_get_bool(entry, "ongoing") ? " (ongoing)" : "");
	}
}

static void print_limits_of_group(FILE *out, const json_t *group)
{
	const char *name = field_get_string(group, "name");

	if (field_get_int(group, "unnoticed_us"))
		text_printf(out,
			    "  - %s may have been down for up to %s more, before its failures "
			    "were noticed.\n",
			    name, text_duration(field_get_int(group, "unnoticed_us")));
	if (field_get_int(group, "unconfirmed_us"))
		text_printf(out,
			    "  - %s may have served its clients for up to %s of its downtime, "
			    "which no node could observe.\n",
			    name, text_duration(field_get_int(group, "unconfirmed_us")));
	if (field_get_bool(group, "polled"))
		text_printf(out,
			    "  - A resource of %s counts as failed only from its next monitor "
			    "operation.\n",
			    name);
	if (field_get_int(group, "check_delay_us"))
		text_printf(out, "  - The checks of %s can miss a hang that is shorter than %s.\n",
			    name, text_duration(field_get_int(group, "check_delay_us")));
	else if (!field_get_bool(group, "polled"))
		text_printf(out,
			    "  - %s has no health check, so a service that hangs is not noticed.\n",
			    name);
}

static void print_blind_spots(FILE *out, const json_t *reply, bool all)
{
	size_t n = json_array_size(field_get_array(reply, "blind_spots"));
	size_t skipped = !all && n > BLIND_SPOTS_MAX ? n - BLIND_SPOTS_MAX : 0;
	const json_t *spot;

	if (skipped)
		fprintf(out, "  - %zu earlier periods are shown only with --list.\n", skipped);
	field_each (spot, reply, "blind_spots") {
		const char *group = field_get_string(spot, "group");

		if (spot_i >= skipped)
			text_printf(out, "  - %s%s%s, for %s%s: %s.\n", group, *group ? ", " : "",
				    text_timestamp(field_get_int(spot, "started_wall_us")),
				    text_duration(field_get_int(spot, "length_us")),
				    field_get_bool(spot, "ongoing") ? " so far" : "",
				    field_get_string(spot, "text"));
	}
}

static void print_limits(FILE *out, const json_t *reply, bool all)
{
	json_int_t records_us = field_get_int(reply, "records_since_wall_us");
	const char *node = field_get_string(reply, "node");
	const json_t *item;

	fputs("\nWhat Holdfast cannot know:\n", out);
	if (records_us > field_get_int(reply, "since_wall_us"))
		text_printf(out, "  - %s has no records before %s.\n", node,
			    text_timestamp(records_us));
	field_each (item, reply, "absent_nodes")
		text_printf(out,
			    "  - %s is absent. Its latest events may still change the figures.\n",
			    json_string_value(item));
	print_blind_spots(out, reply, all);
	field_each (item, reply, "groups")
		print_limits_of_group(out, item);
	fputs("  - Faults between the clients and the cluster's own network are not seen.\n", out);
}

static void print_text(FILE *out, const json_t *reply, bool list)
{
	int widths[] = {sizeof "SERVICE" - 1, sizeof "GROUP" - 1};

	text_printf(out, "From %s to %s, as recorded by %s\n\n",
		    text_timestamp(field_get_int(reply, "since_wall_us")),
		    text_timestamp(field_get_int(reply, "until_wall_us")),
		    field_get_string(reply, "node"));
	availability_print_rows(out, reply, measure_row, widths);
	fprintf(out, "%-*s  %-*s  AVAILABLE  INTERRUPTIONS  %-11s  %-11s  RECORDED\n", widths[0],
		"SERVICE", widths[1], "GROUP", "UNPLANNED", "PLANNED");
	availability_print_rows(out, reply, print_text_row, widths);
	if (list)
		print_interruptions(out, reply);
	print_limits(out, reply, list);
}

enum cli_exit cli_show_availability(struct cli *cli, const struct cli_args *args)
{
	json_int_t since_us = cli_option_wall_us(cli, args, "since", "");
	json_int_t until_us = cli_option_wall_us(cli, args, "until", "");
	bool csv = cli_has_option(args, "csv"), metrics = cli_has_option(args, "metrics");
	bool list = cli_has_option(args, "list");
	json_t *reply;

	if (csv + metrics + cli->json > 1)
		cli_usage_error(cli, "give only one of --csv, --metrics and --json");
	if (since_us > (until_us ?: (json_int_t)clock_wall_us()))
		cli_usage_error(cli, "--since must be in the past, and before --until");
	reply = call_agent(cli, "GetAvailability",
			   json_pack("{s:s*, s:o*, s:o*}", "group", args->arg[0], "since_wall_us",
				     since_us ? json_integer(since_us) : NULL, "until_wall_us",
				     until_us ? json_integer(until_us) : NULL),
			   TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	if (metrics)
		availability_print_metrics(cli->out, reply);
	else if (csv && list)
		availability_print_csv_interruptions(cli->out, reply);
	else if (csv)
		availability_print_csv_totals(cli->out, reply);
	else
		print_text(cli->out, reply, list || args->arg[0]);
	return CLI_OK;
}
