/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_POSTGRES_PRIMARY_H
#define HF_POSTGRES_PRIMARY_H

/*
 * When the commits of a primary wait for its standby, and what it may say of that one (rules U21,
 * U22). Pure.
 *
 *               standby lost             clearance of the cluster
 *   in sync ------------------> frozen ------------------------> alone
 *      ^                          | it is back                   |   ^
 *      |                          v                   it is near v   | lost again
 *      +------ it has all ---- catching up <---- proven ---- commits wait
 */

#include "util/time.h"

/* What the server has answered to one question. Positions are in its log, in bytes. */
struct primary_facts {
	ha_time asked;
	uint64_t own;	 /* on its disk */
	uint64_t theirs; /* on that of the standby; 0: none streams */
	bool in_force;	 /* its settings make commits wait */
	bool there;	 /* the standby's node is a member */
	uint64_t timeout_us;
};

struct primary {
	bool waits;    /* commits are to wait for the standby */
	bool in_sync;  /* which has all that was acknowledged */
	bool allowed;  /* the cluster knows that the standby may lack some of it */
	bool followed; /* it has the beginning of this timeline */
	bool good;     /* it takes what is written */
	/* private */
	ha_time proven; /* since then no commit goes without it; NEVER: not known */
	ha_time asked, moved, patient_until;
	uint64_t own, theirs, goal;
};

/* A standby, whose commits have always had to wait, was promoted. `with`: the other copy has all
 * that was acknowledged, and is expected to follow in a moment. */
void primary_begin(struct primary *p, bool with, ha_time now);
/* After each answer, and when anything else has changed. */
void primary_look(struct primary *p, const struct primary_facts *facts);
/* The standby is another one now. */
void primary_forget(struct primary *p);
/* Whether the cluster's clearance to go on alone counts: it is void while the standby is in
 * sync. */
bool primary_may_go_on(const struct primary *p);
void primary_go_on(struct primary *p);

/* Commits are told to wait, and all processes of the server have yet to be seen to know that. */
bool primary_needs_proof(const struct primary *p);
void primary_proven(struct primary *p, ha_time now);
bool primary_is_frozen(const struct primary *p);

#endif
