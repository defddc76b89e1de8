/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Executes API operations. Each operation has a plan, which is a list of calls to the agent that
 * are made in order.
 */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#define STATUS_US (5 * USEC_PER_SEC)
#define CALL_US	  (20 * USEC_PER_SEC)

/*
 * Returns false and sets *f if the agent's reply reports a failed script, restart or fence
 * operation. These calls wait for completion, so their reply contains the outcome.
 */
static bool check_reply_outcome(const struct operate_call *call, const json_t *reply,
				struct failure *f)
{
	if (strcmp(call->method, "ScriptRun") == 0)
		return operate_check_script_reply(reply, f) >= 0;
	if (strcmp(call->method, "GroupRestart") == 0)
		return operate_check_restart_reply(reply, f) >= 0;
	return operate_check_fence_reply(reply, f) >= 0;
}

static void execute_plan(struct gateway *g, const struct operate_plan *plan, struct failure *ret)
{
	struct failure first = {0}; /* The first failure among the calls. */
	size_t done = 0;

	for (size_t i = 0; i < plan->n && (plan->any || first.kind == FAILURE_NONE); i++) {
		const struct operate_call *call = &plan->calls[i];
		struct failure failure = {0};
		json_t *reply = rest_call_agent(g, call, &failure);

		if (reply && check_reply_outcome(call, reply, &failure))
			done++;
		else if (first.kind == FAILURE_NONE &&
			 !(call->already_requested && strcmp(failure.reason, "busy") == 0))
			first = failure;
		json_decref(reply);
	}
	if (done)
		status_cache_invalidate(g);
	if (!plan->any || !done)
		*ret = first;
}

/*
 * Stores the name of the node to send the command to, or "" for the local node. Start commands,
 * scripts and fencing go to the local agent, because they also work on a node that is not a cluster
 * member. All other commands go to a member.
 */
static void choose_target_node(struct request *r, char ret[OPERATE_SERVER_SIZE])
{
	enum endpoint endpoint = r->route.endpoint;

	*ret = '\0';
	if (endpoint != ENDPOINT_CLUSTER_START && endpoint != ENDPOINT_SERVER_START &&
	    endpoint < ENDPOINT_SCRIPT_RUN)
		status_cache_get_node_to_query(r->gateway, ret);
}

/*
 * Builds the plan for the request and executes it. `needs` selects the parts of the cluster status
 * that are fetched for building the plan, or is NULL if none are needed.
 */
static void plan_and_execute(struct request *r, json_t *needs)
{
	struct operate_call call = {
		.method = "GetStatus", .parameters = needs, .timeout_us = STATUS_US};
	char user[AUTH_USER_SIZE];
	struct operate_plan plan = {0};
	json_t *body = NULL, *status = NULL;
	int e = operate_parse_body(r->body, r->received, &body, &r->failure);

	choose_target_node(r, call.server);
	if (e >= 0 && needs)
		status = status_fetch_from_agent(r->gateway, &call, &r->failure);
	if (e >= 0 && r->failure.kind == FAILURE_NONE)
		e = operate_build_plan(&r->route, body, status, &plan, &r->failure);
	if (e == -ENOMEM)
		(void)failure_set(&r->failure, FAILURE_PROCESSING, "out of memory");
	(void)auth_format_user_name(r, user);
	for (size_t i = 0; i < plan.n; i++) {
		plan.calls[i].user = user;
		if (*call.server)
			memcpy(plan.calls[i].server, call.server, sizeof call.server);
	}
	if (r->failure.kind == FAILURE_NONE)
		execute_plan(r->gateway, &plan, &r->failure);
	operate_plan_cleanup(&plan);
	json_decref(status);
	json_decref(body);
}

void rest_run_operation(struct request *r)
{
	json_t *needs = operate_build_status_query(&r->route);
	struct gateway *g = r->gateway;

	if (g->n_operations >= REST_OPERATIONS_MAX) {
		(void)failure_set(&r->failure, FAILURE_FULL, "too many operations are in progress");
	} else {
		g->n_operations++;
		plan_and_execute(r, needs);
		g->n_operations--;
	}
	json_decref(needs);
}

