/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_JOBS_H
#define HF_AGENT_DRIVERS_POSTGRES_JOBS_H

/*
 * Work that may be slow or hang. Each job is sequential code that runs in a forked child of the
 * supervisor, and can be killed at any moment. No job writes the state file of the data directory.
 */

#include "agent/drivers/postgres/prober.h"

enum pg_job_kind {
	JOB_NONE,
	JOB_STOP_UNMANAGED, /* stops a server that was started on these data outside Holdfast */
	JOB_PROMOTE,	    /* promotes the local standby */
	JOB_CREATE_ROLE,    /* creates the role with which the peer connects to this primary */
	/* waits until a formerly asynchronous server commits synchronously (U22) */
	JOB_CONFIRM_SYNC,
	/* waits until the server applies a changed list of synchronous standbys */
	JOB_CONFIRM_RULE,
	JOB_WAKE_COMMITS,     /* wakes commits that wait for a standby that is no longer required */
	JOB_READ_POSITION,    /* determines where a standby's WAL ends (U28) */
	JOB_CHECK_WAL,	      /* succeeds if damaged WAL keeps the server from starting (U32) */
	JOB_COMPARE,	      /* compares this replica with the peer's (U24) */
	JOB_PREPARE_SHUTDOWN, /* shortens a planned shutdown of the primary (U46) */
	JOB_REWIND,
	JOB_BASEBACKUP,
};

/* How this replica has to be brought up to date. */
enum sync_action {
	SYNC_UNDECIDED,
	SYNC_EQUAL,		    /* both are standbys, and neither is ahead */
	SYNC_REFUSE,		    /* this replica has commits that the primary has lost (U31) */
	SYNC_STREAM,		    /* only stream the primary's WAL */
	SYNC_ADOPT,		    /* take over an existing standby with its data (U53) */
	SYNC_REWIND,		    /* discard this replica's unacknowledged writes, then stream */
	SYNC_BASEBACKUP,	    /* copy everything again */
	SYNC_RENAME_AND_BASEBACKUP, /* rename the old data directory, then copy everything */
};

struct pg_job_result {
	enum sync_action action;
	/* The primary's position after JOB_COMPARE, or this replica's after JOB_READ_POSITION. */
	struct log_position position;
	struct log_history history;	/* JOB_READ_POSITION: the ancestors of `position` */
	bool complete;			/* JOB_READ_POSITION: all received WAL was replayed */
	bool has_slot;			/* The primary has a replication slot for this node. */
	char address[INET6_ADDRSTRLEN]; /* the address at which the peer replied */
	unsigned int version;		/* the peer's major version */
	/*
	 * ID of the administrator's forced choice of a primary that applied during JOB_COMPARE; 0:
	 * none
	 */
	uint32_t chosen;
	char errmsg[POSTGRES_TEXT_SIZE]; /* set if the job failed */
};

/* The input of pg_job_choose_sync_action(): the state of the primary and of the local replica. */
struct replica_comparison {
	enum pgdata_state state;
	bool empty, newly_chosen;
	bool adoptable; /* `postgres create` has seen this server stream from the primary. */
	/* The replica's WAL is unreadable, or belongs to a diverged timeline. */
	bool damaged;
	bool stuck;	       /* Replay stops at a record that the primary has sent again (U37). */
	bool was_primary;      /* The local replica was the primary on `timeline`. */
	bool was_only_standby; /* The present primary was also the primary on `timeline`. */
	uint32_t timeline, primary_timeline;
	uint64_t primary_oldest_lsn;	 /* the oldest WAL that the primary still has */
	uint64_t primary_timeline_start; /* where the primary's timeline began */
	/*
	 * LSN at which the primary forked from the replica's timeline; 0: that timeline is not in
	 * the primary's history
	 */
	uint64_t fork;
	struct pg_probe probe;
};
enum sync_action pg_job_choose_sync_action(const struct replica_comparison *c);

struct pg_job {
	enum pg_job_kind kind;
	struct proc_watch process;
	struct pg_job_result *result; /* shared with the child; persists for the next job */
	bool starved; /* input for JOB_COMPARE: an attempt to stream received nothing */
	bool damaged; /* input for JOB_COMPARE: JOB_CHECK_WAL has found damage */
	bool stuck;   /* input for JOB_COMPARE: as in struct replica_comparison */
	struct log_position
		position; /* input for JOB_COMPARE: the result of JOB_READ_POSITION, if any */
	/* The remaining fields are private. */
	struct proc_output output;
	char printed[512];
};

_must_check_ int pg_job_init(struct pg_job *job);
/* Forks the job, which thereby gets its own copy of the arguments. */
void pg_job_start(struct pg_job *job, enum pg_job_kind kind, const struct pg_instance *instance,
		  const struct postgres_directive *directive, const struct pg_probe *probe);
/* Returns the kind of a job that has just ended, with its success in *ret_ok, or JOB_NONE. */
enum pg_job_kind pg_job_poll(struct pg_job *job, bool *ret_ok);
/* Kills the job and waits for it to exit. */
void pg_job_cancel(struct pg_job *job);
/* Returns the progress of a base backup or rewind. */
uint8_t pg_job_percent_done(const struct pg_job *job);

#endif
