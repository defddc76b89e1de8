/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_PROC_HELPER_H
#define HF_PROC_HELPER_H

/*
 * The process that forks: "holdfast-exec". A fork copies the page tables of its parent and makes
 * each of the parent's pages fault once afterwards: milliseconds that the agent's loop does not
 * have. So the agent sends orders to a small process that was forked once, early; that one
 * starts, signals and reaps programs. It ends when the agent's end of the socket is closed.
 */

#include "include/proc.h"

#define PROC_COMMAND_MAX	 (96 * 1024) /* bytes of one order, program and environment included */
#define PROC_STRINGS_MAX 512	     /* arguments and variables */

/*
 * One SOCK_SEQPACKET message: a signal for what a job runs, or a program, whose lists of strings
 * follow, each string with its NUL. Without arguments it is no program: the job ends when its
 * cgroup is empty. Descriptors may come along: standard input and output, in this order, as far as
 * the flags name them.
 */
enum { COMMAND_PARAMS, COMMAND_ARGV, COMMAND_ENV, COMMAND_SECRETS, COMMAND_LISTS };
enum { PARAM_NAME, PARAM_CGROUP, PARAM_USER, PARAM_REASON_PREFIX, PARAM_COUNT }; /* "" for none */
struct proc_command {
	uint32_t job;
	int32_t signal; /* 0: it is a program */
	uint16_t n[COMMAND_LISTS];
	bool has_input, has_output;
	bool dies_with_agent, kill_remaining, tracked, reason_on_success;
	int (*entry)(int argc, char **argv); /* valid because the helper is a fork of the agent */
};

/* When the process of a program has ended, or could not be made. */
struct proc_report {
	uint32_t job;
	bool more;	     /* its cgroup is not empty yet: another report follows */
	struct proc_result result; /* without what only the agent knows: `cut`, `took_us` */
};

/* As proc_fork(). `cgroups`: of cgroup_home(); below 0: there are none. */
_must_check_ pid_t proc_helper_start(int cgroups, int *ret_fd);

/* The file of a resident program, which stays this one whatever gets its name later. -errno. */
_must_check_ int proc_fork_server_open(const struct proc_fork_server *fork_server);
/* As proc_fork(). `file`: of proc_resident_open(). */
_must_check_ pid_t proc_fork_server_start(const struct proc_fork_server *fork_server, int file, int *ret_fd);

#endif