bool rest_check_may_operate(struct request *r)
{
	return auth_check_permission(r, PERMISSION_OPERATE);
}

/*
 * Returns whether a rejected operation may be logged now. The rate limit applies per client
 * address, so that one noisy client cannot hide the actions of others.
 */
static bool may_log_rejection(struct gateway *g, const struct sockaddr_storage *address,
			      unsigned int *ret_suppressed)
{
	struct client_source source = client_source_from_address(address);
	struct reject_log *found = &g->reject_logs[0];

	for (struct reject_log *f = g->reject_logs; f < g->reject_logs + REJECT_LOG_SOURCES; f++) {
		if (client_source_equal(&f->source, &source)) {
			found = f;
			break;
		}
		if (f->limit.window_start_us < found->limit.window_start_us)
			found = f;
	}
	if (!client_source_equal(&found->source, &source))
		*found = (struct reject_log){.source = source};
	return log_ratelimit(&found->limit, clock_boottime().us, ret_suppressed);
}

void rest_log_operation(const struct request *r, const char *operation)
{
	unsigned int suppressed = 0;
	/* `known` is false for anonymous requests, for which no user name was authenticated. */
	bool known = r->route.right != PERMISSION_NONE || *r->user;
	char user[AUTH_USER_SIZE], source[INET6_ADDRSTRLEN];

	address_format_unmapped(&r->connection->address, source);
	if (r->failure.kind != FAILURE_NONE &&
	    !may_log_rejection(r->gateway, &r->connection->address, &suppressed))
		return;
	if (suppressed)
		log_info("%u more commands from %s were refused", suppressed, source);
	log_info("%s by %s%s from %s: %s%s%s", operation,
		 known ? "user " : "an unauthenticated client",
		 known ? auth_format_user_name(r, user) : "", source,
		 r->failure.kind == FAILURE_NONE ? "accepted" : "refused",
		 *r->failure.detail ? ": " : "", r->failure.detail);
}

/* ---- Compatibility APIs ---- */

/*
 * Returns false and sets r->failure if `parameters` is NULL because an allocation failed. The call
 * must not be made in that case, because it would have a different meaning without its parameters.
 */
static bool check_parameters_allocated(struct request *r, const json_t *parameters)
{
	if (!parameters)
		(void)failure_set(&r->failure, FAILURE_PROCESSING, "out of memory");
	return parameters;
}

json_t *rest_query_cluster_member(struct request *r, const char *method, json_t *parameters)
{
	struct operate_call call = {
		.method = method, .parameters = parameters, .timeout_us = CALL_US};
	json_t *reply;

	if (!check_parameters_allocated(r, parameters))
		return NULL;
	status_cache_get_node_to_query(r->gateway, call.server);
	reply = rest_query_agent_throttled(r->gateway, &call, &r->failure);
	json_decref(parameters);
	return reply;
}

json_t *rest_send_command(struct request *r, const char *method, json_t *parameters)
{
	return rest_send_command_timeout(r, method, parameters, CALL_US);
}

json_t *rest_send_command_timeout(struct request *r, const char *method, json_t *parameters,
				  uint64_t timeout_us)
{
	struct operate_call call = {
		.method = method, .parameters = parameters, .timeout_us = timeout_us};
	struct gateway *g = r->gateway;
	json_t *reply = NULL;

	if (!check_parameters_allocated(r, parameters))
		return NULL;
	if (g->n_operations >= REST_OPERATIONS_MAX) {
		(void)failure_set(&r->failure, FAILURE_FULL, "too many operations are in progress");
	} else {
		g->n_operations++;
		status_cache_get_node_to_query(g, call.server);
		reply = rest_call_agent(g, &call, &r->failure);
		g->n_operations--;
		status_cache_invalidate(g);
	}
	json_decref(parameters);
	return reply;
}

void rest_sleep_unlocked(int ms)
{
	gateway_unlock();
	(void)poll(NULL, 0, ms);
	gateway_lock();
}
