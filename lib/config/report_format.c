/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Formats a configuration report as text, as JSON, or in the line format for holdfastd. */
#include "lib/config/internal.h"
#include "include/config_values.h"

void config_report_write(const struct config_report *report, const char *name, FILE *out)
{
	for (size_t i = 0; i < report->n; i++) {
		const struct config_problem *problem = &report->problem[i];

		(void)fprintf(out, "%s:", name);
		if (problem->line)
			(void)fprintf(out, "%u:", problem->line);
		(void)fprintf(out, " %s: %s\n", problem->warning ? "warning" : "error",
			      problem->text);
	}
	if (report->truncated)
		(void)fprintf(out, "%s: there are more problems than the %d shown\n", name,
			      CONFIG_PROBLEMS_MAX);
}

json_t *config_report_to_json(const struct config_report *report)
{
	json_t *problems = json_array();

	for (size_t i = 0; i < report->n; i++) {
		const struct config_problem *problem = &report->problem[i];

		(void)json_array_append_new(
			problems, json_pack("{s:s, s:i, s:s}", "severity",
					    problem->warning ? "warning" : "error", "line",
					    (int)problem->line, "text", problem->text));
	}
	return problems;
}

char *config_report_to_lines(const struct config_report *report)
{
	char *lines = NULL;
	size_t size;
	FILE *out = open_memstream(&lines, &size);

	if (!out)
		return NULL;
	for (size_t i = 0; i < report->n; i++) {
		const struct config_problem *problem = &report->problem[i];

		(void)fprintf(out, "%c %u", problem->warning ? 'w' : 'e', problem->line);
		if (problem->quotation)
			(void)fprintf(out, "/%zu", problem->quotation);
		if (problem->code)
			(void)fprintf(out, "#%u", problem->code);
		(void)fprintf(out, " %s\n", problem->text);
	}
	/*
	 * If the report was truncated, all the listed problems may be warnings, so add an error
	 * line to show that validation failed.
	 */
	if (report->truncated && report->errors)
		(void)fputs("e 0 there are more problems\n", out);
	if (fclose(out) == 0)
		return lines;
	free(lines);
	return NULL;
}
