/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_POSTGRES_JOBS_H
#define HF_POSTGRES_JOBS_H

/* What may take long, or hang. Each is a function that runs in a copy of the keeper, from top to
 * bottom, and can be killed at any moment. None of them writes the note about the data. */

#include "postgres/prober.h"

enum pg_job_kind {
	JOB_NONE,
	JOB_STOP_UNMANAGED,   /* stops a server that somebody else has started on these data */
	JOB_PROMOTE, /* tells the standby of this node to become the primary */
	JOB_CREATE_ROLE,    /* lets the other copy connect to this primary */
	JOB_CONFIRM_SYNC,   /* ends when no commit can go without the standby any more (rule U22) */
	JOB_COMPARE, /* this copy with the other one (rule U24) */
	JOB_REWIND,
	JOB_BASEBACKUP,
};

/* What this copy needs. */
enum sync_action {
	SYNC_UNDECIDED,
	SYNC_EQUAL,	/* both are standbys, and neither is ahead */
	SYNC_STREAM, /* only the primary's log */
	SYNC_REWIND, /* before that, to forget what it wrote and never acknowledged */
	SYNC_BASEBACKUP,	/* everything anew */
	SYNC_RENAME_AND_BASEBACKUP,	/* the same; what it has is kept under another name */
};

struct pg_job_result {
	enum sync_action action;
	char address[INET6_ADDRSTRLEN]; /* at which the other one has answered */
	unsigned int version;		/* its major one */
	uint32_t chosen;		/* of the clearance that it was compared by */
	char errmsg[POSTGRES_TEXT_SIZE];	/* it has failed */
};

/* What the primary has told of itself, and what is known here. */
struct replica_comparison {
	enum pgdata_state state;
	bool empty, newly_chosen;
	uint32_t timeline, primary_timeline;
	uint64_t primary_oldest_lsn; /* of the log that it still has */
	uint64_t primary_timeline_start; /* where its timeline has begun */
	uint64_t fork;	      /* where it has left our timeline; 0: it never was on it */
	struct pg_probe probe;
};
enum sync_action pg_job_choose_sync_action(const struct replica_comparison *c);

struct pg_job {
	enum pg_job_kind kind;
	struct proc_watch process;
	struct pg_job_result *result; /* shared with it; stays for the next one */
	bool starved; /* set by the caller, for JOB_COMPARE: streaming was tried in vain */
	/* private */
	struct proc_output output;
	char printed[512];
};

_must_check_ int pg_job_init(struct pg_job *job);
/* The arguments are copied with the process. */
void pg_job_start(struct pg_job *job, enum pg_job_kind kind, const struct pg_instance *instance,
	       const struct postgres_directive *directive, const struct pg_probe *probe);
/* The kind of a job that has just ended, and whether it was `good`; else JOB_NONE. */
enum pg_job_kind pg_job_poll(struct pg_job *job, bool *ret_ok);
/* Ends it, and waits for that. */
void pg_job_cancel(struct pg_job *job);
/* How far a copy is. */
uint8_t pg_job_percent_done(const struct pg_job *job);

#endif
