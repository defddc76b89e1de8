/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Turns the findings of the health checks into records (docs/design/problems.md). */
#include "agent/manager/report/health.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const struct problem_type health_problem_types[PROBLEM_COUNT_] = {
#define PROBLEM(id, name, type, level, ...) \
	{.code = name, .object = type, .severity = HEALTH_##level, __VA_ARGS__},
#include "agent/manager/report/health_codes.h"
};

void health_format(char text[HEALTH_TEXT_SIZE], const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, HEALTH_TEXT_SIZE, format, ap);
	va_end(ap);
}

static void store_problem(struct health_report *report, const struct health_problem *problem)
{
	struct health_problem *p = report->problems, *end = p + report->n_problems;

	while (p < end && (p->code != problem->code || strcmp(p->object, problem->object) != 0))
		p++;
	if (p == end || problem->severity > p->severity)
		*p = *problem;
	report->n_problems += p == end;
}

static void set_remedy(struct health_problem *p, const char *text)
{
	int n = (int)strcspn(text, HEALTH_COMMAND_MARK);

	p->command = text[n] ? (uint16_t)n : 0;
	health_format(p->remedy, "%.*s%s", n, text, text[n] ? text + n + 1 : "");
}

void health_add_problem(struct health_report *report, struct health_problem *p, const char *object,
			const char *format, ...)
{
	char *separator;
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(p->message, sizeof p->message, format, ap);
	va_end(ap);
	(void)snprintf(p->object, sizeof p->object, "%s", object);
	separator = strrchr(p->message, '\n');
	if (separator) {
		*separator = '\0';
		set_remedy(p, separator + 1);
	}
	report->newest = *p;
	if (report->problems)
		store_problem(report, p);
	if (p->severity > report->level)
		report->level = p->severity;
	report->all_working &=
		p->severity <= HEALTH_LIMITED || health_problem_types[p->code].setting;
	if (report->n_reasons < HEALTH_REASONS_MAX)
		health_format(report->reasons[report->n_reasons++], "%s%s%s", p->message,
			      separator ? ". " : "", p->remedy);
	else
		health_format(report->reasons[HEALTH_REASONS_MAX - 1], "and %zu more reasons",
			      ++report->n_omitted + 1);
}

void health_require_action(struct health_report *report)
{
	if (!*report->blocker.remedy)
		report->blocker = report->newest;
}

/* The record repeats the cause and the remedy, because an alert carries only one record. */
void health_check_required_action(const struct health_input *input, struct health_report *report)
{
	struct health_problem p = {.code = PROBLEM_ACTION_REQUIRED,
				   .severity = input->quorate ? HEALTH_DOWN : HEALTH_NO_QUORUM};
	const char *demand =
		input->quorate ? "an administrator must act"
			       : "unless other nodes run the groups, an administrator must act";

	if (!*report->blocker.remedy)
		return;
	if (p.severity > report->level)
		p.severity = report->level;
	health_format(p.message, "%s: %s", demand, report->blocker.message);
	health_format(p.remedy, "%s", report->blocker.remedy);
	p.command = report->blocker.command;
	if (report->problems)
		store_problem(report, &p);
	if (report->n_reasons < HEALTH_REASONS_MAX)
		health_format(report->reasons[report->n_reasons++], "%s", demand);
}

/* Returns the group to which the problem's object belongs, or UINT16_MAX. */
static uint16_t find_group(const struct health_input *input, const struct health_problem *p)
{
	const char *type = health_problem_types[p->code].object;

	for (uint16_t i = 0; strcmp(type, "group") == 0 && i < input->n_groups; i++)
		if (strcmp(input->groups[i].name, p->object) == 0)
			return i;
	for (uint16_t i = 0; strcmp(type, "monitor") == 0 && i < input->n_monitors; i++)
		if (strcmp(input->monitors[i].name, p->object) == 0)
			return input->monitors[i].group;
	for (uint8_t i = 0; strcmp(type, "volume") == 0 && i < input->n_volumes; i++)
		if (strcmp(input->volumes[i].name, p->object) == 0)
			return input->volumes[i].group;
	return UINT16_MAX;
}

bool health_is_planned(const struct health_input *input, const struct health_problem *problem)
{
	uint16_t group = find_group(input, problem);
	bool stopped = input->self_mode == NODE_MODE_STOPPED;

	if (problem->severity <= HEALTH_MAINTENANCE)
		return problem->severity == HEALTH_MAINTENANCE;
	for (uint8_t n = 0; !input->elsewhere && n < input->n_nodes; n++)
		stopped &= !health_node_runs_daemon(&input->nodes[n]) ||
			   health_is_planned_absence(&input->nodes[n]);
	return stopped || (group < input->n_groups && input->groups[group].in_maintenance);
}

char *health_format_node_names(const struct health_input *input, node_mask nodes,
			       char text[HEALTH_NAMES_SIZE])
{
	size_t at = 0;
	unsigned int n;

	text[0] = '\0';
	node_mask_for_each (n, nodes) {
		if (n >= input->n_nodes || at + NAME_SIZE + 6 > HEALTH_NAMES_SIZE) {
			(void)snprintf(text + at, HEALTH_NAMES_SIZE - at, ", ...");
			break;
		}
		at += (size_t)snprintf(text + at, HEALTH_NAMES_SIZE - at, "%s%s", at ? ", " : "",
				       input->nodes[n].name);
	}
	return text;
}
