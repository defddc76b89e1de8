/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Operations: the calls of a plan, one after the other. */
#include "include/status.h"
#include "rest/gateway.h"
#include "util/address.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#define STATUS_US (5 * USEC_PER_SEC)
#define CALL_US	  (20 * USEC_PER_SEC)

/* Of a call that waits for its end, the reply says how that was. */
static bool succeeded(const struct operate_call *call, const json_t *reply, struct failure *f)
{
	if (strcmp(call->method, "ScriptRun") == 0)
		return operate_script_result(reply, f) >= 0;
	return operate_fencing_result(reply, f) >= 0;
}

static void carry_out(struct gateway *g, const struct operate_plan *plan, struct failure *ret)
{
	struct failure first = {0}; /* of the calls that were not accepted */
	size_t done = 0;

	for (size_t i = 0; i < plan->n && (plan->any || first.kind == FAILURE_NONE); i++) {
		const struct operate_call *call = &plan->calls[i];
		struct failure failure = {0};
		json_t *reply = ask_agent(g, call, &failure);

		if (reply && succeeded(call, reply, &failure))
			done++;
		else if (first.kind == FAILURE_NONE &&
			 !(call->wanted && strcmp(failure.reason, "busy") == 0))
			first = failure;
		json_decref(reply);
	}
	if (done)
		status_changed(g);
	if (!plan->any || !done)
		*ret = first;
}

/* Whose agent is asked: a node that is not in the cluster can start, run scripts, and fence. */
static void choose_node(struct request *r, char ret[OPERATE_SERVER_SIZE])
{
	enum endpoint endpoint = r->route.endpoint;

	*ret = '\0';
	if (endpoint != ENDPOINT_CLUSTER_START && endpoint != ENDPOINT_SERVER_START &&
	    endpoint < ENDPOINT_SCRIPT_RUN)
		status_member(r->gateway, ret);
}

/* `needs`: what has to be known of the status. */
static void plan_and_do(struct request *r, json_t *needs)
{
	struct operate_call call = {
		.method = "GetStatus", .parameters = needs, .timeout_us = STATUS_US};
	char user[IDENTIFY_USER_SIZE];
	struct operate_plan plan = {0};
	json_t *body = NULL, *status = NULL;
	int e = operate_read_body(r->body, r->received, &body, &r->failure);

	choose_node(r, call.server);
	if (e >= 0 && needs)
		status = status_ask(r->gateway, &call, &r->failure);
	if (e >= 0 && r->failure.kind == FAILURE_NONE)
		e = operate_plan(&r->route, body, status, &plan, &r->failure);
	if (e == -ENOMEM)
		(void)failure_set(&r->failure, FAILURE_PROCESSING, "out of memory");
	(void)identify_user(r, user);
	for (size_t i = 0; i < plan.n; i++) {
		plan.calls[i].user = user;
		if (*call.server)
			memcpy(plan.calls[i].server, call.server, sizeof call.server);
	}
	if (r->failure.kind == FAILURE_NONE)
		carry_out(r->gateway, &plan, &r->failure);
	operate_plan_done(&plan);
	json_decref(status);
	json_decref(body);
}

void order_run(struct request *r)
{
	json_t *needs = operate_needs(&r->route);
	struct gateway *g = r->gateway;

	if (g->n_orders >= ORDERS_MAX) {
		(void)failure_set(&r->failure, FAILURE_FULL, "too many operations are under way");
	} else {
		g->n_orders++;
		plan_and_do(r, needs);
		g->n_orders--;
	}
	json_decref(needs);
}

bool order_may(struct request *r)
{
	if (r->login & LOGIN_MAY_OPERATE)
		return true;
	(void)failure_set(&r->failure, FAILURE_RIGHT,
			  "this user is in none of the groups that may operate");
	return false;
}

/* For each source of its own: else one that knocks all the time would hide what others do. */
static bool may_say(struct gateway *g, const struct sockaddr_storage *address,
		    unsigned int *ret_suppressed)
{
	struct source source = source_of(address);
	struct refusals *found = &g->refusals[0];

	for (struct refusals *f = g->refusals; f < g->refusals + REFUSALS_MAX; f++) {
		if (source_equal(&f->source, &source)) {
			found = f;
			break;
		}
		if (f->limit.window_start_us < found->limit.window_start_us)
			found = f;
	}
	if (!source_equal(&found->source, &source))
		*found = (struct refusals){.source = source};
	return log_ratelimit(&found->limit, clock_boot().us, ret_suppressed);
}

void order_log(const struct request *r, const char *what)
{
	unsigned int left_out = 0;
	bool known = r->route.right != RIGHT_NONE || *r->user; /* else a name was not looked at */
	char user[IDENTIFY_USER_SIZE], source[INET6_ADDRSTRLEN];

	address_text_unmapped(&r->connection->address, source);
	if (r->failure.kind != FAILURE_NONE &&
	    !may_say(r->gateway, &r->connection->address, &left_out))
		return;
	if (left_out)
		log_info("%u more orders from %s were refused", left_out, source);
	log_info("%s by %s%s from %s: %s%s%s", what, known ? "user " : "anybody",
		 known ? identify_user(r, user) : "", source,
		 r->failure.kind == FAILURE_NONE ? "accepted" : "refused",
		 *r->failure.detail ? ": " : "", r->failure.detail);
}

/* ---- dialects ---- */

/* Without parameters a call would be about something else. */
static bool has_parameters(struct request *r, const json_t *parameters)
{
	if (!parameters)
		(void)failure_set(&r->failure, FAILURE_PROCESSING, "out of memory");
	return parameters;
}

json_t *order_ask(struct request *r, const char *method, json_t *parameters)
{
	struct operate_call call = {
		.method = method, .parameters = parameters, .timeout_us = CALL_US};
	json_t *reply;

	if (!has_parameters(r, parameters))
		return NULL;
	status_member(r->gateway, call.server);
	reply = ask_question(r->gateway, &call, &r->failure);
	json_decref(parameters);
	return reply;
}

json_t *order_give(struct request *r, const char *method, json_t *parameters)
{
	return order_give_for(r, method, parameters, CALL_US);
}

json_t *order_give_for(struct request *r, const char *method, json_t *parameters,
		       uint64_t timeout_us)
{
	struct operate_call call = {
		.method = method, .parameters = parameters, .timeout_us = timeout_us};
	struct gateway *g = r->gateway;
	json_t *reply = NULL;

	if (!has_parameters(r, parameters))
		return NULL;
	if (g->n_orders >= ORDERS_MAX) {
		(void)failure_set(&r->failure, FAILURE_FULL, "too many operations are under way");
	} else {
		g->n_orders++;
		status_member(g, call.server);
		reply = ask_agent(g, &call, &r->failure);
		g->n_orders--;
		status_changed(g);
	}
	json_decref(parameters);
	return reply;
}

void order_pause(int ms)
{
	gateway_leave();
	(void)poll(NULL, 0, ms);
	gateway_enter();
}
