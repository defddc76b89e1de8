/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "report/explain_internal.h"

#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LOOK_BACK_US  ((int64_t)(600 * USEC_PER_SEC)) /* from a placement to what caused it */
#define LOOK_AHEAD_US ((int64_t)(600 * USEC_PER_SEC)) /* while nothing has ended */
#define SLACK_US      ((int64_t)(20 * USEC_PER_MSEC)) /* of clocks that were measured */

/* ---- the clocks of the nodes ---- */

/* Clocks drift apart, but within this time by less than a copy takes from node to node. */
#define STEADY_US ((int64_t)(60 * USEC_PER_SEC))

static bool is_life(const struct explain_life *life, const struct event_record *r)
{
	return life->origin == r->event.origin && life->incarnation == r->origin_incarnation;
}

/* Some copies were under way for longer, which counts as lag: the smallest one is right. */
static void measure(struct explain_clock *clock, const struct event_record *r)
{
	int64_t at = (int64_t)r->event.at.us, lag = r->here_us - at;
	int64_t wall = (int64_t)r->here_wall_us - (int64_t)clock->anchor->here_wall_us;
	struct explain_life *life = clock->lives;
	size_t i = 0;

	while (i < clock->n &&
	       !(is_life(&life[i], r) && life[i].here_incarnation == r->here_incarnation))
		i++;
	if (i == EXPLAIN_LIVES_MAX)
		return;
	if (i == clock->n) {
		clock->n++;
		life[i] = (struct explain_life){
			.origin = r->event.origin,
			.incarnation = r->origin_incarnation,
			.here_incarnation = r->here_incarnation,
			.near_us = at,
			.lag_us = lag,
			.shift_us = wall + (int64_t)clock->anchor->event.at.us - at,
		};
	}
	if (lag < life[i].lag_us && llabs(at - life[i].near_us) < STEADY_US)
		life[i].lag_us = lag;
}

/* By a life of this node that has seen both. */
static void relate(const struct explain_clock *clock, struct explain_life *life)
{
	for (size_t i = 0; i < clock->n && !life->related; i++) {
		const struct explain_life *reference = &clock->lives[i];

		if (!is_life(reference, clock->anchor) ||
		    reference->here_incarnation != life->here_incarnation)
			continue;
		life->shift_us = life->lag_us - reference->lag_us;
		life->related = true;
	}
}

void explain_clock_init(const struct explain_source *source, const struct event_record *anchor,
			struct explain_clock *ret)
{
	size_t after = (size_t)(anchor - source->records), before = after;

	ret->anchor = anchor;
	ret->n = 0;
	while (before > 0 || after < source->n) {
		if (after < source->n)
			measure(ret, &source->records[after++]);
		if (before > 0)
			measure(ret, &source->records[--before]);
	}
	for (size_t i = 0; i < ret->n; i++)
		relate(ret, &ret->lives[i]);
}

bool explain_clock_at(const struct explain_clock *clock, const struct event_record *record,
		      int64_t *ret_us)
{
	const struct explain_life *best = NULL;

	for (size_t i = 0; i < clock->n && !(best && best->related); i++)
		if (is_life(&clock->lives[i], record) && (!best || clock->lives[i].related))
			best = &clock->lives[i];
	if (best)
		*ret_us = (int64_t)record->event.at.us + best->shift_us;
	return best;
}

/* ---- the monitors in a story: whose recovery touched the group, and what they saw before ---- */

/* The monitor that a record of the group, or of all groups of the lost node, names as its cause. */
static uint64_t monitor_of(const struct story *s, const struct event *e)
{
	if (e->group != s->group && (e->group != UINT16_MAX || e->origin != s->lost))
		return UINT16_MAX;
	switch (e->id) { /* only what is done because of a monitor */
	case EVENT_MONITOR_RESTART:
	case EVENT_MONITOR_FAILOVER:
	case EVENT_RESOURCE_RESTARTING:
	case EVENT_GROUP_RESTARTING:
		return e->arg[0];
	case EVENT_FINAL_ACTION:
	case EVENT_FINAL_SUPPRESSED:
	case EVENT_FINAL_IMPOSSIBLE:
		return e->arg[1];
	default:
		return UINT16_MAX;
	}
}

bool story_is_restart(const struct event *e)
{
	return e->id == EVENT_MONITOR_RESTART && e->group != UINT16_MAX;
}

/* What the monitor of such an event did next on that node; the event itself if it did nothing. */
static const struct event_record *story_of_monitor(const struct explain_source *source,
						   const struct event_record *record)
{
	const struct event *e = &record->event;

	for (size_t i = (size_t)(record - source->records); i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->event.origin == e->origin && r->event.arg[0] == e->arg[0] &&
		    (r->event.id == EVENT_MONITOR_RESTART || r->event.id == EVENT_MONITOR_FAILOVER))
			return r;
	}
	return record;
}

static void story_find_monitors(struct story *s)
{
	int64_t anchor = (int64_t)s->anchor->event.at.us, at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];
		uint64_t m = monitor_of(s, &r->event);

		if (m >= MONITORS_MAX || !explain_clock_at(&s->clock, r, &at) ||
		    at < anchor - LOOK_BACK_US || at > anchor + LOOK_AHEAD_US)
			continue;
		s->monitors[m / 8] |= (uint8_t)(1U << m % 8);
	}
}

