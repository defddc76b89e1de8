/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stores the logouts from the web UI, and exchanges them with the other nodes (docs/design/rest.md,
 * The page).
 */
#include "agent/manager/request.h"

#include "lib/status/ended_sessions.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#define CALL_US (2 * USEC_PER_SEC)
/* The proxy of a node that has just joined may not listen yet. */
#define ATTEMPTS 10
#define PAUSE_US (200 * USEC_PER_MSEC)

static uint64_t get_now_s(void)
{
	return clock_wall_us() / USEC_PER_SEC;
}

static char *format_path(const struct request_context *req, const char *suffix, char ret[PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/sessions%s", req->config->state_directory, suffix);
	return ret;
}

static void load_list(const struct request_context *req, struct ended_sessions *ret)
{
	char path[PATH_MAX];
	json_auto_t *json = json_load_file(format_path(req, "", path), 0, NULL);

	*ret = (struct ended_sessions){};
	(void)ended_sessions_merge(ret, json, get_now_s());
}

/* Merges `news` into the stored list, and returns the result in `ret`. Returns 0 or -errno. */
static int store_news(const struct request_context *req, const json_t *news,
		      struct ended_sessions *ret)
{
	_cleanup_close_ int lock = -1;
	_cleanup_free_ char *text = NULL;
	json_auto_t *json = NULL;
	char path[PATH_MAX];

	load_list(req, ret);
	if (!ended_sessions_merge(ret, news, get_now_s()))
		return 0;
	lock = open(format_path(req, ".lock", path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (lock < 0 || flock(lock, LOCK_EX) < 0)
		return -errno;
	load_list(req, ret); /* Another request may have changed it meanwhile. */
	(void)ended_sessions_merge(ret, news, get_now_s());
	json = ended_sessions_to_json(ret);
	text = exit_if_null(json_dumps(json, JSON_COMPACT));
	return file_write_atomic(format_path(req, "", path), text, strlen(text), NULL);
}

/* Returns false if another attempt may succeed. Version 0.11.0 answers with an error. */
static bool exchange_with_node(const struct request_context *req, uint8_t node)
{
	char errmsg[VARLINK_HOST_ERROR_SIZE];
	struct varlink_client *client = NULL;
	json_auto_t *theirs = NULL, *reply = NULL;
	struct ended_sessions list;
	int r = varlink_client_connect_host(req->config->socket_path, req->config->nodes[node].name,
					    errmsg, &client);

	if (r < 0)
		return false;
	r = varlink_client_call(client, "SessionList", NULL, CALL_US, &theirs);
	if (r >= 0) {
		const json_t *ended = field_get_object(theirs, "ended");

		(void)store_news(req, ended, &list);
		if (ended_sessions_exceed(&list, ended, get_now_s()))
			r = varlink_client_call(
				client, "SessionEnd",
				json_pack("{s:o}", "ended", ended_sessions_to_json(&list)), CALL_US,
				&reply);
	}
	(void)varlink_client_free(client);
	return r >= 0 || r == -EREMOTEIO;
}

/* Includes the nodes outside the view, because a logout needs no quorum. */
static node_mask find_reachable_peers(const struct request_context *req)
{
	node_mask peers = 0;

	for (uint8_t n = 0; n < req->config->n_nodes; n++) {
		struct core_peer_info info;

		if (n == req->self || !config_runs_daemon(req->config, n))
			continue;
		core_get_peer_info(req->core, n, req->now, &info);
		if (info.state == PEER_MEMBER || info.paths)
			peers |= node_bit(n);
	}
	return peers;
}

/* Returns the nodes that may lack a part of this node's list. */
static node_mask exchange_with_nodes(const struct request_context *req, node_mask nodes)
{
	node_mask failed = 0;
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (!exchange_with_node(req, (uint8_t)n))
			failed |= node_bit(n);
	return failed;
}

json_t *handle_session_exchange(struct request_context *req)
{
	struct ended_sessions list;
	node_mask left;

	/* A node that has any logouts starts the exchange itself. */
	load_list(req, &list);
	if (list.n == 0)
		return NULL;
	left = exchange_with_nodes(req, find_reachable_peers(req));
	for (int i = 1; left && i < ATTEMPTS; i++) {
		(void)usleep(PAUSE_US);
		state_copy_refresh(req);
		left = exchange_with_nodes(req, left & find_reachable_peers(req));
	}
	return NULL;
}

json_t *handle_session_end(struct request_context *req)
{
	const json_t *news = param_get(req, "ended");
	struct ended_sessions list;
	int r;

	if (!json_is_object(news))
		fail_exit_invalid_param("ended");
	r = store_news(req, news, &list);
	if (r < 0)
		fail_exit("failed", "node %s cannot store the logout in %s: %s",
			  req->config->nodes[req->self].name, req->config->state_directory,
			  strerror(-r));
	if (req->from == req->self)
		(void)exchange_with_nodes(req, find_reachable_peers(req));
	return json_object();
}

json_t *handle_session_list(struct request_context *req)
{
	struct ended_sessions list;

	load_list(req, &list);
	return json_pack("{s:o}", "ended", ended_sessions_to_json(&list));
}
