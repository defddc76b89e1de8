/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_METRICS_H
#define HF_REST_METRICS_H

/* Formats the cluster status as metrics in the Prometheus text format (version 0.0.4). */

#include "lib/util/cleanup.h"

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

/* Counters of the API server itself. */
struct metrics_gateway {
	/* Number of replies per HTTP status class (1xx to 5xx), at indexes 1 to 5. */
	uint64_t requests[6];
	uint64_t connections; /* Currently open connections. */
	uint64_t refused;     /* Connections rejected because of the limit. */
	uint64_t logins_failed;
};

/*
 * Formats all metrics. `status` is the status object from the agent's GetStatus method, or NULL if
 * the agent is unreachable, which is reported as "holdfast_up 0". The caller frees *ret, which
 * holds *ret_n bytes followed by a NUL. Returns 0 or -ENOMEM.
 */
_must_check_ int metrics_format_prometheus(const json_t *status,
					   const struct metrics_gateway *gateway, char **ret,
					   size_t *ret_n);

#endif
