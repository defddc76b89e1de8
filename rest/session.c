/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks and ends the sessions of the web UI (docs/design/rest.md, The page). */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/clock.h"

#define LIST_US (3 * USEC_PER_SEC)
#define END_US	(10 * USEC_PER_SEC)

static uint64_t get_now_s(void)
{
	return clock_wall_us() / USEC_PER_SEC;
}

/* The daemon stores the logouts, and passes them on to the other nodes. */
static void send_logouts(struct gateway *g, const char *user, struct failure *f)
{
	json_auto_t *parameters =
		json_pack("{s:o}", "ended", ended_sessions_to_json(&g->sessions.ended));
	const struct operate_call call = {.method = "SessionEnd",
					  .parameters = parameters,
					  .timeout_us = END_US,
					  .user = user};

	json_decref(rest_query_agent_throttled(g, &call, f));
}

/* Also hands over the logouts that took place while the daemon was not running. */
static bool fetch_logouts(struct gateway *g, struct failure *f)
{
	const struct operate_call call = {.method = "SessionList", .timeout_us = LIST_US};
	json_auto_t *reply = NULL;
	const json_t *ended;

	g->sessions.fetched_at = clock_boottime();
	reply = rest_query_agent_throttled(g, &call, f);
	if (!reply)
		return false;
	ended = field_get_object(reply, "ended");
	(void)ended_sessions_merge(&g->sessions.ended, ended, get_now_s());
	if (ended_sessions_exceed(&g->sessions.ended, ended, get_now_s()))
		send_logouts(g, NULL, &(struct failure){});
	return true;
}

bool session_check(struct request *r, uint64_t age_us)
{
	struct gateway *g = r->gateway;
	struct failure failure = {};

	/* Without a daemon, a client can only learn that there is none. */
	if (ha_time_since(clock_boottime(), g->sessions.fetched_at) >= age_us &&
	    !fetch_logouts(g, &failure) && failure.kind != FAILURE_SENDING) {
		(void)failure_set(
			&r->failure, FAILURE_PROCESSING,
			"this node cannot check sessions while holdfastd does not answer");
		return false;
	}
	if (!ended_sessions_contain(&g->sessions.ended, &r->session))
		return true;
	(void)failure_set(&r->failure, FAILURE_LOGIN, "%s", "");
	return false;
}

/* PAM is not asked, so that the session of a locked account cannot return with the account. */
void session_end(struct request *r)
{
	struct failure failure = {};
	char user[AUTH_USER_SIZE];

	if (!auth_read_session(r)) {
		(void)failure_set(&r->failure, FAILURE_LOGIN, "%s", "");
		return;
	}
	if (ended_sessions_add(&r->gateway->sessions.ended, &r->session, get_now_s()))
		log_info("user %s has logged out", auth_format_user_name(r, user));
	send_logouts(r->gateway, auth_format_user_name(r, user), &failure);
	if (failure.kind != FAILURE_NONE)
		(void)failure_set(&r->failure, FAILURE_PROCESSING,
				  "the session has ended on this node only. Repeat the request "
				  "on another node: %s",
				  failure.detail);
}
