/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reports the faults that the nodes have found in their own machines (P20). */
#include "agent/manager/report/health.h"

#define COOLING_ADVICE "Check the cooling of the room, and the fans and air filters of the node"
#define SPACE_ADVICE   "Delete files on that node. To find them: du -xh -d 2 / | sort -h | tail"

/* The worst come first. */
static const struct {
	enum hardware_condition condition;
	enum problem_code problem;
	const char *advice;
} reports[CONDITION_COUNT_] = {
	{CONDITION_OVERHEATING, PROBLEM_HARDWARE_FAILING, COOLING_ADVICE},
	{CONDITION_MEMORY_ERRORS, PROBLEM_HARDWARE_FAILING,
	 "Replace the memory module that the node's kernel log (dmesg) names, and reboot it"},
	{CONDITION_DISK_FULL, PROBLEM_SYSTEM_DISK_FULL, SPACE_ADVICE},
	{CONDITION_MEMORY_EXHAUSTED, PROBLEM_MEMORY_EXHAUSTED,
	 "To see what uses the memory, run on that node: systemd-cgtop -m"},
	{CONDITION_DISK_FILLING, PROBLEM_SYSTEM_DISK_FILLING, SPACE_ADVICE},
	{CONDITION_WARM, PROBLEM_HARDWARE_DEGRADED, COOLING_ADVICE},
	{CONDITION_POWER_SUPPLY, PROBLEM_HARDWARE_DEGRADED,
	 "Check the power cord and its circuit, or replace the power supply"},
	{CONDITION_FAN, PROBLEM_HARDWARE_DEGRADED, "Replace the fan"},
};

void health_check_hardware(const struct health_input *input, struct health_report *report)
{
	for (size_t i = 0; i < CONDITION_COUNT_; i++)
		for (uint8_t n = 0; n < input->n_nodes; n++) {
			const struct health_node *node = &input->nodes[n];
			const char *fault = node->hardware_faults[reports[i].condition];

			if (fault && *fault && health_is_report_current(input, n))
				health_add(report, reports[i].problem, node->name,
					   "node %s: %s\n%s", node->name, fault, reports[i].advice);
		}
}
