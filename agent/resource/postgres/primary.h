/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_POSTGRES_PRIMARY_H
#define HF_AGENT_RESOURCE_POSTGRES_PRIMARY_H

/*
 * Pure state machine that decides when the commits of a primary wait for its standby, and when the
 * standby may be reported as in sync (U21, U22).
 *
 *             standby lost            the cluster allows it
 *   in sync ----------------> frozen -----------------------> asynchronous
 *      ^                        |                               |     ^
 *      |           standby back |               standby is near |     | lost again
 *      |                        v                               v     |
 *      +--- has everything -- catching up <-- confirmed -- commits wait
 */

#include "lib/util/time.h"

/* The result of one probe of the server. Positions are WAL offsets in bytes. */
struct primary_input {
	ha_time probed_at;
	uint64_t local_lsn;   /* flushed by the primary */
	uint64_t standby_lsn; /* flushed by the standby; 0: no standby is streaming */
	bool sync_configured; /* the server's settings make commits wait */
	bool peer_is_member;  /* the standby's node is a cluster member */
	uint64_t timeout_us;
};

struct primary_state {
	bool sync_commit;	  /* commits should wait for the standby */
	bool in_sync;		  /* the standby has every acknowledged commit */
	bool async_allowed;	  /* the cluster knows that the standby may lack commits */
	bool standby_on_timeline; /* the standby has the beginning of this timeline */
	bool standby_healthy;	  /* the standby is receiving new WAL */
	/* private */
	/* since when every commit waits for the standby; NEVER: unknown */
	ha_time sync_confirmed_at;
	ha_time probed_at, progress_at, grace_until;
	uint64_t local_lsn, standby_lsn, catch_up_lsn;
};

/*
 * Initializes the state after the promotion of a standby, whose commits have always been
 * synchronous. `peer_in_sync`: the peer has every acknowledged commit, and is expected to follow
 * shortly.
 */
void primary_init(struct primary_state *p, bool peer_in_sync, ha_time now);
/* Call this after each probe, and whenever another input has changed. */
void primary_update_sync_state(struct primary_state *p, const struct primary_input *facts);
/* Call this when another node has become the standby. */
void primary_reset_standby(struct primary_state *p);
/*
 * Whether the cluster's permission to commit without the standby applies. It is void while the
 * standby is in sync.
 */
bool primary_may_go_async(const struct primary_state *p);
void primary_switch_to_async(struct primary_state *p);

/*
 * Whether synchronous commit is configured, but not yet confirmed to be in effect in all server
 * processes.
 */
bool primary_needs_sync_confirmation(const struct primary_state *p);
void primary_set_sync_confirmed(struct primary_state *p, ha_time now);
bool primary_is_frozen(const struct primary_state *p);

#endif
