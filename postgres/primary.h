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
struct primary_input {
	ha_time probed_at;
	uint64_t local_lsn;	 /* on its disk */
	uint64_t standby_lsn; /* on that of the standby; 0: none streams */
	bool sync_configured;	 /* its settings make commits wait */
	bool peer_is_member;	 /* the standby's node is a member */
	uint64_t timeout_us;
};

struct primary_state {
	bool sync_commit;    /* commits are to wait for the standby */
	bool in_sync;  /* which has all that was acknowledged */
	bool async_allowed;  /* the cluster knows that the standby may lack some of it */
	bool standby_on_timeline; /* it has the beginning of this timeline */
	bool standby_healthy;     /* it takes what is written */
	/* private */
	ha_time sync_confirmed_at; /* since then no commit goes without it; NEVER: not known */
	ha_time probed_at, progress_at, grace_until;
	uint64_t local_lsn, standby_lsn, catch_up_lsn;
};

/* A standby, whose commits have always had to wait, was promoted. `with`: the other copy has all
 * that was acknowledged, and is expected to follow in a moment. */
void primary_init(struct primary_state *p, bool peer_in_sync, ha_time now);
/* After each answer, and when anything else has changed. */
void primary_update_sync_state(struct primary_state *p, const struct primary_input *facts);
/* The standby is another one now. */
void primary_reset_standby(struct primary_state *p);
/* Whether the cluster's clearance to go on alone counts: it is void while the standby is in
 * sync. */
bool primary_may_go_async(const struct primary_state *p);
void primary_switch_to_async(struct primary_state *p);

/* Commits are told to wait, and all processes of the server have yet to be seen to know that. */
bool primary_needs_sync_confirmation(const struct primary_state *p);
void primary_set_sync_confirmed(struct primary_state *p, ha_time now);
bool primary_is_frozen(const struct primary_state *p);

#endif
