/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_DRBD_H
#define HF_TEST_STORY_DRBD_H

/*
 * A minimal fake of DRBD for one volume with replicas on n0 and n1. The simulator has a faithful
 * model.
 */
#include "tests/unit/core_fixture.h"

/*
 * The state of the fake DRBD. The cluster fixture says whether the resource r0 runs and whether a
 * node is alive.
 */
static struct {
	bool cut; /* the replication network is down */
	/*
	 * whether the replica is consistent, and whether it is outdated, according to its metadata
	 */
	bool whole[2], old[2];
	uint8_t making; /* the progress of the volume's creation, or 0 if it is not being created */
	bool alone[2], ahead[2];
	bool left[2]; /* still primary after a stop, because the demotion failed */
	bool hung[2], dead[2], deadlocked[2]; /* the state of the disk */
	bool serves;			      /* the volume is in use at this site */
	uint64_t stamp[2];
	struct replica_report said[2];
} DRBD;

static inline bool drbd_is_connected(const struct world *w)
{
	return !DRBD.cut && !w->dead[0] && !w->dead[1] && w->directive[0].may_connect &&
	       w->directive[1].may_connect && (DRBD.whole[0] || DRBD.whole[1]);
}

static inline struct replica_report drbd_report(const struct world *w, uint8_t i)
{
	bool link = drbd_is_connected(w), promoted = w->running[i][0] || DRBD.left[i];
	node_mask other = node_bit(1U - i);

	return (struct replica_report){
		.hung = DRBD.hung[i],
		.deadlocked = DRBD.deadlocked[i],
		.state = DRBD.making	 ? DRBD.making
			 : DRBD.dead[i]	 ? REPLICA_FAILED
			 : DRBD.whole[i] ? REPLICA_CONSISTENT
			 : DRBD.old[i]	 ? REPLICA_OUTDATED
					 : REPLICA_PARTIAL,
		.ahead = DRBD.ahead[i],
		.site_may_use = DRBD.serves,
		.frozen = promoted && !link && !DRBD.alone[i],
		.seq = DRBD.said[i].seq,
		.applied_directive = w->directive[i].number,
		.connected = link ? other : 0,
		.in_sync = link && !DRBD.dead[1 - i] ? other : 0,
		.promoted = (promoted ? node_bit(i) : 0) |
			    (link && (w->running[1 - i][0] || DRBD.left[1 - i]) ? other : 0),
		.wall_s = 1000 + w->now.us / USEC_PER_SEC,
		.stamp = DRBD.stamp[i],
	};
}

static inline void drbd_tell(struct world *w, uint8_t i)
{
	step(w, i, &(struct core_event){.type = CORE_EVENT_VOLUME, .volume = DRBD.said[i]});
}

/*
 * Makes one change to the replica's simulated kernel state, if the current replica directive allows
 * a change.
 */
static inline void drbd_work(struct world *w, uint8_t i)
{
	struct replica_report now;

	if (w->dead[i]) {
		DRBD.alone[i] = false;
		memset(&w->directive[i], 0, sizeof w->directive[i]);
		memset(&DRBD.said[i], 0, sizeof DRBD.said[i]);
		return;
	}
	if (drbd_is_connected(w)) { /* a resync completes instantly */
		DRBD.whole[0] = DRBD.whole[1] = true;
		DRBD.alone[0] = DRBD.alone[1] = DRBD.ahead[0] = DRBD.ahead[1] = false;
	} else if (w->running[i][0] &&
		   ((w->directive[i].resume_io && w->directive[i].report_seq == DRBD.said[i].seq) ||
		    (w->alone[i] && !DRBD.said[i].promoted))) {
		DRBD.alone[i] = DRBD.ahead[i] = true;
	}
	now = drbd_report(w, i);
	if (memcmp(&now, &DRBD.said[i], offsetof(struct replica_report, wall_s)) == 0 && now.seq &&
	    now.stamp == DRBD.said[i].stamp)
		return;
	/* Ignore the number of the applied replica directive when looking for changes. */
	now.applied_directive = DRBD.said[i].applied_directive;
	now.seq += !now.seq ||
		   memcmp(&now, &DRBD.said[i], offsetof(struct replica_report, wall_s)) != 0;
	now.applied_directive = w->directive[i].number;
	DRBD.said[i] = now;
	if (!w->frozen[i])
		drbd_tell(w, i);
}

static inline void drbd_run(struct world *w, uint64_t us)
{
	for (uint64_t at = 0; at < us; at += 500) {
		run_until(w, 500, NULL);
		drbd_work(w, 0);
		drbd_work(w, 1);
	}
}

/* Removes the volume records from the heartbeats of `from` that are in flight. */
static inline void lose_rows_of_volumes(struct world *w, uint8_t from)
{
	for (unsigned int k = 0; k < w->n_queue; k++)
		if (w->queue[k]->from == from)
			w->queue[k]->vector.n_volumes = 0;
}

/*
 * Like drbd_run(), but the part of each heartbeat that has the volume records and reports is lost
 * between the given senders and receivers.
 */
static inline void drbd_run_losing_rows(struct world *w, uint64_t us, node_mask from, node_mask to)
{
	for (uint64_t at = 0; at < us; at += DELAY_US / 2) {
		for (unsigned int k = 0; k < w->n_queue; k++)
			if (node_mask_has(from, w->queue[k]->from) &&
			    node_mask_has(to, w->queue[k]->to))
				w->queue[k]->vector.n_volumes = 0;
		run_until(w, DELAY_US / 2, NULL);
		drbd_work(w, 0);
		drbd_work(w, 1);
	}
}

#endif
