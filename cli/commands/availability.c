/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast availability` prints the reply of GetAvailability as text, CSV or metrics. */
#include "cli/call.h"
#include "include/status.h"
#include "cli/text.h"
#include "lib/util/clock.h"
#include "lib/util/time.h"

#include <string.h>
#include <time.h>

#define TIMEOUT_US	(30 * USEC_PER_SEC)
#define BLIND_SPOTS_MAX 10 /* Without --list, only the latest are shown. */

/* The totals of a service, or of a group that has none. */
struct row {
	const char *group, *service;
	const json_t *totals;
};
typedef void row_fn(FILE *out, const struct row *row, const void *userdata);

static void print_rows(FILE *out, const json_t *reply, row_fn *print, const void *userdata)
{
	const json_t *group, *service;

	field_each (group, reply, "groups") {
		struct row row = {field_get_string(group, "name"), "", group};

		if (json_array_size(field_get_array(group, "services")) == 0)
			print(out, &row, userdata);
		field_each (service, group, "services") {
			row.service = field_get_string(service, "name");
			row.totals = service;
			print(out, &row, userdata);
		}
	}
}

static double get_seconds(const json_t *object, const char *name)
{
	return (double)field_get_int(object, name) / USEC_PER_SEC;
}

/* Returns the share of the recorded time without a known interruption, or -1 without records. */
static double get_availability(const json_t *totals)
{
	double recorded = get_seconds(totals, "recorded_us");
	double down = get_seconds(totals, "planned_us") + get_seconds(totals, "unplanned_us");

	return recorded > 0 ? 1 - down / recorded : -1;
}

/* ---- Text ---- */

static void measure_row(FILE *, const struct row *row, const void *userdata)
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

static void print_text_row(FILE *out, const struct row *row, const void *userdata)
{
	char share[TEXT_VALUE_SIZE] = "-", values[3][TEXT_VALUE_SIZE];
	double available = get_availability(row->totals);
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
	print_rows(out, reply, measure_row, widths);
	fprintf(out, "%-*s  %-*s  AVAILABLE  INTERRUPTIONS  %-11s  %-11s  RECORDED\n", widths[0],
		"SERVICE", widths[1], "GROUP", "UNPLANNED", "PLANNED");
	print_rows(out, reply, print_text_row, widths);
	if (list)
		print_interruptions(out, reply);
	print_limits(out, reply, list);
}

/* ---- CSV and metrics ---- */

static const struct column {
	const char *field, *name, *help;
	bool is_time;
} columns[] = {
	{"recorded_us", "recorded_seconds", "Part of the period for which there are records.",
	 true},
	{"interruptions", "interruptions", "Number of interruptions.", false},
	{"planned_interruptions", "planned_interruptions", "Number of planned interruptions.",
	 false},
	{"unplanned_us", "unplanned_downtime_seconds", "Length of unplanned interruptions.", true},
	{"planned_us", "planned_downtime_seconds", "Length of planned interruptions.", true},
	{"unnoticed_us", "unnoticed_seconds",
	 "Possible further downtime, before failures were noticed.", true},
	{"unconfirmed_us", "unconfirmed_seconds",
	 "Part of the downtime in which clients may have been served.", true},
	{"unobserved_us", "unobserved_seconds",
	 "Time in which an interruption may have gone unnoticed.", true},
};
#define N_COLUMNS (sizeof columns / sizeof *columns)

static void print_value(FILE *out, const json_t *totals, const struct column *column)
{
	if (column->is_time)
		fprintf(out, "%.3f", get_seconds(totals, column->field));
	else
		fprintf(out, "%lld", field_get_int(totals, column->field));
}

/* Prints `text` in double quotes. CSV doubles a quote, and Prometheus escapes it. */
static void print_quoted(FILE *out, const char *text, bool csv)
{
	fputc('"', out);
	for (; *text; text++) {
		if (*text == '"' || (*text == '\\' && !csv))
			fputc(csv ? '"' : '\\', out);
		fputc((unsigned char)*text < ' ' ? '?' : *text, out);
	}
	fputc('"', out);
}

static void print_csv_row(FILE *out, const struct row *row, const void *)
{
	print_quoted(out, row->service, true);
	fputc(',', out);
	print_quoted(out, row->group, true);
	fputc(',', out);
	if (get_availability(row->totals) >= 0)
		fprintf(out, "%.8f", get_availability(row->totals));
	for (size_t i = 0; i < N_COLUMNS; i++) {
		fputc(',', out);
		print_value(out, row->totals, &columns[i]);
	}
	fputc('\n', out);
}

static void print_csv_totals(FILE *out, const json_t *reply)
{
	fputs("service,group,availability", out);
	for (size_t i = 0; i < N_COLUMNS; i++)
		fprintf(out, ",%s", columns[i].name);
	fputc('\n', out);
	print_rows(out, reply, print_csv_row, NULL);
}

static void print_csv_interruptions(FILE *out, const json_t *reply)
{
	static const char *const texts[] = {"group", "kind", "from", "to", "cause"};
	const json_t *entry;

	fputs("start,seconds,unnoticed_seconds,unconfirmed_seconds,planned,ongoing,group,kind,from,"
	      "to,cause,resources\n",
	      out);
	field_each (entry, reply, "interruptions") {
		time_t start = (time_t)get_seconds(entry, "started_wall_us");
		char text[TEXT_VALUE_SIZE] = "";
		struct tm tm;

		if (gmtime_r(&start, &tm))
			(void)strftime(text, sizeof text, "%FT%TZ", &tm);
		fprintf(out, "%s,%.3f,%.3f,%.3f,%s,%s", text, get_seconds(entry, "length_us"),
			get_seconds(entry, "unnoticed_us"), get_seconds(entry, "unconfirmed_us"),
			field_get_bool(entry, "planned") ? "true" : "false",
			field_get_bool(entry, "ongoing") ? "true" : "false");
		for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
			fputc(',', out);
			print_quoted(out, field_get_string(entry, texts[i]), true);
		}
		fputc(',', out);
		text_put_joined(out, field_get_array(entry, "resources"), " ");
		fputc('\n', out);
	}
}

static void print_sample(FILE *out, const struct row *row, const void *userdata)
{
	const struct column *column = userdata;

	fprintf(out, "holdfast_availability_%s{service=", column->name);
	print_quoted(out, row->service, false);
	fputs(",group=", out);
	print_quoted(out, row->group, false);
	fputs("} ", out);
	print_value(out, row->totals, column);
	fputc('\n', out);
}

static void print_metrics(FILE *out, const json_t *reply)
{
	for (const struct column *column = columns; column < columns + N_COLUMNS; column++) {
		fprintf(out, "# HELP holdfast_availability_%s %s\n", column->name, column->help);
		fprintf(out, "# TYPE holdfast_availability_%s gauge\n", column->name);
		print_rows(out, reply, print_sample, column);
	}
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
		print_metrics(cli->out, reply);
	else if (csv && list)
		print_csv_interruptions(cli->out, reply);
	else if (csv)
		print_csv_totals(cli->out, reply);
	else
		print_text(cli->out, reply, list || args->arg[0]);
	return CLI_OK;
}
