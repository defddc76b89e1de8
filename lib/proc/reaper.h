/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROC_REAPER_H
#define HF_LIB_PROC_REAPER_H

/*
 * Tracks processes that leave the cgroup of their resource (rule G32).
 *
 * pam_systemd moves every process that passes through su(1) or runuser(1) into a login
 * session, but such a process keeps its ancestors. Each tracked program therefore runs
 * below a reaper: a child subreaper (prctl(2)) that stays in the cgroup for as long as
 * the program has any descendant. The cgroup is thus empty only when all descendants
 * have exited, and every descendant can be found from the cgroup's members.
 *
 *   holdfast-exec --- proxy --- reaper --- program --- server
 *
 * The proxy stands in for the program and exits with its status. That orphans the
 * reaper, which therefore survives a restart of holdfastd just as the server does.
 */

#include <stdbool.h>
#include <sys/types.h>

#define REAPER_NAME "holdfast-reaper"

/*
 * Inserts a proxy and a reaper process, as described above, between `parent` and the program. The
 * caller, a new child of `parent`, becomes the proxy. The function returns only in the process that
 * is to execute the program, and returns the reaper's PID. If the proxy is killed while the program
 * runs, the program's process group is killed too. With `ends_with_parent`, the proxy is killed
 * when `parent` dies. On failure, a message is written to `failure_fd`, as in program_exec().
 */
pid_t reaper_interpose(pid_t parent, bool ends_with_parent, int failure_fd);

/*
 * Moves escaped descendants of the processes in the cgroup `name` back into that cgroup, so that
 * signals sent to the cgroup reach them. A process that cannot be moved is sent `signal` directly,
 * unless `signal` is 0. Returns the number of processes that belong to the cgroup, including
 * escaped processes but excluding reaper processes.
 */
unsigned int reaper_reclaim_escaped(int home, const char *name, int signal);

#endif
