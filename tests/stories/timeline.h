/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_TIMELINE_H
#define HF_TEST_STORY_TIMELINE_H

/*
 * Fixture: a synthetic event journal of three nodes with different clocks, and the timeline that is
 * derived from it.
 */
#include "agent/manager/report/timeline.h"

#include "agent/manager/report/timeline_internal.h"
#include "lib/status/event_names.h"
#include "include/core.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <string.h>

#define DAY_US	(86400ULL * USEC_PER_SEC)
#define COPY_US 500
#define ANY	UINT16_MAX /* any group */

/* Boot-time clock and wall clock of a node, at true time 0. */
static const struct {
	uint64_t boot_us, wall_us;
} CLOCKS[3] = {
	{1000000000, 1700000000000000},
	{5000000000, 1700000000000000 + 40000},	 /* the wall clock is 40 ms ahead */
	{7000000000, 1700000000000000 - DAY_US}, /* the wall clock was set back by a day */
};

static struct journal {
	size_t n;
	struct event_record records[EVENT_RING_DEFAULT];
	/* The most recent timeline. */
	union {
		struct timeline;
		struct timeline told;
	};
	struct timeline_summary rows[TIMELINE_SUMMARIES_MAX];
	struct timeline_fence_state fence;
	const struct history *history; /* NULL unless a story has built it */
} journal, *const w = &journal;
#define newest(j) ((j)->records[(j)->n - 1])

static const char *name_of(void *, enum event_name_kind kind, uint16_t index)
{
	static const char *const names[][3] = {[NAMED_NODE] = {"n0", "n1", "n2"},
					       [NAMED_GROUP] = {"web", "db"},
					       [NAMED_RESOURCE] = {"fip1"},
					       [NAMED_MONITOR] = {"http", "disk"}};

	return index < 3 ? names[kind][index] : NULL;
}

static const struct event_names names = {.name = name_of};
#define SOURCE(j) \
	(&(struct timeline_source){(j)->records, (j)->records, (j)->n, &names, (j)->history})

/* Appends an event that occurred on `origin` at true time `us`. */
static void add(struct journal *j, uint64_t us, uint8_t origin, enum event_id id)
{
	j->records[j->n] = (struct event_record){
		.event = {.at = {CLOCKS[origin].boot_us + us},
			  .id = (uint16_t)id,
			  .group = UINT16_MAX,
			  .resource = UINT16_MAX,
			  .origin = origin,
			  .node = NODE_NONE},
		.number = 10 * (j->n + 1), /* real record numbers have gaps */
		.origin_number = j->n + 1,
		.origin_incarnation = 1,
		.wall_us = CLOCKS[origin].wall_us + us,
		/*
		 * The journal is that of n0, which receives remote events after half a millisecond.
		 */
		.local_wall_us = CLOCKS[0].wall_us + us,
		.local_us = (int64_t)(CLOCKS[0].boot_us + us + (origin ? COPY_US : 0)),
		.local_incarnation = 1,
	};
	j->n++;
}

/* Repeats the existing events every `us` until the journal is full. */
static void repeat(struct journal *j, uint64_t us)
{
	for (size_t once = j->n; j->n < EVENT_RING_DEFAULT; j->n++) {
		struct event_record *r = &j->records[j->n];

		*r = j->records[j->n - once];
		r->number = 10 * (j->n + 1);
		r->origin_number = j->n + 1;
		r->event.at.us += us;
		r->wall_us += us;
		r->local_wall_us += us;
		r->local_us += (int64_t)us;
	}
}

/* Builds the timeline, and checks that its steps start at 0 and are in order. */
static int tell(struct journal *j, uint16_t group, uint64_t number)
{
	int r;

	for (size_t i = 0; i < j->n; i++)
		event_names_store(&j->records[i], &names);
	r = timeline_build(SOURCE(j), &(struct timeline_query){group, number}, &j->told);
	for (size_t i = 0; r == 0 && i < j->n_steps; i++)
		assert_true(i ? j->steps[i].at_us >= j->steps[i - 1].at_us : !j->steps[i].at_us);
	return r;
}
#define list(j)		    timeline_list_recent(SOURCE(j), (j)->rows)
#define tell_fence(j, node) timeline_get_fence_state(SOURCE(j), node, &(j)->fence)
#define record_of(j, i)	    (*(j)->steps[i].record)

/*
 * Returns the timeline step for event `id` from `origin`. The first step is skipped, because it may
 * describe the time before an event.
 */
static inline struct timeline_step step_of(const struct journal *j, uint8_t origin,
					   enum event_id id)
{
	size_t i = 1;

	while (i < j->n_steps &&
	       (record_of(j, i).event.origin != origin || record_of(j, i).event.id != id))
		i++;
	assert_true(i < j->n_steps);
	return j->steps[i];
}
#define number_of(j, origin, id) (step_of(j, origin, id).record->number)

/*
 * Returns the time of event `record`, estimated on the clock of the node that logged event
 * `anchor`.
 */
static inline int64_t time_of(const struct journal *j, size_t record, size_t anchor)
{
	static struct timeline_clock clock;
	int64_t at;

	timeline_clock_init(SOURCE(j), &j->records[anchor], &clock);
	assert_true(timeline_clock_convert(&clock, &j->records[record], &at));
	return at - (int64_t)CLOCKS[j->records[anchor].event.origin].boot_us;
}

static void story_end(bool failed)
{
	for (size_t i = 0; failed && i < w->n_steps; i++)
		print_error("%lld us: %s\n", (long long)w->steps[i].at_us, w->steps[i].label);
	w->n = w->n_steps = 0;
	w->history = NULL;
}

#endif
