/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/status/availability.h"

#include "include/status.h"
#include "lib/util/time.h"

#include <time.h>

void availability_print_rows(FILE *out, const json_t *reply, availability_row_fn *print,
			     const void *userdata)
{
	const json_t *group, *service;

	field_each (group, reply, "groups") {
		struct availability_row row = {field_get_string(group, "name"), "", group};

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

double availability_get_share(const json_t *totals)
{
	double recorded = get_seconds(totals, "recorded_us");
	double down = get_seconds(totals, "planned_us") + get_seconds(totals, "unplanned_us");

	return recorded > 0 ? 1 - down / recorded : -1;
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

static void print_csv_row(FILE *out, const struct availability_row *row, const void *)
{
	print_quoted(out, row->service, true);
	fputc(',', out);
	print_quoted(out, row->group, true);
	fputc(',', out);
	if (availability_get_share(row->totals) >= 0)
		fprintf(out, "%.8f", availability_get_share(row->totals));
	for (size_t i = 0; i < N_COLUMNS; i++) {
		fputc(',', out);
		print_value(out, row->totals, &columns[i]);
	}
	fputc('\n', out);
}

void availability_print_csv_totals(FILE *out, const json_t *reply)
{
	fputs("service,group,availability", out);
	for (size_t i = 0; i < N_COLUMNS; i++)
		fprintf(out, ",%s", columns[i].name);
	fputc('\n', out);
	availability_print_rows(out, reply, print_csv_row, NULL);
}

void availability_print_csv_interruptions(FILE *out, const json_t *reply)
{
	static const char *const texts[] = {"group", "kind", "from", "to", "cause"};
	const json_t *entry, *resource;

	fputs("start,seconds,unnoticed_seconds,unconfirmed_seconds,planned,ongoing,group,kind,from,"
	      "to,cause,resources\n",
	      out);
	field_each (entry, reply, "interruptions") {
		time_t start = (time_t)get_seconds(entry, "started_wall_us");
		char text[32] = "";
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
		field_each (resource, entry, "resources")
			fprintf(out, "%s%s", resource_i ? " " : "", json_string_value(resource));
		fputc('\n', out);
	}
}

static void print_sample(FILE *out, const struct availability_row *row, const void *userdata)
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

void availability_print_metrics(FILE *out, const json_t *reply)
{
	for (const struct column *column = columns; column < columns + N_COLUMNS; column++) {
		fprintf(out, "# HELP holdfast_availability_%s %s\n", column->name, column->help);
		fprintf(out, "# TYPE holdfast_availability_%s gauge\n", column->name);
		availability_print_rows(out, reply, print_sample, column);
	}
}
