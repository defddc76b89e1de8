/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_ROUTE_H
#define HF_REST_ROUTE_H

/*
 * Maps the method, path and query of a request to an endpoint. The paths are from chapter 3 of the
 * CLUSTERPRO API guide.
 */

#include "rest/failure.h"

#include <stdbool.h>
#include <stdint.h>

enum permission { PERMISSION_NONE, PERMISSION_READ, PERMISSION_OPERATE, PERMISSION_CONFIGURE };

enum endpoint {
	/* GET requests served from the cached status. */
	ENDPOINT_CLUSTER,
	ENDPOINT_RATIO,
	/* The endpoints from here to ENDPOINT_UPTIMES take an optional object name in the path. */
	ENDPOINT_SERVERS,
	ENDPOINT_GROUPS,
	ENDPOINT_RESOURCES,
	ENDPOINT_MONITORS,
	ENDPOINT_UPTIMES,
	ENDPOINT_APPLIED,
	ENDPOINT_METRICS, /* /metrics, for Prometheus */
	ENDPOINT_HEALTH,  /* /healthz */
	/* GET requests that need their own call to the agent, or none at all. */
	ENDPOINT_EVENTS,
	ENDPOINT_EXPLAIN,
	ENDPOINT_FAILOVERS,
	ENDPOINT_STATUS, /* The complete status. */
	ENDPOINT_SIMULATE,
	ENDPOINT_CONFIG,
	ENDPOINT_REPORT,
	ENDPOINT_LOGIN,
	ENDPOINT_LOGOUT, /* a POST that changes nothing in the cluster */
	ENDPOINT_OPENAPI,
	ENDPOINT_PAGE, /* A file of the web UI. */
	/* Services and jobs (rest/services.c). A POST among these is an operation of the daemon. */
	ENDPOINT_SERVICES,
	ENDPOINT_SERVICE_SETTINGS,
	ENDPOINT_CLUSTER_SETTINGS,
	ENDPOINT_UNITS,
	ENDPOINT_AVAILABILITY,
	ENDPOINT_JOBS,
	ENDPOINT_OPERATION,
	/* The other POST requests. */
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
	ENDPOINT_GROUPS_START, /* Starts all groups on a node. */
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
	ENDPOINT_SERVER_FAIL, /* Injects a failure into all monitors of a node. */
	ENDPOINT_SERVER_UNFAIL,
	ENDPOINT_SERVER_STANDBY,
	ENDPOINT_SERVER_UNSTANDBY,
	ENDPOINT_SERVER_SUSPEND,
	ENDPOINT_SERVER_RESUME,
	ENDPOINT_GROUP_RESTART,
	ENDPOINT_GROUP_SUSPEND,
	ENDPOINT_GROUP_RESUME,
	ENDPOINT_SCRIPT_RUN,
	ENDPOINT_FENCE_TEST,
	ENDPOINT_FENCE_OFF,
	ENDPOINT_FENCE_CONFIRM,
	ENDPOINT_COUNT_
};

enum select { SELECT_ALL, SELECT_NAME, SELECT_RESOURCES };

#define ROUTE_NAME_SIZE 256 /* A service may be called after its unit. */
#define API_VERSION_MAX 3   /* Highest supported minor version of the API (1.3). */

struct route {
	enum endpoint endpoint;
	enum permission right;
	enum select select;
	char name[ROUTE_NAME_SIZE]; /* Object name from the path, or empty. */
	const char *operation;	    /* for ENDPOINT_OPERATION, such as "service add" */
};

struct route_part {
	const char *text;
	size_t n;
};

/*
 * Returns whether `path` matches `pattern`. A '*' in the pattern matches one path segment, which is
 * stored in *ret_name.
 */
bool route_path_matches(const char *pattern, const char *path, struct route_part *ret_name);

/* Returns true if `methods`, such as "POST PUT", contains `method`. */
bool route_method_in_list(const char *methods, const char *method);

struct route_request {
	const char *method;
	const char *path;     /* The decoded URL path, without the query string. */
	const char *select;   /* Value of the "select" query parameter, or NULL. */
	unsigned int version; /* Minor version of the API being served, from 0 to 3. */
};

/*
 * Finds the endpoint for a request. Returns 0, or -EINVAL with *f set to FAILURE_URL or
 * FAILURE_METHOD.
 */
_must_check_ int route_resolve_request(const struct route_request *request, struct route *ret,
				       struct failure *f);
/* Returns true if the endpoint accepts this query parameter. */
bool route_accepts_parameter(enum endpoint endpoint, const char *parameter);
/*
 * Returns the Allow header for the path ("GET", "POST" or "GET, POST"), or NULL if the path does
 * not exist.
 */
const char *route_allowed_methods(const char *path, unsigned int version);

#endif
