/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_FENCE_POWER_H
#define HF_AGENT_DAEMON_FENCE_POWER_H

/*
 * Powers off, reboots or panics this machine, in a separate process: `holdfastd --power ACTION`. It
 * calls logind over the system bus (org.freedesktop.login1(5)), and falls back to reboot(2) if
 * logind does not respond in time. A panic uses /proc/sysrq-trigger. If agent.power_command is set,
 * that program is run instead.
 */

#include "agent/daemon/fence/fence.h"
#include "agent/daemon/fence/watchdog.h"

struct power {
	struct daemon_context *ctx;
	struct daemon_watchdog *watchdog;
	struct fencing *fencing;
	/* the final action that this node's fence devices are executing */
	struct core_action device_action;
	/* The latest action passed to power_command or `holdfastd --power`, kept for retries. */
	struct core_action program_action;
	uint64_t incarnation; /* this node's incarnation when `program_action` was requested */
	ha_time retry_at;     /* time of the next attempt; zero: none is scheduled */
	uint64_t pause_us;
};

/*
 * Executes CORE_ACTION_POWER. Logs an event that announces the action or explains why it cannot be
 * executed.
 */
void power_execute_action(struct power *power, const struct core_action *action);

/*
 * Returns the time at which a failed power action is retried. The retry is skipped if the node has
 * rejoined the cluster by then.
 */
ha_time power_deadline(const struct power *power);
void power_retry_if_due(struct power *power, ha_time now);

/* `holdfastd --power ACTION`; argv[0] is "--power". Returns the exit code. */
int power_main(int argc, char **argv);

#endif
