/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_METRICS_H
#define HF_REST_METRICS_H

/* The status in the text format of Prometheus (0.0.4). Pure. */

#include "lib/util/cleanup.h"

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

/* The gateway's own counters. */
struct metrics_gateway {
	/* Replies by the first digit of their HTTP status, at indexes 1 to 5. */
	uint64_t requests[6];
	uint64_t connections; /* Currently open connections. */
	uint64_t refused;     /* Connections rejected because of the limit. */
	uint64_t logins_failed;
};

/*
 * Formats the metrics. `status` is as in get_reply.h, or NULL if the agent is unreachable, which is
 * reported as holdfast_up 0. The caller frees *ret, which has *ret_n bytes and a NUL. Returns 0 or
 * -ENOMEM.
 */
_must_check_ int metrics_format_prometheus(const json_t *status,
					   const struct metrics_gateway *gateway, char **ret,
					   size_t *ret_n);

#endif
