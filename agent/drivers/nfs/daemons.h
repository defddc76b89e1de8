/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_NFS_DAEMONS_H
#define HF_AGENT_DRIVERS_NFS_DAEMONS_H

/*
 * Finds and ends the processes that belong to the NFS server of this network namespace. They are
 * found by name, because a copy that systemd or mount.nfs has started must be replaced as well.
 */

#include "lib/util/cleanup.h"

#include <pwd.h>
#include <stdbool.h>
#include <sys/types.h>

#define NFS_NOTIFIER_NAME "holdfast-sm"

enum nfs_daemon { NFS_NOTIFIER, NFS_STATD, NFS_CLD, NFS_LOCKD, NFS_DAEMONS };

struct nfs_daemons {
	pid_t pid[NFS_DAEMONS];	      /* 0 if the process does not exist */
	bool is_stopped[NFS_DAEMONS]; /* by a signal or a debugger */
};

const char *nfs_daemon_name(enum nfs_daemon daemon);
/* Returns the distribution's account for rpc.statd in the buffer of getpwnam(), or NULL. */
const struct passwd *nfs_daemon_find_statd_account(void);
struct nfs_daemons nfs_daemons_find(void);
/* Returns whether the process has a descriptor whose link in /proc ends with `suffix`. */
bool nfs_daemon_has_open(pid_t pid, const char *suffix);
/*
 * Ends all processes of this kind, first with SIGTERM and then with SIGKILL, and updates `found`.
 * Returns 0, or -EBUSY if a process remains.
 */
_must_check_ int nfs_daemon_end(struct nfs_daemons *found, enum nfs_daemon daemon);

#endif
