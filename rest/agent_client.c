/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Calls from the API server to the agent, each on its own connection. */
#include "rest/gateway.h"

#include <errno.h>
#include <string.h>

#define INTRODUCE_TIMEOUT_US (5 * USEC_PER_SEC)

int rest_connect_agent(const struct gateway *g, const char *node, struct varlink_client **ret,
		       struct failure *f)
{
	const char *socket = g->config->socket;
	char errmsg[VARLINK_HOST_ERROR_SIZE] = "";
	int r = *node ? varlink_client_connect_host(socket, node, errmsg, ret)
		      : varlink_client_connect(socket, ret);

	/* The API server's account may be an administrator, but its users are not. */
	if (r >= 0)
		varlink_client_hide_output(*ret);
	if (*errmsg)
		(void)failure_set(f, r == -ENXIO ? FAILURE_URL : FAILURE_SENDING, "%s", errmsg);
	else if (r < 0)
		(void)failure_set(f, FAILURE_SENDING, "holdfastd cannot be reached at %s: %s%s",
				  socket, strerror(-r),
				  r == -ENOENT || r == -ECONNREFUSED ? " (is holdfastd running?)"
								     : "");
	return r;
}

static void describe_call_error(const struct varlink_client *client, uint64_t timeout_us, int r,
				struct failure *f)
{
	if (r == -EREMOTEIO)
		(void)operate_translate_error(varlink_client_error(client),
					      varlink_client_error_parameters(client), f);
	else if (r == -EBADMSG)
		(void)failure_set(f, FAILURE_ANALYZING, "invalid Varlink reply from holdfastd");
	else if (r == -ECONNRESET)
		(void)failure_set(f, FAILURE_PROCESSING, "holdfastd closed the connection");
	else if (r == -ETIMEDOUT)
		(void)failure_set(f, FAILURE_PROCESSING, "holdfastd did not reply within %llu s",
				  (unsigned long long)(timeout_us / USEC_PER_SEC));
	else
		(void)failure_set(f, FAILURE_PROCESSING, "cannot query holdfastd: %s",
				  strerror(-r));
}

json_t *rest_query_agent_throttled(struct gateway *g, const struct operate_call *call,
				   struct failure *f)
{
	json_t *reply;

	while (g->n_queries == QUERIES_MAX)
		gateway_cond_wait();
	g->n_queries++;
	reply = rest_call_agent(g, call, f);
	g->n_queries--;
	gateway_cond_broadcast();
	return reply;
}

/*
 * Tells the agent on behalf of which user the following call on this connection is made, for the
 * event log. Errors are ignored: the call is then attributed to the API server's account.
 */
static void send_user_name(struct varlink_client *client, const char *user)
{
	json_t *reply = NULL;

	if (user && *user &&
	    varlink_client_call(client, "SetRequester", json_pack("{s:s}", "user", user),
				INTRODUCE_TIMEOUT_US, &reply) >= 0)
		json_decref(reply);
}

json_t *rest_call_agent(const struct gateway *g, const struct operate_call *call, struct failure *f)
{
	struct varlink_client *client = NULL;
	json_t *reply = NULL;
	int r;

	gateway_unlock();
	r = rest_connect_agent(g, call->server, &client, f);
	if (r >= 0) {
		send_user_name(client, call->user);
		r = varlink_client_call(client, call->method, json_incref(call->parameters),
					call->timeout_us, &reply);
		if (r < 0)
			describe_call_error(client, call->timeout_us, r, f);
	}
	(void)varlink_client_free(client);
	gateway_lock();
	return reply;
}
