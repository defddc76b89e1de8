/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_VOLUME_CARE_H
#define HF_VOLUME_CARE_H

/* What `holdfast-volume watch` does for one volume: a step after the other, each by a process of
 * its own, so that one that hangs holds up its volume alone. */

#include "include/proc.h"
#include "volume/plan.h"

#define PRINTED 8192
/* Why an order is refused (rule U9c). */
#define CARE_WRITES_WAIT "writes to it wait just now: try again"

/* A step that failed, or was done just now: it is tried again at `again`. What else is to be done
 * is done. */
struct retry {
	enum step step;
	ha_time again;
	uint64_t pause_us;
};

/* The progress of a resync. */
struct progress {
	ha_time at;
	uint64_t kib; /* left to be copied at that time */
	uint64_t left_us;
};

struct care {
	struct copy copy;
	const char *folder; /* VOLUME_FOLDER below the run directory */
	int agent;	    /* its socket */

	/* private */
	struct volume_report told;
	enum step doing;
	bool cut_short; /* that step was ended for one that writes or a takeover wait for */
	/* DRBD has told of the link to the other copy, or site, since the step began */
	bool link_moved, pair_moved;
	uint64_t begins; /* settings.moved when the newest STEP_UP began */
	struct proc_watch child;
	struct proc_output output;
	char printed[PRINTED];
	struct proc_watch restorer;	/* of STEP_RESTORE or STEP_BACK, beside all other steps */
	char restored[NAME_SIZE];	/* the snapshot of STEP_BACK; "": it is STEP_RESTORE */
	bool pair_changed;		/* copy.pair.wanted has changed since the step began */
	struct retry retry, pair_retry; /* of what plan_next() and plan_pair() say */
	ha_time made_at;		/* end of the last STEP_UP */
	char problem[PROC_TEXT_SIZE], pair_problem[PROC_TEXT_SIZE];
	struct volume_order order;  /* number 0: none */
	struct volume_order let_go; /* has come meanwhile, and is next; number 0: none has */
	bool obeys;		    /* the running step carries out `order` */
	ha_time asked_at;	    /* end of the last STEP_ASK, for the progress */
	struct progress progress, pair_progress;
	ha_time counted_at; /* room and snapshots */
	ha_time looked_at;  /* whether a stop has left something */
	uint64_t pool_bytes, pool_free;
};

/* The agent has sent new settings, a new clearance, or what it wants of the pair. */
void care_set(struct care *v, const struct volume_settings *settings);
void care_clearance(struct care *v, const struct volume_clearance *clearance);
void care_pair(struct care *v, const struct volume_pair *pair);
/* Answered by a struct volume_done. */
void care_order(struct care *v, const struct volume_order *order);
/* DRBD has told something; `before`: how it was. */
void care_heard(struct care *v, const struct drbd *before);
/* As care_heard(), of the resource between the sites. */
void care_heard_pair(struct care *v, const struct drbd *before);
/* Takes what its process has to tell, tells what is new, and begins what is next. `known`: what
 * DRBD has told is complete. */
void care_serve(struct care *v, bool known);
/* Nothing can be known of it, since DRBD does not work here. */
void care_trouble(struct care *v, const char *problem);
/* When care_serve() is due at the latest. */
ha_time care_due(const struct care *v, bool known);
/* The volume is not listed any more, and nothing is left to do for it. */
bool care_is_over(const struct care *care);

/* ---- care_tell.c ---- */

void care_answer(int agent, uint32_t number, const char *problem);
/* Tells the agent what is new of the copy and its pair. */
void care_report(struct care *v);
void care_tell(int agent, const void *message, size_t n);

#endif
