/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The own check of a resource whose end no driver hears of: its type asks a program, an OCF agent,
 * as often as that advises. What it advises is asked first, at each start.
 *
 * A deeper look that was never good says nothing: it is left out until the next start. An answer
 * that it does not run counts at once, none within the time limit the second time; who does not
 * know, or was not asked for want of a process, leaves all as it is.
 */
#include "include/resource.h"
#include "monitor/worker.h"
#include "util/clock.h"

#include <stdio.h>
#include <string.h>

#define PATIENCE_US (10 * USEC_PER_SEC) /* an agent may say too early that it has started */

struct looks {
	unsigned int n;	  /* 0: its agent has not said yet how to look */
	unsigned int now; /* which one is in progress */
	struct resource_look of[RESOURCE_LOOKS_MAX];
	ha_time due[RESOURCE_LOOKS_MAX];
	bool good[RESOURCE_LOOKS_MAX]; /* once, since the start */
	bool asked;		       /* the last check asked the agent; else it does not count */
	uint16_t failures;	       /* the count of the plan before that check */
};

static const struct resource_config *resource_of(const struct monitor *m)
{
	return &m->worker->config->resources[m->config->resource];
}

/* ---- in a process for jobs ---- */

static void look(const struct monitor *m, struct job_result *ret)
{
	const struct resource_runner runner = {
		.config = m->worker->config, .run = job_run_program, .userdata = ret};
	const struct resource_config *r = resource_of(m);
	const struct resource_look how = ret->looks[0];

	ret->value[0] = resource_watcher(r->type)->look_now(r, &how, &runner, ret->text);
}

static void ask_how(const struct monitor *m, struct job_result *ret)
{
	const struct resource_config *r = resource_of(m);
	int n = resource_watcher(r->type)->looks(r, ret->looks, ret->text);

	for (int i = n > 0 ? n : 0; i < RESOURCE_LOOKS_MAX; i++)
		ret->looks[i] = (struct resource_look){0};
}

/* ---- the check ---- */

static void begin(struct monitor *m);

/* A failure of this check is reported, but causes no recovery. */
static void count_nothing(struct monitor *m)
{
	struct looks *looks = m->own;

	m->plan.config.retries = UINT8_MAX;
	m->plan.config.recover_on_timeout = false;
	looks->asked = false;
}

static void unsure(struct monitor *m, const char *text)
{
	count_nothing(m);
	worker_timed_out(m, "%s", text);
}

static void asked(struct monitor *m)
{
	struct looks *looks = m->own;

	m->plan.config.retries = 1;
	m->plan.config.recover_on_timeout = true;
	looks->asked = true;
}

static void looked(struct monitor *m, const struct job_result *result)
{
	struct looks *looks = m->own;
	unsigned int now = looks->now;

	if (result->value[0] == RESOURCE_RUNS) {
		looks->good[now] = true;
		worker_good(m);
	} else if (result->value[0] != RESOURCE_GONE) {
		unsure(m, result->text);
	} else if (now > 0 && !looks->good[now]) {
		looks->n = now;
		unsure(m, result->text);
	} else {
		m->plan.config.retries = 0;
		worker_failed(m, "%s", result->text);
	}
}

/*
 * Groups start together, and to ask all their agents at the same moment again and again would be a
 * load. So the first interval of each is shorter by another part; in multiples of the golden ratio,
 * which come close together never.
 */
static ha_time spread_out(const struct monitor *m, ha_time now)
{
	uint64_t earlier_us = m->plan.config.interval_us / 65536 * (uint16_t)(m->index * 40503U);

	return (ha_time){now.us > earlier_us ? now.us - earlier_us : now.us};
}

static void told_how(struct monitor *m, const struct job_result *result)
{
	struct looks *looks = m->own;
	ha_time now = clock_boot();

	if (!result->looks[0].interval_s) {
		unsure(m, result->text);
		return;
	}
	m->plan.patient_until = ha_time_add(now, PATIENCE_US);
	m->plan.config.interval_us = UINT64_MAX;
	while (looks->n < RESOURCE_LOOKS_MAX && result->looks[looks->n].interval_s) {
		uint64_t interval_us = result->looks[looks->n].interval_s * USEC_PER_SEC;

		looks->of[looks->n] = result->looks[looks->n];
		looks->due[looks->n] = looks->n ? ha_time_add(now, interval_us) : now;
		if (interval_us < m->plan.config.interval_us)
			m->plan.config.interval_us = interval_us;
		looks->n++;
	}
	m->plan.due = spread_out(m, now);
	begin(m);
}

static const struct job how_job = {
	.run = ask_how, .done = told_how, .waits_for = "its resource agent gives no metadata"};
static const struct job look_job = {
	.run = look, .done = looked, .begun = asked, .waits_for = "no answer"};

/* The deepest one that is due, which looks at all that the others do. */
static void begin(struct monitor *m)
{
	struct looks *looks = m->own;
	ha_time now = clock_boot();

	if (looks->n && !looks->asked)
		m->plan.failures = looks->failures;
	count_nothing(m);
	if (!looks->n) {
		worker_start_job(m, &how_job);
		return;
	}
	looks->failures = m->plan.failures;
	looks->now = looks->n - 1;
	while (looks->now > 0 && !ha_time_reached(looks->due[looks->now], now))
		looks->now--;
	for (unsigned int i = 0; i <= looks->now; i++)
		looks->due[i] = ha_time_add(now, looks->of[i].interval_s * USEC_PER_SEC);
	m->look = looks->of[looks->now];
	if (m->look.timeout_s)
		m->plan.config.timeout_us = m->look.timeout_s * USEC_PER_SEC;
	worker_set_timer(m);
	worker_start_job(m, &look_job);
}

static void stop(struct monitor *m)
{
	memset(m->own, 0, sizeof(struct looks));
	m->plan.config.interval_us = m->config->interval_us;
	m->plan.config.timeout_us = m->config->timeout_us;
}

const struct monitor_driver monitor_driver_resource = {
	.own_size = sizeof(struct looks), .begin = begin, .stop = stop};