/* An event of a monitor that had a part in it, on the node that lost the group. */
static bool story_has_monitor(const struct story *s, const struct event *e)
{
	uint64_t m = e->arg[0];

	return e->id >= EVENT_MONITOR_NORMAL && e->id <= EVENT_MONITOR_FORGOT && m < MONITORS_MAX &&
	       (e->origin == s->lost || e->origin == s->owner) &&
	       (s->monitors[m / 8] & 1U << m % 8) != 0;
}

static bool is_trouble(const struct event *e)
{
	return e->id == EVENT_MONITOR_CAUTION || e->id == EVENT_MONITOR_ERROR ||
	       e->id == EVENT_MONITOR_FAILING;
}

/* The first sign of trouble of these monitors between two instants of the reference clock; `to_us`
 * if there is none. */
static int64_t story_trouble_us(const struct story *s, int64_t from_us, int64_t to_us)
{
	int64_t first = to_us, at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (is_trouble(&r->event) && r->event.origin == s->lost &&
		    story_has_monitor(s, &r->event) && explain_clock_at(&s->clock, r, &at) &&
		    at >= from_us && at < first)
			first = at;
	}
	return first;
}

/* ---- which story is told: the newest failover, or the one that an event belongs to ---- */

bool story_newer(const struct event_record *a, const struct event_record *b)
{
	return a->event.epoch == b->event.epoch ? a->number > b->number
						: a->event.epoch > b->event.epoch;
}

bool story_is_placement(const struct event_record *r)
{
	return r->event.id == EVENT_GROUP_PLACED && r->event.node != NODE_NONE;
}

/* The group was blocked and not placed since: a story without a happy end. */
static bool story_is_blocked(const struct explain_source *source,
			     const struct event_record *blocked)
{
	if (blocked->event.id != EVENT_GROUP_BLOCKED)
		return false;
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->event.group == blocked->event.group &&
		    (story_is_placement(r) || r->event.id == EVENT_GROUP_BLOCKED) &&
		    story_newer(r, blocked))
			return false;
	}
	return true;
}

static bool is_about_link(const struct event_record *r, uint16_t id)
{
	return r->event.id == id && r->event.arg[0] == OBSTACLE_LINK;
}

const struct event_record *story_link_back(const struct explain_source *source,
					   const struct event_record *record)
{
	bool end = is_about_link(record, EVENT_GROUP_CLEAR);

	if (end)
		return record->event.arg[1] ? record : NULL;
	if (!is_about_link(record, EVENT_GROUP_OBSTACLE))
		return NULL;
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->event.group == record->event.group &&
		    r->event.origin == record->event.origin &&
		    r->origin_incarnation == record->origin_incarnation &&
		    r->origin_number > record->origin_number &&
		    (r->event.id == EVENT_GROUP_CLEAR || r->event.id == EVENT_GROUP_STOPPING))
			return is_about_link(r, EVENT_GROUP_CLEAR) && r->event.arg[1] ? r : NULL;
	}
	return NULL;
}

/* ---- the newest ---- */

/* A failover is the best story, a move by command is one too, the first start the last resort. */
static int placed_rank(const struct event_record *r)
{
	static const uint8_t above_start[CAUSE_COUNT_] = {
		[CAUSE_FAILOVER] = 3, [CAUSE_FAILURE] = 3, [CAUSE_MONITOR] = 3,
		[CAUSE_GATE] = 3,     [CAUSE_LEAVE] = 2,   [CAUSE_CONFLICT] = 2,
		[CAUSE_FAILBACK] = 2, [CAUSE_RESTART] = 2, [CAUSE_TOGETHER] = 2,
		[CAUSE_LINK] = 3,     [CAUSE_ADMIN] = 1,   [CAUSE_SITE] = 3,
		[CAUSE_CHANGE] = 1,
	};
	uint64_t cause = r->event.arg[0];

	return 1 + (cause < CAUSE_COUNT_ ? above_start[cause] : 0);
}

/* How much there is to tell of it: 0 nothing, 1 the first start of a group. */
static int story_rank(const struct explain_source *source, const struct event_record *r)
{
	if (story_returns(source, r) != RETURN_NONE)
		return story_returns(source, r) == RETURN_STOPPED ? 3 : 4;
	if (story_is_placement(r))
		return placed_rank(r);
	if (story_is_restart(&r->event))
		return 3;
	return story_is_blocked(source, r) || story_link_back(source, r) == r ? 4 : 0;
}

/* The newest failover, of any group if it is UINT16_MAX; NULL: there was none. */
static const struct event_record *story_newest(const struct explain_source *source, uint16_t group)
{
	const struct event_record *best = NULL;
	int best_rank = 0;

	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];
		int rank;

		if (group != UINT16_MAX && r->event.group != group)
			continue;
		rank = story_rank(source, r);
		if (rank == 0 || rank < best_rank ||
		    (rank == best_rank && best && !story_newer(r, best)))
			continue;
		best = r;
		best_rank = rank;
	}
	return best;
}

/* ---- that of an event ---- */

/* Of its group; if it is about a node, one that took a group from it. */
static bool is_placement_for(const struct event_record *placed, const struct event_record *r)
{
	if (!story_is_placement(placed))
		return false;
	if (r->event.group != UINT16_MAX)
		return placed->event.group == r->event.group;
	return r->event.node != NODE_NONE && placed->event.arg[1] == r->event.node;
}

/* The last one before it, or the first one after it: how they lie in this journal does not say
 * that, as copies come later than what they tell. */
