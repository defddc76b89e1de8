/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Collects the errors and warnings found in a configuration. */
#include "lib/config/internal.h"
#include "include/config_values.h"
#include "lib/util/log.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>

/*
 * Replaces each byte that is not printable ASCII with '?'. A message may quote the configuration
 * file, and arbitrary bytes must not reach a terminal or JSON output.
 */
static void replace_non_ascii(char *text)
{
	for (; *text; text++)
		if (*text < ' ' || *text > '~')
			*text = '?';
}

void config_report_add(struct config_report *report, bool warning, unsigned int line,
		       const char *format, ...)
{
	struct config_problem *problem;
	va_list args;

	if (!warning)
		report->errors++;
	if (report->n == CONFIG_PROBLEMS_MAX) {
		report->truncated = true;
		return;
	}
	problem = &report->problem[report->n++];
	problem->code = CONFIG_PROBLEM_OTHER;
	problem->warning = warning;
	problem->line = line;
	problem->quotation = 0;
	va_start(args, format);
	(void)vsnprintf(problem->text, sizeof problem->text, format, args);
	va_end(args);
	replace_non_ascii(problem->text);
}

const char *const config_problem_code_names[CONFIG_PROBLEM_CODE_COUNT_] = {
	[CONFIG_PROBLEM_REVERTS] = "reverts",
	[CONFIG_PROBLEM_MANUAL_EDITS] = "manual-edits",
	[CONFIG_PROBLEM_UNUSABLE_ADDRESS] = "unusable-address",
	[CONFIG_PROBLEM_MISSING_SECRET] = "missing-secret"};

void config_report_set_code(struct config_report *report, enum config_problem_code code)
{
	if (!report->truncated)
		report->problem[report->n - 1].code = (uint8_t)code;
}

void config_report_mark_quotation(struct config_report *report, size_t offset)
{
	if (!report->truncated)
		report->problem[report->n - 1].quotation = offset;
}

struct config_problem config_problem_unquote(struct config_problem problem)
{
	if (problem.quotation && problem.quotation < sizeof problem.text)
		(void)snprintf(problem.text + problem.quotation,
			       sizeof problem.text - problem.quotation,
			       "; for details, run: holdfast config check");
	return problem;
}

void config_report_add_lines(struct config_report *report, const char *lines)
{
	for (const char *end; (end = strchr(lines, '\n')); lines = end + 1) {
		char *text;
		unsigned long line = strtoul(lines + 1, &text, 10);
		size_t quotation = *text == '/' ? strtoul(text + 1, &text, 10) : 0;
		unsigned long code = *text == '#' ? strtoul(text + 1, &text, 10) : 0;

		if (text >= end)
			continue;
		config_report_add(report, *lines == 'w', (unsigned int)line, "%.*s",
				  (int)(end - text - 1), text + 1);
		config_report_mark_quotation(report, quotation);
		if (code < CONFIG_PROBLEM_CODE_COUNT_)
			config_report_set_code(report, (enum config_problem_code)code);
	}
}

void config_report_sort(struct config_report *report)
{
	for (size_t i = 1; i < report->n; i++) {
		struct config_problem moving = report->problem[i];
		size_t to = i;

		for (; to > 0 && report->problem[to - 1].line > moving.line; to--)
			report->problem[to] = report->problem[to - 1];
		report->problem[to] = moving;
	}
}

const char *config_report_first_error(const struct config_report *report,
				      char ret[CONFIG_BRIEF_SIZE])
{
	const struct config_problem *p = report->problem, *end = p + report->n;

	while (p < end && p->warning)
		p++;
	if (p < end)
		(void)snprintf(ret, CONFIG_BRIEF_SIZE, "line %u: %.150s", p->line,
			       config_problem_unquote(*p).text);
	else
		(void)snprintf(ret, CONFIG_BRIEF_SIZE, "it cannot be used on this node");
	return ret;
}

void config_report_log(const struct config_report *report, const char *name)
{
	for (size_t i = 0; i < report->n; i++) {
		const struct config_problem *p = &report->problem[i];
		enum log_level level = p->warning ? LOG_LEVEL_WARNING : LOG_LEVEL_ERR;

		if (p->line)
			log_at_level(level, "%s:%u: %s", name, p->line,
				     config_problem_unquote(*p).text);
		else
			log_at_level(level, "%s: %s", name, config_problem_unquote(*p).text);
	}
}

int config_set_errmsg(struct config_errmsg *errmsg, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(errmsg->text, sizeof errmsg->text, format, args);
	va_end(args);
	return -EINVAL;
}
