/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_OPERATE_H
#define HF_REST_OPERATE_H

/*
 * Translates a POST request into calls to the agent (CLUSTERPRO API guide, chapters 3.6 to 3.11).
 * Pure functions.
 */

#include "rest/route.h"

#define OPERATE_BODY_MAX (64 * 1024)

/*
 * Parses the body of a POST; an empty body counts as an empty object. The caller owns *ret. Returns
 * -ENOMEM, or -EINVAL with the position of the error in *f.
 */
_must_check_ int operate_parse_body(const char *text, size_t n, json_t **ret, struct failure *f);

#define OPERATE_SERVER_SIZE 46 /* INET6_ADDRSTRLEN */

/* One call of the agent. */
struct operate_call {
	const char *method; /* of io.holdfast.Agent */
	/*
	 * Name or address of the node to call, as for varlink_client_connect_host(); empty for the
	 * local node.
	 */
	char server[OPERATE_SERVER_SIZE];
	const char *user;	/* The user to name in events; NULL for the gateway's own. */
	json_t *parameters;	/* an object */
	uint64_t timeout_us;	/* Timeout for the reply. */
	bool already_requested; /* The target state is already set, so "busy" is not a failure. */
};

struct operate_plan {
	struct operate_call *calls;
	size_t n; /* 0 means that there is nothing to do, which is a success. */
	bool any; /* The calls are independent, and the plan succeeds if any of them does. */
};

/*
 * Returns the GetStatus parameters for the status that the plan needs, or NULL if it needs none.
 * The caller owns them.
 */
json_t *operate_required_status(const struct route *route);
/*
 * Builds the plan. `body` comes from operate_parse_body(). `status`, if needed, is as in
 * get_reply.h and must be newer than the request. Returns -ENOMEM, or -EINVAL with *f set.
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

#endif