static const struct event_record *placement_for(const struct explain_source *source,
						const struct event_record *r, bool before)
{
	const struct event_record *best = NULL;
	struct explain_clock clock;
	int64_t best_us = 0, at;

	explain_clock_init(source, r, &clock);
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *placed = &source->records[i];
		int64_t us;

		if (!is_placement_for(placed, r) || !explain_clock_at(&clock, placed, &at))
			continue;
		us = at - (int64_t)r->event.at.us;
		if (before ? us > SLACK_US : us < -SLACK_US)
			continue;
		if (!best || (before ? us >= best_us : us < best_us)) {
			best = placed;
			best_us = us;
		}
	}
	return best;
}

/* By what a monitor did: the placement that it caused, or the restart itself. */
static const struct event_record *recovery_of(const struct explain_source *source,
					      const struct event_record *record)
{
	const struct event_record *done = story_of_monitor(source, record), *placed;

	if (done->event.id != EVENT_MONITOR_RESTART && done->event.id != EVENT_MONITOR_FAILOVER)
		return record;
	placed = placement_for(source, done, false);
	if (placed && placed->event.arg[0] == CAUSE_MONITOR &&
	    placed->event.arg[1] == record->event.origin)
		return placed;
	return story_is_restart(&done->event) ? done : record;
}

/* The story that a record belongs to; the record itself if there is none. */
static const struct event_record *story_of(const struct explain_source *source,
					   const struct event_record *r)
{
	const struct event_record *placed;

	if (story_is_blocked(source, r))
		return r;
	if (story_link_back(source, r))
		return story_link_back(source, r);
	if (r->event.id >= EVENT_MONITOR_NORMAL && r->event.id <= EVENT_MONITOR_FORGOT)
		return recovery_of(source, r);
	placed = r->event.group == UINT16_MAX ? NULL : placement_for(source, r, true);
	if (!placed)
		placed = placement_for(source, r, false);
	return placed ? placed : r;
}

/* ---- since when clients had no answer, by the word of who served them, or of the others ---- */

#define MARKS_MAX 64

/* Service ended or, if it had ended for a reason that can pass, went on. */
struct mark {
	const struct event_record *record;
	int64_t at_us;
	bool ended, passes;
};

struct marks {
	size_t n;
	struct mark mark[MARKS_MAX];
};

/* In their order of time; those of the same instant as they were told. */
static void add(struct marks *marks, struct mark mark)
{
	size_t i = marks->n;

	if (marks->n == MARKS_MAX)
		return;
	marks->n++;
	for (; i > 0 && marks->mark[i - 1].at_us > mark.at_us; i--)
		marks->mark[i] = marks->mark[i - 1];
	marks->mark[i] = mark;
}

static bool same_life(const struct event_record *a, const struct event_record *b)
{
	return a->event.origin == b->event.origin && a->origin_incarnation == b->origin_incarnation;
}

/* The last time that the group went online before the story's end. */
static void find_served(struct story *s)
{
	int64_t end = s->end ? s->end_us : (int64_t)s->anchor->event.at.us, best = INT64_MIN, at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.id != EVENT_GROUP_ONLINE || r->event.group != s->group ||
		    r == s->end || !explain_clock_at(&s->clock, r, &at) || at >= end || at < best)
			continue;
		s->served = r;
		s->served_us = best = at;
	}
}

static void mark_of_group(const struct story *s, const struct event_record *r, int64_t at,
			  struct marks *marks)
{
	const struct event *e = &r->event;
	bool link = e->arg[0] == OBSTACLE_LINK;

	switch (e->id) {
	case EVENT_GROUP_STOPPING:
	case EVENT_GROUP_OFFLINE:
	case EVENT_GROUP_FAILED:
		add(marks, (struct mark){r, at, true, false});
		break;
	case EVENT_RESOURCE_LOST:
		add(marks, (struct mark){r, at, true, true});
		break;
	case EVENT_RESOURCE_ONLINE:
		add(marks, (struct mark){r, at, false, false});
		break;
	case EVENT_GROUP_OBSTACLE:
		if (link)
			add(marks, (struct mark){r, at - (int64_t)e->arg[1], true, true});
		break;
	case EVENT_GROUP_CLEAR:
		if (link)
			add(marks, (struct mark){r, at, false, false});
		break;
	default:
		if (e->id == EVENT_MONITOR_ERROR && story_has_monitor(s, e))
			add(marks, (struct mark){r, at, true, true});
	}
}

/* While its kernel answers for it, clients are served, until that says that it has cut the
 * floating IPs off (rule Q6): then no silence counts. */
static const struct event_record *find_dark(const struct story *s)
{
	int64_t at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.id == EVENT_PROOF && r->event.arg[0] == PROOF_DARK &&
		    r->event.node == s->served->event.origin &&
		    explain_clock_at(&s->clock, r, &at) && at > s->served_us &&
		    at <= (int64_t)s->anchor->event.at.us)
			return r;
	}
	return NULL;
}

static void collect(const struct story *s, int64_t end, struct marks *marks)
{
	const struct event_record *dark = find_dark(s);
	int64_t at;

	if (dark && explain_clock_at(&s->clock, dark, &at))
		add(marks, (struct mark){dark, at, true, false});
	else if (s->silent && s->silent->event.node == s->served->event.origin)
		add(marks, (struct mark){s->silent,
					 story_last_heartbeat(&s->silent->event) +
						 (int64_t)story_after_heartbeat(&s->silent->event),
					 true, false});
	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];
		uint16_t id = r->event.id;

		if (!same_life(r, s->served) || !explain_clock_at(&s->clock, r, &at) ||
		    at <= s->served_us || at >= end)
			continue;
		if (id == EVENT_LEASE_EXPIRED || id == EVENT_LEASE_REFUSED)
			add(marks, (struct mark){r, at, true, false});
		else if (r->event.group == s->group || id == EVENT_MONITOR_ERROR)
			mark_of_group(s, r, at, marks);
	}
}

