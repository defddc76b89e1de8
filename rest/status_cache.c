/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Caches the agent's status (docs/design/rest.md, Snapshot). */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define RENEW_US (100 * USEC_PER_MSEC)
/*
 * A cached status stays valid for this multiple of the agent's response time, which limits the load
 * on the agent to 5 % of a CPU.
 */
#define RENEW_FACTOR 20
/*
 * Maximum lifetime of a cached status. Without this cap, one slow reply, for example from a
 * starting agent, would be cached for a long time.
 */
#define RENEW_MAX_US USEC_PER_SEC
#define GIVE_UP_US   (5 * USEC_PER_SEC)
/*
 * Time that metrics and health requests wait for the agent. It is short because metrics scrapers
 * time out after a few seconds.
 */
#define SOON_US (700 * USEC_PER_MSEC)
/*
 * If the status from a cluster member is older than this, the web UI shows the local node's status
 * instead.
 */
#define DISPLAY_AGE_MAX_US (3 * USEC_PER_SEC)

json_t *status_fetch_from_agent(const struct gateway *g, const struct operate_call *call,
				struct failure *f)
{
	json_t *reply = rest_call_agent(g, call, f);
	json_t *status = json_incref(json_object_get(reply, "status"));

	if (reply && !json_is_object(status))
		(void)failure_set(f, FAILURE_ANALYZING, "the reply from holdfastd has no status");
	json_decref(reply);
	return status;
}

static void fetch_node_status(const struct gateway *g, const char *member, struct agent_reply *ret)
{
	struct operate_call call = {.method = "GetStatus", .timeout_us = GIVE_UP_US};

	*ret = (struct agent_reply){0};
	(void)snprintf(call.server, sizeof call.server, "%s", member);
	ret->json = status_fetch_from_agent(g, &call, &ret->failure);
}

static void fetch_local_status(struct gateway *g, struct agent_reply *ret)
{
	fetch_node_status(g, "", ret);
}

/*
 * Fetches the status from another node that is a cluster member. The member that was used last time
 * is tried first.
 */
static void fetch_member_status(struct gateway *g, struct agent_reply *ret)
{
	char *member = g->status.member;
	struct varlink_member found;
	int r;

	if (*member) {
		fetch_node_status(g, member, ret);
		if (field_get_bool(ret->json, "quorate"))
			return;
		json_decref(ret->json);
		*ret = (struct agent_reply){0};
	}
	gateway_unlock();
	r = varlink_find_member(g->config->socket, &found);
	gateway_lock();
	(void)snprintf(member, OPERATE_SERVER_SIZE, "%s", r > 0 ? found.name : "");
	if (r == -EHOSTUNREACH)
		(void)failure_set(&ret->failure, FAILURE_PROCESSING,
				  "node %s has no quorum: no cluster member is reachable",
				  found.self);
	/*
	 * If `member` is empty, the local agent is asked: this node has rejoined the cluster, or
	 * knows that the whole cluster has stopped.
	 */
	else
		fetch_node_status(g, member, ret);
}

void status_cache_cleanup(struct status_cache *s)
{
	json_decref(s->local.json);
	json_decref(s->remote.json);
}

/* ---- snapshots ---- */

typedef void status_fetch_fn(struct gateway *g, struct agent_reply *ret);

static void refresh_snapshot(struct gateway *g, struct snapshot *s, status_fetch_fn *fetch)
{
	ha_time began = clock_boottime();
	struct agent_reply reply = {0};

	s->in_progress = true;
	fetch(g, &reply);
	s->in_progress = false;
	json_decref(s->json);
	*(struct agent_reply *)s = reply;
	s->requested_at = began;
	s->took_us = ha_time_since(clock_boottime(), began);
	gateway_cond_broadcast();
}

static uint64_t get_snapshot_lifetime_us(const struct snapshot *s)
{
	uint64_t us = s->took_us * RENEW_FACTOR;

	if (us > RENEW_MAX_US)
		return RENEW_MAX_US;
	return us > RENEW_US ? us : RENEW_US;
}

/* Returns the cutoff time for the cache: a snapshot that was requested earlier is stale. */
static ha_time get_staleness_cutoff(const struct gateway *g, const struct snapshot *s)
{
	ha_time fresh = {clock_boottime().us - get_snapshot_lifetime_us(s)};

	return ha_time_max(g->status.changed_at, fresh);
}

static void refresh_if_stale(struct gateway *g, struct snapshot *s, status_fetch_fn *fetch)
{
	ha_time since = get_staleness_cutoff(g, s);

	while (ha_time_before(s->requested_at, since)) {
		if (s->in_progress)
			gateway_cond_wait();
		else
			refresh_snapshot(g, s, fetch);
	}
}

