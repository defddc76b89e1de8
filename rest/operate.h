/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_OPERATE_H
#define HF_REST_OPERATE_H

/* From a POST to calls of the agent, by what the body says (guide, chapters 3.6 to 3.11). Pure. */

#include "rest/route.h"

#define OPERATE_BODY_MAX (64 * 1024)

/* The body of a POST; none at all is an empty object. *ret is the caller's. -EINVAL: *f says where
 * it is wrong; -ENOMEM. */
_must_check_ int operate_parse_body(const char *text, size_t n, json_t **ret, struct failure *f);

#define OPERATE_SERVER_SIZE 46 /* INET6_ADDRSTRLEN */

/* One call of the agent. */
struct operate_call {
	const char *method; /* of io.holdfast.Agent */
	/* whose agent is asked: name or address, as ctl_client_connect_host() takes it; "": ours */
	char server[OPERATE_SERVER_SIZE];
	const char *user;    /* who gives it, for the events; NULL: the gateway */
	json_t *parameters;  /* an object */
	uint64_t timeout_us; /* for its answer */
	bool already_requested;	     /* already: that it is under way is no failure */
};

struct operate_plan {
	struct operate_call *calls;
	size_t n; /* 0: there is nothing to do, which is a success */
	bool any; /* they are independent: a success if one is */
};

/* What a plan has to know of the status: parameters for GetStatus, the caller's. NULL: nothing. */
json_t *operate_required_status(const struct route *route);
/* `body` from operate_read_body(), `status` as in show.h and younger than the request, if it is
 * needed. -EINVAL: *f says why; -ENOMEM. */
_must_check_ int operate_build_plan(const struct route *route, const json_t *body, const json_t *status,
			      struct operate_plan *ret, struct failure *f);
void operate_plan_cleanup(struct operate_plan *plan);

/* What an error of the agent is for the client; `parameters` as they came with it, or NULL. Always
 * -EINVAL, and *f says it. */
int operate_translate_error(const char *varlink_error, const json_t *parameters, struct failure *f);
/* The reply to ScriptRun. -EINVAL: the script failed, *f says how. */
_must_check_ int operate_check_script_reply(const json_t *reply, struct failure *f);
/* The same of the reply to a test of fencing devices. */
_must_check_ int operate_check_fence_reply(const json_t *reply, struct failure *f);

#endif
