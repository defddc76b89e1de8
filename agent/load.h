/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_LOAD_H
#define HF_AGENT_LOAD_H

/* The files that the daemon is told of, and how it ends when one of them is no good. All that is
 * wrong is said in the log. */

#include "include/config.h"
#include "include/hb.h"

/* Why the agent ends; the daemon's exit codes are stable (holdfastd(8)). */
enum agent_exit {
	AGENT_EXIT_OK = 0,
	AGENT_EXIT_FAILURE = 1,
	AGENT_EXIT_USAGE = 64,
	AGENT_EXIT_DAMAGED = 65, /* a file of the state directory */
	AGENT_EXIT_NO_INPUT = 66,
	AGENT_EXIT_BUSY = 75, /* another agent runs on this node */
	AGENT_EXIT_PERMISSION = 77,
	AGENT_EXIT_CONFIG = 78,
	AGENT_EXIT_HOT_RESTART = 79, /* planned; the next daemon resumes from the saved state */
	AGENT_EXIT_REEXEC = 256,	     /* never seen outside: it executes itself again */
};

/* For an error of agent_new(), agent_cleanup() or the below. */
int agent_exit_code(int error);

/* As files_check_now(). The text that a killed agent ran by was checked before, and is good without
 * holdfast-once: its groups must not fail over for a program that is missing or hangs. */
_must_check_ int agent_check_config(const char *path, const char *text,
				    struct config_report *report);
/* *ret_text: as it was read, allocated. -errno; -EINVAL: it has errors; -ENOEXEC: it could not be
 * checked. Without `check` only single values are: no agent may run by such a configuration. */
_must_check_ int agent_load_config(const char *path, bool check, struct config **ret,
				   struct config_report *report, char **ret_text);
_must_check_ int agent_load_keys(const char *path, struct hb_keys *ret);

#endif
