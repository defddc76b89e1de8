/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fetches a configuration that the cluster agreed on while this node was down
 * (docs/design/operations.md, C2). The peers that have it are tried in turn, with exponential
 * backoff.
 */
#include "agent/api/config_txn.h"

#include "agent/daemon/worker_client.h"
#include "include/config_values.h"
#include "lib/util/backoff.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define FETCH_LIMIT_US	   (60 * USEC_PER_SEC)
#define FETCH_PAUSE_US	   (2 * USEC_PER_SEC)
#define FETCH_PAUSE_MAX_US (60 * USEC_PER_SEC)

static void back_off_fetching(struct config_txn *a)
{
	a->fetch_pause_us = backoff_next_us(a->fetch_pause_us, FETCH_PAUSE_US, FETCH_PAUSE_MAX_US);
	a->fetch_at = ha_time_add(clock_boottime(), a->fetch_pause_us);
}

static void on_fetched_config_saved(void *userdata, bool ok, const char *found)
{
	struct config_txn *a = userdata;

	if (ok) {
		a->fetch_pause_us = 0;
		return; /* the core will request activation of the configuration */
	}
	config_txn_report_problem(a, a->fetch_generation, a->fetch_hash, found);
	back_off_fetching(a);
}

static void on_config_fetched(void *userdata, bool ok, const char *reply, size_t)
{
	struct config_txn *a = userdata;
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	char errmsg[CONFIG_BRIEF_SIZE];
	int r;

	a->fetching = false;
	if (!ok || !report) {
		config_txn_report_problem(a, a->fetch_generation, a->fetch_hash,
					  ok ? "out of memory" : reply);
		back_off_fetching(a);
		return;
	}
	r = config_txn_set_pending(a, reply, report, on_fetched_config_saved, a);
	if (r == -EINVAL)
		config_txn_report_problem(a, a->fetch_generation, a->fetch_hash,
					  config_report_first_error(report, errmsg));
	else if (r >= 0 && a->pending->hash != a->fetch_hash)
		config_txn_discard(a); /* the peer has a different configuration by now */
	else if (r >= 0 && a->pending_restart)
		config_txn_report_problem(a, a->fetch_generation, a->fetch_hash,
					  "the changed settings require a restart: run `holdfast "
					  "config apply --offline`, then restart");
	if (r < 0 || a->state == CONFIG_TXN_NONE || a->pending_restart)
		back_off_fetching(a);
}

/*
 * Returns the next reachable peer, in round-robin order, whose configuration differs from ours, or
 * NODE_NONE.
 */
static uint8_t choose_source_peer(const struct config_txn *a, ha_time now)
{
	struct core_peer_info info;

	for (uint8_t k = 1; k <= a->ctx->config->n_nodes; k++) {
		uint8_t n = (uint8_t)((a->fetch_from + k) % a->ctx->config->n_nodes);

		if (n == a->ctx->self)
			continue;
		core_get_peer_info(a->ctx->core, n, now, &info);
		if (info.paths && info.config_differs)
			return n;
	}
	return NODE_NONE;
}

static void start_config_fetch(struct config_txn *a, ha_time now)
{
	uint8_t from = choose_source_peer(a, now);
	char hash[24];
	struct worker_job job = {
		.queue = WORKER_QUEUE_NETWORK,
		.limit_us = FETCH_LIMIT_US,
		.args = {"fetch", a->ctx->config->socket_path, NULL, hash},
		.done = on_config_fetched,
		.userdata = a,
	};

	a->fetch_at = ha_time_add(now, CONFIG_FETCH_POLL_US);
	if (from == NODE_NONE)
		return;
	a->fetch_from = from;
	job.args[2] = a->ctx->config->nodes[from].name;
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, a->fetch_hash);
	if (worker_submit_job(a->files, &job) < 0)
		back_off_fetching(a);
	else
		a->fetching = true;
}

/*
 * Fetches the agreed configuration if it is newer than the local one. If the local file was edited
 * after that configuration was applied, the file is not overwritten, and the status reports the
 * difference.
 */
void config_fetch_if_outdated(struct config_txn *a, ha_time now)
{
	struct core_cluster_info info;

	if (a->fetching || !ha_time_reached(a->fetch_at, now))
		return;
	a->fetch_at = ha_time_add(now, CONFIG_FETCH_POLL_US);
	core_get_cluster_info(a->ctx->core, now, &info);
	if (!info.desired.config_hash || info.desired.config_hash == a->ctx->config->hash ||
	    info.desired.config_generation < a->generation_max || a->state == CONFIG_TXN_SAVING)
		return;
	/*
	 * The same generation with a different hash has two possible causes. If the local file was
	 * edited by hand, keep it. If the file was not edited, two partitions agreed on different
	 * configurations, and the cluster's current configuration must be fetched.
	 */
	if (info.desired.config_generation == a->generation_max &&
	    a->generation != a->generation_max)
		return;
	/*
	 * There is nothing to fetch if the agreed configuration is already here. Any other pending
	 * configuration is replaced, because the cluster has not agreed on it.
	 */
	if (a->due || (a->pending && a->pending->hash == info.desired.config_hash))
		return;
	a->fetch_hash = info.desired.config_hash;
	a->fetch_generation = info.desired.config_generation;
	start_config_fetch(a, now);
}
