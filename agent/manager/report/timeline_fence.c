/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Derives the state of an unfinished fence operation from its events. */
#include "agent/manager/report/timeline.h"

#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

static void record_fence_failure(const struct event_record *r, struct timeline_fence_state *ret)
{
	const struct event *e = &r->event;
	char time[DURATION_STRLEN];

	ret->failed_wall_us = r->local_wall_us;
	(void)snprintf(ret->failed, sizeof ret->failed, "level %llu, attempt %llu, after %s%s%s",
		       (unsigned long long)e->arg[0], (unsigned long long)e->arg[1],
		       format_time_span(time, e->arg[2]), e->text[0] ? ": " : "", e->text);
}

void timeline_get_fence_state(const struct timeline_source *source, uint8_t node,
			      struct timeline_fence_state *ret)
{
	memset(ret, 0, sizeof *ret);
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->event.node != node)
			continue;
		switch (r->event.id) {
		case EVENT_FENCE_REQUESTED:
		case EVENT_FENCE_DELAYED:
		case EVENT_FENCE_STARTED:
			if (!ret->since_wall_us)
				ret->since_wall_us = r->local_wall_us;
			break;
		case EVENT_FENCE_FAILED:
			if (!r->event.arg[3]) /* A cancelled attempt ends after its request. */
				record_fence_failure(r, ret);
			break;
		case EVENT_FENCE_CONFIRMED:
		case EVENT_FENCE_CANCELLED:
		case EVENT_FENCE_MANUAL_CONFIRM:
			memset(ret, 0, sizeof *ret);
			break;
		default:
			break;
		}
	}
}
