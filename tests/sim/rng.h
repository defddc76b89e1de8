/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_RNG_H
#define HF_SIM_RNG_H

/*
 * The simulator's only source of randomness. It uses splitmix64, so a seed gives the same run on
 * every platform.
 */

#include <stdbool.h>
#include <stdint.h>

struct rng {
	uint64_t state;
};

/*
 * Returns an independent random stream for `purpose`, so that drawing numbers for one purpose does
 * not affect those for another.
 */
struct rng rng_make(uint64_t seed, uint64_t purpose);
uint64_t rng_next(struct rng *rng);
/* Returns a number from 0 to n - 1, or 0 if n is 0. */
uint64_t rng_below(struct rng *rng, uint64_t n);
/* Returns a number from lo to hi, inclusive. */
uint64_t rng_range(struct rng *rng, uint64_t lo, uint64_t hi);
/* Like rng_range(), but log-uniform: each power-of-two interval is equally likely. */
uint64_t rng_range_log(struct rng *rng, uint64_t lo, uint64_t hi);
/* Returns true with a probability of permille / 1000. */
bool rng_chance(struct rng *rng, uint32_t permille);

#endif
