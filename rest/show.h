/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_SHOW_H
#define HF_REST_SHOW_H

/* The replies to GET, made of a status of the agent, in the shapes of the guide's chapters 3.1 to
 * 3.5 and 3.12. Pure. */

#include "rest/route.h"

/*
 * The whole reply with its "result", for endpoints from ENDPOINT_CLUSTER to ENDPOINT_APPLIED, and
 * ENDPOINT_HEALTH. `status` is the object `status` of io.holdfast.Agent.GetStatus. -EINVAL: *f says
 * why: there is no such object (FAILURE_URL), the status lacks something (FAILURE_ANALYZING), this
 * server is not well (FAILURE_PROCESSING, of ENDPOINT_HEALTH); -ENOMEM.
 */
_must_check_ int rest_build_get_reply(const struct route *route, unsigned int version, const json_t *status,
			    json_t **ret, struct failure *f);
/*
 * What a failed GET carries beside its "result": the guide's blank objects, e.g.
 * {"cluster": {"name": "", "status": ""}}. An empty object for endpoints that have none. NULL: no
 * memory.
 */
_must_check_ json_t *rest_build_blank_reply(const struct route *route, unsigned int version);

#endif
