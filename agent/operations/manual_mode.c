/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The question of an operation that leaves two machines without a tie-breaker (V18). */
#include "agent/operations/plan.h"

void manual_mode_confirm(struct operation *op)
{
	static const char *const advice[] = {
		"Two machines alone cannot tell a dead peer from a broken network. For automatic",
		"failover, set up one of these first:",
		"  - fencing through the BMCs or the hypervisor",
		"  - a witness: 'holdfast node add' here, and 'holdfast join --witness' on a third",
		"    machine, which can be small",
		"  - a quorum disk on shared storage",
		"Otherwise use the manual mode. Moves, reboots, failures of a service and the loss",
		"of the standby stay automatic. If the owner fails, all groups stay down,",
		"including plain floating IPs, until you confirm that it is off.",
		"See holdfast-two-nodes(7).",
		NULL};

	if (operation_has_option(op, "manual-mode"))
		return;
	for (const char *const *line = advice; *line; line++)
		operation_say(op, OPERATION_NOTICE, "%s", *line);
	operation_ask(op, "manual-mode", "Use the manual mode");
}
