/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_VOLUME_PLAN_H
#define HF_DISK_VOLUME_PLAN_H

/*
 * Decides the next step for the local replica of a volume, and builds the reports about it. This
 * module does no I/O.
 */

#include "include/ipc/volume.h"
#include "disk/volume/drbd_events.h"

/*
 * The operations on a replica. The watcher (watch.c) runs each of these steps in its own process;
 * see disk/volume/main.c.
 */
enum replica_step {
	STEP_NONE,
	/* wait for earlier commands to end, then ask DRBD which replica is ahead and by how much */
	STEP_QUERY,
	STEP_LIST,		/* list the snapshots and the free space */
	STEP_UP,		/* create the replica if it is missing, and attach it to DRBD */
	STEP_FINISH_STOP,	/* complete a stop that failed or was killed */
	STEP_DOWN,		/* take DRBD down gracefully */
	STEP_REMOVE,		/* remove the replica and its snapshots */
	STEP_GROW,		/* enlarge the replica as far as the peer's size allows */
	STEP_SKIP_INITIAL_SYNC, /* declare two empty replicas consistent */
	STEP_RESYNC,		/* send the peer the writes that DRBD has not replicated (U11c) */
	STEP_REINITIALIZE, /* give a rolled-back replica new metadata, for a full resync (U18c) */
	STEP_CONNECT,
	STEP_READDRESS, /* disconnect if the addresses differ from the configured ones */
	STEP_FORCE_DISCONNECT,
	/* disconnect gracefully: the peer may continue, and this replica becomes outdated */
	STEP_DISCONNECT,
	STEP_YIELD,	/* disconnect, but let the promoted peer do so first (U9d) */
	STEP_RESUME_IO, /* acknowledge the blocked writes without the peer */
	/* The following steps are for the replication to another site (Y3 to Y9). */
	/* set this site's role, and create or remove the inter-site DRBD resource */
	STEP_SITE_CONFIGURE,
	STEP_SITE_CONNECT,
	STEP_SITE_DISCONNECT,
	STEP_SITE_DROP_SNAPSHOT, /* remove SITE_SNAPSHOT once the sites are in sync again */
	/* restore SITE_SNAPSHOT after a resync that the other site cannot complete */
	STEP_SITE_RESTORE,
	STEP_ROLL_BACK, /* roll back to a snapshot, before the volume is used (U14a) */
	/* The following steps are requested by an administrator's commands. */
	STEP_SNAPSHOT,
	STEP_REMOVE_SNAPSHOT,
	STEP_DISCARD,		 /* let the peer overwrite this replica */
	STEP_OVERWRITE,		 /* the same for a connected replica (U19) */
	STEP_STORE_VERIFICATION, /* tag the replica with the result of a verification */
	STEP_ABORT_IO,		 /* kill the blocked writers, and detach the disk */
	STEP_CHECK_SPACE,	 /* check that there is space to grow */
	STEP_MOUNT,		 /* mount a snapshot read-only */
	STEP_CHECK_SNAPSHOT,	 /* check that a snapshot exists */
	STEP_COUNT_
};
const char *replica_step_to_string(enum replica_step step);

/*
 * Name of the snapshot that keeps the last consistent state while the peer overwrites the replica
 * in a resync. The leading '+' prevents collisions, because users' snapshot names must not begin
 * with that character.
 */
#define CONSISTENT_SNAPSHOT "+whole"
/* like CONSISTENT_SNAPSHOT, but for a resync from the other site */
#define SITE_SNAPSHOT "+site"

/*
 * What STEP_RESYNC prints for the watcher (U11c). It prints neither line if it has requested a
 * resync or has found one in progress.
 */
#define RESYNC_NOT_NEEDED "resync not needed\n" /* the peer lacks no write */
#define RESYNC_RECORDED	  "resync recorded\n"	/* DRBD is standalone, and knows of the writes */

/* The state of the replication to another site. */
struct site_replication {
	/* the settings from holdfastd; `kind` is 0 until they are received */
	struct volume_pair desired;
	bool configured; /* the settings in `desired` have been applied to DRBD */
	bool restoring;	 /* STEP_SITE_RESTORE or STEP_ROLL_BACK is running */
	/* the snapshot to which the volume was rolled back since its promotion */
	char rolled_back_to[NAME_SIZE];
	struct drbd_state drbd;
	/* a STEP_QUERY has begun since DRBD's state last changed, so no new query is needed */
	bool queried;
	/*
	 * `ahead` is set if this site has writes that the other site lacks. The flag is valid only
	 * if `ahead_known` is set.
	 */
	bool ahead_known, ahead;
	bool discarding; /* the last connection attempt told DRBD to discard this site's data */
	uint64_t snapshot_wall_us; /* creation time of SITE_SNAPSHOT; 0: there is none */
	uint64_t resync_total_kib; /* amount of data to copy when the resync began */
	/* the report last sent to holdfastd; `kind` is 0 if there is none */
	struct volume_pair_report last_report;
};

