/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_PATTERN_H
#define HF_SIM_PATTERN_H

#include "tests/sim/schedule.h"

/*
 * Some fault sequences are too unlikely to occur at random, so patterns provide them. This function
 * appends a pattern that matches the schedule's theme, with randomized times from `at`
 * (microseconds) on. Returns the start time of its last fault, or `at` if no pattern matches.
 */
uint64_t pattern_append_faults(struct schedule *s, uint64_t at, struct rng *rng);

#endif
