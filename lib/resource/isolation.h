/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_ISOLATION_H
#define HF_LIB_RESOURCE_ISOLATION_H

/*
 * Finds the ways in which a service could still reach other machines after the lease filter has
 * blocked its IP sockets (docs/design/kernel.md, K18). The functions may block, so holdfastd calls
 * them only in a job (lib/resource/confine.h).
 */

#include "lib/resource/mounts.h"
#include "include/proc.h"

/*
 * Asks systemd for the cgroup of a service, and opens it. Returns a descriptor that the caller
 * closes, -ESRCH if the unit is not active, -ENOENT if it is active without a cgroup, or another
 * -errno if its state is unknown. *ret_main is the main process, or 0 if there is none.
 */
_must_check_ int isolation_open_unit_cgroup(const char *unit, pid_t *ret_main);

/* The result of a check, which is also the exit status of its job. */
enum isolation_result {
	ISOLATION_OK,
	ISOLATION_UNKNOWN,
	ISOLATION_BYPASSED, /* The service has used a way around the filter. */
	ISOLATION_EXPOSED,  /* It could do so at present, for example through a shared mount. */
	ISOLATION_EMPTY,    /* It has no process, so it has exited or works elsewhere. */
	ISOLATION_INACTIVE, /* Its unit is not active. */
};

/*
 * Inspects the processes in the cgroup, including its child cgroups. Unless the result is
 * ISOLATION_OK, `ret` has the reason. A negative `cgroup` is empty. `main_pid`, unless 0, must be
 * in the cgroup. The lease filter itself is not checked.
 */
enum isolation_result isolation_find_leak(int cgroup, pid_t main_pid, enum share_policy shares,
					  char ret[static PROC_TEXT_SIZE]);

/* Writes the path at which the link of a unit is pinned, next to the pin `filter`. */
void isolation_format_link_name(const char *filter, const char *resource,
				char ret[static PATH_MAX]);

#endif
