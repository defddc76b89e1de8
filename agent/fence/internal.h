/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_FENCE_INTERNAL_H
#define HF_AGENT_FENCE_INTERNAL_H

#include "agent/fence/fence.h"

#define FENCE_HISTORY_MAX   100
#define FENCE_JOB_STEPS_MAX 24 /* kept of one run; the first ones and the newest */

enum fence_job_kind {
	FENCE_JOB_CORE, /* CORE_ACTION_FENCE */
	FENCE_JOB_HAND, /* an operator's */
	FENCE_JOB_SELF, /* a final action */
	FENCE_JOB_CHECK,
	FENCE_JOB_LOOK, /* whether the target is off already, while an order waits */
};

/* One run of the process, for one level. */
struct fence_job {
	struct fence_job *next;
	uint32_t number;	 /* of its program */
	uint32_t core_operation; /* FENCE_JOB_CORE */
	enum fence_job_kind kind;
	enum fence_verb verb;
	uint8_t target, level;
	ha_time started;
	uint64_t wall_us;
	uint64_t incarnation; /* newest known of the target when it began (X7) */
	bool stale;	      /* levels mean others by now */
	bool early;	      /* FENCE_JOB_LOOK: no order waits yet */
	bool cut;	      /* it took too long, or was stopped */

	/* what it writes */
	int fd;
	sd_event_source *source;
	char line[FENCE_LINE_MAX];
	size_t n_line;
	bool overlong, bad_line;
	unsigned int n_steps;
	struct fence_step steps[FENCE_JOB_STEPS_MAX];
	bool has_end, confirmed;
	struct fence_end end;

	/* by hand, and of a final action: over all levels */
	struct fence_order_by_hand order;
	ha_time began;
	bool all_ok;
	uint8_t power; /* STATUS: of the levels before */
};

/* A reading of a node's power, made before the node counted as unreachable. */
struct fence_early {
	ha_time began; /* HA_TIME_ZERO: never */
	uint64_t incarnation;
	bool off;
};

struct fencing {
	struct host *host;
	struct fence_job *jobs;

	size_t n_devices;
	struct fence_device *devices;
	ha_time check_at[NODES_MAX]; /* by target */
	struct fence_early early[NODES_MAX];
	ha_time on_at[NODES_MAX];   /* it is switched on again; HA_TIME_ZERO: it is not */
	ha_time look_at[NODES_MAX]; /* its power is read again, while an order waits; likewise */
	uint32_t jitter;
	bool cut_off; /* this node could not get its storage back, which was said (X14) */

	size_t n_records, head; /* `head`: where the next one goes */
	struct fence_record records[FENCE_HISTORY_MAX];
};

/* job.c. The job's kind, verb, target and level are given; it is copied, and freed when it
 * has been answered by fence_job_ended(). */
_must_check_ int fence_job_start(struct fencing *fencing, const struct fence_job *job);
void fence_job_free(struct fencing *fencing, struct fence_job *job);
struct fence_job *fence_job_find(const struct fencing *fencing, uint8_t target);
/* An order, of whatever kind, is being carried out. */
bool fence_job_find_order(const struct fencing *fencing);

/* orders.c: the process of a job has ended; its `end` is filled in whatever happened. */
void fence_job_ended(struct fencing *fencing, struct fence_job *job, uint8_t result);
void fence_job_stepped(struct fence_job *job, const struct fence_step *step);
void fence_switch_on(struct fencing *fencing, uint8_t target);
void fence_look_again(struct fencing *fencing, uint8_t target);

/* check.c */
_must_check_ int fence_check_rebuild(struct fencing *fencing);
void fence_check_ended(struct fencing *fencing, struct fence_job *job);
/* An order begins: nothing is checked meanwhile. */
void fence_check_stop(struct fencing *fencing);

/* history.c */
void fence_history_add(struct fencing *fencing, const struct fence_job *job);
void fence_history_done(struct fencing *fencing);

#endif
