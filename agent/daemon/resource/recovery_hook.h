/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_RESOURCE_RECOVERY_HOOK_H
#define HF_AGENT_DAEMON_RESOURCE_RECOVERY_HOOK_H

/*
 * The daemon's side of monitors: passes their results to the core, and runs the hooks that precede
 * a recovery step (docs/design/operations.md, M5).
 */

#include "agent/daemon/context.h"
#include "include/ipc/monitor.h"

/*
 * Starts the process that runs the health checks, and arranges for their results to be posted to
 * the core. Returns 0 or -errno.
 */
_must_check_ int recovery_hook_start_monitors(struct daemon_context *ctx, struct monitors **ret);

/* A running hook. The core runs at most one per monitor. */
struct recovery_hook {
	uint32_t job; /* 0: the slot is free */
	/* ID of the core's request to run the hook; sent back with the result */
	uint32_t operation;
	uint64_t limit_us;
};

struct recovery_hooks {
	struct daemon_context *ctx;
	struct recovery_hook slots[MONITORS_MAX]; /* running hooks, in no particular order */
};

/* Executes CORE_ACTION_SCRIPT: runs the hook with its timeout, and posts CORE_EVENT_SCRIPT_DONE. */
void recovery_hook_run(struct recovery_hooks *hooks, const struct core_action *action);

#endif
