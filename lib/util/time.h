/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_TIME_H
#define HF_LIB_UTIL_TIME_H

/*
 * Points in time. They have their own type so that the compiler rejects mixing them with durations,
 * which are plain `uint64_t ..._us`. A value refers to the CLOCK_BOOTTIME of one node: it is
 * meaningless on other nodes and may only be compared with values of the same clock.
 */

#include <stdbool.h>
#include <stdint.h>

typedef struct {
	uint64_t us;
} ha_time;

#define USEC_PER_MSEC 1000ULL
#define USEC_PER_SEC  1000000ULL
#define HA_TIME_NEVER ((ha_time){UINT64_MAX})
#define HA_TIME_ZERO  ((ha_time){0})

static inline bool ha_time_before(ha_time a, ha_time b)
{
	return a.us < b.us;
}

/* Returns true if `t` is not in the future. */
static inline bool ha_time_reached(ha_time t, ha_time now)
{
	return t.us <= now.us;
}

/* Returns the time `us` microseconds after `t`, or HA_TIME_NEVER if the sum would overflow. */
static inline ha_time ha_time_add(ha_time t, uint64_t us)
{
	return us > UINT64_MAX - t.us ? HA_TIME_NEVER : (ha_time){t.us + us};
}

/* Returns `later - earlier` in microseconds, or 0 if the result would be negative. */
static inline uint64_t ha_time_since(ha_time later, ha_time earlier)
{
	return later.us > earlier.us ? later.us - earlier.us : 0;
}

/* Returns `later - earlier` for two untrusted values, saturating on overflow. */
static inline int64_t time_diff_saturated_us(int64_t earlier, int64_t later)
{
	int64_t us;

	if (!__builtin_sub_overflow(later, earlier, &us))
		return us;
	return later > earlier ? INT64_MAX : INT64_MIN;
}

/* Applies the timeout ratio to the limit of a timer that declares a failure (R7). 0 counts as 1. */
static inline uint64_t ha_time_scale(uint64_t us, uint16_t ratio)
{
	return __builtin_mul_overflow(us, ratio ? ratio : 1U, &us) ? UINT64_MAX : us;
}

/* Returns the poll(2) timeout for the deadline `until`, rounded up and capped at one minute. */
static inline int ha_time_poll_timeout_ms(ha_time until, ha_time now)
{
	uint64_t us = ha_time_since(until, now);

	return us > 60 * USEC_PER_SEC ? 60000 : (int)((us + USEC_PER_MSEC - 1) / USEC_PER_MSEC);
}

static inline ha_time ha_time_min(ha_time a, ha_time b)
{
	return a.us < b.us ? a : b;
}

static inline ha_time ha_time_max(ha_time a, ha_time b)
{
	return a.us > b.us ? a : b;
}

#endif
