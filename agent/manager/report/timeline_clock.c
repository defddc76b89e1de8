/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Relates the clocks of the nodes to each other; see struct timeline_clock. */
#include "agent/manager/report/timeline_internal.h"

#include <stdlib.h>

/*
 * The period over which clock drift is negligible compared with the delay of replicating an event.
 */
#define STEADY_US ((int64_t)(60 * USEC_PER_SEC))

static bool is_from_incarnation(const struct incarnation_clock *incarnation,
				const struct event_record *r)
{
	return incarnation->origin == r->event.origin &&
	       incarnation->incarnation == r->origin_incarnation;
}

/*
 * Updates the estimated offset between this node's clock and the clock of the node that logged `r`.
 * A sample is the event's arrival time minus its timestamp. Each sample includes the network delay,
 * so the smallest sample is the best estimate.
 */
static void measure_clock_lag(struct timeline_clock *clock, const struct event_record *r)
{
	int64_t at = (int64_t)r->event.at.us, lag = r->local_us - at;
	int64_t wall = (int64_t)r->local_wall_us - (int64_t)clock->anchor->local_wall_us;
	struct incarnation_clock *incarnation = clock->incarnations;
	size_t i = 0;

	while (i < clock->n && !(is_from_incarnation(&incarnation[i], r) &&
				 incarnation[i].local_incarnation == r->local_incarnation))
		i++;
	if (i == TIMELINE_INCARNATIONS_MAX)
		return;
	if (i == clock->n) {
		clock->n++;
		incarnation[i] = (struct incarnation_clock){
			.origin = r->event.origin,
			.incarnation = r->origin_incarnation,
			.local_incarnation = r->local_incarnation,
			.near_us = at,
			.lag_us = lag,
			.shift_us = wall + (int64_t)clock->anchor->event.at.us - at,
		};
	}
	if (lag < incarnation[i].lag_us && llabs(at - incarnation[i].near_us) < STEADY_US)
		incarnation[i].lag_us = lag;
}

/*
 * Computes the offset between the clock of one daemon run (incarnation) and the timeline's
 * reference clock. This is possible only if the local daemon has received events from both clocks
 * without restarting in between.
 */
static void relate_to_anchor_clock(const struct timeline_clock *clock,
				   struct incarnation_clock *incarnation)
{
	for (size_t i = 0; i < clock->n && !incarnation->related; i++) {
		const struct incarnation_clock *reference = &clock->incarnations[i];

		if (!is_from_incarnation(reference, clock->anchor) ||
		    reference->local_incarnation != incarnation->local_incarnation)
			continue;
		incarnation->shift_us = incarnation->lag_us - reference->lag_us;
		incarnation->related = true;
	}
}

void timeline_clock_init(const struct timeline_source *source, const struct event_record *anchor,
			 struct timeline_clock *ret)
{
	size_t after = (size_t)(anchor - source->records), before = after;

	ret->anchor = anchor;
	ret->n = 0;
	while (before > 0 || after < source->n) {
		if (after < source->n)
			measure_clock_lag(ret, &source->records[after++]);
		if (before > 0)
			measure_clock_lag(ret, &source->records[--before]);
	}
	for (size_t i = 0; i < ret->n; i++)
		relate_to_anchor_clock(ret, &ret->incarnations[i]);
}

bool timeline_clock_convert(const struct timeline_clock *clock, const struct event_record *record,
			    int64_t *ret_us)
{
	const struct incarnation_clock *best = NULL;

	for (size_t i = 0; i < clock->n && !(best && best->related); i++)
		if (is_from_incarnation(&clock->incarnations[i], record) &&
		    (!best || clock->incarnations[i].related))
			best = &clock->incarnations[i];
	if (best)
		*ret_us = (int64_t)record->event.at.us + best->shift_us;
	return best;
}

bool timeline_clock_is_measured(const struct timeline_clock *clock, const struct event_record *r)
{
	for (size_t i = 0; i < clock->n; i++)
		if (is_from_incarnation(&clock->incarnations[i], r) &&
		    clock->incarnations[i].related)
			return true;
	return false;
}

bool timeline_record_is_newer(const struct event_record *a, const struct event_record *b)
{
	return a->event.epoch == b->event.epoch ? a->number > b->number
						: a->event.epoch > b->event.epoch;
}