/* What is known about the stamp of the attached replica (U18). */
enum stamp_state { STAMP_UNREAD, STAMP_READ, STAMP_UNREADABLE };

/* The state of the replica on this node. */
struct replica {
	struct volume_settings settings;
	struct site_replication pair;
	bool listed;	  /* the volume is in the latest volume list from holdfastd */
	bool in_new_list; /* the volume is in the list that is being received from holdfastd */
	struct drbd_state drbd;
	bool busy;	       /* a step that may change something is running */
	bool ever_queried;     /* STEP_QUERY has completed at least once */
	bool queried;	       /* STEP_QUERY has run since the last change of the connection */
	bool snapshots_listed; /* the result of STEP_LIST is current */
	bool ahead; /* the replica has writes that its peer lacks, according to STEP_QUERY */
	/*
	 * The replica may have been written while its peer was disconnected. A STEP_QUERY is needed
	 * to find out.
	 */
	bool ahead_unknown;
	bool was_in_sync; /* both replicas were up to date when they were last connected */
	/* the replica may have unreplicated writes that DRBD's UUIDs do not show (U11c) */
	bool needs_resync;
	bool addresses_changed; /* the connection may be using old addresses */
	bool stop_abandoned;	/* a stop is incomplete, and no process is working on it */
	/* DRBD is connected to a node that is no longer meant to have a replica (U17) */
	bool peer_removed;
	/* The ID of the replica move for which STEP_UP last created the replica. */
	uint64_t created_for_move;
	bool removed;		      /* STEP_REMOVE has deleted the replica */
	bool has_consistent_snapshot; /* the snapshot CONSISTENT_SNAPSHOT exists (U14) */
	uint64_t capacity;	      /* volume size in bytes that the replica has space for */
	uint64_t resync_total_kib;    /* amount to copy when the resync began */
	/*
	 * The latest instruction from holdfastd, which says whether the replica may connect, or
	 * continue without its peer. Its `number` is 0 until the first instruction arrives.
	 */
	struct volume_directive directive;
	/* sequence number of the last instruction from holdfastd that was carried out */
	uint32_t executed_directive;
	uint32_t change;	/* counts the state changes that were reported to holdfastd */
	uint8_t reported_state; /* enum replica_state in the newest report */
	enum stamp_state stamp_state;
	uint64_t stamp;	 /* the stamp that was last read or written; 0: none */
	bool hung;	 /* the disk has stopped completing requests (U15b) */
	bool deadlocked; /* DRBD has stopped completing writes, although the disk is idle (U15d) */
	bool attaching;	 /* the last step was STEP_UP, and has not failed */
	bool detaching;	 /* a step that takes the replica down has begun, and no STEP_UP since */
	uint8_t zeroed_percent;
	/* DRBD's own verification has ended, and the next query shows what it has marked (U19) */
	bool marks_unread;
	uint64_t marked_bytes; /* marked by that verification, and not stored in a tag yet */
	uint64_t verified_s, differing_bytes; /* the last verification, according to STEP_LIST */
	uint64_t pool_bytes, pool_free;	      /* of the volume group or thin pool; 0: unknown */
};

/*
 * Returns whether the peer is connected and its disk is inconsistent, but DRBD has not begun a
 * resync (U11c).
 */
bool plan_is_resync_stuck(const struct drbd_state *d);
/* Returns whether a write may wait for the peer without a time limit. */
bool plan_may_wait_for_peer(const struct drbd_state *d);
/* Returns whether the replica is attached, so that a report about it needs its stamp (U18). */
bool plan_needs_stamp(const struct replica *replica);
/* Returns by how much the stamp grows in DRBD's present state; 0 if the replica is not in use. */
uint64_t plan_stamp_step(const struct replica *replica);
/* Returns the value to which the stamp must be raised (U18d), or 0. */
uint64_t plan_stamp_minimum(const struct replica *replica);
enum replica_step plan_next_replica_step(const struct replica *replica);
/*
 * Returns the next step for the replication to another site. It is run only when the replica itself
 * needs no step.
 */
enum replica_step plan_next_site_step(const struct replica *replica);
/*
 * Builds the report on the replication to another site, except for the remaining time and the
 * problem text. Returns false if the state is not known yet.
 */
bool plan_build_site_report(const struct replica *replica, struct volume_pair_report *ret);
/*
 * Builds the report on the local replica, except for the field `change`, the remaining time and the
 * problem.
 */
void plan_build_replica_report(const struct replica *replica, struct volume_report *ret);
/* Sets the report's problem. `failure` is the error of a step or of the stamp, or "". */
void plan_describe_problem(const struct replica *replica, const char *failure,
			   struct volume_report *report);
/*
 * How a report differs from the previous one. REPORT_PROGRESS means that the changes are limited to
 * `directive`, sizes, percentages, the stamp and the problem text. REPORT_STATE_CHANGED means that
 * the state of the replicas differs.
 */
enum report_change { REPORT_UNCHANGED, REPORT_PROGRESS, REPORT_STATE_CHANGED };
enum report_change plan_compare_reports(const struct volume_report *a,
					const struct volume_report *b);

#endif
