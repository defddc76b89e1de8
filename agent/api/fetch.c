/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A configuration that the cluster agreed on while this node was away is fetched from a peer that
 * has it (docs/operations.md, C2), from one after the other, with growing pauses. */
#include "agent/api/apply.h"

#include "agent/files/files.h"
#include "include/config_take.h"
#include "util/backoff.h"
#include "util/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define FETCH_LIMIT_US	   (60 * USEC_PER_SEC)
#define FETCH_PAUSE_US	   (2 * USEC_PER_SEC)
#define FETCH_PAUSE_MAX_US (60 * USEC_PER_SEC)

static void pause_fetching(struct apply *a)
{
	a->fetch_pause_us = backoff_next_us(a->fetch_pause_us, FETCH_PAUSE_US, FETCH_PAUSE_MAX_US);
	a->fetch_at = ha_time_add(clock_boot(), a->fetch_pause_us);
}

static void on_fetched_kept(void *userdata, bool ok, const char *found)
{
	struct apply *a = userdata;

	if (ok) {
		a->fetch_pause_us = 0;
		return; /* the core orders what is next */
	}
	apply_problem(a, a->fetch_generation, a->fetch_hash, found);
	pause_fetching(a);
}

static void on_fetched(void *userdata, bool ok, const char *answer, size_t)
{
	struct apply *a = userdata;
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	char why[CONFIG_BRIEF_SIZE];
	int r;

	a->fetching = false;
	if (!ok || !report) {
		apply_problem(a, a->fetch_generation, a->fetch_hash, ok ? "no memory" : answer);
		pause_fetching(a);
		return;
	}
	r = apply_prepare(a, answer, report, on_fetched_kept, a);
	if (r == -EINVAL)
		apply_problem(a, a->fetch_generation, a->fetch_hash,
			      config_report_brief(report, why));
	else if (r >= 0 && a->pending->hash != a->fetch_hash)
		apply_forget(a); /* it was replaced there meanwhile */
	else if (r >= 0 && a->pending_restart)
		apply_problem(a, a->fetch_generation, a->fetch_hash,
			      "it changes keys that need a restart: "
			      "`holdfast config apply --offline`, and restart");
	if (r < 0 || a->state == APPLY_NONE || a->pending_restart)
		pause_fetching(a);
}

/* The next node after the one that was asked last that runs with what we want; NODE_NONE. */
static uint8_t choose_source(const struct apply *a, ha_time now)
{
	struct core_peer_info info;

	for (uint8_t k = 1; k <= a->host->config->n_nodes; k++) {
		uint8_t n = (uint8_t)((a->fetch_from + k) % a->host->config->n_nodes);

		if (n == a->host->self)
			continue;
		core_peer_info(a->host->core, n, now, &info);
		if (info.paths && info.config_differs)
			return n;
	}
	return NODE_NONE;
}

static void fetch(struct apply *a, ha_time now)
{
	uint8_t from = choose_source(a, now);
	char hash[24];
	struct files_job job = {
		.lane = FILES_NETWORK,
		.limit_us = FETCH_LIMIT_US,
		.args = {"fetch", a->host->config->socket_path, NULL, hash},
		.done = on_fetched,
		.userdata = a,
	};

	a->fetch_at = ha_time_add(now, APPLY_LOOK_US);
	if (from == NODE_NONE)
		return;
	a->fetch_from = from;
	job.args[2] = a->host->config->nodes[from].name;
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, a->fetch_hash);
	if (files_run(a->files, &job) < 0)
		pause_fetching(a);
	else
		a->fetching = true;
}

/* Whether the cluster has agreed on something newer that is not here. A file that somebody has
 * changed after the newest one was applied is left alone: it shows as different. */
void apply_look_for_newer(struct apply *a, ha_time now)
{
	struct core_cluster_info info;

	if (a->fetching || !ha_time_reached(a->fetch_at, now))
		return;
	a->fetch_at = ha_time_add(now, APPLY_LOOK_US);
	core_cluster_info(a->host->core, now, &info);
	if (!info.intent.config_hash || info.intent.config_hash == a->host->config->hash ||
	    info.intent.config_generation < a->generation_max || a->state == APPLY_KEEPING)
		return;
	/* of two with one number, that halves agreed on, the newer row names the right one */
	if (info.intent.config_generation == a->generation_max &&
	    a->generation != a->generation_max)
		return;
	/* Another one that is only ready is replaced: the cluster goes on without it. */
	if (a->due || (a->pending && a->pending->hash == info.intent.config_hash))
		return;
	a->fetch_hash = info.intent.config_hash;
	a->fetch_generation = info.intent.config_generation;
	fetch(a, now);
}
