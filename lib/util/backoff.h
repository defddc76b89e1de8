/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_BACKOFF_H
#define HF_LIB_UTIL_BACKOFF_H

/*
 * Exponential backoff without jitter: the delay starts at `first_us` and doubles after each
 * failure, up to `max_us`. The caller tracks either the number of failures or the previous delay,
 * and uses the matching function. The arithmetic cannot overflow.
 */

#include <stdint.h>

/* Returns `first_us` doubled `doublings` times, or `max_us` if that is less. */
static inline uint64_t backoff_delay_us(unsigned int doublings, uint64_t first_us, uint64_t max_us)
{
	if (first_us == 0)
		return 0;
	return doublings >= 64 || first_us > max_us >> doublings ? max_us : first_us << doublings;
}

/* Returns the delay that follows `previous_us`. A `previous_us` of 0 starts a new series. */
static inline uint64_t backoff_next_us(uint64_t previous_us, uint64_t first_us, uint64_t max_us)
{
	return previous_us ? backoff_delay_us(1, previous_us, max_us)
			   : backoff_delay_us(0, first_us, max_us);
}

#endif
