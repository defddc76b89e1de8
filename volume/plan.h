/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_VOLUME_PLAN_H
#define HF_VOLUME_PLAN_H

/* What is to be done next with the copy of a volume, and what is told of it. Pure. */

#include "include/volume.h"
#include "volume/events.h"

/* Each is done by a process of its own: volume/main.c. */
enum replica_step {
	STEP_NONE,
	STEP_QUERY,  /* once no command of an earlier life is at work: who is ahead, what is left */
	STEP_LIST, /* its snapshots, and the room for more */
	STEP_UP,   /* makes what is missing of it, and gives it to DRBD */
	STEP_FINISH_STOP, /* what a stop that failed, or was killed, has left to do */
	STEP_DOWN,    /* in good order */
	STEP_REMOVE,  /* it and its snapshots */
	STEP_GROW,    /* as far as the other copy allows */
	STEP_SKIP_INITIAL_SYNC, /* two empty copies are complete */
	STEP_RESYNC,  /* the other copy is to get what DRBD has not written to it (rule U11c) */
	STEP_CONNECT,
	STEP_READDRESS, /* it is cut if it was made with other addresses than it has to have now */
	STEP_FORCE_DISCONNECT,   /* by force */
	STEP_DISCONNECT, /* in good order: the other copy may go on, and this one is old then */
	STEP_RESUME_IO, /* waiting writes are acknowledged without the other copy */
	/* with another site (rules Y3 to Y9) */
	STEP_SITE_CONFIGURE, /* in use at this site or not, with a resource between them or not */
	STEP_SITE_CONNECT,
	STEP_SITE_DISCONNECT,
	STEP_SITE_DROP_SNAPSHOT,  /* SITE_SNAPSHOT, when both are the same again */
	STEP_SITE_RESTORE, /* that snapshot, over a half copy that the other site cannot complete */
	STEP_ROLL_BACK,    /* the data of a snapshot, before anybody uses it (rule U14a) */
	/* by command */
	STEP_SNAPSHOT,
	STEP_REMOVE_SNAPSHOT,
	STEP_DISCARD, /* it is overwritten by the other copy */
	STEP_ABORT_IO,  /* whoever waits for a write is killed, and its disk is given up */
	STEP_CHECK_SPACE,     /* would it have room for more? */
	STEP_MOUNT,   /* a snapshot, to be read */
	STEP_CHECK_SNAPSHOT,   /* is this snapshot there? */
	STEP_COUNT_
};
const char *replica_step_to_string(enum replica_step step);

/* No name that people give begins so. */
#define CONSISTENT_SNAPSHOT "+whole"
#define SITE_SNAPSHOT  "+site" /* likewise, while the other site overwrites it */

/* What is known of its pair at another site. */
struct site_replication {
	struct volume_pair desired; /* kind 0: nothing was said yet */
	bool configured;		   /* by STEP_ARRANGE, for `wanted` */
	bool restoring;		   /* by STEP_RESTORE, or STEP_BACK */
	char rolled_back_to[NAME_SIZE];	   /* since it was promoted it has got the data of this snapshot */
	struct drbd_state drbd;
	bool queried;			/* STEP_ASK has begun since the last change, */
	bool ahead_known, ahead;		/* and has told who is ahead */
	bool discarding;			/* its newest STEP_JOIN was with wanted.discard */
	uint64_t snapshot_wall_us;		/* SITE_SNAPSHOT was made then; 0: there is none */
	uint64_t resync_total_kib;		/* as in struct copy */
	struct volume_pair_report last_report; /* the newest; kind 0: none */
};

/* What is known of the copy on this node. */
struct replica {
	struct volume_settings settings;
	struct site_replication pair;
	bool listed; /* the agent still tells of it, */
	bool in_new_list;  /* and has done so in the settings that are coming in */
	struct drbd_state drbd;
	bool busy;	/* a step is being done that may change something */
	bool ever_queried;	/* STEP_ASK has ended once, */
	bool queried;	/* and since the last change of its connection */
	bool snapshots_listed;	/* STEP_LIST has told all */
	bool ahead;	/* by STEP_ASK */
	bool ahead_unknown;	/* it may have been written without the other: only STEP_ASK tells that */
	bool was_in_sync;	/* both were complete when they were connected last */
	bool needs_resync;	/* it may have been written alone, and its numbers do not say so (U11c) */
	bool addresses_changed;	/* its connection may have been made with other addresses */
	bool stop_abandoned;	/* its stop is not over, and nobody is at it */
	bool peer_removed;	/* it is connected to a node that has no copy any more (rule U17) */
	uint64_t created_for_move; /* the newest settings.moved for which STEP_UP has made it */
	bool removed;	/* by STEP_REMOVE */
	bool has_consistent_snapshot;	/* its last whole state, while it is overwritten (rule U14) */
	uint64_t capacity;	/* so many bytes have room in this copy */
	uint64_t resync_total_kib;		   /* to be copied when the resync began */
	struct volume_directive directive; /* the newest; number 0: none yet */
	uint32_t executed_directive;		   /* number of the newest one that has been carried out */
	uint32_t change;		   /* of the newest report */
	uint8_t reported_state;			   /* enum copy_state in the newest report */
};

/* Connected to a copy that counts as half written, and no resync has begun (rule U11c). */
bool plan_is_resync_stuck(const struct drbd_state *d);
enum replica_step plan_next_replica_step(const struct replica *replica);
/* Likewise about the pair of the volume, which is done when nothing else is. */
enum replica_step plan_next_site_step(const struct replica *replica);
/* All but the time and the problem. False: nothing can be said yet. */
bool plan_build_site_report(const struct replica *replica, struct volume_pair_report *ret);
/* All but `change`, the times and the problem. */
void plan_build_replica_report(const struct replica *replica, struct volume_report *ret);
/* How a report differs from the last one: not at all; in `clearance`, figures or the problem; or in
 * the state of the copies. */
enum report_change { REPORT_UNCHANGED, REPORT_PROGRESS, REPORT_STATE_CHANGED };
enum report_change plan_compare_reports(const struct volume_report *a, const struct volume_report *b);

#endif
