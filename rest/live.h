/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_LIVE_H
#define HF_REST_LIVE_H

/* Detects relevant changes in the status. Pure function. */

#include <jansson.h>
#include <stdbool.h>

/* Returns true if two JSON values are equal apart from running times and counters. */
bool live_status_equal(const json_t *a, const json_t *b);

#endif
