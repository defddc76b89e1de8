/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fetches a configuration that the cluster agreed on while this node was down
 * (docs/design/operations.md, C2). The peers that have it and the witness (WT14) are tried in turn,
 * with exponential backoff.
 */
#include "agent/daemon/api/config_txn.h"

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

static void back_off_fetching(struct config_txn *txn)
{
	txn->fetch_pause_us =
		backoff_next_us(txn->fetch_pause_us, FETCH_PAUSE_US, FETCH_PAUSE_MAX_US);
	txn->fetch_at = ha_time_add(clock_boottime(), txn->fetch_pause_us);
}

static void on_fetched_config_saved(void *userdata, bool ok, const char *found)
{
	struct config_txn *txn = userdata;

	if (ok) {
		txn->fetch_pause_us = 0;
		return; /* the core will request activation of the configuration */
	}
	config_txn_report_problem(txn, txn->fetch_generation, txn->fetch_hash, found);
	back_off_fetching(txn);
}

static void on_config_fetched(void *userdata, bool ok, const char *reply, size_t)
{
	struct config_txn *txn = userdata;
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	char errmsg[CONFIG_BRIEF_SIZE];
	int r;

	txn->fetching = false;
	if (!ok || !report) {
		config_txn_report_problem(txn, txn->fetch_generation, txn->fetch_hash,
					  ok ? "out of memory" : reply);
		back_off_fetching(txn);
		return;
	}
	r = config_txn_set_pending(txn, reply, report, on_fetched_config_saved, txn);
	if (r == -EINVAL)
		config_txn_report_problem(txn, txn->fetch_generation, txn->fetch_hash,
					  config_report_first_error(report, errmsg));
	else if (r >= 0 && txn->pending.config->hash != txn->fetch_hash)
		config_txn_discard(txn); /* the peer has a different configuration by now */
	else if (r >= 0 && txn->pending.restart)
		config_txn_report_problem(txn, txn->fetch_generation, txn->fetch_hash,
					  "the changed settings require a restart: run `holdfast "
					  "config apply --offline`, then restart");
	if (r < 0 || txn->state == CONFIG_TXN_NONE || txn->pending.restart)
		back_off_fetching(txn);
}

/* ---- from the witness ---- */

static void on_witness_text_checked(void *userdata, bool ok, const char *problems, size_t)
{
	struct config_txn *txn = userdata;
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = TAKE_PTR(txn->unchecked_text);
	char errmsg[CONFIG_BRIEF_SIZE];

	if (!ok || !report) {
		on_config_fetched(txn, false, ok ? "out of memory" : problems, 0);
		return;
	}
	config_report_add_lines(report, problems);
	on_config_fetched(txn, !report->errors,
			  report->errors ? config_report_first_error(report, errmsg) : text, 0);
}

void config_fetch_on_witness_reply(struct config_txn *txn, const struct hb_config_reply *reply)
{
	const struct config_version wanted = {txn->fetch_generation, txn->fetch_hash};

	if (!txn->asked_witness || txn->fetching || !reply->text ||
	    !config_version_equal(&wanted, &reply->version))
		return;
	_cleanup_free_ char *text = strdup(reply->text);
	const struct worker_job job = {.queue = WORKER_QUEUE_DISK,
				       .limit_us = CONFIG_CHECK_TIMEOUT_US,
				       .args = {"check"},
				       .text = text,
				       .n = strlen(reply->text),
				       .done = on_witness_text_checked,
				       .userdata = txn};

	txn->asked_witness = false;
	if (!text || worker_submit_job(txn->files, &job) < 0) {
		back_off_fetching(txn);
		return;
	}
	txn->unchecked_text = TAKE_PTR(text);
	txn->fetching = true;
}

/* Returns false if no witness is reachable. */
static bool ask_witness(struct config_txn *txn, ha_time now)
{
	const struct hb_config_query query = {{txn->fetch_generation, txn->fetch_hash}, true};
	struct core_peer_info info;
	uint8_t witness = config_witness_find_reachable(txn, now, &info);

	if (witness != NODE_NONE)
		hb_udp_query_config(txn->lan, witness, &query);
	return witness != NODE_NONE;
}

/* ---- from a peer ---- */

/*
 * Returns the next reachable peer, in round-robin order, whose configuration differs from ours, or
 * NODE_NONE.
 */
static uint8_t choose_source_peer(const struct config_txn *txn, ha_time now)
{
	struct core_peer_info info;

	for (uint8_t k = 1; k <= txn->ctx->config->n_nodes; k++) {
		uint8_t n = (uint8_t)((txn->fetch_from + k) % txn->ctx->config->n_nodes);

		if (n == txn->ctx->self || !config_runs_daemon(txn->ctx->config, n))
			continue;
		core_get_peer_info(txn->ctx->core, n, now, &info);
		if (info.paths && info.config_differs)
			return n;
	}
	return NODE_NONE;
}

static void start_config_fetch(struct config_txn *txn, ha_time now)
{
	uint8_t from = choose_source_peer(txn, now);
	char hash[24];
	struct worker_job job = {
		.queue = WORKER_QUEUE_NETWORK,
		.limit_us = FETCH_LIMIT_US,
		.args = {"fetch", txn->ctx->config->socket_path, NULL, hash},
		.done = on_config_fetched,
		.userdata = txn,
	};

	txn->fetch_at = ha_time_add(now, CONFIG_FETCH_POLL_US);
	/* The witness has every second turn, and the first: the channel may still be starting. */
	txn->asked_witness = (from == NODE_NONE || !txn->asked_witness) && ask_witness(txn, now);
	if (from == NODE_NONE || txn->asked_witness)
		return;
	txn->fetch_from = from;
	job.args[2] = txn->ctx->config->nodes[from].name;
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, txn->fetch_hash);
	if (worker_submit_job(txn->files, &job) < 0)
		back_off_fetching(txn);
	else
		txn->fetching = true;
}

/*
 * Fetches the agreed configuration if it is newer than the local one. If the local file was edited
 * after that configuration was applied, the file is not overwritten, and the status reports the
 * difference.
 */
void config_fetch_if_outdated(struct config_txn *txn, ha_time now)
{
	struct core_cluster_info info;

	if (txn->fetching || !ha_time_reached(txn->fetch_at, now))
		return;
	txn->fetch_at = ha_time_add(now, CONFIG_FETCH_POLL_US);
	core_get_cluster_info(txn->ctx->core, now, &info);
	if (!info.desired.config_hash || info.desired.config_hash == txn->ctx->config->hash ||
	    info.desired.config_generation < txn->generation_max || txn->state == CONFIG_TXN_SAVING)
		return;
	/*
	 * The same generation with a different hash has two possible causes. If the local file was
	 * edited by hand, keep it. If the file was not edited, two partitions agreed on different
	 * configurations, and the cluster's current configuration must be fetched.
	 */
	if (info.desired.config_generation == txn->generation_max &&
	    txn->generation != txn->generation_max)
		return;
	/*
	 * There is nothing to fetch if the agreed configuration is already here. Any other pending
	 * configuration is replaced, because the cluster has not agreed on it.
	 */
	if (txn->due ||
	    (txn->pending.config && txn->pending.config->hash == info.desired.config_hash))
		return;
	txn->fetch_hash = info.desired.config_hash;
	txn->fetch_generation = info.desired.config_generation;
	start_config_fetch(txn, now);
}

void config_fetch_check_soon(struct config_txn *txn)
{
	if (!txn->fetch_pause_us && !txn->asked_witness)
		txn->fetch_at = HA_TIME_ZERO;
}
