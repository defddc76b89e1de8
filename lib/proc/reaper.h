/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROC_REAPER_H
#define HF_LIB_PROC_REAPER_H

/*
 * Tracking of processes that leave the cgroup of their resource (rule G32).
 *
 * pam_systemd moves every process that passes through su(1) or runuser(1) into a login session.
 * Such a process keeps its ancestry, however. The reaper is a child subreaper (prctl(2)) that stays
 * in the cgroup for as long as the program has any descendant. So the cgroup is empty only when all
 * descendants have exited, and every descendant can be found from the cgroup's members.
 *
 *   holdfast-exec --- proxy --- reaper --- program --- server
 *
 * The proxy exits with the status of the program. That orphans the reaper, which therefore survives
 * a restart of holdfastd just as the server does.
 */

#include <stdbool.h>
#include <sys/types.h>

#define REAPER_NAME "holdfast-reaper"

/*
 * Turns the calling process, a new child of `parent`, into the proxy, and returns only in the
 * process that is to execute the program. The result is the process ID of the reaper. If the proxy
 * is killed first, the process group of the program is killed; `ends_with_parent` kills the proxy
 * when `parent` dies. A failure is written to `failure_fd`, as program_exec() does.
 */
pid_t reaper_interpose(pid_t parent, bool ends_with_parent, int failure_fd);

/*
 * Moves the descendants of the members of cgroup `name` back into it, so that signals for the
 * cgroup reach them. A process that cannot be moved gets `signal` directly (0: none). Returns the
 * number of processes that belong to the cgroup, not counting reapers.
 */
unsigned int reaper_reclaim_escaped(int home, const char *name, int signal);

#endif