static void story_find_outage(struct story *s)
{
	struct marks marks = {.n = 0};
	const struct mark *ended = NULL;

	find_served(s);
	if (!s->served)
		return;
	collect(s, s->end ? s->end_us : INT64_MAX, &marks);
	for (size_t i = 0; i < marks.n; i++) {
		const struct mark *m = &marks.mark[i];

		if (m->ended && !ended)
			ended = m;
		else if (m->ended ? !m->passes : ended && ended->passes)
			ended = m->ended ? ended : NULL;
	}
	if (!ended)
		return;
	s->ended = ended->record;
	s->ended_us = ended->at_us > s->served_us ? ended->at_us : s->served_us;
}

/* ---- what took it away if no single node did ---- */

static bool is_after(const struct event_record *r, const struct event_record *served,
		     const struct event_record *placed)
{
	return r->number > served->number && r->number < placed->number;
}

enum story_return story_returns(const struct explain_source *source,
				const struct event_record *placed)
{
	const struct event_record *served = NULL;
	enum story_return why = RETURN_LOST;

	if (!story_is_placement(placed) || placed->event.arg[0] != CAUSE_START)
		return RETURN_NONE;
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->event.id == EVENT_GROUP_ONLINE && r->event.group == placed->event.group &&
		    r->number < placed->number && r->event.epoch < placed->event.epoch)
			served = r;
	}
	if (!served)
		return RETURN_NONE;
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (!is_after(r, served, placed))
			continue;
		if (r->event.id == EVENT_NODE_LEAVING && r->event.node == served->event.origin)
			return RETURN_STOPPED;
		if (same_life(r, served) &&
		    (r->event.id == EVENT_LEASE_EXPIRED || r->event.id == EVENT_LEASE_REFUSED))
			why = RETURN_QUORUM;
	}
	return why;
}

/* ---- the steps in the order in which they happened ---- */

/* Adds one; of too many, those in the middle are left out. */
static void story_add_step(struct explain *x, const struct event_record *record, int64_t at_us,
			   const char *what)
{
	const size_t middle = EXPLAIN_STEPS_MAX / 2;
	struct explain_step *step;

	if (x->n_steps == EXPLAIN_STEPS_MAX) {
		memmove(&x->steps[middle], &x->steps[middle + 1],
			(EXPLAIN_STEPS_MAX - middle - 1) * sizeof *x->steps);
		x->n_steps--;
	}
	step = &x->steps[x->n_steps++];
	*step = (struct explain_step){.record = record, .at_us = at_us};
	(void)snprintf(step->what, sizeof step->what, "%s", what);
}

/* One node did the later thing because it had heard that another one did the earlier one
 * (protocol.md, V2 to V5, G1). */
static bool is_answer(const struct event *later, const struct event *earlier)
{
	if (later->epoch != earlier->epoch || later->origin == earlier->origin)
		return false;
	switch (later->id) {
	case EVENT_VIEW_ACCEPTED:
		return earlier->id == EVENT_VIEW_PROPOSED;
	case EVENT_VIEW_INSTALLED: /* first by the coordinator, when all have accepted */
		return later->node == later->origin ? earlier->id == EVENT_VIEW_ACCEPTED
						    : earlier->id == EVENT_VIEW_INSTALLED &&
							      earlier->node == earlier->origin;
	case EVENT_GROUP_STARTING:
		return earlier->id == EVENT_GROUP_PLACED && earlier->group == later->group &&
		       earlier->node == later->origin;
	default:
		return false;
	}
}

/* What clocks, measured by copies that were under way for some time, have put too early. */
static bool correct(struct explain *x, size_t i)
{
	struct explain_step *step = &x->steps[i];
	int64_t at = step->at_us;

	for (size_t k = 0; k < x->n_steps; k++) {
		const struct explain_step *other = &x->steps[k];
		bool own = k < i && other->record->event.origin == step->record->event.origin;

		if (own && other->at_us > at)
			at = other->at_us;
		else if (other->at_us >= at && other->at_us - at < SLACK_US &&
			 is_answer(&step->record->event, &other->record->event))
			at = other->at_us + 1;
	}
	if (at == step->at_us)
		return false;
	step->at_us = at;
	return true;
}

/* The steps were added in the order of this node's journal, which is that of each node's own. */
static int64_t story_sort_steps(struct explain *x)
{
	const int rounds = 8; /* more than answers follow each other */
	bool changed = true;
	int64_t first;

	for (int round = 0; round < rounds && changed; round++) {
		changed = false;
		for (size_t i = 0; i < x->n_steps; i++)
			changed |= correct(x, i);
	}
	for (size_t i = 1; i < x->n_steps; i++) { /* stable */
		struct explain_step step = x->steps[i];
		size_t k = i;

		for (; k > 0 && x->steps[k - 1].at_us > step.at_us; k--)
			x->steps[k] = x->steps[k - 1];
		x->steps[k] = step;
	}
	first = x->n_steps ? x->steps[0].at_us : 0;
	for (size_t i = 0; i < x->n_steps; i++)
		x->steps[i].at_us -= first;
	return first;
}

