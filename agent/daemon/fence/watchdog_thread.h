/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_FENCE_WATCHDOG_THREAD_H
#define HF_AGENT_DAEMON_FENCE_WATCHDOG_THREAD_H

/*
 * Operates the watchdog device in a thread, because a driver may wait for a BMC (W9). The thread
 * has no timer: it carries out one command at a time, on a copy of the policy. Unlike a process, it
 * stops and dies with the daemon. Only the daemon's main thread may call these functions.
 */

#include "agent/daemon/fence/watchdog_policy.h"

enum watchdog_command {
	WATCHDOG_COMMAND_NONE,
	WATCHDOG_COMMAND_OPERATE, /* watchdog_policy_operate() */
	WATCHDOG_COMMAND_RESET,	  /* watchdog_policy_force_reset() */
	WATCHDOG_COMMAND_PANIC,	  /* watchdog_policy_force_panic() */
};

struct watchdog_thread;

/* Returns 0 or -errno. */
_must_check_ int watchdog_thread_new(struct watchdog_thread **ret);
/* The result of the last command must have been collected. */
struct watchdog_thread *watchdog_thread_free(struct watchdog_thread *thread);
/* Returns a descriptor that is readable while a result is waiting. The thread owns it. */
int watchdog_thread_get_fd(const struct watchdog_thread *thread);

/* Passes the newest input, also to a command in progress. */
void watchdog_thread_set_input(struct watchdog_thread *thread, const struct watchdog_input *input);
/* The previous result must have been collected. The thread gets the caller's priority. */
void watchdog_thread_start(struct watchdog_thread *thread, enum watchdog_command command,
			   const struct watchdog_policy *policy);
/* Returns true once for each command that has ended, with the policy as it is afterwards. */
bool watchdog_thread_collect(struct watchdog_thread *thread, struct watchdog_policy *ret_policy,
			     enum watchdog_change *ret_change);

#endif
