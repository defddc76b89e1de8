/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_STALL_H
#define HF_AGENT_DRIVERS_POSTGRES_STALL_H

/*
 * Detects a server that runs but does not work (U45), and watches its free disk space (U45a). A
 * child process performs the probes, because they may block uninterruptibly.
 */

#include "agent/drivers/postgres/fsm.h"
#include "agent/drivers/postgres/prober.h"

/* What the block device below a probed directory has done since the probe began. */
enum device_activity {
	DEVICE_IDLE,	/* no requests in flight, so I/O is blocked in a higher layer */
	DEVICE_WAITING, /* requests are in flight, but none has completed */
	DEVICE_WORKING, /* writes have completed, or the device has no statistics */
};

struct pg_stall {
	uint64_t waited_us; /* how long the current probe has taken, without other progress */
	bool has_space;	    /* as in struct database_observed */
	/* The remaining fields are private. */
	struct proc_watch process;
	struct stall_probe *probe; /* shared with the child */
	unsigned int sequence;
	enum device_activity activity;
	uint64_t lsn, writes, full_us;
	ha_time checked_at;
};

/* Returns 0 or -errno. */
_must_check_ int pg_stall_init(struct pg_stall *stall);
/* Starts the probes, unless they are running. The caller must stop them when the server exits. */
void pg_stall_start(struct pg_stall *stall, const struct pg_instance *instance);
void pg_stall_stop(struct pg_stall *stall);
/*
 * Returns the stall that has lasted long enough to count, and sets PG_WARNING_STALL accordingly.
 * Call this several times a second. `postmaster` may be 0. `last` is the server's latest answer to
 * the prober.
 */
enum pg_stall_kind pg_stall_check(struct pg_stall *stall, pid_t postmaster,
				  const struct pg_probe *last,
				  const struct postgres_directive *directive);
/* Returns a static text for logs and warnings; "" for STALL_NONE. */
const char *pg_stall_describe(enum pg_stall_kind kind);

#endif