/*
 * Returns the cache entry to serve. If this node has no quorum and `local` is false, the result is
 * the status fetched from a cluster member. In all other cases, the result is the local node's
 * status.
 */
static struct snapshot *choose_local_or_member_snapshot(struct status_cache *s, bool local)
{
	return local || !s->local.json || field_get_bool(s->local.json, "quorate") ? &s->local
										   : &s->remote;
}

static const struct snapshot *get_fresh_snapshot(struct gateway *g, bool local)
{
	struct status_cache *s = &g->status;

	refresh_if_stale(g, &s->local, fetch_local_status);
	if (choose_local_or_member_snapshot(s, local) == &s->local)
		return &s->local;
	refresh_if_stale(g, &s->remote, fetch_member_status);
	return &s->remote;
}

const json_t *status_cache_get(struct gateway *g, bool local, struct failure *f)
{
	const struct snapshot *s = get_fresh_snapshot(g, local);

	*f = s->failure;
	return s->json;
}

static void *run_refresh_thread(void *userdata)
{
	struct gateway *g = userdata;

	gateway_lock();
	refresh_snapshot(g, &g->status.local, fetch_local_status);
	gateway_unlock();
	return NULL;
}

/*
 * Refreshes the local status in a separate thread, because even connecting to a hung agent can take
 * seconds.
 */
static void start_background_refresh(struct gateway *g)
{
	pthread_t thread;

	g->status.local.in_progress = true;
	if (pthread_create(&thread, NULL, run_refresh_thread, g) == 0)
		(void)pthread_detach(thread);
	else
		refresh_snapshot(g, &g->status.local, fetch_local_status);
}

const json_t *status_cache_get_with_short_timeout(struct gateway *g, struct failure *f)
{
	struct snapshot *s = &g->status.local;
	ha_time since = get_staleness_cutoff(g, s), until = ha_time_add(clock_boottime(), SOON_US);

	while (ha_time_before(s->requested_at, since)) {
		ha_time now = clock_boottime();

		if (ha_time_reached(until, now)) {
			(void)failure_set(f, FAILURE_PROCESSING, "holdfastd does not respond");
			return NULL;
		}
		if (!s->in_progress)
			start_background_refresh(g);
		else
			gateway_cond_timedwait(ha_time_since(until, now));
	}
	*f = s->failure;
	return s->json;
}

static void *run_member_refresh_thread(void *userdata)
{
	struct gateway *g = userdata;

	gateway_lock();
	refresh_snapshot(g, &g->status.remote, fetch_member_status);
	gateway_unlock();
	return NULL;
}

const json_t *status_cache_get_for_display(struct gateway *g, char ret_node[OPERATE_SERVER_SIZE],
					   struct failure *f)
{
	struct snapshot *remote = &g->status.remote;
	const json_t *local = status_cache_get(g, true, f);
	ha_time now = clock_boottime(), until = ha_time_add(now, SOON_US);
	pthread_t thread;

	*ret_node = '\0';
	if (!local || field_get_bool(local, "quorate"))
		return local;
	/*
	 * Search for a cluster member in the background. If none is reachable, the search takes
	 * seconds and would stall the web UI.
	 */
	if (!remote->in_progress &&
	    pthread_create(&thread, NULL, run_member_refresh_thread, g) == 0) {
		(void)pthread_detach(thread);
		remote->in_progress = true;
		for (; remote->in_progress && !ha_time_reached(until, now); now = clock_boottime())
			gateway_cond_timedwait(ha_time_since(until, now));
	}
	if (!remote->json || ha_time_since(now, remote->requested_at) > DISPLAY_AGE_MAX_US)
		return status_cache_get(g, true, f);
	if (!remote->in_progress)
		(void)snprintf(ret_node, OPERATE_SERVER_SIZE, "%s", g->status.member);
	return remote->json;
}

void status_cache_wait_for_refresh(struct status_cache *s)
{
	gateway_lock();
	while (s->local.in_progress || s->remote.in_progress)
		gateway_cond_wait();
	gateway_unlock();
}

void status_cache_get_node_to_query(struct gateway *g, char ret[OPERATE_SERVER_SIZE])
{
	bool local = get_fresh_snapshot(g, false) == &g->status.local;

	(void)snprintf(ret, OPERATE_SERVER_SIZE, "%s", local ? "" : g->status.member);
}

void status_cache_invalidate(struct gateway *g)
{
	g->status.changed_at = clock_boottime();
}
