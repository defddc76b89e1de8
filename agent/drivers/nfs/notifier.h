/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_NFS_NOTIFIER_H
#define HF_AGENT_DRIVERS_NFS_NOTIFIER_H

/* Tells NFSv3 clients to reclaim their locks from a new server (NF5). */

#include "agent/drivers/nfs/server.h"

/* A file in the run directory with a warning that the next health check reports once. */
#define NFS_WARNING_FORMAT "%s/nfs-warning"

/*
 * Starts a background process that notifies the recorded clients, and deletes their records when
 * the grace period is over. Returns 1, 0 if no client is recorded, or a negative errno.
 */
_must_check_ int nfs_notifier_start(const struct nfs_server *server);

#endif
