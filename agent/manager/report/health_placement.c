/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reports the groups that run where a rule forbids it (docs/design/settings.md). */
#include "agent/manager/report/health.h"

static void check_placement(const struct health_input *input, uint16_t index,
			    struct health_report *report)
{
	const struct health_group *g = &input->groups[index];
	const char *node = input->nodes[g->current].name;
	const struct health_group *other;

	if (g->violation.kind == VIOLATION_BANNED) {
		health_add(report, PROBLEM_MISPLACED, g->name,
			   "group %s runs on %s, which is not among its nodes\n"
			   "To move it: " HEALTH_COMMAND "group move %s",
			   g->name, node, g->name);
		return;
	}
	other = &input->groups[g->violation.other];
	if (g->violation.kind == VIOLATION_SEPARATED) {
		health_add(report, PROBLEM_MISPLACED, g->name,
			   "group %s runs on %s, but must run with group %s on %s\n"
			   "To move it: " HEALTH_COMMAND "group move %s %s",
			   g->name, node, other->name, input->nodes[other->current].name, g->name,
			   input->nodes[other->current].name);
		return;
	}
	/* Two groups that exclude each other are one problem. */
	if (g->violation.other > index && other->violation.other == index)
		return;
	health_add_as(report,
		      g->violation.kind == VIOLATION_EXCLUDED ? HEALTH_DEGRADED : HEALTH_HEALTHY,
		      PROBLEM_MISPLACED, g->name,
		      "groups %s and %s both run on %s, but %s be apart\n"
		      "To move one: " HEALTH_COMMAND "group move %s",
		      other->name, g->name, node,
		      g->violation.kind == VIOLATION_EXCLUDED ? "must" : "should", g->name);
}

void health_check_placement(const struct health_input *input, struct health_report *report)
{
	for (uint16_t g = 0; g < input->n_groups; g++)
		if (input->groups[g].violation.kind != VIOLATION_NONE)
			check_placement(input, g, report);
}
