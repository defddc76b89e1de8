/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_GET_REPLY_H
#define HF_REST_GET_REPLY_H

/*
 * Builds the replies to GET requests from the agent's status, in the formats of chapters 3.1 to 3.5
 * and 3.12 of the CLUSTERPRO API guide. These functions do no I/O.
 */

#include "rest/route.h"

/*
 * Builds the complete reply, including "result", for ENDPOINT_CLUSTER to ENDPOINT_APPLIED and for
 * ENDPOINT_HEALTH. `status` is the `status` object of io.holdfast.Agent.GetStatus. Returns -ENOMEM,
 * or -EINVAL with *f set: FAILURE_URL if the object does not exist, FAILURE_ANALYZING if the status
 * is incomplete, or FAILURE_PROCESSING if the health check fails.
 */
_must_check_ int rest_build_get_reply(const struct route *route, unsigned int version,
				      const json_t *status, json_t **ret, struct failure *f);
/*
 * Returns the placeholder fields that the CLUSTERPRO API includes in the reply to a failed GET,
 * such as {"cluster": {"name": "", "status": ""}}. Returns {} for endpoints without placeholders,
 * and NULL if out of memory.
 */
_must_check_ json_t *rest_build_empty_fields_for_error(const struct route *route,
						       unsigned int version);

#endif
