/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_VOLUME_PLAN_H
#define HF_DISK_VOLUME_PLAN_H

/*
 * Decides the next step for the local replica of a volume, and builds the reports about it. Pure.
 */

#include "include/ipc/volume.h"
#include "disk/volume/drbd_events.h"

/* Each step runs in its own process; see disk/volume/main.c. */
enum replica_step {
	STEP_NONE,
	STEP_QUERY, /* once earlier commands have ended: which side is ahead, and by how much */
	STEP_LIST,  /* list the snapshots and the free space */
	STEP_UP,    /* create what is missing, and attach it to DRBD */
	STEP_FINISH_STOP,	/* complete a stop that failed or was killed */
	STEP_DOWN,		/* take DRBD down gracefully */
	STEP_REMOVE,		/* remove the replica and its snapshots */
	STEP_GROW,		/* as far as the peer allows */
	STEP_SKIP_INITIAL_SYNC, /* declare two empty replicas consistent */
	STEP_RESYNC,		/* send the peer the writes that DRBD has not replicated (U11c) */
	STEP_CONNECT,
	STEP_READDRESS, /* disconnect if the addresses differ from the configured ones */
	STEP_FORCE_DISCONNECT,
	STEP_DISCONNECT, /* gracefully: the peer may continue, and this replica becomes outdated */
	STEP_RESUME_IO,	 /* acknowledge the blocked writes without the peer */
	/* Site replication (Y3 to Y9). */
	STEP_SITE_CONFIGURE, /* set the site's role, and create or remove the inter-site resource */
	STEP_SITE_CONNECT,
	STEP_SITE_DISCONNECT,
	STEP_SITE_DROP_SNAPSHOT, /* remove SITE_SNAPSHOT once the sites are in sync again */
	STEP_SITE_RESTORE,	 /* restore it over a resync that the other site cannot complete */
	STEP_ROLL_BACK,		 /* roll back to a snapshot, before the volume is used (U14a) */
	/* Requested by commands. */
	STEP_SNAPSHOT,
	STEP_REMOVE_SNAPSHOT,
	STEP_DISCARD,	     /* let the peer overwrite this replica */
	STEP_ABORT_IO,	     /* kill the blocked writers, and detach the disk */
	STEP_CHECK_SPACE,    /* check that there is space to grow */
	STEP_MOUNT,	     /* mount a snapshot read-only */
	STEP_CHECK_SNAPSHOT, /* check that a snapshot exists */
	STEP_COUNT_
};
const char *replica_step_to_string(enum replica_step step);

/*
 * Saves the last consistent state while the peer overwrites the replica. Names chosen by users
 * cannot begin with '+'.
 */
#define CONSISTENT_SNAPSHOT "+whole"
#define SITE_SNAPSHOT	    "+site" /* likewise, while the other site overwrites it */

/* The state of the replication to another site. */
struct site_replication {
	struct volume_pair desired;	/* kind 0: not received yet */
	bool configured;		/* STEP_SITE_CONFIGURE has applied `desired` */
	bool restoring;			/* STEP_SITE_RESTORE or STEP_ROLL_BACK is running */
	char rolled_back_to[NAME_SIZE]; /* the snapshot rolled back to since the promotion */
	struct drbd_state drbd;
	bool queried;		   /* STEP_QUERY has begun since the last change */
	bool ahead_known, ahead;   /* and has reported whether this side is ahead */
	bool discarding;	   /* the last STEP_SITE_CONNECT had desired.discard set */
	uint64_t snapshot_wall_us; /* creation time of SITE_SNAPSHOT; 0: there is none */
	uint64_t resync_total_kib; /* as in struct replica */
	struct volume_pair_report last_report; /* kind 0: none */
};

/* The state of the replica on this node. */
struct replica {
	struct volume_settings settings;
	struct site_replication pair;
	bool listed;	  /* holdfastd still lists the volume */
	bool in_new_list; /* it is in the list that is being received */
	struct drbd_state drbd;
	bool busy;	       /* a step that may change something is running */
	bool ever_queried;     /* STEP_QUERY has completed at least once */
	bool queried;	       /* and has run since the last change of the connection */
	bool snapshots_listed; /* the result of STEP_LIST is current */
	bool ahead;	       /* as reported by STEP_QUERY */
	/* it may have been written standalone, which only STEP_QUERY can show */
	bool ahead_unknown;
	bool was_in_sync;  /* both replicas were up to date when they were last connected */
	bool needs_resync; /* it may have unreplicated writes that its UUIDs do not show (U11c) */
	bool addresses_changed;	   /* the connection may be using old addresses */
	bool stop_abandoned;	   /* a stop is incomplete, and no process is working on it */
	bool peer_removed;	   /* connected to a node that no longer has a replica (U17) */
	uint64_t created_for_move; /* the newest settings.moved for which STEP_UP has created it */
	bool removed;		   /* by STEP_REMOVE */
	bool has_consistent_snapshot; /* its last consistent state is saved during a resync (U14) */
	uint64_t capacity;	      /* volume size in bytes that the replica has space for */
	uint64_t resync_total_kib;    /* amount to copy when the resync began */
	struct volume_directive directive; /* the newest; number 0: none yet */
	uint32_t executed_directive;	   /* number of the newest directive that was executed */
	uint32_t change;		   /* of the newest report */
	uint8_t reported_state;		   /* enum replica_state in the newest report */
};

/* Whether the peer is connected and inconsistent, but no resync has begun (U11c). */
bool plan_is_resync_stuck(const struct drbd_state *d);
enum replica_step plan_next_replica_step(const struct replica *replica);
/* Returns the next step for the site replication, which runs when no other step is due. */
enum replica_step plan_next_site_step(const struct replica *replica);
/*
 * Fills in all fields but the remaining time and the problem. Returns false if the state is not
 * known yet.
 */
bool plan_build_site_report(const struct replica *replica, struct volume_pair_report *ret);
/* Fills in all fields but `change`, the times and the problem. */
void plan_build_replica_report(const struct replica *replica, struct volume_report *ret);
/*
 * How a report differs from the previous one: not at all; in `directive`, the figures or the
 * problem; or in the state of the replicas.
 */
enum report_change { REPORT_UNCHANGED, REPORT_PROGRESS, REPORT_STATE_CHANGED };
enum report_change plan_compare_reports(const struct volume_report *a,
					const struct volume_report *b);

#endif
