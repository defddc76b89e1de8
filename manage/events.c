/* SPDX-License-Identifier: GPL-3.0-or-later */
/* GetEvents: what the journal of this node has, and what comes. */
#include "manage/question.h"

#include "report/names.h"

#define LIMIT_DEFAULT 1000
#define LIMIT_MAX     4000 /* of one answer; a client asks again with `since` */
#define PIECE	      256  /* of them in each reply to who follows */

static json_t *copy_events(const struct event_ring *ring, uint64_t at, uint64_t end)
{
	json_t *events = json_array();
	struct event_record record;

	for (; at < end; at++)
		if (event_ring_read(ring, at, &record))
			(void)json_array_append_new(events, event_to_json(&record));
	return events;
}

/* For ever. */
static _Noreturn void follow(const struct event_ring *ring, uint64_t at)
{
	take_turn(LANE_ASIDE);
	for (;;) {
		uint64_t first = event_ring_first(ring), end;

		at = at < first ? first : at;
		event_ring_wait(ring, at);
		end = event_ring_end(ring);
		end = end - at > PIECE ? at + PIECE : end;
		reply_more(json_pack("{s:o}", "events", copy_events(ring, at, end)));
		at = end;
	}
}

/* With `since` the first ones above that, else the newest. */
json_t *answer_events(struct question *q)
{
	const struct event_ring *ring = q->events;
	uint64_t limit = given_number(q, "limit", LIMIT_DEFAULT);
	uint64_t since = given_number(q, "since", UINT64_MAX);
	uint64_t before = given_number(q, "before", UINT64_MAX);
	uint64_t first = event_ring_first(ring), at = first, end = first;
	bool follows = given_flag(q, "follow"), left_out;

	if (follows && (before != UINT64_MAX || !q->more))
		refuse_invalid(q->more ? "before" : "follow");
	if (limit > LIMIT_MAX)
		limit = LIMIT_MAX;
	if (before > 0)
		end = event_ring_above(ring, before - 1);
	if (since != UINT64_MAX)
		at = event_ring_above(ring, since);
	else if (end - first > limit)
		at = end - limit;
	if (follows)
		follow(ring, at);
	left_out = since == UINT64_MAX ? at > first : end > at + limit;
	if (end > at + limit)
		end = at + limit;
	return json_pack("{s:o, s:b}", "events", copy_events(ring, at, end), "left_out", left_out);
}
