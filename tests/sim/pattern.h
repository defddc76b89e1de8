/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_PATTERN_H
#define HF_SIM_PATTERN_H

#include "tests/sim/schedule.h"

/*
 * Appends a hand-written fault sequence that matches the schedule's theme. Such sequences are too
 * unlikely to occur at random. The fault times are randomized and begin at `at` (microseconds).
 * Returns the start time of the last fault, or `at` if no pattern matches.
 */
uint64_t pattern_append_faults(struct schedule *s, uint64_t at, struct rng *rng);

#endif
