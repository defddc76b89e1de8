/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_MAINTENANCE_H
#define HF_AGENT_DRIVERS_POSTGRES_MAINTENANCE_H

/*
 * The maintenance process: a child of the supervisor that looks after the WAL archive, the
 * replication slots and the configuration files once a second (U40 to U44). It may block, and it
 * can be killed at any moment. No failover waits for it.
 */

#include "agent/drivers/postgres/prober.h"

#include <stdatomic.h>

/* State in memory that the supervisor shares with the process. */
struct maintenance_flags {
	/*
	 * WAL must be kept: some files may be unarchived, and no primary has taken over archiving
	 * (U40).
	 */
	atomic_bool hold_wal;
	atomic_bool failover_slots; /* This server or its primary has failover slots (U43). */
	atomic_bool has_slots;	    /* as in struct database_observed */
	atomic_bool
		may_sync_slots;	   /* Synchronizing would not drop the last copy of a slot (U43). */
	atomic_bool limit_too_low; /* The standby must restart with a higher limit (U55). */
};

struct pg_maintenance {
	struct maintenance_flags *flags;
	/* The remaining fields are private. */
	struct proc_watch process;
	uint32_t arguments; /* checksum of the arguments of the running process */
};

/* The input of one pass of the process. A connection is NULL if the server is unavailable. */
struct maintenance_pass {
	const struct pg_instance *instance;
	const struct postgres_directive *directive;
	struct maintenance_flags *flags;
	unsigned int number; /* counts the passes of this process, from 0 */
	PGconn *local;
	PGconn *primary; /* on a standby: the server that it follows */
};

/* Returns 0 or -errno. */
_must_check_ int pg_maintenance_init(struct pg_maintenance *m);
/* Starts the process, or restarts it if it has exited or its arguments have changed. */
void pg_maintenance_update(struct pg_maintenance *m, const struct pg_instance *instance,
			   const struct postgres_directive *directive, bool promoted);
/* Kills the process and waits for it to exit. */
void pg_maintenance_stop(struct pg_maintenance *m);
/*
 * Kills all other descendants of the caller, which must be a subreaper, and waits for them. The
 * maintenance process is spared, because a server that fails to start may need its help (U44).
 */
void pg_maintenance_kill_other_children(const struct pg_maintenance *m);
/* Connects to the server on another node. Returns a connection that the caller owns, or NULL. */
PGconn *pg_maintenance_connect(const struct pg_instance *instance,
			       const char addresses[LINKS_MAX][INET6_ADDRSTRLEN]);

#endif
