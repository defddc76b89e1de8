/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_PROC_CGROUP_H
#define HF_PROC_CGROUP_H

/*
 * Cgroups (v2) hold all that a program starts, in whatever session and with whatever parent. They
 * lie in a folder below the cgroup of this process, outlive it, and need no controller. A name is
 * "NAME", or "NAME/PART": the whole has what its parts have.
 */

#include "util/cleanup.h"

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

#define CGROUP_NAME_SIZE 80

/* Opens (makes) the folder, which has a name of its own for each run directory. What a former agent
 * has left is in there, wherever that one was started. -errno: there can be no cgroups here. */
_must_check_ int cgroup_open_base_dir(const char *run_directory);
/* The folder goes too, if nothing runs. */
void cgroup_close_base_dir(int home);

/* A new process in it, which is made if need be: what fork() returns, or -errno. */
_must_check_ pid_t cgroup_fork(int home, const char *name);
/* A descriptor to poll for POLLPRI, which cgroup_is_used() clears. -errno: no such cgroup. */
_must_check_ int cgroup_open_events(int home, const char *name);
/* Whether a process is left, by cgroup_events(). */
bool cgroup_is_populated(int events);
/* Signals the processes in it, but for those of its parts. Returns to how many; 0 as signal only
 * counts them. */
unsigned int cgroup_signal(int home, const char *name, int number);
/* Numbers of processes in it, at most `n`; returns how many. */
unsigned int cgroup_list_pids(int home, const char *name, pid_t *ret, unsigned int n);
/* Calls `visit` for each process in the cgroup and in the cgroups below it. */
void cgroup_for_each_process(int home, const char *name, void (*visit)(pid_t pid, void *userdata),
			 void *userdata);
/* Opens a cgroup by its path, as for proc_cgroup_is_populated(). -errno. */
_must_check_ int cgroup_open_by_path(const char *path);
/* Moves a process into the cgroup. Returns false if the kernel refuses. */
bool cgroup_move_process(int home, const char *name, pid_t pid);
/* The cgroup of a process, as /proc shows it. Returns false if the process is gone. */
bool cgroup_get_process_path(pid_t pid, char ret[static PATH_MAX]);
/* Whether a process is in another cgroup than one of this name. One that ends is where it was. */
bool cgroup_process_has_left(const char *name, pid_t pid);
/* SIGKILL for all of them at once, also in its parts: none escapes by a fork. */
void cgroup_kill(int home, const char *name);
/* If nothing is left in it. */
void cgroup_remove(int home, const char *name);

#endif