#define ANNOUNCE_US  ((int64_t)USEC_PER_SEC)	    /* after the group was online */
#define HANDOVER_US  ((int64_t)USEC_PER_SEC)	    /* from node to node */
#define ISOLATION_US ((int64_t)(60 * USEC_PER_SEC)) /* before a node had to stop for it */
#define AROUND_US    ((int64_t)(2 * USEC_PER_SEC))  /* of an event that belongs to no failover */

/* Index of the record with that number; source->n if there is none. */
static size_t index_of(const struct explain_source *source, uint64_t number)
{
	size_t i = 0;

	while (i < source->n && source->records[i].number != number)
		i++;
	return i;
}

/* ---- its beginning and end ---- */

/* The newest record of the anchor's node before it that `match` likes. */
static const struct event_record *find_before(const struct story *s,
					      bool (*match)(const struct story *,
							    const struct event_record *))
{
	const struct event_record *best = NULL;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (same_life(r, s->anchor) && r->origin_number <= s->anchor->origin_number &&
		    match(s, r))
			best = r;
	}
	return best;
}

/* ... unless it is too long ago to have to do with it. */
static const struct event_record *find_shortly_before(const struct story *s,
						      bool (*match)(const struct story *,
								    const struct event_record *))
{
	const struct event_record *r = find_before(s, match);

	return r && ha_time_since(s->anchor->event.at, r->event.at) <= (uint64_t)LOOK_BACK_US
		       ? r
		       : NULL;
}

/* The node went or came. */
static bool is_about_presence(const struct story *s, const struct event_record *r)
{
	return (r->event.id == EVENT_NODE_SILENT || r->event.id == EVENT_NODE_HEARD) &&
	       (s->lost == NODE_NONE || r->event.node == s->lost);
}

/* The node may have been unreachable for hours before anybody could take its groups over. */
static const struct event_record *find_silence(const struct story *s)
{
	const struct event_record *r = find_before(s, is_about_presence);

	return r && r->event.id == EVENT_NODE_SILENT ? r : NULL;
}

static bool is_leaving(const struct story *s, const struct event_record *r)
{
	return r->event.id == EVENT_NODE_LEAVING && r->event.node == s->lost &&
	       s->lost != NODE_NONE;
}

static bool is_placement(const struct story *s, const struct event_record *r)
{
	return r->event.group == s->group && r->event.id == EVENT_GROUP_PLACED && r != s->anchor;
}

/* When the group was online or given to a node last. What its new owner did at about the same time
 * came later. */
static int64_t find_former_us(const struct story *s, int64_t anchor)
{
	int64_t former = anchor - LOOK_BACK_US, at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];
		int64_t slack = same_life(r, s->anchor) ? 0 : SLACK_US;

		if (r->event.group == s->group && r != s->anchor &&
		    (r->event.id == EVENT_GROUP_ONLINE || r->event.id == EVENT_GROUP_PLACED) &&
		    explain_clock_at(&s->clock, r, &at) && at < anchor - slack && at > former)
			former = at;
	}
	return former;
}

/* What says nothing of why a group is where it is, or comes again and again. */
static bool is_no_sign(uint16_t id)
{
	return id == EVENT_REQUEST_RECEIVED || id == EVENT_REQUEST_ANSWERED ||
	       id == EVENT_GROUP_OBSTACLE || id == EVENT_GROUP_CLEAR || id == EVENT_FIP_ANNOUNCED ||
	       id == EVENT_RESOURCE_ONLINE;
}

/* ... and what was the first sign of a change since then. */
static int64_t find_sign_us(const struct story *s, int64_t former, int64_t anchor)
{
	int64_t first = anchor, at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event *e = &s->source->records[i].event;

		if (e->group == s->group && !is_no_sign(e->id) &&
		    explain_clock_at(&s->clock, &s->source->records[i], &at) && at > former &&
		    at < first)
			first = at;
	}
	return first;
}

bool story_was_refused(const struct story *s, const struct event_record *order)
{
	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.id == EVENT_REQUEST_ANSWERED && same_life(r, order) &&
		    r->event.arg[1] == order->event.arg[1])
			return r->event.arg[2] != ANSWER_ACCEPTED;
	}
	return false;
}

/* When the order was given by which the group was placed; `anchor` if nobody knows. */
static int64_t find_order_us(const struct story *s, int64_t anchor)
{
	int64_t newest = INT64_MIN, at;

	for (size_t i = s->source->n; i-- > 0;) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.group == s->group && r->event.id == EVENT_REQUEST_RECEIVED &&
		    explain_clock_at(&s->clock, r, &at) && at <= anchor + SLACK_US && at > newest &&
		    !story_was_refused(s, r))
			newest = at;
	}
	return newest > INT64_MIN && newest < anchor ? newest : anchor;
}

/* When the group was given to a node again, or taken from it: that is another story. */
static int64_t find_next(const struct story *s)
{
	int64_t next = INT64_MAX, at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.group == s->group && r->event.id == EVENT_GROUP_PLACED &&
		    story_newer(r, s->anchor) && explain_clock_at(&s->clock, r, &at) &&
		    at > (int64_t)s->anchor->event.at.us && at < next)
			next = at;
	}
	return next;
}

static void find_end(struct story *s)
{
	int64_t placed = (int64_t)s->anchor->event.at.us, at;

	s->end_us = s->next_us;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.group != s->group || r->event.origin != s->owner ||
		    (r->event.id != EVENT_GROUP_ONLINE && r->event.id != EVENT_GROUP_FAILED))
			continue;
		if (!explain_clock_at(&s->clock, r, &at) || at < placed - SLACK_US ||
		    at >= s->end_us)
			continue;
		s->end = r;
		s->end_us = at;
	}
}

