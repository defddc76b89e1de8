/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Describes, selects and adds up the entries of the history. */
#include "agent/manager/report/history.h"

#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <stdlib.h>
#include <string.h>

static const struct {
	const char *name;
	/* For an interruption: what happened, and what is happening. Otherwise the explanation. */
	const char *past, *present;
} kinds[HISTORY_KIND_COUNT_] = {
	[HISTORY_CRASH] = {"crash", "was down", "is down"},
	[HISTORY_CHECK] = {"failed-check", "was failing", "is failing"},
	[HISTORY_RESTART] = {"restart", "was restarted and down", "is being restarted"},
	[HISTORY_STOP] = {"stop", "was stopped", "is stopped"},
	[HISTORY_NODE_STOP] = {"node-stop", "was stopped", "is stopped"},
	[HISTORY_MOVE] = {"move", "was moved and down", "is being moved"},
	[HISTORY_FAILOVER] = {"failover", "failed over and was down", "is down"},
	[HISTORY_PARKING] = {"parking", "was parked", "is parked"},
	[HISTORY_QUORUM_LOSS] = {"quorum-loss", "was down", "is down"},
	[HISTORY_NODE_LOSS] = {"node-loss", "was down", "is down"},
	[HISTORY_BLACKOUT] = {"blackout", "was down", "is down"},
	[HISTORY_NETWORK] = {"network", "was unreachable", "is unreachable"},
	[HISTORY_MAINTENANCE] =
		{"maintenance", "in maintenance mode, a service may be stopped or started by hand"},
	[HISTORY_NO_DAEMON] = {"no-daemon", "holdfastd was running on no node"},
	[HISTORY_UNREACHABLE] =
		{"unreachable",
		 "its node was unreachable for a peer, and may have been for clients"},
	[HISTORY_PAUSED] =
		{"paused",
		 "holdfastd got no CPU time on its node, so the service may have been paused too"},
	[HISTORY_NO_RECORDS] =
		{"no-records", "this node has no records of that time; another node may have them"},
};

const char *history_kind_name(enum history_kind kind)
{
	return kinds[kind].name;
}

int64_t history_length_us(const struct history_entry *entry, int64_t now_us)
{
	int64_t end_us = entry->end_us ?: now_us;

	return end_us > entry->start_us ? end_us - entry->start_us : 0;
}

void history_describe(const struct history_entry *entry, char ret[TIMELINE_TEXT_SIZE])
{
	char subject[HISTORY_NAMES_SIZE + 2 * NAME_SIZE], time[DURATION_STRLEN];

	if (history_is_blind_spot(entry)) {
		utf8_format(ret, TIMELINE_TEXT_SIZE, "%s", kinds[entry->kind].past);
		return;
	}
	if (strchr(entry->resources, ' '))
		utf8_format(subject, sizeof subject, "part of group %s (%s)", entry->group,
			    entry->resources);
	else if (entry->resources[0])
		utf8_format(subject, sizeof subject, "resource %s of group %s", entry->resources,
			    entry->group);
	else
		utf8_format(subject, sizeof subject, "group %s", entry->group);
	if (entry->end_us)
		utf8_format(ret, TIMELINE_TEXT_SIZE, "%s %s for %s: %s", subject,
			    kinds[entry->kind].past,
			    format_time_span(time, (uint64_t)history_length_us(entry, 0)),
			    entry->cause);
	else
		utf8_format(ret, TIMELINE_TEXT_SIZE, "%s %s: %s", subject,
			    kinds[entry->kind].present, entry->cause);
}

static bool is_subset(const char part[HISTORY_NAMES_SIZE], const char *list)
{
	char names[HISTORY_NAMES_SIZE], *rest = names, *name;

	memcpy(names, part, sizeof names);
	while ((name = strsep(&rest, " ")))
		if (!history_list_has(list, name))
			return false;
	return true;
}

bool history_matches(const struct history_entry *entry, const struct history_query *query)
{
	if (query->group && entry->group[0] && strcmp(entry->group, query->group) != 0)
		return false;
	if (query->ignored && entry->resources[0] && is_subset(entry->resources, query->ignored))
		return false;
	return entry->start_us < query->until_us &&
	       (!entry->end_us || entry->end_us > query->since_us);
}

struct period {
	int64_t start_us, end_us;
};

static struct period clip_to_query(const struct history_entry *entry,
				   const struct history_query *query)
{
	struct period part = {entry->start_us, entry->end_us};

	if (part.start_us < query->since_us)
		part.start_us = query->since_us;
	if (!part.end_us || part.end_us > query->until_us)
		part.end_us = query->until_us;
	return part;
}

static int compare_periods(const void *a, const void *b)
{
	const struct period *x = a, *y = b;

	return (x->start_us > y->start_us) - (x->start_us < y->start_us);
}

static int64_t measure_union_us(struct period *periods, size_t n)
{
	int64_t sum_us = 0, covered_us = 0;

	qsort(periods, n, sizeof *periods, compare_periods);
	for (const struct period *period = periods; period < periods + n; period++) {
		if (covered_us < period->start_us)
			covered_us = period->start_us;
		if (covered_us < period->end_us) {
			sum_us += period->end_us - covered_us;
			covered_us = period->end_us;
		}
	}
	return sum_us;
}

void history_sum(const struct history *history, const struct history_query *query,
		 struct history_totals *ret)
{
	struct period blind[HISTORY_ENTRIES_MAX] = {};
	size_t n_blind = 0;

	*ret = (struct history_totals){0};
	for (size_t i = 0; i < history->n_entries; i++) {
		const struct history_entry *entry = &history->entries[i];
		struct period part = clip_to_query(entry, query);
		int64_t us = part.end_us - part.start_us;

		if (!history_matches(entry, query))
			continue;
		if (history_is_blind_spot(entry)) {
			blind[n_blind++] = part;
			continue;
		}
		if (entry->planned) {
			ret->n_planned++;
			ret->planned_us += us;
		} else {
			ret->n_unplanned++;
			ret->unplanned_us += us;
		}
		if (part.start_us == entry->start_us)
			ret->unnoticed_us += entry->unnoticed_us;
		ret->unconfirmed_us += entry->unconfirmed_us < us ? entry->unconfirmed_us : us;
	}
	ret->blind_us = measure_union_us(blind, n_blind);
}

const struct history_entry *history_find_last(const struct history *history,
					      const struct history_query *query)
{
	for (size_t i = history->n_entries; i-- > 0;)
		if (!history_is_blind_spot(&history->entries[i]) &&
		    history_matches(&history->entries[i], query))
			return &history->entries[i];
	return NULL;
}
