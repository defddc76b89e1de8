/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROC_CGROUP_H
#define HF_LIB_PROC_CGROUP_H

/*
 * Manages cgroups (v2) that track all processes that a program starts, regardless of their session
 * or parent. The cgroups are created in a base directory below the cgroup of this process; the
 * parameter `home` is a descriptor of that directory. The cgroups outlive this process and need no
 * controller. A cgroup's name is "NAME", or "NAME/PART" for a child cgroup.
 */

#include "lib/util/cleanup.h"

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define CGROUP_NAME_SIZE 80
/* The child cgroup that holds the frozen processes of a parked instance (L44). */
#define CGROUP_PARKED "holdfast-parked"

/*
 * Opens the base directory for Holdfast's cgroups, creating it if necessary. Each run directory
 * gets a base directory of its own. Processes left by a previous daemon are moved into it, even if
 * that daemon ran in another cgroup. Returns the descriptor, or -errno if cgroups cannot be used.
 */
_must_check_ int cgroup_open_base_dir(const char *run_directory);
/* Stores the name of the base directory, without its parents. Returns 0 or -errno. */
_must_check_ int cgroup_format_base_name(const char *run_directory,
					 char ret[static CGROUP_NAME_SIZE]);
/* Closes the base directory, and removes it if it is empty. */
void cgroup_close_base_dir(int home);

/*
 * Forks a process into the cgroup, creating the cgroup if necessary. Returns the child's PID in the
 * parent, 0 in the child, or -errno.
 */
_must_check_ pid_t cgroup_fork(int home, const char *name);
/*
 * Opens the cgroup's cgroup.events file, which signals changes with POLLPRI. Calling
 * cgroup_is_populated() clears a pending event. Returns the descriptor, or -errno if the cgroup
 * does not exist.
 */
_must_check_ int cgroup_open_events(int home, const char *name);
/*
 * Returns true if the cgroup contains a process, or if that cannot be read. `events` comes from
 * cgroup_open_events().
 */
bool cgroup_is_populated(int events);
/*
 * Signals the processes in the cgroup, excluding child cgroups, and returns their number. Signal 0
 * only counts them.
 */
unsigned int cgroup_signal(int home, const char *name, int number);
/* Stores up to `n` PIDs of the cgroup and returns their number. */
unsigned int cgroup_list_pids(int home, const char *name, pid_t *ret, unsigned int n);
/* Calls `visit` for each process in the cgroup and in the cgroups below it. */
void cgroup_for_each_process(int home, const char *name, void (*visit)(pid_t pid, void *userdata),
			     void *userdata);
/*
 * Opens a cgroup by its path, such as "/system.slice/nginx.service". Returns a directory
 * descriptor, or -errno.
 */
_must_check_ int cgroup_open_by_path(const char *path);
/*
 * Opens the cgroup `name` of the daemon with this run directory, from any process. Returns a
 * directory descriptor, or -errno.
 */
_must_check_ int cgroup_open_by_name(const char *run_directory, const char *name);
/* Opens the root of the hierarchy. Returns a directory descriptor, or -errno. */
_must_check_ int cgroup_open_root(void);
/*
 * Opens the cgroup of a systemd unit in any slice, without asking systemd. Returns a directory
 * descriptor, or -errno.
 */
_must_check_ int cgroup_open_unit(const char *unit);

/* Returns the ID of an open cgroup, or 0 on an error. */
uint64_t cgroup_read_id(int cgroup);

/* Timers alone use a smaller share of one processor than this. Asynchronous disk I/O uses more. */
#define CGROUP_IDLE_PER_MILLE 5
/* Returns the processor time that an open cgroup has used, or 0 on an error. */
uint64_t cgroup_read_cpu_usage_us(int cgroup);
/*
 * Returns how long the processes of an open cgroup have waited for a processor, for memory and for
 * disks. Returns 0 if the kernel has no pressure stall information.
 */
uint64_t cgroup_read_stall_time_us(int cgroup);
/* Like cgroup_read_stall_time_us(), but counts only the wait for a processor. */
uint64_t cgroup_read_cpu_wait_us(int cgroup);

/*
 * Returns whether cgroup_open_base_dir() has moved processes into this open cgroup. The sockets
 * that they had opened still belong to the old cgroup.
 */
bool cgroup_has_adopted_processes(int cgroup);
/* Moves a process into the cgroup. Returns false if the kernel refuses. */
bool cgroup_move_process(int home, const char *name, pid_t pid);
/*
 * Stores the path of a process's cgroup, as /proc/PID/cgroup shows it. Returns false if the process
 * is gone.
 */
bool cgroup_get_process_path(pid_t pid, char ret[static PATH_MAX]);
/*
 * Returns whether the process has moved from the cgroup `name` to another cgroup. Returns false for
 * a process that is exiting.
 */
bool cgroup_process_has_left(const char *name, pid_t pid);
/*
 * Atomically sends SIGKILL to the cgroup and its child cgroups, so that no process can escape by
 * forking.
 */
void cgroup_kill(int home, const char *name);
/* Freezes or thaws the cgroup and its children, without waiting. Returns 0 or -errno. */
int cgroup_set_frozen(int home, const char *name, bool frozen);
/* Returns false if the cgroup still has a process after `limit_us`. */
bool cgroup_wait_until_empty(int home, const char *name, uint64_t limit_us);
/* Removes the cgroup if it is empty. */
void cgroup_remove(int home, const char *name);

#endif