/* A silence that ended before the service did has nothing to do with it. */
static bool is_heard_again(const struct story *s, const struct event_record *silence)
{
	int64_t at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.id == EVENT_NODE_HEARD && r->event.node == silence->event.node &&
		    same_life(r, silence) && r->origin_number > silence->origin_number &&
		    explain_clock_at(&s->clock, r, &at) && at <= s->ended_us)
			return true;
	}
	return false;
}

/* The node that served was cut off from the others before it had to stop: by its own word, since
 * when. What ended the service if that is not known. */
static int64_t find_isolation(const struct story *s)
{
	int64_t first = s->ended_us, at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.id != EVENT_NODE_SILENT || !same_life(r, s->served) ||
		    !explain_clock_at(&s->clock, r, &at) || at > s->ended_us + SLACK_US ||
		    at < s->ended_us - ISOLATION_US || is_heard_again(s, r))
			continue;
		at -= (int64_t)r->event.arg[0];
		first = at < first ? at : first;
	}
	return first;
}

/* The newest word that clients do not reach the group where it ran, or that it lost its disk. */
static const struct event_record *find_cut(const struct story *s)
{
	const struct event_record *cut = NULL;
	int64_t anchor = (int64_t)s->anchor->event.at.us, at;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if ((is_about_link(r, EVENT_GROUP_OBSTACLE) ||
		     r->event.id == EVENT_STORAGE_HANDOVER) &&
		    r->event.group == s->group && r->event.origin == s->lost &&
		    explain_clock_at(&s->clock, r, &at) && at <= anchor + SLACK_US &&
		    at > anchor - LOOK_BACK_US)
			cut = r;
	}
	return cut;
}

static int64_t began_us(const struct story *s, const struct event_record *cut)
{
	int64_t at = 0;

	(void)explain_clock_at(&s->clock, cut, &at);
	return at - (int64_t)cut->event.arg[1];
}

/* Where the story begins, if no silence says so. */
static int64_t find_beginning(const struct story *s, int64_t anchor)
{
	const struct event *e = &s->anchor->event;
	uint64_t cause = e->id == EVENT_GROUP_PLACED ? e->arg[0] : (uint64_t)CAUSE_NONE;
	const struct event_record *placed = find_shortly_before(s, is_placement), *leaving;
	int64_t former = find_former_us(s, anchor);
	int64_t low = placed ? (int64_t)placed->event.at.us : anchor - LOOK_BACK_US;
	/* Restarts in place come before it: the group was online again after each. */
	int64_t trouble = story_trouble_us(s, low, anchor);

	if (trouble < anchor)
		return trouble;
	leaving = find_shortly_before(s, is_leaving);
	if (cause == CAUSE_LEAVE && leaving)
		return (int64_t)leaving->event.at.us;
	if (cause == CAUSE_ADMIN)
		return find_order_us(s, anchor);
	if (s->cut)
		return began_us(s, s->cut);
	if (s->ended && (cause == CAUSE_START || cause == CAUSE_FAILOVER))
		return find_isolation(s);
	/* what led to a loss may be told by others than the group */
	return cause == CAUSE_NONE || cause == CAUSE_FAILOVER ? former + 1
							      : find_sign_us(s, former, anchor);
}

static void find_window(struct story *s)
{
	int64_t anchor = (int64_t)s->anchor->event.at.us;

	s->from_us = anchor - AROUND_US;
	s->to_us = anchor + AROUND_US;
	if (s->group == UINT16_MAX)
		return;
	s->from_us =
		s->silent ? story_last_heartbeat(&s->silent->event) : find_beginning(s, anchor);
	if (s->ended && s->ended_us < s->from_us)
		s->from_us = s->ended_us;
	s->to_us = s->end ? s->end_us + ANNOUNCE_US : anchor + LOOK_AHEAD_US;
	if (s->to_us >= s->next_us)
		s->to_us = s->next_us - 1;
}

/* Who has stopped the group just before it was given to another node, as a command moves it. */
static uint8_t find_former(const struct story *s)
{
	int64_t placed = (int64_t)s->anchor->event.at.us, at;

	for (size_t i = s->source->n; i-- > 0;) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.id == EVENT_GROUP_OFFLINE && r->event.group == s->group &&
		    r->event.origin != s->owner && explain_clock_at(&s->clock, r, &at) &&
		    at <= placed + SLACK_US && at > placed - HANDOVER_US)
			return r->event.origin;
	}
	return NODE_NONE;
}

static void find_placement(struct story *s)
{
	const struct event *e = &s->anchor->event;

	s->owner = e->node;
	s->lost = e->arg[1] < NODES_MAX ? (uint8_t)e->arg[1] : NODE_NONE;
	if (s->lost == NODE_NONE)
		s->lost = find_former(s);
	if (e->arg[0] == CAUSE_FAILOVER)
		s->silent = find_silence(s);
	if (s->silent)
		s->lost = s->silent->event.node;
	if (e->arg[0] == CAUSE_LINK)
		s->cut = find_cut(s);
	find_end(s);
}

/* In place: it stays where it is. */
static void find_restart(struct story *s)
{
	s->owner = s->lost = s->anchor->event.origin;
	find_end(s);
}

/* The group has stayed where it was, until clients reached it there again. */
static void find_link(struct story *s)
{
	s->owner = s->lost = s->anchor->event.origin;
	s->cut = s->end = s->ended = s->anchor;
	s->end_us = (int64_t)s->anchor->event.at.us;
	s->ended_us = began_us(s, s->cut);
}

