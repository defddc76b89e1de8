/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_PRIMARY_H
#define HF_AGENT_DRIVERS_POSTGRES_PRIMARY_H

/*
 * Pure state machine that decides which standbys a commit waits for, and which standbys the primary
 * reports as in sync (U21, U22, U33). Every acknowledged commit must be on a majority of each set
 * of replicas that the cluster may have on record. The set therefore changes in these steps:
 *
 *   1. The commit rule is tightened so that it covers both the old and the new set.
 *   2. The caller confirms that the server applies the rule.
 *   3. All standbys of the new set reach the position that the primary had after step 2.
 *   4. The new set is reported.
 *   5. The cluster stores the report, and the rule is relaxed to a majority of the new set.
 *
 * A set of standbys is a mask in which bit i stands for postgres_directive.peers[i].
 */

#include "include/log_position.h"
#include "lib/util/time.h"

#define STANDBYS_MAX (DATABASE_REPLICAS_MAX - 1)

/*
 * A commit waits until at least `acks` of the `standbys` have acknowledged it. If the set has fewer
 * than `acks` members, commits block.
 */
struct commit_rule {
	unsigned int standbys, acks;
};

/* The result of one probe of the server. Positions are WAL offsets in bytes. */
struct primary_input {
	ha_time probed_at;
	uint64_t local_lsn;		    /* position flushed by the primary */
	uint64_t standby_lsn[STANDBYS_MAX]; /* flushed by each standby; 0: it is not streaming */
	bool overridden;	     /* An administrator's setting overrides the commit rule. */
	bool strict;		     /* Commits always need a standby. */
	bool blocked;		     /* The lease filter blocks the replication. */
	unsigned int members;	     /* standbys whose nodes are cluster members */
	unsigned int unusable;	     /* standbys that must be repaired before they can stream */
	unsigned int out_of_service; /* standbys whose nodes cannot take over */
	uint64_t timeout_us;	     /* how long a standby may make no progress */
};

struct standby_progress {
	uint64_t lsn; /* the highest position that the standby has flushed */
	ha_time progress_at, grace_until;
	ha_time reconnects_until; /* It may be changing to another link, and is not lost yet. */
};

struct primary_state {
	struct commit_rule rule;   /* the rule that the server must apply */
	bool has_report;	   /* `in_sync` is valid. */
	unsigned int in_sync;	   /* the standbys to report */
	uint64_t acknowledged_lsn; /* a position that a write quorum has stored; 0: none yet */
	/*
	 * Commits were asynchronous, so step 2 must also wait until the checkpointer has reloaded.
	 */
	bool was_asynchronous;
	/* The remaining fields are private. */
	bool recorded; /* The cluster has stored `in_sync`. */
	/* a rule that is safe for every in-sync set that the cluster may have stored */
	struct commit_rule record_rule;
	/*
	 * `wanted` is the next in-sync set to report. `alive` has the standbys that are not lost.
	 */
	unsigned int wanted, alive;
	/* when the server was confirmed to apply `rule`; HA_TIME_NEVER: not confirmed */
	ha_time confirmed_at;
	uint64_t local_lsn, first_lsn, barrier_lsn;
	struct standby_progress standby[STANDBYS_MAX];
};

/* Returns the rule with which every server starts: commits wait for all `n_peers` standbys. */
struct commit_rule commit_rule_for_all(unsigned int n_peers);
bool commit_rule_equal(struct commit_rule a, struct commit_rule b);
/*
 * Returns whether a flushed position is certainly the end of a WAL record. PostgreSQL splits a
 * record only at a page boundary, and replay cannot reach a position inside a record.
 */
bool wal_is_record_end(uint64_t lsn);

/*
 * Initializes the state after a promotion. `in_record` is the set of standbys that the cluster has
 * recorded as in sync.
 */
void primary_init(struct primary_state *p, unsigned int n_peers, unsigned int in_record,
		  ha_time now);
/*
 * Starts a grace period in which the standbys can connect to a newly started server. Standbys that
 * are already lost get no grace period.
 */
void primary_await_standbys(struct primary_state *p, ha_time now);
/* Gives a standby that is not lost until `deadline` to stream over another link (U59). */
void primary_await_reconnection(struct primary_state *p, unsigned int standby, ha_time deadline);
/* Like primary_init(), but for a running primary whose list of peers has changed. */
void primary_reset_standbys(struct primary_state *p, unsigned int n_peers, unsigned int in_record,
			    ha_time now);
/* Call this after each probe, and whenever another input has changed. */
void primary_update_sync_state(struct primary_state *p, const struct primary_input *input);
/* Call this when the cluster has stored the newest report (step 5). */
void primary_set_recorded(struct primary_state *p);

/*
 * Returns whether the next report must wait for confirmation that the server applies the commit
 * rule (step 2 above).
 */
bool primary_needs_sync_confirmation(const struct primary_state *p);
void primary_set_sync_confirmed(struct primary_state *p, ha_time now);
/* Returns whether commits wait for standbys that are lost. */
bool primary_is_frozen(const struct primary_state *p);

#endif
