/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_ISOLATION_H
#define HF_AGENT_RESOURCE_ISOLATION_H

/*
 * Finds the ways in which a service could still reach other machines after the lease filter has
 * blocked its IP sockets (docs/design/kernel.md, K18). The functions may block, so holdfastd calls
 * them only in a job (agent/resource/confine.h).
 */

#include "include/proc.h"

#include <sys/socket.h>

/*
 * The socket families that can reach other machines but do not pass the lease filter. X() is called
 * with each of them.
 */
#define ISOLATION_UNFILTERED_FAMILIES(X) \
	X(AF_PACKET)                     \
	X(AF_XDP)                        \
	X(AF_LLC)                        \
	X(AF_TIPC)                       \
	X(AF_RDS)                        \
	X(AF_SMC)                        \
	X(AF_IB)                         \
	X(AF_VSOCK)                      \
	X(AF_CAN)                        \
	X(AF_PPPOX)                      \
	X(AF_BLUETOOTH)

/*
 * Asks systemd for the cgroup of a service, and opens it. Returns a descriptor that the caller
 * closes, -ESRCH if the unit is not active, -ENOENT if it is active without a cgroup, or another
 * -errno if its state is unknown. *ret_main is the main process, or 0 if there is none.
 */
_must_check_ int isolation_open_unit_cgroup(const char *unit, pid_t *ret_main);

/*
 * Returns whether the processes in the cgroup, including its child cgroups, cannot be isolated.
 * `ret` then has the reason. An empty cgroup, and a negative `cgroup`, cannot be isolated, because
 * any work is then done elsewhere. `main_pid`, unless 0, must be in the cgroup. The lease filter
 * itself is not checked.
 */
bool isolation_find_leak(int cgroup, pid_t main_pid, char ret[static PROC_TEXT_SIZE]);

/*
 * Returns whether the service would see a writable shared file system if it were started now.
 * `unit` is "" for a resource that runs programs. The result is false for a unit whose settings may
 * hide such a file system.
 */
bool isolation_predict_leak(const char *unit, char ret[static PROC_TEXT_SIZE]);

/* Writes the path at which the link of a unit is pinned, next to the pin `filter`. */
void isolation_format_link_name(const char *filter, const char *resource,
				char ret[static PATH_MAX]);

#endif