/* The group was taken away, or never given: by whom, the placement before tells. */
static void find_block(struct story *s)
{
	const struct event_record *placed = find_shortly_before(s, is_placement);

	if (placed && placed->event.node != NODE_NONE)
		s->lost = placed->event.node;
	else if (placed && placed->event.arg[1] < NODES_MAX)
		s->lost = (uint8_t)placed->event.arg[1];
	if (s->lost != NODE_NONE)
		s->silent = find_silence(s);
	s->end = s->anchor;
	s->end_us = (int64_t)s->anchor->event.at.us;
}

/* The owner's gateway was silent when the addresses were announced, and answered after the end. */
static void find_gateway(struct story *s)
{
	int64_t at;

	if (!s->end || s->owner == NODE_NONE || s->end->event.id == EVENT_GROUP_FAILED)
		return;
	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.id == EVENT_GATEWAY_RECOVERED && r->event.origin == s->owner &&
		    explain_clock_at(&s->clock, r, &at) && at > s->end_us && at < s->next_us &&
		    at - (int64_t)r->event.arg[0] <= s->end_us + ANNOUNCE_US) {
			s->gateway = r;
			s->gateway_us = at;
			return;
		}
	}
}

static void find_story(struct story *s)
{
	const struct event *e = &s->anchor->event;

	s->group = UINT16_MAX;
	s->lost = s->owner = NODE_NONE;
	explain_clock_init(s->source, s->anchor, &s->clock);
	bool link = story_link_back(s->source, s->anchor) == s->anchor;
	if (e->id == EVENT_GROUP_PLACED || story_is_restart(e) || link ||
	    story_is_blocked(s->source, s->anchor)) {
		s->group = e->group;
		s->next_us = find_next(s);
		if (e->id == EVENT_GROUP_PLACED)
			find_placement(s);
		else if (story_is_restart(e))
			find_restart(s);
		else if (link)
			find_link(s);
		else
			find_block(s);
		if (!link) {
			story_find_monitors(s);
			story_find_outage(s);
		}
		find_gateway(s);
	}
	find_window(s);
}

/* ---- its steps ---- */

/* What a group's failover is made of; other groups and nodes have their own. */
static bool belongs(const struct story *s, const struct event *e)
{
	bool seen = e->origin == s->anchor->event.origin;

	if (s->group == UINT16_MAX)
		return seen;
	if (e->group == s->group && (e->id == EVENT_GROUP_OBSTACLE || e->id == EVENT_GROUP_CLEAR))
		return e->node == s->lost || s->anchor->event.id == EVENT_GROUP_BLOCKED;
	if (e->group != UINT16_MAX)
		return e->group == s->group;
	switch (story_event(e->id)->part) {
	case PART_SEEN:
		return seen;
	case PART_SEEN_LOST:
		return seen && e->node == s->lost;
	case PART_ABOUT_LOST:
		return e->node == s->lost && s->lost != NODE_NONE;
	case PART_BY_OWNER:
		return seen || e->origin == s->owner;
	case PART_BY_BOTH:
		return seen || e->origin == s->owner || e->origin == s->lost;
	case PART_ALWAYS:
		return true;
	case PART_OF_GROUP:
	case PART_OF_MONITOR:
	default:
		return story_has_monitor(s, e);
	}
}

static void add_steps(const struct story *s, struct explain *x)
{
	char what[EXPLAIN_TEXT_SIZE / 2];
	int64_t at;

	if (s->silent || s->cut) {
		const char *name = event_name(s->source->names, NAMED_NODE, s->lost);

		(void)snprintf(what, sizeof what, "last %s %s",
			       s->silent				    ? "heartbeat from"
			       : s->cut->event.id == EVENT_STORAGE_HANDOVER ? "reply of the disk to"
									    : "link of clients to",
			       name ? name : "?");
		story_add_step(x, s->silent ? s->silent : s->cut,
			       s->silent ? story_last_heartbeat(&s->silent->event)
					 : began_us(s, s->cut),
			       what);
	}
	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (!belongs(s, &r->event) || !explain_clock_at(&s->clock, r, &at))
			continue;
		if (at < s->from_us || at > s->to_us)
			continue;
		/* after its end only the announcements still belong to it */
		if (s->end && at > s->end_us && r != s->end && r->event.id != EVENT_FIP_ANNOUNCED)
			continue;
		story_what(s, &r->event, what);
		story_add_step(x, r, at, what);
	}
	if (s->gateway) {
		story_what(s, &s->gateway->event, what);
		story_add_step(x, s->gateway, s->gateway_us, what);
	}
}

/* What a group says when it does not serve any more. */
static bool is_outage(const struct story *s, const struct event *e)
{
	if (e->id == EVENT_MONITOR_ERROR) /* belongs() has asked whether it is one of this story */
		return true;
	return e->group == s->group &&
	       (e->id == EVENT_GROUP_STOPPING || e->id == EVENT_GROUP_OFFLINE ||
		e->id == EVENT_GROUP_FAILED || e->id == EVENT_RESOURCE_LOST);
}

