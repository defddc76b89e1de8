/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The built-in health check for resources whose drivers are not notified of failures. The check
 * runs a program, such as an OCF agent, at the intervals that the program recommends. The intervals
 * are queried each time the monitor starts.
 *
 * If a deeper check (see OCF_CHECK_LEVEL) fails without ever having succeeded, it is skipped until
 * the next start. The result "not running" is an error at once, whereas a timeout is retried once.
 * An inconclusive check, or the lack of a free child process, causes only a warning.
 */
#include "include/resource.h"
#include "agent/helpers/monitor/worker.h"
#include "lib/util/clock.h"

#include <stdio.h>
#include <string.h>

/* initial grace period, because a resource agent's start may return before the service is ready */
#define STARTUP_GRACE_US (10 * USEC_PER_SEC)

struct check_schedule {
	unsigned int n;	      /* number of checks that the agent recommends; 0: not queried yet */
	unsigned int current; /* index of the running check */
	struct resource_check checks[RESOURCE_CHECKS_MAX];
	ha_time due[RESOURCE_CHECKS_MAX];
	/* for each check, whether it has succeeded since the monitor started */
	bool good[RESOURCE_CHECKS_MAX];
	/* the last check actually ran the agent; otherwise its result is not counted */
	bool agent_ran;
	uint16_t failures; /* the monitor's failure count before the last check */
};

static const struct resource_config *get_monitored_resource(const struct monitor *m)
{
	return &m->worker->config->resources[m->config->resource];
}

/* ---- in a child process ---- */

static void run_resource_check(const struct monitor *m, struct job_result *ret)
{
	const struct resource_runner runner = {
		.config = m->worker->config, .run = job_run_program, .userdata = ret};
	const struct resource_config *r = get_monitored_resource(m);
	const struct resource_check check = ret->checks[0];

	ret->value[0] = resource_get_monitor_ops(r->type)->run_check(r, &check, &runner, ret->text);
}

static void query_recommended_checks(const struct monitor *m, struct job_result *ret)
{
	const struct resource_config *r = get_monitored_resource(m);
	int n = resource_get_monitor_ops(r->type)->list_checks(r, ret->checks, ret->text);

	for (int i = n > 0 ? n : 0; i < RESOURCE_CHECKS_MAX; i++)
		ret->checks[i] = (struct resource_check){0};
}

/* ---- the check ---- */

static void begin_resource_check(struct monitor *m);

/* Prevents the current check from triggering a recovery. A failure is still reported. */
static void disable_recovery_for_this_check(struct monitor *m)
{
	struct check_schedule *schedule = m->priv;

	m->plan.config.retries = UINT8_MAX;
	m->plan.config.recover_on_timeout = false;
	schedule->agent_ran = false;
}

static void finish_inconclusive(struct monitor *m, const char *text)
{
	disable_recovery_for_this_check(m);
	check_time_out(m, "%s", text);
}

static void on_check_job_started(struct monitor *m)
{
	struct check_schedule *schedule = m->priv;

	m->plan.config.retries = 1;
	m->plan.config.recover_on_timeout = true;
	schedule->agent_ran = true;
}

static void on_check_job_done(struct monitor *m, const struct job_result *result)
{
	struct check_schedule *schedule = m->priv;
	unsigned int current = schedule->current;

	if (result->value[0] == RESOURCE_PROBE_RUNNING) {
		schedule->good[current] = true;
		check_succeed(m);
	} else if (result->value[0] != RESOURCE_PROBE_STOPPED) {
		finish_inconclusive(m, result->text);
	} else if (current > 0 && !schedule->good[current]) {
		schedule->n = current;
		finish_inconclusive(m, result->text);
	} else {
		if (resource_get_monitor_ops(get_monitored_resource(m)->type)->ready_after_start)
			monitor_plan_end_grace_period(&m->plan);
		m->plan.config.retries = 0;
		check_fail(m, "%s", result->text);
	}
}

/*
 * Returns an adjusted start time that shortens the monitor's first interval. Groups start together,
 * so their agents would otherwise all run at the same moment and cause load peaks. Each monitor's
 * offset is derived from a different multiple of the golden ratio, which spreads the offsets
 * evenly.
 */
static ha_time stagger_first_interval(const struct monitor *m, ha_time now)
{
	uint64_t earlier_us = m->plan.config.interval_us / 65536 * (uint16_t)(m->index * 40503U);

	return (ha_time){now.us > earlier_us ? now.us - earlier_us : now.us};
}

static void on_recommended_checks_received(struct monitor *m, const struct job_result *result)
{
	struct check_schedule *schedule = m->priv;
	ha_time now = clock_boottime();

	if (!result->checks[0].interval_s) {
		finish_inconclusive(m, result->text);
		return;
	}
	m->plan.grace_until = ha_time_add(now, ha_time_scale(STARTUP_GRACE_US, m->plan.ratio));
	m->plan.config.interval_us = UINT64_MAX;
	while (schedule->n < RESOURCE_CHECKS_MAX && result->checks[schedule->n].interval_s) {
		uint64_t interval_us = result->checks[schedule->n].interval_s * USEC_PER_SEC;

		schedule->checks[schedule->n] = result->checks[schedule->n];
		schedule->due[schedule->n] = schedule->n ? ha_time_add(now, interval_us) : now;
		if (interval_us < m->plan.config.interval_us)
			m->plan.config.interval_us = interval_us;
		schedule->n++;
	}
	m->plan.due = stagger_first_interval(m, now);
	begin_resource_check(m);
}

static const struct check_job metadata_job = {.run = query_recommended_checks,
					      .done = on_recommended_checks_received,
					      .timeout_text =
						      "its resource agent returns no metadata"};
static const struct check_job check_job = {.run = run_resource_check,
					   .done = on_check_job_done,
					   .begun = on_check_job_started,
					   .timeout_text = "no answer"};

/*
 * Runs the most thorough of the resource agent's checks (highest OCF_CHECK_LEVEL) that is due, and
 * reschedules the lighter ones as if they had run too. On the first call, the agent is first asked
 * which checks it recommends.
 */
static void begin_resource_check(struct monitor *m)
{
	struct check_schedule *schedule = m->priv;
	ha_time now = clock_boottime();

	if (schedule->n && !schedule->agent_ran)
		m->plan.failures = schedule->failures;
	disable_recovery_for_this_check(m);
	if (!schedule->n) {
		child_pool_start_job(m, &metadata_job);
		return;
	}
	schedule->failures = m->plan.failures;
	schedule->current = schedule->n - 1;
	while (schedule->current > 0 && !ha_time_reached(schedule->due[schedule->current], now))
		schedule->current--;
	for (unsigned int i = 0; i <= schedule->current; i++)
		schedule->due[i] = ha_time_add(now, schedule->checks[i].interval_s * USEC_PER_SEC);
	m->resource_check = schedule->checks[schedule->current];
	if (m->resource_check.timeout_s)
		m->plan.config.timeout_us = m->resource_check.timeout_s * USEC_PER_SEC;
	check_update_timer(m);
	child_pool_start_job(m, &check_job);
}

static void reset_resource_monitor(struct monitor *m)
{
	memset(m->priv, 0, sizeof(struct check_schedule));
	m->plan.config.interval_us = m->config->interval_us;
	m->plan.config.timeout_us = m->config->timeout_us;
}

const struct monitor_driver monitor_driver_resource = {.priv_size = sizeof(struct check_schedule),
						       .begin = begin_resource_check,
						       .stop = reset_resource_monitor};
