/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_ROUTE_H
#define HF_REST_ROUTE_H

/* From method, path and query to an endpoint. Pure. Source of the paths: the guide's chapter 3. */

#include "rest/failure.h"

#include <stdbool.h>
#include <stdint.h>

enum permission { PERMISSION_NONE, PERMISSION_READ, PERMISSION_OPERATE };

enum endpoint {
	/* GET, answered from the status */
	ENDPOINT_CLUSTER,
	ENDPOINT_RATIO,
	ENDPOINT_SERVERS, /* with a name or without, like the next three and the uptimes */
	ENDPOINT_GROUPS,
	ENDPOINT_RESOURCES,
	ENDPOINT_MONITORS,
	ENDPOINT_UPTIMES,
	ENDPOINT_APPLIED,
	ENDPOINT_METRICS, /* /metrics, for Prometheus */
	ENDPOINT_HEALTH,  /* /healthz */
	/* GET, answered by a call of the agent, or by nobody */
	ENDPOINT_EVENTS,
	ENDPOINT_EXPLAIN,
	ENDPOINT_FAILOVERS,
	ENDPOINT_STATUS, /* all of it */
	ENDPOINT_SIMULATE,
	ENDPOINT_LOGIN,
	ENDPOINT_OPENAPI,
	ENDPOINT_PAGE, /* a file of it */
	/* POST */
	ENDPOINT_CLUSTER_START,
	ENDPOINT_CLUSTER_STOP,
	ENDPOINT_CLUSTER_REBOOT,
	ENDPOINT_CLUSTER_SHUTDOWN,
	ENDPOINT_CLUSTER_SUSPEND,
	ENDPOINT_CLUSTER_RESUME,
	ENDPOINT_RATIO_SET,
	ENDPOINT_RATIO_RESET,
	ENDPOINT_SERVER_START,
	ENDPOINT_SERVER_STOP,
	ENDPOINT_SERVER_REBOOT,
	ENDPOINT_SERVER_SHUTDOWN,
	ENDPOINT_GROUPS_START, /* all of a server */
	ENDPOINT_GROUPS_STOP,
	ENDPOINT_GROUP_START,
	ENDPOINT_GROUP_STOP,
	ENDPOINT_GROUP_MOVE,
	ENDPOINT_RESOURCE_START,
	ENDPOINT_RESOURCE_STOP,
	ENDPOINT_MONITOR_RESUME,
	ENDPOINT_MONITOR_SUSPEND,
	ENDPOINT_MONITOR_FAIL,
	ENDPOINT_MONITOR_UNFAIL,
	ENDPOINT_SERVER_FAIL, /* all its monitors */
	ENDPOINT_SERVER_UNFAIL,
	ENDPOINT_SCRIPT_RUN,
	ENDPOINT_FENCE_TEST,
	ENDPOINT_FENCE_OFF,
	ENDPOINT_FENCE_CONFIRM,
	ENDPOINT_COUNT_
};

enum select { SELECT_ALL, SELECT_NAME, SELECT_RESOURCES };

#define ROUTE_NAME_SIZE 32 /* names are at most 31 characters, see parse_name() */
#define API_VERSION_MAX 3  /* 1.3 */

struct route {
	enum endpoint endpoint;
	enum permission right;
	enum select select;
	char name[ROUTE_NAME_SIZE]; /* of the object in the path; "": none */
};

struct route_part {
	const char *text;
	size_t n;
};

/* '*' in the pattern stands for one part of the path, *ret_name. */
bool route_path_matches(const char *pattern, const char *path, struct route_part *ret_name);

/* Whether `methods`, such as "POST PUT", has this one. */
bool route_method_in_list(const char *methods, const char *method);

struct route_request {
	const char *method;
	const char *path;     /* decoded, without the query */
	const char *select;   /* that parameter of the query, or NULL */
	unsigned int version; /* the minor one of the API that is served: 0 to 3 */
};

/* -EINVAL: *f says why (FAILURE_URL, FAILURE_METHOD). */
_must_check_ int route_resolve_request(const struct route_request *request, struct route *ret,
			    struct failure *f);
/* Whether the endpoint knows this parameter of a query. */
bool route_accepts_parameter(enum endpoint endpoint, const char *parameter);
/* "GET", "POST" or "GET, POST": what the path takes, for the header Allow; NULL: there is no such
 * path. */
const char *route_allowed_methods(const char *path, unsigned int version);

#endif