static void find_outage(const struct story *s, int64_t first, struct explain *x)
{
	x->down_us = s->silent ? (int64_t)story_after_heartbeat(&s->silent->event) : -1;
	if (s->ended)
		x->down_us = s->ended_us > first ? s->ended_us - first : 0;
	x->up_us = -1;
	for (size_t i = 0; i < x->n_steps; i++) {
		const struct event_record *r = x->steps[i].record;

		if (x->down_us < 0 && is_outage(s, &r->event))
			x->down_us = x->steps[i].at_us;
		if (s->end && r == s->end &&
		    (r->event.id == EVENT_GROUP_ONLINE || r->event.id == EVENT_GROUP_CLEAR))
			x->up_us = x->steps[i].at_us;
		if (r == s->gateway)
			x->up_us = x->steps[i].at_us;
	}
	if (x->up_us < x->down_us && s->group == UINT16_MAX)
		x->down_us = -1;
}

/* The story of that record, which story_of() or story_rank() has found. */
static void story_tell(const struct explain_source *source, const struct event_record *anchor,
		       struct explain *ret)
{
	struct story story = {.source = source, .anchor = anchor};
	int64_t first;

	memset(ret, 0, sizeof *ret);
	find_story(&story);
	add_steps(&story, ret);
	first = story_sort_steps(ret);
	find_outage(&story, first, ret);
	story_evidence(&story, ret);
	story_title(&story, ret);
}

int explain(const struct explain_source *source, const struct explain_query *query,
	    struct explain *ret)
{
	const struct event_record *anchor;
	size_t at;

	if (query->number) {
		at = index_of(source, query->number);
		anchor = at < source->n ? story_of(source, &source->records[at]) : NULL;
	} else {
		anchor = story_newest(source, query->group);
	}
	if (!anchor)
		return -ENOENT;
	story_tell(source, anchor, ret);
	return 0;
}

/* ---- many stories, a line each ---- */

/* A command or a node that stops: the service was interrupted because somebody wanted it. */
static bool is_planned(const struct explain_source *source, const struct event_record *anchor)
{
	uint64_t cause = anchor->event.arg[0];

	if (story_returns(source, anchor) != RETURN_NONE)
		return story_returns(source, anchor) == RETURN_STOPPED;
	return story_is_placement(anchor) && (cause == CAUSE_ADMIN || cause == CAUSE_LEAVE ||
					      cause == CAUSE_FAILBACK || cause == CAUSE_TOGETHER);
}

static uint64_t began_wall_us(const struct explain *x, const struct event_record *anchor)
{
	for (size_t i = x->n_steps; i-- > 0;) /* the first step may be told by the same record */
		if (x->steps[i].record == anchor &&
		    (uint64_t)x->steps[i].at_us < anchor->here_wall_us)
			return anchor->here_wall_us - (uint64_t)x->steps[i].at_us;
	return anchor->here_wall_us;
}

static void copy_name(const struct explain_source *source, enum names_kind kind, uint16_t index,
		      char ret[NAME_SIZE])
{
	const char *name = event_name(source->names, kind, index);

	(void)snprintf(ret, NAME_SIZE, "%s", name ? name : "?");
}

static void fill(const struct explain_source *source, const struct event_record *anchor,
		 const struct explain *x, struct explain_row *row)
{
	bool known = x->down_us >= 0 && x->up_us >= x->down_us;

	*row = (struct explain_row){.number = anchor->number,
				    .wall_us = anchor->wall_us,
				    .began_wall_us = began_wall_us(x, anchor),
				    .took_us = x->up_us,
				    .outage_us = known ? x->up_us - x->down_us : -1,
				    .planned = is_planned(source, anchor)};
	copy_name(source, NAMED_NODE, anchor->event.origin, row->origin);
	copy_name(source, NAMED_GROUP, anchor->event.group, row->group);
	(void)snprintf(row->title, sizeof row->title, "%s", x->title);
}

size_t explain_list(const struct explain_source *source, struct explain_row rows[EXPLAIN_ROWS_MAX])
{
	struct explain *x = malloc(sizeof *x);
	size_t n = 0;

	for (size_t i = source->n; x && i-- > 0 && n < EXPLAIN_ROWS_MAX;) {
		const struct event_record *anchor = &source->records[i];

		if (story_rank(source, anchor) < 2)
			continue;
		story_tell(source, anchor, x);
		fill(source, anchor, x, &rows[n++]);
	}
	free(x);
	return n;
}

/* ---- an order to fence a node that is under way ---- */

static void note_failure(const struct event_record *r, struct explain_fence *ret)
{
	const struct event *e = &r->event;
	char time[DURATION_STRLEN];

	ret->failed_wall_us = r->here_wall_us;
	(void)snprintf(ret->failed, sizeof ret->failed, "level %llu, attempt %llu, after %s%s%s",
		       (unsigned long long)e->arg[0], (unsigned long long)e->arg[1],
		       format_time_span(time, e->arg[2]), e->text[0] ? ": " : "", e->text);
}

void explain_fence(const struct explain_source *source, uint8_t node, struct explain_fence *ret)
{
	memset(ret, 0, sizeof *ret);
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->event.node != node)
			continue;
		switch (r->event.id) {
		case EVENT_FENCE_ORDERED:
		case EVENT_FENCE_DELAYED:
		case EVENT_FENCE_STARTED:
			if (!ret->since_wall_us)
				ret->since_wall_us = r->here_wall_us;
			break;
		case EVENT_FENCE_FAILED:
			note_failure(r, ret);
			break;
		case EVENT_FENCE_CONFIRMED:
		case EVENT_FENCE_CANCELLED:
		case EVENT_FENCE_BY_PERSON:
			memset(ret, 0, sizeof *ret);
			break;
		default:
			break;
		}
	}
}
