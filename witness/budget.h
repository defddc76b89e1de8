/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_BUDGET_H
#define HF_WITNESS_BUDGET_H

/* Token buckets, which limit the share of the service that one cluster can use. */

#include "lib/util/time.h"

struct budget_rate {
	uint32_t per_second;
	uint32_t burst;
};

/* A zeroed budget is full. */
struct budget {
	ha_time full_at; /* when everything that was spent will have been refilled */
};

/* Returns the time from which `n` tokens are available. `n` must not exceed the burst. */
static inline ha_time budget_available_at(const struct budget *budget, struct budget_rate rate,
					  uint32_t n)
{
	uint64_t spare_us = (rate.burst - n) * (USEC_PER_SEC / rate.per_second);

	return (ha_time){ha_time_since(budget->full_at, (ha_time){spare_us})};
}

/* Spends `n` tokens, even if they are not available. */
static inline void budget_charge(struct budget *budget, struct budget_rate rate, uint32_t n,
				 ha_time now)
{
	budget->full_at = ha_time_add(ha_time_max(budget->full_at, now),
				      n * (USEC_PER_SEC / rate.per_second));
}

/* Spends `n` tokens and returns true, or spends nothing and returns false. */
static inline bool budget_spend(struct budget *budget, struct budget_rate rate, uint32_t n,
				ha_time now)
{
	if (!ha_time_reached(budget_available_at(budget, rate, n), now))
		return false;
	budget_charge(budget, rate, n, now);
	return true;
}

#endif
