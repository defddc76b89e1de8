/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_LIVE_H
#define HF_REST_LIVE_H

/* Compares two status objects to decide whether the web UI needs an update. */

#include <jansson.h>
#include <stdbool.h>

/*
 * Returns whether two JSON values are equal, ignoring fields that change constantly, such as
 * elapsed times and counters.
 */
bool live_status_equal(const json_t *a, const json_t *b);

#endif
