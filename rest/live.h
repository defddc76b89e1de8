/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_LIVE_H
#define HF_REST_LIVE_H

/* Whether there is news in a status. Pure. */

#include <jansson.h>
#include <stdbool.h>

/* Whether two texts are the same but for times that pass and counters, which are different each
 * time. */
bool live_status_equal(const json_t *a, const json_t *b);

#endif
