/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROC_HELPER_H
#define HF_LIB_PROC_HELPER_H

/*
 * The helper process "holdfast-exec", which forks programs for the agent. fork() copies the
 * parent's page tables and makes each of its pages fault once afterwards, which would stall the
 * agent's loop for milliseconds. The agent therefore sends commands to a small process that was
 * forked once, early, and that starts, signals and reaps programs. The helper exits when the agent
 * closes its end of the socket.
 */

#include "include/proc.h"

/* Maximum size of a command in bytes, including arguments and environment. */
#define PROC_COMMAND_MAX (96 * 1024)
#define PROC_STRINGS_MAX 512 /* Maximum number of strings in each list. */

/*
 * A command is one SOCK_SEQPACKET message that either signals a job or starts one. For a start, the
 * lists of NUL-terminated strings follow the header. An empty argv starts no program; such a job
 * completes when its cgroup is empty. Descriptors for standard input and output are attached in
 * that order, as the flags indicate.
 */
enum { COMMAND_PARAMS, COMMAND_ARGV, COMMAND_ENV, COMMAND_SECRETS, COMMAND_LISTS };
/* "" means unset. */
enum { PARAM_NAME, PARAM_CGROUP, PARAM_USER, PARAM_REASON_PREFIX, PARAM_COUNT };
struct proc_command {
	uint32_t job;
	int32_t signal; /* 0 for a command that starts a job. */
	uint16_t n[COMMAND_LISTS];
	bool has_input, has_output;
	bool dies_with_agent, kill_remaining, tracked, reason_on_success;
	int (*entry)(int argc, char **argv); /* valid because the helper is a fork of the agent */
};

/* Sent to the agent when a program has exited or could not be started. */
struct proc_report {
	uint32_t job;
	bool more;		   /* The cgroup is not empty yet, so another report will follow. */
	struct proc_result result; /* The agent fills in `aborted` and `elapsed_us` itself. */
};

/*
 * Starts the helper and returns like proc_fork_helper(). `cgroups` comes from
 * cgroup_open_base_dir(), or is negative if cgroups are unavailable.
 */
_must_check_ pid_t proc_helper_start(int cgroups, int *ret_fd);

/*
 * Opens the executable of a fork server, so that the same file is used even after it has been
 * replaced. Returns the descriptor or -errno.
 */
_must_check_ int proc_fork_server_open(const struct proc_fork_server *fork_server);
/*
 * Starts a fork server and returns like proc_fork_helper(). `file` comes from
 * proc_fork_server_open().
 */
_must_check_ pid_t proc_fork_server_start(const struct proc_fork_server *fork_server, int file,
					  int *ret_fd);

#endif
