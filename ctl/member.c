/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whom to ask about the cluster: a node outside knows its own part only, and can order nothing. */
#include "ctl/internal.h"
#include "include/member.h"
#include "include/status.h"
#include "util/clock.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define ANSWER_US  (5 * USEC_PER_SEC) /* of this node's agent */
#define SEARCH_US  (2 * USEC_PER_SEC) /* all that are tried, together */
#define CHANGE_US  USEC_PER_SEC	      /* while members change nobody has a quorum for a moment */
#define AGAIN_MS   100
#define TRIED_MAX  8	     /* at once: others of this user have connections, too */
#define TRIED_LONG 500000ULL /* whoever has begun to answer ends soon */

/* What the agent says of the cluster; with the servers if `servers`. */
static int ask(struct ctl_client *client, bool servers, uint64_t timeout_us, json_t **ret)
{
	json_t *reply = NULL;
	json_t *lists =
		servers ? json_pack("{s:[s]}", "lists", "servers") : json_pack("{s:[]}", "lists");
	int r = ctl_client_call(client, "GetStatus", lists, timeout_us, &reply);

	if (r < 0)
		return r;
	*ret = json_incref(json_object_get(reply, "status"));
	json_decref(reply);
	return *ret ? 0 : -EBADMSG;
}

static bool is_quorate(struct ctl_client *client, uint64_t timeout_us)
{
	json_t *status = NULL;
	bool quorate =
		ask(client, false, timeout_us, &status) >= 0 && field_bool(status, "quorate");

	json_decref(status);
	return quorate;
}

/* ---- those that are tried ---- */

struct tried {
	const char *name;
	struct ctl_client *client; /* NULL: it is none, or cannot be reached */
};

static bool is_near(const json_t *server)
{
	return !field_is(server, "state", "silent") && !field_is(server, "state", "unknown");
}

/* Begins to connect to other nodes, first to those that this node hears. */
static size_t begin_all(const char *path, const json_t *status, struct tried tried[TRIED_MAX])
{
	const json_t *server;
	size_t n = 0;

	for (int far = 0; far < 2; far++)
		field_each (server, status, "servers") {
			struct tried *t = &tried[n];

			if (n == TRIED_MAX || field_bool(server, "self") || is_near(server) == far)
				continue;
			*t = (struct tried){.name = field_string(server, "name")};
			n += ctl_client_begin_host(path, t->name, &t->client) >= 0;
		}
	return n;
}

/* The next node of which the channel says whether there is a way to it; false: none in time. */
static bool wait_for_one(struct tried tried[TRIED_MAX], size_t n, ha_time until, size_t *ret)
{
	struct pollfd fds[TRIED_MAX];
	uint64_t left_us = ha_time_since(until, clock_boot());
	bool any = false;

	for (size_t i = 0; i < n; i++) {
		fds[i] =
			(struct pollfd){.fd = tried[i].client ? ctl_client_fd(tried[i].client) : -1,
					.events = POLLIN};
		any |= tried[i].client != NULL;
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

/* -EINPROGRESS: some answer, but none of them has a quorum. */
static int search(const char *path, const json_t *status, struct ctl_member *ret)
{
	ha_time until = ha_time_add(clock_boot(), SEARCH_US);
	struct tried tried[TRIED_MAX] = {0};
	size_t n = begin_all(path, status, tried), at;
	char why[CTL_HOST_ERROR_SIZE];
	int r = -EHOSTUNREACH;

	while (r < 0 && wait_for_one(tried, n, until, &at)) {
		struct tried *t = &tried[at];

		if (ctl_client_reached(t->client, TRIED_LONG, why) >= 0) {
			r = is_quorate(t->client, TRIED_LONG) ? 1 : -EINPROGRESS;
			if (r > 0)
				(void)snprintf(ret->name, sizeof ret->name, "%s", t->name);
		}
		t->client = ctl_client_free(t->client);
	}
	for (size_t i = 0; i < n; i++)
		(void)ctl_client_free(tried[i].client);
	return r;
}

/* Of a cluster that was stopped every node knows all. */
static bool all_have_left(const json_t *status)
{
	const json_t *server;

	field_each (server, status, "servers")
		if (!field_is(server, "state", "left"))
			return false;
	return true;
}

static int find(const char *path, struct ctl_member *ret)
{
	struct ctl_client *client = NULL;
	json_t *status = NULL;
	int r = ctl_client_connect(path, &client);

	*ret = (struct ctl_member){0};
	if (r >= 0)
		r = is_quorate(client, ANSWER_US) ? 0 : ask(client, true, ANSWER_US, &status);
	(void)ctl_client_free(client);
	if (r < 0 || !status)
		return r;
	(void)snprintf(ret->self, sizeof ret->self, "%s", field_string(status, "self"));
	r = all_have_left(status) ? 0 : search(path, status, ret);
	json_decref(status);
	return r;
}

int ctl_find_member(const char *path, struct ctl_member *ret)
{
	ha_time until = ha_time_add(clock_boot(), CHANGE_US);
	int r = find(path, ret);

	while (r == -EINPROGRESS && ha_time_before(clock_boot(), until)) {
		(void)poll(NULL, 0, AGAIN_MS); /* a signal ends it early */
		r = find(path, ret);
	}
	return r == -EINPROGRESS ? -EHOSTUNREACH : r;
}
