/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROC_HELPER_H
#define HF_LIB_PROC_HELPER_H

/*
 * The helper process "holdfast-exec", which forks programs for the daemon. fork() copies the
 * parent's page tables and makes each of its pages fault once afterwards, which would stall the
 * daemon's event loop for milliseconds. The daemon therefore forks a small helper once, early, and
 * sends it commands to start, signal and reap programs. The helper exits when the daemon closes its
 * end of the socket.
 */

#include "include/proc.h"

/* Maximum size of a command in bytes, including arguments and environment. */
#define PROC_COMMAND_MAX (96 * 1024)
#define PROC_STRINGS_MAX 512 /* Maximum number of strings in each list. */

/*
 * The string lists in a command to the helper. A command is one SOCK_SEQPACKET message that either
 * signals a job or starts one. To start a job, these lists of NUL-terminated strings follow the
 * header (struct proc_command). If argv is empty, no program is started, and the job completes when
 * its cgroup is empty. Descriptors for standard input and then standard output are attached if
 * `has_input` and `has_output` say so.
 */
enum { COMMAND_PARAMS, COMMAND_ARGV, COMMAND_ENV, COMMAND_SECRETS, COMMAND_LISTS };
/*
 * The positions of the strings in the COMMAND_PARAMS list. An empty string means that the parameter
 * is not set.
 */
enum {
	PARAM_NAME,
	PARAM_CGROUP,
	PARAM_USER,
	PARAM_REASON_PREFIX,
	PARAM_CONFINE,
	PARAM_PARAMETER_PREFIX,
	PARAM_COUNT
};
struct proc_command {
	uint32_t job;
	int32_t signal; /* The signal to send to the job, or 0 to start the job. */
	uint16_t n[COMMAND_LISTS];
	bool has_input, has_output;
	bool dies_with_agent, kill_remaining, tracked, reason_on_success, redact_reason;
	/*
	 * The functions of struct proc_program. The helper is a fork of the daemon, so they have
	 * the same addresses in both.
	 */
	int (*entry)(int argc, char **argv);
	const char *(*confine)(const char *argument);
};

/*
 * The message that the helper sends to the daemon when a program has exited or could not be
 * started.
 */
struct proc_report {
	uint32_t job;
	bool more; /* The cgroup is not empty yet, so another report will follow. */
	/* The helper leaves `aborted` and `elapsed_us` unset; the daemon fills them in. */
	struct proc_result result;
};

/*
 * Starts the helper process. Returns its PID and stores the command socket in *ret_fd, or returns
 * -errno. `cgroups` is the descriptor from cgroup_open_base_dir(), or is negative if cgroups are
 * unavailable. With cgroups, the helper also keeps their history in `run_directory`.
 */
_must_check_ pid_t proc_helper_start(int cgroups, const char *run_directory, int *ret_fd);

/*
 * Opens the executable of a fork server, so that the same file is used even after it has been
 * replaced. Returns the descriptor or -errno.
 */
_must_check_ int proc_fork_server_open(const struct proc_fork_server *fork_server);
/*
 * Starts a fork server. Returns its PID and stores the command socket in *ret_fd, or returns
 * -errno. `file` is the descriptor from proc_fork_server_open().
 */
_must_check_ pid_t proc_fork_server_start(const struct proc_fork_server *fork_server, int file,
					  int *ret_fd);

#endif
