/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks periodically that this node would rejoin after a restart, and tells all nodes (P10). */
#include "agent/daemon/node/restart_check.h"

#include "agent/daemon/worker_client.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/utf8.h"

#include <string.h>

#define INTERVAL_US (30 * USEC_PER_SEC)
#define RECHECK_US  (3 * USEC_PER_SEC)
#define TIMEOUT_US  (30 * USEC_PER_SEC)

void restart_check_init(struct restart_check *check, struct daemon_context *ctx,
			struct worker_client *worker, const char *config_path)
{
	*check = (struct restart_check){.ctx = ctx,
					.worker = worker,
					.config_path = config_path,
					.check_at = ha_time_add(clock_boottime(), INTERVAL_US)};
}

static void on_check_done(void *userdata, bool ok, const char *reply, size_t n)
{
	struct restart_check *check = userdata;
	const char *reported = check->problems[check->ctx->self];
	/* A single failure may come from files that were just being replaced. */
	bool confirmed = !ok && check->failed;
	char text[EVENT_TEXT_SIZE];

	check->failed = !ok;
	check->check_at = ha_time_add(clock_boottime(), ok ? INTERVAL_US : RECHECK_US);
	if (ok && *reported)
		context_log_event(check->ctx, EVENT_RESTART_POSSIBLE, 0, 0, "");
	(void)utf8_sanitize(text, sizeof text, reply, n);
	if (!confirmed || strcmp(text, reported) == 0)
		return;
	if (n >= sizeof text)
		log_warning("restart check: %s", reply);
	context_log_event(check->ctx, EVENT_RESTART_BLOCKED, 0, 0, text);
}

void restart_check_start_if_due(struct restart_check *check, ha_time now)
{
	static const char no_worker[] = "cannot run holdfast-work to check the files";
	const struct worker_job job = {
		.queue = WORKER_QUEUE_CHECK,
		.limit_us = TIMEOUT_US,
		.args = {"restart", check->config_path, check->ctx->config->run_directory},
		.done = on_check_done,
		.userdata = check};

	if (!ha_time_reached(check->check_at, now))
		return;
	check->check_at = HA_TIME_NEVER;
	if (worker_submit_job(check->worker, &job) < 0)
		on_check_done(check, false, no_worker, strlen(no_worker));
}

void restart_check_apply_event(struct restart_check *check, const struct event *event)
{
	if (event->origin >= NODES_MAX)
		return;
	if (event->id == EVENT_RESTART_BLOCKED)
		memcpy(check->problems[event->origin], event->text, EVENT_TEXT_SIZE);
	else if (event->id == EVENT_RESTART_POSSIBLE || event->id == EVENT_AGENT_STARTED ||
		 event->id == EVENT_AGENT_RESUMED)
		check->problems[event->origin][0] = '\0';
}
