/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/storage/fill_trend.h"

#include "lib/util/percent.h"

#include <string.h>

#define MINUTE_US (60 * USEC_PER_SEC)
#define HOUR_US	  (60 * MINUTE_US)

#define LOW_PERCENT	   85U
#define HYSTERESIS_PERCENT 3U
/* A large archive may stay at 90 % for years. Only its growth is a reason to warn. */
#define PLENTY_BYTES (100ULL << 30)
/* The first import into an empty file system grows fast, and ends in time. */
#define TREND_MIN_PERCENT 50U

/*
 * A warning needs growth in each of FILL_STEPS periods, so a single burst causes none. A short
 * observation is extrapolated only a little. The longest one spans a day, so that a nightly cleanup
 * counts.
 */
static const struct {
	uint64_t period_us, horizon_us;
} time_scales[FILL_TIME_SCALES] = {
	{20 * USEC_PER_SEC, 10 * MINUTE_US},
	{15 * MINUTE_US, 4 * HOUR_US},
	{6 * HOUR_US, 7 * 24 * HOUR_US},
};

static void add_reading(struct fill_growth *growth, uint64_t period_us, ha_time now,
			uint64_t used_bytes)
{
	uint64_t elapsed_us = ha_time_since(now, growth->since);

	if (growth->since.us && elapsed_us < period_us)
		return;
	memmove(growth->bytes_per_us + 1, growth->bytes_per_us,
		(FILL_STEPS - 1) * sizeof *growth->bytes_per_us);
	growth->bytes_per_us[0] = 0;
	if (growth->since.us && used_bytes > growth->used_bytes)
		growth->bytes_per_us[0] =
			(double)(used_bytes - growth->used_bytes) / (double)elapsed_us;
	growth->since = now;
	growth->used_bytes = used_bytes;
}

static double find_slowest_growth(const struct fill_growth *growth)
{
	double slowest = growth->bytes_per_us[0];

	for (size_t i = 1; i < FILL_STEPS; i++)
		if (growth->bytes_per_us[i] < slowest)
			slowest = growth->bytes_per_us[i];
	return slowest;
}

/* Returns 0 if no time scale predicts a full file system within its horizon. */
static uint64_t predict_full_in_us(const struct fill_trend *trend, uint64_t available_bytes,
				   bool has_warned)
{
	for (size_t i = 0; i < FILL_TIME_SCALES; i++) {
		double rate = find_slowest_growth(&trend->scales[i]);
		double horizon_us = (double)time_scales[i].horizon_us * (has_warned ? 1.25 : 1);

		if (rate * horizon_us > (double)available_bytes)
			return (uint64_t)((double)available_bytes / rate);
	}
	return 0;
}

static bool is_nearly_used_up(uint64_t total, uint64_t available, bool has_warned)
{
	return percent_used(total, available) >=
	       LOW_PERCENT - (has_warned ? HYSTERESIS_PERCENT : 0);
}

void fill_trend_judge(struct fill_trend *trend, ha_time now, enum fill_state previous,
		      struct fill_level *level)
{
	const uint64_t size = level->size_bytes, available = level->available_bytes;
	const bool lacked_space = previous == FILL_LOW_SPACE;

	for (size_t i = 0; i < FILL_TIME_SCALES; i++)
		add_reading(&trend->scales[i], time_scales[i].period_us, now, size - available);
	level->full_in_us = 0;
	if (percent_used(size, available) >= TREND_MIN_PERCENT)
		level->full_in_us = predict_full_in_us(trend, available, lacked_space);
	if (level->full_in_us ||
	    (is_nearly_used_up(size, available, lacked_space) &&
	     available < PLENTY_BYTES + (lacked_space ? PLENTY_BYTES / 10 : 0)))
		level->state = FILL_LOW_SPACE;
	else if (is_nearly_used_up(level->inodes, level->free_inodes, previous == FILL_LOW_INODES))
		level->state = FILL_LOW_INODES;
	else
		level->state = FILL_SOUND;
}
