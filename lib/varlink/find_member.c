/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds a cluster member to which commands can be sent. A node that is not currently a member knows
 * only its own state and cannot run cluster commands.
 */
#include "lib/varlink/internal.h"
#include "include/find_member.h"
#include "include/status.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define LOCAL_TIMEOUT_US (5 * USEC_PER_SEC) /* The timeout for calls to the local daemon. */
/* The total time allowed for querying the other nodes. */
#define SEARCH_US (2 * USEC_PER_SEC)
/*
 * How long to keep searching if no node has quorum. Quorum can be lost briefly during a membership
 * change.
 */
#define CHANGE_US USEC_PER_SEC
#define RETRY_MS  100
/*
 * The maximum number of nodes contacted in parallel. It is kept low because the same user may need
 * connections for other clients.
 */
#define CANDIDATES_MAX 8
/* The timeout for a node that has already started to reply, and should therefore finish soon. */
#define CANDIDATE_TIMEOUT_US 500000ULL

/* Fetches the cluster status, including the node list if `servers` is set. */
static int query_status(struct varlink_client *client, bool servers, uint64_t timeout_us,
			json_t **ret)
{
	json_t *reply = NULL;
	json_t *lists =
		servers ? json_pack("{s:[s]}", "lists", "nodes") : json_pack("{s:[]}", "lists");
	int r = varlink_client_call(client, "GetStatus", lists, timeout_us, &reply);

	if (r < 0)
		return r;
	*ret = json_incref(json_object_get(reply, "status"));
	json_decref(reply);
	return *ret ? 0 : -EBADMSG;
}

static bool is_quorate(struct varlink_client *client, uint64_t timeout_us)
{
	json_t *status = NULL;
	bool quorate = query_status(client, false, timeout_us, &status) >= 0 &&
		       field_get_bool(status, "quorate");

	json_decref(status);
	return quorate;
}

/* ---- querying the other nodes ---- */

struct candidate {
	const char *name;
	struct varlink_client *client; /* NULL if the node is not a member or is unreachable. */
};

static bool is_node_reachable(const json_t *server)
{
	return !field_equals(server, "state", "unreachable") &&
	       !field_equals(server, "state", "unknown");
}

/* Starts connecting to other nodes, preferring those from which this node receives heartbeats. */
static size_t start_connecting_to_other_nodes(const char *path, const json_t *status,
					      struct candidate candidates[CANDIDATES_MAX])
{
	const json_t *server;
	size_t n = 0;

	for (int unreachable = 0; unreachable < 2; unreachable++)
		field_each (server, status, "nodes") {
			struct candidate *t = &candidates[n];

			if (n == CANDIDATES_MAX || field_get_bool(server, "self") ||
			    !status_node_runs_daemon(server) ||
			    is_node_reachable(server) == unreachable)
				continue;
			*t = (struct candidate){.name = field_get_string(server, "name")};
			n += varlink_client_start_connect(path, t->name, &t->client) >= 0;
		}
	return n;
}

/*
 * Waits until the proxy reports success or failure for the connection to any of the nodes, and
 * stores that node's index in *ret. Returns false on timeout.
 */
static bool wait_for_any_node_connection(struct candidate candidates[CANDIDATES_MAX], size_t n,
					 ha_time until, size_t *ret)
{
	struct pollfd fds[CANDIDATES_MAX];
	uint64_t left_us = ha_time_since(until, clock_boottime());
	bool any = false;

	for (size_t i = 0; i < n; i++) {
		fds[i] = (struct pollfd){
			.fd = candidates[i].client ? varlink_client_fd(candidates[i].client) : -1,
			.events = POLLIN};
		any |= candidates[i].client != NULL;
	}
	if (!any || left_us == 0 || poll(fds, n, (int)(left_us / USEC_PER_MSEC) + 1) <= 0)
		return false;
	for (size_t i = 0; i < n; i++)
		if (fds[i].revents) {
			*ret = i;
			return true;
		}
	return false;
}

/*
 * Searches the other nodes for one that has quorum. Returns 1 and stores its name in ret->name,
 * -EINPROGRESS if some nodes reply but none has quorum, or -EHOSTUNREACH if none replies.
 */
static int find_quorate_peer(const char *path, const json_t *status, struct varlink_member *ret)
{
	ha_time until = ha_time_add(clock_boottime(), SEARCH_US);
	struct candidate candidates[CANDIDATES_MAX] = {0};
	size_t n = start_connecting_to_other_nodes(path, status, candidates), at;
	char errmsg[VARLINK_HOST_ERROR_SIZE];
	int r = -EHOSTUNREACH;

	while (r < 0 && wait_for_any_node_connection(candidates, n, until, &at)) {
		struct candidate *t = &candidates[at];

		if (varlink_client_finish_connect(t->client, CANDIDATE_TIMEOUT_US, errmsg) >= 0) {
			r = is_quorate(t->client, CANDIDATE_TIMEOUT_US) ? 1 : -EINPROGRESS;
			if (r > 0)
				(void)snprintf(ret->name, sizeof ret->name, "%s", t->name);
		}
		t->client = varlink_client_free(t->client);
	}
	for (size_t i = 0; i < n; i++)
		(void)varlink_client_free(candidates[i].client);
	return r;
}

/*
 * Returns whether every node has left the cluster, as happens when the whole cluster is stopped.
 * The local node then knows the complete state, so no member has to be found.
 */
static bool have_all_nodes_left(const json_t *status)
{
	const json_t *server;

	field_each (server, status, "nodes")
		if (!field_equals(server, "state", "left"))
			return false;
	return true;
}

static int try_find_member(const char *path, struct varlink_member *ret)
{
	struct varlink_client *client = NULL;
	json_t *status = NULL;
	int r = varlink_client_connect(path, &client);

	*ret = (struct varlink_member){0};
	if (r >= 0)
		r = is_quorate(client, LOCAL_TIMEOUT_US)
			    ? 0
			    : query_status(client, true, LOCAL_TIMEOUT_US, &status);
	(void)varlink_client_free(client);
	if (r < 0 || !status)
		return r;
	(void)snprintf(ret->self, sizeof ret->self, "%s", field_get_string(status, "self"));
	r = have_all_nodes_left(status) ? 0 : find_quorate_peer(path, status, ret);
	json_decref(status);
	return r;
}

int varlink_find_member(const char *path, struct varlink_member *ret)
{
	ha_time until = ha_time_add(clock_boottime(), CHANGE_US);
	int r = try_find_member(path, ret);

	while (r == -EINPROGRESS && ha_time_before(clock_boottime(), until)) {
		/* A signal may cut this pause short, which is harmless. */
		(void)poll(NULL, 0, RETRY_MS);
		r = try_find_member(path, ret);
	}
	return r == -EINPROGRESS ? -EHOSTUNREACH : r;
}
