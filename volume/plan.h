/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_VOLUME_PLAN_H
#define HF_VOLUME_PLAN_H

/* What is to be done next with the copy of a volume, and what is told of it. Pure. */

#include "include/volume.h"
#include "volume/events.h"

/* Each is done by a process of its own: volume/main.c. */
enum step {
	STEP_NONE,
	STEP_ASK,  /* once no command of an earlier life is at work: who is ahead, what is left */
	STEP_LIST, /* its snapshots, and the room for more */
	STEP_UP,   /* makes what is missing of it, and gives it to DRBD */
	STEP_GIVE_UP, /* what a stop that failed, or was killed, has left to do */
	STEP_DOWN,    /* in good order */
	STEP_REMOVE,  /* it and its snapshots */
	STEP_GROW,    /* as far as the other copy allows */
	STEP_DECLARE, /* two empty copies are complete */
	STEP_RESYNC,  /* the other copy is to get what DRBD has not written to it (rule U11c) */
	STEP_CONNECT,
	STEP_RENEW, /* it is cut if it was made with other addresses than it has to have now */
	STEP_CUT,   /* by force */
	STEP_LEAVE, /* in good order: the other copy may go on, and this one is old then */
	STEP_GO_ON, /* waiting writes are acknowledged without the other copy */
	/* with another site (rules Y3 to Y9) */
	STEP_ARRANGE, /* in use at this site or not, with a resource between them or not */
	STEP_JOIN,
	STEP_PART,
	STEP_UNKEEP,  /* SITE_SNAPSHOT, when both are the same again */
	STEP_RESTORE, /* that snapshot, over a half copy that the other site cannot complete */
	STEP_BACK,    /* the data of a snapshot, before anybody uses it (rule U14a) */
	/* by command */
	STEP_SNAPSHOT,
	STEP_UNSNAP,
	STEP_DISCARD, /* it is overwritten by the other copy */
	STEP_LET_GO,  /* whoever waits for a write is killed, and its disk is given up */
	STEP_FIT,     /* would it have room for more? */
	STEP_MOUNT,   /* a snapshot, to be read */
	STEP_CHECK,   /* is this snapshot there? */
	STEP_COUNT_
};
const char *step_to_string(enum step step);

/* No name that people give begins so. */
#define WHOLE_SNAPSHOT "+whole"
#define SITE_SNAPSHOT  "+site" /* likewise, while the other site overwrites it */

/* What is known of its pair at another site. */
struct copy_pair {
	struct volume_pair wanted; /* kind 0: nothing was said yet */
	bool arranged;		   /* by STEP_ARRANGE, for `wanted` */
	bool restores;		   /* by STEP_RESTORE, or STEP_BACK */
	char back[NAME_SIZE];	   /* since it was promoted it has got the data of this snapshot */
	struct drbd drbd;
	bool asked;			/* STEP_ASK has begun since the last change, */
	bool known, ahead;		/* and has told who is ahead */
	bool gives_way;			/* its newest STEP_JOIN was with wanted.discard */
	uint64_t kept_wall_us;		/* SITE_SNAPSHOT was made then; 0: there is none */
	uint64_t most_kib;		/* as in struct copy */
	struct volume_pair_report told; /* the newest; kind 0: none */
};

/* What is known of the copy on this node. */
struct copy {
	struct volume_settings settings;
	struct copy_pair pair;
	bool listed; /* the agent still tells of it, */
	bool named;  /* and has done so in the settings that are coming in */
	struct drbd drbd;
	bool busy;	/* a step is being done that may change something */
	bool seen;	/* STEP_ASK has ended once, */
	bool asked;	/* and since the last change of its connection */
	bool counted;	/* STEP_LIST has told all */
	bool ahead;	/* by STEP_ASK */
	bool unsure;	/* it may have been written without the other: only STEP_ASK tells that */
	bool even;	/* both were complete when they were connected last */
	bool owes;	/* it may have been written alone, and its numbers do not say so (U11c) */
	bool moved;	/* its connection may have been made with other addresses */
	bool left;	/* its stop is not over, and nobody is at it */
	bool parted;	/* it is connected to a node that has no copy any more (rule U17) */
	uint64_t begun; /* the newest settings.moved for which STEP_UP has made it */
	bool removed;	/* by STEP_REMOVE */
	bool kept;	/* its last whole state, while it is overwritten (rule U14) */
	uint64_t made;	/* so many bytes have room in this copy */
	uint64_t most_kib;		   /* to be copied when the resync began */
	struct volume_clearance clearance; /* the newest; number 0: none yet */
	uint32_t carried;		   /* number of the newest one that has been carried out */
	uint32_t change;		   /* of the newest report */
	uint8_t told;			   /* enum copy_state in the newest report */
};

/* Connected to a copy that counts as half written, and no resync has begun (rule U11c). */
bool plan_is_stuck(const struct drbd *d);
enum step plan_next(const struct copy *copy);
/* Likewise about the pair of the volume, which is done when nothing else is. */
enum step plan_pair(const struct copy *copy);
/* All but the time and the problem. False: nothing can be said yet. */
bool plan_report_pair(const struct copy *copy, struct volume_pair_report *ret);
/* All but `change`, the times and the problem. */
void plan_report(const struct copy *copy, struct volume_report *ret);
/* How a report differs from the last one: not at all; in `clearance`, figures or the problem; or in
 * the state of the copies. */
enum plan_news { PLAN_SAME, PLAN_PROGRESS, PLAN_CHANGE };
enum plan_news plan_compare(const struct volume_report *a, const struct volume_report *b);

#endif
