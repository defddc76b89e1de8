/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the agent is told of a volume. */
#include "volume/care.h"

#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

void care_tell(int agent, const void *message, size_t n)
{
	/* the agent reads at once, or has ended, which is seen elsewhere */
	if (send(agent, message, n, MSG_NOSIGNAL) < 0 && errno != EPIPE)
		log_err("cannot tell holdfastd of volumes: %m");
}

void care_answer(int agent, uint32_t number, const char *problem)
{
	struct volume_done done = {
		.kind = VOLUME_MESSAGE_DONE, .number = number, .good = !*problem};

	(void)snprintf(done.problem, sizeof done.problem, "%s", problem);
	care_tell(agent, &done, sizeof done);
}

/* Taken from the clock, so that no number of an earlier process is used again. */
static uint32_t next_change(const struct copy *c)
{
	uint32_t now = (uint32_t)(clock_boot().us / USEC_PER_MSEC);

	return now > c->change ? now : c->change + 1;
}

static void report_copy(struct care *v)
{
	struct copy *c = &v->copy;
	struct volume_report fresh;
	enum plan_news news;

	if (!c->seen || c->unsure)
		return;
	plan_report(c, &fresh);
	fresh.left_us = fresh.percent < 100 ? v->progress.left_us : 0;
	fresh.pool_bytes = v->pool_bytes;
	fresh.pool_free = v->pool_free;
	(void)snprintf(fresh.problem, sizeof fresh.problem, "%s", v->problem);
	news = v->told.kind ? plan_compare(&v->told, &fresh) : PLAN_CHANGE;
	if (news == PLAN_SAME)
		return;
	fresh.change = news == PLAN_CHANGE ? next_change(c) : c->change;
	c->change = fresh.change;
	c->carried = fresh.clearance;
	c->told = fresh.copy;
	v->told = fresh;
	care_tell(v->agent, &fresh, sizeof fresh);
}

static void report_pair(struct care *v)
{
	struct copy_pair *p = &v->copy.pair;
	struct volume_pair_report fresh;

	if (!plan_report_pair(&v->copy, &fresh))
		return;
	fresh.left_us = fresh.percent < 100 ? v->pair_progress.left_us : 0;
	(void)snprintf(fresh.problem, sizeof fresh.problem, "%s", v->pair_problem);
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): it is cleared as a whole */
	if (p->told.kind && memcmp(&p->told, &fresh, sizeof fresh) == 0)
		return;
	memcpy(&p->told, &fresh, sizeof fresh);
	care_tell(v->agent, &fresh, sizeof fresh);
}

void care_trouble(struct care *v, const char *problem)
{
	struct volume_report unknown = {
		.kind = VOLUME_MESSAGE_REPORT, .id = v->copy.settings.id, .copy = COPY_UNKNOWN};

	if (strcmp(v->problem, problem) == 0)
		return;
	(void)snprintf(v->problem, sizeof v->problem, "%s", problem);
	(void)snprintf(unknown.problem, sizeof unknown.problem, "%s", problem);
	care_tell(v->agent, &unknown, sizeof unknown);
}

void care_report(struct care *v)
{
	report_copy(v);
	report_pair(v);
}
