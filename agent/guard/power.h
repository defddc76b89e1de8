/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_GUARD_POWER_H
#define HF_AGENT_GUARD_POWER_H

/*
 * Power off, reboot and panic of this machine, in a process of its own: `holdfastd --power ACTION`.
 * It asks logind over the system bus (org.freedesktop.login1(5)) and, if that does not answer
 * within its time, the kernel (reboot(2)); a panic goes through /proc/sysrq-trigger. With
 * agent.power_command that program is run instead.
 */

#include "agent/fence/fence.h"
#include "agent/guard/watchdog.h"

struct power {
	struct daemon_context *ctx;
	struct daemon_watchdog *watchdog;
	struct fencing *fencing;
	struct core_action device_action; /* a final action by this server's own devices, under way */
	/* the last one that took a program; it is tried again until it succeeds */
	struct core_action program_action;
	uint64_t incarnation;	  /* incarnation that was to end by it */
	ha_time retry_at; /* ZERO: not to be */
	uint64_t pause_us;
};

/* CORE_ACTION_POWER: records what is done, or that it cannot be done, and why. */
void power_execute_action(struct power *power, const struct core_action *action);

/* When one that failed is tried again, unless the node takes part again by then. */
ha_time power_deadline(const struct power *power);
void power_retry_if_due(struct power *power, ha_time now);

/* `holdfastd --power ACTION`; argv[0] is "--power". The exit code. */
int power_main(int argc, char **argv);

#endif
