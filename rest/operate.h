/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_OPERATE_H
#define HF_REST_OPERATE_H

/*
 * Translates a POST request into calls to the agent (CLUSTERPRO API guide, chapters 3.6 to 3.11).
 * These functions do no I/O.
 */

#include "rest/route.h"

#define OPERATE_BODY_MAX (64 * 1024)

/*
 * Parses the body of a POST; an empty body counts as an empty object. The caller owns *ret. Returns
 * -ENOMEM, or -EINVAL with the position of the error in *f.
 */
_must_check_ int operate_parse_body(const char *text, size_t n, json_t **ret, struct failure *f);

/* Buffer size for a node name or address; equal to INET6_ADDRSTRLEN. */
#define OPERATE_SERVER_SIZE 46

/* One call to the agent. */
struct operate_call {
	const char *method; /* Name of a method of the interface io.holdfast.Agent. */
	/*
	 * Name or address of the node to call, as for varlink_client_connect_host(); empty for the
	 * local node.
	 */
	char server[OPERATE_SERVER_SIZE];
	/*
	 * The user to whom the event log attributes the call; NULL for the API server's own user.
	 */
	const char *user;
	json_t *parameters;  /* JSON object with the method's parameters. */
	uint64_t timeout_us; /* Timeout for the reply. */
	/*
	 * The group's desired state is already the requested one, so the agent's answer "busy" is
	 * not a failure.
	 */
	bool already_requested;
};

struct operate_plan {
	struct operate_call *calls;
	/* Number of calls. 0 means that there is nothing to do, which counts as success. */
	size_t n;
	bool any; /* The calls are independent, and the plan succeeds if any of them does. */
};

/*
 * Returns the parameters for the GetStatus call that must precede operate_build_plan() for this
 * route. They select only the parts of the status that are needed. Returns NULL if no status is
 * needed. The caller owns the result.
 */
json_t *operate_build_status_query(const struct route *route);
/*
 * Builds the list of calls to the agent that carry out a request. `body` comes from
 * operate_parse_body(). `status` is the status object from GetStatus, if the route needs one, and
 * must have been fetched after the request arrived. Returns -ENOMEM, or -EINVAL with *f set.
 */
_must_check_ int operate_build_plan(const struct route *route, const json_t *body,
				    const json_t *status, struct operate_plan *ret,
				    struct failure *f);
void operate_plan_cleanup(struct operate_plan *plan);

/*
 * Translates an error reply from the agent into *f, and always returns -EINVAL. `parameters` may be
 * NULL.
 */
int operate_translate_error(const char *varlink_error, const json_t *parameters, struct failure *f);
/* Checks the reply to ScriptRun. Returns -EINVAL with *f set if the script failed. */
_must_check_ int operate_check_script_reply(const json_t *reply, struct failure *f);
/* Like operate_check_script_reply(), for the reply to a fence command. */
_must_check_ int operate_check_fence_reply(const json_t *reply, struct failure *f);
/* Like operate_check_script_reply(), for the reply to GroupRestart. */
_must_check_ int operate_check_restart_reply(const json_t *reply, struct failure *f);

#endif
