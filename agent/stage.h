/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_STAGE_H
#define HF_AGENT_STAGE_H

/* Monitors in the agent: verdicts for the core, its orders to the monitor process, and the
 * programs that run before a step of a recovery (docs/operations.md, M5). */

#include "agent/host.h"
#include "include/monitor.h"

/* Starts the monitor process, whose verdicts go to the core. */
_must_check_ int recovery_hook_start_monitors(struct daemon_context *ctx, struct monitors **ret);

/* A program that runs. The core has one at a time for each monitor. */
struct recovery_hook {
	uint32_t job;	    /* 0: none */
	uint32_t operation; /* of the core */
	uint64_t limit_us;
};

struct recovery_hooks {
	struct daemon_context *ctx;
	struct recovery_hook slots[MONITORS_MAX]; /* in no order */
};

/* CORE_ACTION_SCRIPT: runs it, for its time at most; SCRIPT_DONE follows. */
void recovery_hook_run(struct recovery_hooks *hooks, const struct core_action *action);

#endif
