/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_METRICS_H
#define HF_REST_METRICS_H

/* The status in the text format of Prometheus (0.0.4). Pure. */

#include "util/cleanup.h"

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

/* What the gateway tells of itself. */
struct metrics_gateway {
	uint64_t requests[6]; /* replies by the first digit of their HTTP status: [1] to [5] */
	uint64_t connections; /* open now */
	uint64_t refused;     /* connections, because there were too many */
	uint64_t logins_failed;
};

/* `status`: as in show.h; NULL: the agent is not reachable, which is a value too (holdfast_up 0).
 * *ret is the caller's, `*ret_n` bytes and a NUL. -ENOMEM. */
_must_check_ int metrics_format_prometheus(const json_t *status, const struct metrics_gateway *gateway,
			       char **ret, size_t *ret_n);

#endif
