/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_FILL_TREND_H
#define HF_AGENT_DAEMON_STORAGE_FILL_TREND_H

/* Decides from the readings of a file system whether it needs a warning (E36). Does no I/O. */

#include "include/ipc/status_shm.h"

#define FILL_TIME_SCALES 3
#define FILL_STEPS	 4

/* The growth of a file system in the last FILL_STEPS periods of one length. */
struct fill_growth {
	ha_time since;	     /* the start of the current period; zero before the first reading */
	uint64_t used_bytes; /* at that time */
	double bytes_per_us[FILL_STEPS]; /* 0 for a period without growth or without readings */
};

/* All zero before the first reading. */
struct fill_trend {
	struct fill_growth scales[FILL_TIME_SCALES];
};

/*
 * Adds the reading in `level` to the trend, and sets level->state and level->full_in_us.
 * `previous` is the last state, which keeps a level near a limit from alternating.
 */
void fill_trend_judge(struct fill_trend *trend, ha_time now, enum fill_state previous,
		      struct fill_level *level);

#endif
