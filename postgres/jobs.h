/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_POSTGRES_JOBS_H
#define HF_POSTGRES_JOBS_H

/* What may take long, or hang. Each is a function that runs in a copy of the keeper, from top to
 * bottom, and can be killed at any moment. None of them writes the note about the data. */

#include "postgres/prober.h"

enum job_kind {
	JOB_NONE,
	JOB_CLEAR,   /* stops a server that somebody else has started on these data */
	JOB_PROMOTE, /* tells the standby of this node to become the primary */
	JOB_ROLE,    /* lets the other copy connect to this primary */
	JOB_PROOF,   /* ends when no commit can go without the standby any more (rule U22) */
	JOB_COMPARE, /* this copy with the other one (rule U24) */
	JOB_REWIND,
	JOB_COPY,
};

/* What this copy needs. */
enum job_verdict {
	VERDICT_LATER,
	VERDICT_SAME,	/* both are standbys, and neither is ahead */
	VERDICT_STREAM, /* only the primary's log */
	VERDICT_REWIND, /* before that, to forget what it wrote and never acknowledged */
	VERDICT_COPY,	/* everything anew */
	VERDICT_KEEP,	/* the same; what it has is kept under another name */
};

struct job_result {
	enum job_verdict verdict;
	char address[INET6_ADDRSTRLEN]; /* at which the other one has answered */
	unsigned int version;		/* its major one */
	uint32_t chosen;		/* of the clearance that it was compared by */
	char why[POSTGRES_TEXT_SIZE];	/* it has failed */
};

/* What the primary has told of itself, and what is known here. */
struct comparison {
	enum data_state state;
	bool empty, chosen_anew;
	uint32_t timeline, their_timeline;
	uint64_t their_start; /* of the log that it still has */
	uint64_t their_birth; /* where its timeline has begun */
	uint64_t fork;	      /* where it has left our timeline; 0: it never was on it */
	struct seen seen;
};
enum job_verdict job_verdict_of(const struct comparison *c);

struct job {
	enum job_kind kind;
	struct proc_watch process;
	struct job_result *result; /* shared with it; stays for the next one */
	bool starved; /* set by the caller, for JOB_COMPARE: streaming was tried in vain */
	/* private */
	struct proc_output output;
	char printed[512];
};

_must_check_ int job_init(struct job *job);
/* The arguments are copied with the process. */
void job_start(struct job *job, enum job_kind kind, const struct place *place,
	       const struct postgres_clearance *clearance, const struct seen *seen);
/* The kind of a job that has just ended, and whether it was `good`; else JOB_NONE. */
enum job_kind job_serve(struct job *job, bool *ret_good);
/* Ends it, and waits for that. */
void job_cancel(struct job *job);
/* How far a copy is. */
uint8_t job_percent(const struct job *job);

#endif
