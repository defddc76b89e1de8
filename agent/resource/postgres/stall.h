/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_POSTGRES_STALL_H
#define HF_AGENT_RESOURCE_POSTGRES_STALL_H

/*
 * Detects a primary whose disk is frozen or that accepts no new connection (U45). A child process
 * performs the probes, because they may block uninterruptibly.
 */

#include "agent/resource/postgres/server.h"

/* What the block device below a probed directory has done since the probe began. */
enum device_activity {
	DEVICE_IDLE,	/* no requests in flight, so I/O is blocked in a higher layer */
	DEVICE_WAITING, /* requests are in flight, but none has completed */
	DEVICE_WORKING, /* writes have completed, or the device has no statistics */
};

struct pg_stall {
	uint64_t waited_us; /* how long the current probe has taken, without other progress */
	/* The remaining fields are private. */
	struct proc_watch process;
	struct stall_probe *probe; /* shared with the child */
	unsigned int sequence;
	enum device_activity activity;
	uint64_t lsn, writes;
	ha_time checked_at;
};

/* Returns 0 or -errno. */
_must_check_ int pg_stall_init(struct pg_stall *stall);
/* Starts the probes, unless they are running. */
void pg_stall_start(struct pg_stall *stall, const struct pg_instance *instance);
void pg_stall_stop(struct pg_stall *stall);
/*
 * Returns why the primary counts as stalled, as a static string, or NULL. Call this several times
 * a second. `postmaster` is a child of the caller, or 0. `lsn` is the server's flush position, and
 * `timeout_us` is standby_timeout.
 */
const char *pg_stall_check(struct pg_stall *stall, pid_t postmaster, uint64_t lsn,
			   uint64_t timeout_us);

#endif
