/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reconstructs the timeline of a failover from the event records of all nodes. A timeline is built
 * around a central event, the anchor, which is usually the placement of a group.
 */
#include "agent/manager/report/timeline_internal.h"

#include "agent/manager/report/history.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Maximum time between a failure and the resulting assignment of the group to a node. */
#define LOOK_BACK_US ((int64_t)(600 * USEC_PER_SEC))
/* Length of the time window if the timeline has no end event. */
#define LOOK_AHEAD_US ((int64_t)(600 * USEC_PER_SEC))

/* ---- Monitors whose recovery affected the group ---- */

/*
 * Returns the index of the monitor that caused the event, or UINT16_MAX. The event must concern the
 * timeline's group, or all groups on that group's previous owner.
 */
static uint64_t get_causing_monitor(const struct timeline_context *ctx, const struct event *e)
{
	if (e->group != ctx->group && (e->group != UINT16_MAX || e->origin != ctx->lost))
		return UINT16_MAX;
	switch (e->id) { /* Only these actions are caused by a monitor. */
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

/*
 * Returns the next restart or failover that the monitor in `record` triggered on the same node, or
 * `record` itself if there was none.
 */
static const struct event_record *find_next_monitor_action(const struct timeline_source *source,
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

static void find_involved_monitors(struct timeline_context *ctx)
{
	int64_t anchor = (int64_t)ctx->anchor->event.at.us, at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];
		uint64_t m = get_causing_monitor(ctx, &r->event);

		if (m >= MONITORS_MAX || !timeline_clock_convert(&ctx->clock, r, &at) ||
		    at < anchor - LOOK_BACK_US || at > anchor + LOOK_AHEAD_US)
			continue;
		ctx->monitors[m / 8] |= (uint8_t)(1U << m % 8);
	}
}

/*
 * Returns true if `e` is an event of a monitor that was involved in the recovery, on the previous
 * or the new owner.
 */
static bool is_involved_monitor_event(const struct timeline_context *ctx, const struct event *e)
{
	uint64_t m = e->arg[0];

	return e->id >= EVENT_MONITOR_NORMAL && e->id <= EVENT_FAIL_COUNT_EXPIRED &&
	       m < MONITORS_MAX && (e->origin == ctx->lost || e->origin == ctx->owner) &&
	       (ctx->monitors[m / 8] & 1U << m % 8) != 0;
}

static bool is_monitor_problem(const struct event *e)
{
	return e->id == EVENT_MONITOR_CAUTION || e->id == EVENT_MONITOR_ERROR ||
	       e->id == EVENT_MONITOR_FAILING;
}

/*
 * Returns the event in which the monitor of `record` next passed on the same node, or NULL. That
 * event ends an incident: a later failure is a new one.
 */
static const struct event_record *find_next_monitor_pass(const struct timeline_source *source,
							 const struct event_record *record)
{
	for (const struct event_record *r = record + 1; r < source->records + source->n; r++)
		if (r->event.id == EVENT_MONITOR_NORMAL &&
		    r->event.origin == record->event.origin &&
		    r->event.arg[0] == record->event.arg[0])
			return r;
	return NULL;
}

static bool was_resolved_before(const struct timeline_context *ctx,
				const struct event_record *problem, int64_t before_us)
{
	const struct event_record *pass = find_next_monitor_pass(ctx->source, problem);
	int64_t at;

	return pass && timeline_clock_convert(&ctx->clock, pass, &at) && at < before_us;
}

/* Returns true for a monitor error on the previous owner that can have caused the recovery. */
static bool is_suspect_check(const struct timeline_context *ctx, const struct event_record *r)
{
	const struct event *anchor = &ctx->anchor->event;
	int64_t at;

	if (r->event.id != EVENT_MONITOR_ERROR || r->event.origin != ctx->lost ||
	    !timeline_clock_convert(&ctx->clock, r, &at) || at < ctx->previous_us ||
	    at > (int64_t)anchor->at.us + SLACK_US)
		return false;
	if (timeline_is_restart_event(anchor))
		return r->event.arg[0] == anchor->arg[0];
	if (anchor->id != EVENT_GROUP_PLACED ||
	    was_resolved_before(ctx, r,
				(ctx->ended ? ctx->ended_us : (int64_t)anchor->at.us) - SLACK_US))
		return false;
	/* No event links a placement monitor to the groups that it bans. */
	return anchor->arg[0] == CAUSE_GATE ||
	       (anchor->arg[0] == CAUSE_MONITOR && is_involved_monitor_event(ctx, &r->event));
}

/*
 * Returns the time of the first check failure that led to the group's recovery, or `to_us` if there
 * is none between `from_us` and `to_us`. A failure that cleared before the outage does not count.
 */
static int64_t find_first_monitor_problem(const struct timeline_context *ctx, int64_t from_us,
					  int64_t to_us)
{
	int64_t first = to_us, at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (is_monitor_problem(&r->event) && r->event.origin == ctx->lost &&
		    (is_involved_monitor_event(ctx, &r->event) || is_suspect_check(ctx, r)) &&
		    timeline_clock_convert(&ctx->clock, r, &at) && at >= from_us && at < first &&
		    !was_resolved_before(ctx, r, ctx->ended ? ctx->ended_us : to_us))
			first = at;
	}
	return first;
}

static const struct event_record *find_failed_check(const struct timeline_context *ctx)
{
	bool gate = timeline_is_placement(ctx->anchor) && ctx->anchor->event.arg[0] == CAUSE_GATE;
	const struct event_record *found = NULL;

	if (gate && timeline_find_since_placement(ctx, EVENT_WATCHDOG_UNAVAILABLE, ctx->lost))
		return NULL;
	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (!is_suspect_check(ctx, r))
			continue;
		if (gate && found && found->event.arg[0] != r->event.arg[0])
			return NULL;
		found = r;
	}
	return found;
}

/* ---- Choosing the central event (anchor) of a timeline ---- */

/* Returns true if the group was blocked and has not been placed since. */
static bool is_group_still_blocked(const struct timeline_source *source,
				   const struct event_record *blocked)
{
	if (blocked->event.id != EVENT_GROUP_BLOCKED)
		return false;
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->event.group == blocked->event.group &&
		    (timeline_is_placement(r) || r->event.id == EVENT_GROUP_BLOCKED) &&
		    timeline_record_is_newer(r, blocked))
			return false;
	}
	return true;
}

/* ---- The latest failover ---- */

/*
 * Ranks an assignment of a group to a node by its cause, so that the most significant one is shown
 * by default. A failover ranks highest, then a planned move, and a first start lowest.
 */
static int rank_placement_cause(const struct event_record *r)
{
	static const uint8_t above_start[CAUSE_COUNT_] = {
		[CAUSE_FAILOVER] = 3,	   [CAUSE_FAILURE] = 3,	       [CAUSE_MONITOR] = 3,
		[CAUSE_GATE] = 3,	   [CAUSE_LEAVE] = 2,	       [CAUSE_CONFLICT] = 2,
		[CAUSE_FAILBACK] = 2,	   [CAUSE_RESTART] = 2,	       [CAUSE_COLOCATION] = 2,
		[CAUSE_LINK] = 3,	   [CAUSE_ADMIN] = 1,	       [CAUSE_SITE] = 3,
		[CAUSE_CONFIG_CHANGE] = 1, [CAUSE_FOLLOW_STANDBY] = 1,
	};
	uint64_t cause = r->event.arg[0];

	/* The previous owner lacked the data (U5). */
	if (cause == CAUSE_START && r->event.arg[1] < NODES_MAX && r->event.arg[1] != r->event.node)
		return 3;
	return 1 + (cause < CAUSE_COUNT_ ? above_start[cause] : 0);
}

static int rank_event(const struct timeline_source *source, const struct event_record *r)
{
	if (timeline_downtime_cause(source, r) != DOWNTIME_NONE)
		return timeline_downtime_cause(source, r) == DOWNTIME_STOPPED ? 3 : 4;
	if (timeline_is_placement(r))
		return rank_placement_cause(r);
	if (timeline_is_restart_event(&r->event))
		return 3;
	if (timeline_find_link_recovery(source, r) == r)
		return timeline_is_part_of_parking(source, r) ? 0 : 4;
	return is_group_still_blocked(source, r) || r->event.id == EVENT_GROUP_UNPARKED ? 4 : 0;
}

int timeline_rank_anchor(const struct timeline_source *source, const struct event_record *r)
{
	const struct history_entry *entry = timeline_find_interruption(source, r);

	return rank_event(source, r) ?: !entry ? 0 : entry->planned ? 2 : 3;
}

/*
 * Returns the central event of the group's latest failover or, if there was none, of its latest
 * move, restart or start. UINT16_MAX selects any group. Returns NULL if there is no such event.
 */
static const struct event_record *find_latest_failover(const struct timeline_source *source,
						       uint16_t group)
{
	const struct event_record *best = NULL;
	int best_rank = 0;

	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];
		int rank;

		if (group != UINT16_MAX && r->event.group != group)
			continue;
		rank = timeline_rank_anchor(source, r);
		if (rank == 0 || rank < best_rank ||
		    (rank == best_rank && best && !timeline_record_is_newer(r, best)))
			continue;
		best = r;
		best_rank = rank;
	}
	return best;
}

/* ---- The failover that an event belongs to ---- */

/*
 * Returns whether the placement event `placed` is related to event `r`. If `r` is about a group,
 * the placement must be of that group. If `r` is about a node, the placement must have moved a
 * group away from that node.
 */
static bool is_related_placement(const struct event_record *placed, const struct event_record *r)
{
	if (!timeline_is_placement(placed))
		return false;
	if (r->event.group != UINT16_MAX)
		return placed->event.group == r->event.group;
	return r->event.node != NODE_NONE && placed->event.arg[1] == r->event.node;
}

/*
 * Returns the related placement that is nearest to event `r`, or NULL. `before` selects whether to
 * search backwards or forwards. The search compares times rather than journal positions, because
 * replicated events arrive late.
 */
static const struct event_record *find_nearest_placement(const struct timeline_source *source,
							 const struct event_record *r, bool before)
{
	const struct event_record *best = NULL;
	struct timeline_clock clock;
	int64_t best_us = 0, at;

	timeline_clock_init(source, r, &clock);
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *placed = &source->records[i];
		int64_t us;

		if (!is_related_placement(placed, r) ||
		    !timeline_clock_convert(&clock, placed, &at))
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

/*
 * For a monitor event, returns the group placement or the restart that the monitor caused, or else
 * `record` itself.
 */
static const struct event_record *find_monitor_recovery(const struct timeline_source *source,
							const struct event_record *record)
{
	const struct event_record *done = find_next_monitor_action(source, record), *placed;
	const struct event_record *pass = find_next_monitor_pass(source, record);
	bool escalated = !pass;

	if ((done->event.id != EVENT_MONITOR_RESTART && done->event.id != EVENT_MONITOR_FAILOVER) ||
	    (pass && pass < done))
		return record;
	for (const struct event_record *r = done; pass && r < pass; r++)
		escalated |= r->event.id == EVENT_MONITOR_FAILOVER &&
			     r->event.origin == done->event.origin &&
			     r->event.arg[0] == done->event.arg[0];
	placed = escalated ? find_nearest_placement(source, done, false) : NULL;
	if (placed && placed->event.arg[0] == CAUSE_MONITOR &&
	    placed->event.arg[1] == record->event.origin)
		return placed;
	return timeline_is_restart_event(&done->event) ? done : record;
}

/*
 * Returns the central event of the timeline that contains `r`, or `r` itself if there is no such
 * timeline.
 */
static const struct event_record *find_anchor_for_event(const struct timeline_source *source,
							const struct event_record *r)
{
	const struct event_record *placed = timeline_find_interruption_anchor(source, r);

	if (placed)
		return placed;
	if (timeline_is_placement(r) || is_group_still_blocked(source, r) ||
	    r->event.id == EVENT_GROUP_UNPARKED)
		return r;
	if (timeline_find_link_recovery(source, r))
		return timeline_find_link_recovery(source, r);
	if (r->event.id >= EVENT_MONITOR_NORMAL && r->event.id <= EVENT_FAIL_COUNT_EXPIRED)
		return find_monitor_recovery(source, r);
	placed = r->event.group == UINT16_MAX ? NULL : find_nearest_placement(source, r, true);
	if (!placed)
		placed = find_nearest_placement(source, r, false);
	return placed ? placed : r;
}

/* ---- The start of the outage, as reported by the previous owner or by its peers ---- */

static bool is_service_start(const struct event *e)
{
	return e->id == EVENT_GROUP_ONLINE || e->id == EVENT_GROUP_UNPARKED;
}

/* Finds the last time that the group went online before the end of the timeline. */
static void find_last_group_online(struct timeline_context *ctx)
{
	int64_t end = ctx->end ? ctx->end_us : (int64_t)ctx->anchor->event.at.us, best = INT64_MIN,
		at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (!is_service_start(&r->event) || r->event.group != ctx->group || r == ctx->end ||
		    !timeline_clock_convert(&ctx->clock, r, &at) || at >= end || at < best)
			continue;
		ctx->served = r;
		ctx->served_us = best = at;
	}
}

/*
 * Returns the event which reports that the previous owner's kernel has blocked the floating IPs, or
 * NULL. Clients are served while that kernel still replies, so this event, rather than the last
 * heartbeat, marks the start of the outage (Q6).
 */
static const struct event_record *find_fips_blocked_event(const struct timeline_context *ctx)
{
	int64_t at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.id == EVENT_TAKEOVER_SAFE && r->event.arg[0] == DOWN_FIPS_BLOCKED &&
		    r->event.node == ctx->served->event.origin &&
		    timeline_clock_convert(&ctx->clock, r, &at) && at > ctx->served_us &&
		    at <= (int64_t)ctx->anchor->event.at.us)
			return r;
	}
	return NULL;
}

/* Returns true if the previous owner logged `r` after ctx->served and before `end_us`. */
static bool was_logged_while_serving(const struct timeline_context *ctx,
				     const struct event_record *r, int64_t end_us, int64_t *at_us)
{
	return timeline_same_incarnation(r, ctx->served) &&
	       timeline_clock_convert(&ctx->clock, r, at_us) && *at_us > ctx->served_us &&
	       *at_us < end_us;
}

static bool is_lease_loss(const struct event *e)
{
	return e->id == EVENT_LEASE_EXPIRED || e->id == EVENT_LEASE_REFUSED;
}

static bool is_service_stop(const struct timeline_context *ctx, const struct event *e)
{
	return is_lease_loss(e) || (e->group == ctx->group &&
				    (e->id == EVENT_GROUP_STOPPING ||
				     e->id == EVENT_GROUP_OFFLINE || e->id == EVENT_GROUP_FAILED));
}

/* Returns true for a fault from which the group can recover without a stop. */
static bool is_service_fault(const struct timeline_context *ctx, const struct event_record *r)
{
	if (r->event.id == EVENT_MONITOR_ERROR)
		return is_involved_monitor_event(ctx, &r->event);
	return r->event.group == ctx->group &&
	       (r->event.id == EVENT_RESOURCE_LOST ||
		timeline_is_client_link_event(r, EVENT_PREREQUISITE_UNMET));
}

/*
 * Returns whether `end` is the end of maintenance mode, and the probes that followed found the
 * group running. No event records that an administrator has started a resource by hand.
 */
static bool ends_maintenance_without_fault(const struct timeline_context *ctx,
					   const struct event_record *end, int64_t end_us)
{
	const int64_t probe_us = 20 * USEC_PER_SEC;
	const struct event *e = &end->event;
	int64_t at;

	if (e->id != EVENT_MAINTENANCE_ENDED &&
	    !(e->id == EVENT_GROUP_MAINTENANCE && e->group == ctx->group && !e->arg[0]))
		return false;
	for (const struct event_record *r = end + 1; r < ctx->source->records + ctx->source->n; r++)
		if ((r->event.id == EVENT_RESOURCE_LOST || r->event.id == EVENT_GROUP_FAILED) &&
		    r->event.group == ctx->group &&
		    was_logged_while_serving(ctx, r, end_us + probe_us, &at))
			return false;
	return true;
}

/* A monitor error that has caused a failover counts even if the monitor passes before the stop. */
static bool was_fault_cleared(const struct timeline_context *ctx, const struct event_record *fault,
			      int64_t before_us)
{
	bool link = fault->event.id == EVENT_PREREQUISITE_UNMET;
	bool monitor = fault->event.id == EVENT_MONITOR_ERROR;
	int64_t at;

	for (const struct event_record *r = fault + 1; r < ctx->source->records + ctx->source->n;
	     r++) {
		const struct event *e = &r->event;

		if (!was_logged_while_serving(ctx, r, before_us, &at))
			continue;
		if (e->group == ctx->group &&
		    (link ? timeline_is_client_link_event(r, EVENT_PREREQUISITE_MET)
			  : e->id == EVENT_RESOURCE_ONLINE))
			return true;
		if (fault->event.id == EVENT_RESOURCE_LOST &&
		    ends_maintenance_without_fault(ctx, r, at))
			return true;
		if (monitor && e->arg[0] == fault->event.arg[0] &&
		    (e->id == EVENT_MONITOR_NORMAL || e->id == EVENT_MONITOR_FAILOVER))
			return e->id == EVENT_MONITOR_NORMAL;
	}
	return false;
}

/* Makes `r` the start of the outage, unless an earlier start is known. */
static void propose_outage_start(struct timeline_context *ctx, const struct event_record *r,
				 int64_t at_us)
{
	if (ctx->ended && (at_us > ctx->ended_us || (at_us == ctx->ended_us && r > ctx->ended)))
		return;
	ctx->ended = r;
	ctx->ended_us = at_us > ctx->served_us ? at_us : ctx->served_us;
}

/* Finds the first event after which the previous owner no longer ran the group. */
static void find_service_stop(struct timeline_context *ctx, int64_t end_us)
{
	const struct event_record *blocked = find_fips_blocked_event(ctx), *lost = ctx->unreachable;
	int64_t at;

	if (blocked && timeline_clock_convert(&ctx->clock, blocked, &at))
		propose_outage_start(ctx, blocked, at);
	else if (lost && lost->event.node == ctx->served->event.origin)
		propose_outage_start(ctx, lost,
				     timeline_last_heartbeat_us(&lost->event) +
					     (int64_t)timeline_failure_offset_us(&lost->event));
	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (is_service_stop(ctx, &r->event) &&
		    was_logged_while_serving(ctx, r, end_us, &at))
			propose_outage_start(ctx, r, at);
	}
}

/* The outage starts with the earliest fault that lasted until the stop, or else with the stop. */
static void find_outage_start(struct timeline_context *ctx)
{
	int64_t end_us = ctx->end ? ctx->end_us : INT64_MAX, stop_us, at;

	if (!ctx->served)
		return;
	find_service_stop(ctx, end_us);
	stop_us = ctx->ended ? ctx->ended_us : end_us;
	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (!is_service_fault(ctx, r) || !was_logged_while_serving(ctx, r, end_us, &at) ||
		    was_fault_cleared(ctx, r, stop_us))
			continue;
		if (r->event.id == EVENT_PREREQUISITE_UNMET)
			at -= (int64_t)r->event.arg[1]; /* how long the link had been down */
		propose_outage_start(ctx, r, at);
	}
}

/* Returns whether event `r` shows that ctx->ended_us is not the start of this outage. */
static bool refutes_outage_start(const struct timeline_context *ctx, const struct event_record *r)
{
	const struct event *e = &r->event;
	int64_t at;

	switch (e->id) {
	case EVENT_AGENT_STARTED: /* The owner had already failed once, unobserved. */
		return e->origin == ctx->served->event.origin &&
		       timeline_clock_convert(&ctx->clock, r, &at) && at > ctx->served_us &&
		       at < ctx->ended_us;
	case EVENT_AGENT_STALLED: /* The lease ended at some time during the pause. */
		return is_lease_loss(&ctx->ended->event) &&
		       timeline_same_incarnation(r, ctx->ended) &&
		       timeline_clock_convert(&ctx->clock, r, &at) &&
		       at > ctx->ended_us - SLACK_US && at < ctx->ended_us + SLACK_US;
	case EVENT_GROUP_UNPARKED:
	case EVENT_GROUP_ONLINE: /* The group ran later, but a wrong clock hides that. */
		return e->group == ctx->group && e->epoch > ctx->served->event.epoch &&
		       e->epoch < ctx->anchor->event.epoch;
	case EVENT_CLOCK_SET: /* A step after the anchor may correct a wrong time of the boot. */
		return r > ctx->ended && r->local_incarnation <= ctx->anchor->local_incarnation &&
		       !timeline_clock_is_measured(&ctx->clock, ctx->ended);
	default:
		return false;
	}
}

/* A node that loses power logs nothing, so the time is known only if a peer has survived it. */
static bool is_outage_start_unknown(const struct timeline_context *ctx)
{
	if (!timeline_is_placement(ctx->anchor) && ctx->anchor->event.id != EVENT_GROUP_UNPARKED)
		return false;
	for (size_t i = 0; ctx->ended && i < ctx->source->n; i++)
		if (refutes_outage_start(ctx, &ctx->source->records[i]))
			return true;
	if (ctx->ended || (ctx->unreachable && !ctx->served))
		return false;
	return ctx->anchor->event.arg[0] == CAUSE_FAILOVER ||
	       timeline_downtime_cause(ctx->source, ctx->anchor) != DOWNTIME_NONE;
}

/* ---- Causes of downtime that involve the whole cluster ---- */

enum downtime_cause timeline_downtime_cause(const struct timeline_source *source,
					    const struct event_record *placed)
{
	const struct event_record *served = NULL;
	enum downtime_cause cause = DOWNTIME_UNRECORDED;
	bool offline = false;

	if (!timeline_is_placement(placed) || placed->event.arg[0] != CAUSE_START)
		return DOWNTIME_NONE;
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (is_service_start(&r->event) && r->event.group == placed->event.group &&
		    r->number < placed->number && r->event.epoch < placed->event.epoch)
			served = r;
	}
	if (!served)
		return DOWNTIME_NONE;
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->number <= served->number || r->number >= placed->number)
			continue;
		if (r->event.id == EVENT_NODE_LEAVING && r->event.node == served->event.origin)
			return DOWNTIME_STOPPED;
		if (!timeline_same_incarnation(r, served))
			continue;
		if (is_lease_loss(&r->event))
			cause = DOWNTIME_QUORUM_LOST;
		offline |=
			r->event.id == EVENT_GROUP_OFFLINE && r->event.group == served->event.group;
		/* A change has removed the group, and a later one has added it again. */
		if (offline && r->event.id == EVENT_CONFIG_APPLIED && cause == DOWNTIME_UNRECORDED)
			return DOWNTIME_NONE;
	}
	return cause;
}

/* ---- Ordering the steps ---- */

/* Appends a step to the timeline. If the timeline is full, a step in the middle is dropped. */
static void append_step(struct timeline *timeline, const struct event_record *record, int64_t at_us,
			const char *label)
{
	const size_t middle = TIMELINE_STEPS_MAX / 2;
	struct timeline_step *step;

	if (timeline->n_steps == TIMELINE_STEPS_MAX) {
		memmove(&timeline->steps[middle], &timeline->steps[middle + 1],
			(TIMELINE_STEPS_MAX - middle - 1) * sizeof *timeline->steps);
		timeline->n_steps--;
	}
	step = &timeline->steps[timeline->n_steps++];
	*step = (struct timeline_step){.record = record, .at_us = at_us};
	(void)snprintf(step->label, sizeof step->label, "%s", label);
}

/*
 * Returns true if one node performed `later` in response to another node's `earlier`
 * (docs/design/protocol.md, V2 to V5 and G1).
 */
static bool is_caused_by(const struct event *later, const struct event *earlier)
{
	if (later->epoch != earlier->epoch || later->origin == earlier->origin)
		return false;
	switch (later->id) {
	case EVENT_VIEW_ACCEPTED:
		return earlier->id == EVENT_VIEW_PROPOSED;
	/* The coordinator installs the view first, once all have accepted it. */
	case EVENT_VIEW_INSTALLED:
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

/*
 * Moves step `i` to a later time if inaccurate clock offsets have placed it before the step that
 * caused it. Returns true if the step was moved.
 */
static bool enforce_causal_order(struct timeline *timeline, size_t i)
{
	struct timeline_step *step = &timeline->steps[i];
	int64_t at = step->at_us;

	for (size_t k = 0; k < timeline->n_steps; k++) {
		const struct timeline_step *other = &timeline->steps[k];
		bool same_node = k < i && other->record->event.origin == step->record->event.origin;

		if (same_node && other->at_us > at)
			at = other->at_us;
		else if (other->at_us >= at && other->at_us - at < SLACK_US &&
			 is_caused_by(&step->record->event, &other->record->event))
			at = other->at_us + 1;
	}
	if (at == step->at_us)
		return false;
	step->at_us = at;
	return true;
}

/*
 * Sorts the steps by time and makes their times relative to the first step. Returns the original
 * time of that step. The steps must have been added in journal order, which preserves each node's
 * own order.
 */
static int64_t sort_steps_by_time(struct timeline *timeline)
{
	const int rounds = 8; /* More passes than the longest chain of dependent events needs. */
	bool changed = true;
	int64_t first;

	for (int round = 0; round < rounds && changed; round++) {
		changed = false;
		for (size_t i = 0; i < timeline->n_steps; i++)
			changed |= enforce_causal_order(timeline, i);
	}
	/* An insertion sort keeps steps with equal times in order. */
	for (size_t i = 1; i < timeline->n_steps; i++) {
		struct timeline_step step = timeline->steps[i];
		size_t k = i;

		for (; k > 0 && timeline->steps[k - 1].at_us > step.at_us; k--)
			timeline->steps[k] = timeline->steps[k - 1];
		timeline->steps[k] = step;
	}
	first = timeline->n_steps ? timeline->steps[0].at_us : 0;
	for (size_t i = 0; i < timeline->n_steps; i++)
		timeline->steps[i].at_us -= first;
	return first;
}

/* Maximum time between a group's stop on one node and its placement on another. */
#define HANDOVER_US ((int64_t)USEC_PER_SEC)
/* Maximum time between a node losing contact with its peers and stopping its groups. */
#define ISOLATION_US ((int64_t)(60 * USEC_PER_SEC))
/* Time window before and after an event that belongs to no failover. */
#define AROUND_US ((int64_t)(2 * USEC_PER_SEC))

/* ---- Start and end of the timeline ---- */

/*
 * Searches backwards from the anchor event for an event that satisfies `match`. Only events from
 * the same node and incarnation as the anchor event are considered. Returns NULL if there is no
 * match.
 */
static const struct event_record *find_match_before_anchor(
	const struct timeline_context *ctx,
	bool (*match)(const struct timeline_context *, const struct event_record *))
{
	const struct event_record *best = NULL;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (timeline_same_incarnation(r, ctx->anchor) &&
		    r->origin_number <= ctx->anchor->origin_number && match(ctx, r))
			best = r;
	}
	return best;
}

/* Like find_match_before_anchor(), but ignores a record that is too old to be related. */
static const struct event_record *find_recent_match(const struct timeline_context *ctx,
						    bool (*match)(const struct timeline_context *,
								  const struct event_record *))
{
	const struct event_record *r = find_match_before_anchor(ctx, match);

	return r && ha_time_since(ctx->anchor->event.at, r->event.at) <= (uint64_t)LOOK_BACK_US
		       ? r
		       : NULL;
}

/* Matches events in which the previous owner became unreachable or reachable. */
static bool is_reachability_event(const struct timeline_context *ctx, const struct event_record *r)
{
	return (r->event.id == EVENT_NODE_UNREACHABLE || r->event.id == EVENT_NODE_REACHABLE) &&
	       (ctx->lost == NODE_NONE || r->event.node == ctx->lost);
}

/*
 * Returns the event in which the previous owner became unreachable, or NULL if that node has been
 * reachable again since. The search has no time limit, because the node may have been unreachable
 * for hours before its groups could be taken over.
 */
static const struct event_record *find_unreachable_event(const struct timeline_context *ctx)
{
	const struct event_record *r = find_match_before_anchor(ctx, is_reachability_event);

	return r && r->event.id == EVENT_NODE_UNREACHABLE ? r : NULL;
}

static bool is_old_owner_leaving(const struct timeline_context *ctx, const struct event_record *r)
{
	return r->event.id == EVENT_NODE_LEAVING && r->event.node == ctx->lost &&
	       ctx->lost != NODE_NONE;
}

static bool is_other_placement(const struct timeline_context *ctx, const struct event_record *r)
{
	return r->event.group == ctx->group && r->event.id == EVENT_GROUP_PLACED &&
	       r != ctx->anchor;
}

/*
 * Returns when the group last came online or was assigned to a node before the time `anchor`.
 * Another node's event counts only if it is more than SLACK_US earlier, because clock offsets are
 * inexact and the event may really have come later.
 */
static int64_t find_previous_activity_us(const struct timeline_context *ctx, int64_t anchor)
{
	int64_t previous = anchor - LOOK_BACK_US, at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];
		int64_t slack = timeline_same_incarnation(r, ctx->anchor) ? 0 : SLACK_US;

		if (r->event.group == ctx->group && r != ctx->anchor &&
		    (is_service_start(&r->event) || r->event.id == EVENT_GROUP_PLACED) &&
		    timeline_clock_convert(&ctx->clock, r, &at) && at < anchor - slack &&
		    at > previous)
			previous = at;
	}
	return previous;
}

/*
 * Returns whether events with this ID are ignored when looking for the start of a timeline. The
 * ignored events either do not explain a placement or recur regularly.
 */
static bool is_routine_event(uint16_t id)
{
	return id == EVENT_REQUEST_RECEIVED || id == EVENT_REQUEST_ANSWERED ||
	       id == EVENT_PREREQUISITE_UNMET || id == EVENT_PREREQUISITE_MET ||
	       id == EVENT_FIP_ANNOUNCED || id == EVENT_RESOURCE_ONLINE;
}

/* Returns the time of the group's first significant event after `previous`. */
static int64_t find_first_change_us(const struct timeline_context *ctx, int64_t previous,
				    int64_t anchor)
{
	int64_t first = anchor, at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event *e = &ctx->source->records[i].event;

		if (e->group == ctx->group && !is_routine_event(e->id) &&
		    timeline_clock_convert(&ctx->clock, &ctx->source->records[i], &at) &&
		    at > previous && at < first)
			first = at;
	}
	return first;
}

bool timeline_command_was_rejected(const struct timeline_context *ctx,
				   const struct event_record *command)
{
	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.id == EVENT_REQUEST_ANSWERED &&
		    timeline_same_incarnation(r, command) &&
		    r->event.arg[1] == command->event.arg[1])
			return r->event.arg[2] != REPLY_ACCEPTED;
	}
	return false;
}

/* Returns true if `e` is a command for the group, or puts the group's previous owner in standby. */
static bool is_command_for_group(const struct timeline_context *ctx, const struct event *e)
{
	return e->id == EVENT_REQUEST_RECEIVED &&
	       (e->group == ctx->group ||
		(e->arg[0] == REQUEST_NODE_STANDBY && e->node == ctx->lost));
}

/* Returns the time of the command that caused the placement, or `anchor` if it is unknown. */
static int64_t find_command_time_us(const struct timeline_context *ctx, int64_t anchor)
{
	int64_t newest = INT64_MIN, at;

	for (size_t i = ctx->source->n; i-- > 0;) {
		const struct event_record *r = &ctx->source->records[i];

		if (is_command_for_group(ctx, &r->event) &&
		    timeline_clock_convert(&ctx->clock, r, &at) && at <= anchor + SLACK_US &&
		    at > newest && at > ctx->previous_us && !timeline_command_was_rejected(ctx, r))
			newest = at;
	}
	return newest > INT64_MIN && newest < anchor ? newest : anchor;
}

/*
 * Returns the time of the group's next placement, which starts a new timeline, or INT64_MAX if
 * there is none.
 */
static int64_t find_next_placement_us(const struct timeline_context *ctx)
{
	int64_t next = INT64_MAX, at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.group == ctx->group && r->event.id == EVENT_GROUP_PLACED &&
		    timeline_record_is_newer(r, ctx->anchor) &&
		    timeline_clock_convert(&ctx->clock, r, &at) &&
		    at > (int64_t)ctx->anchor->event.at.us && at < next)
			next = at;
	}
	return next;
}

static int64_t find_previous_placement_us(const struct timeline_context *ctx)
{
	int64_t previous = INT64_MIN, at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (is_other_placement(ctx, r) && timeline_is_placement(r) &&
		    timeline_clock_convert(&ctx->clock, r, &at) &&
		    at < (int64_t)ctx->anchor->event.at.us && at > previous)
			previous = at;
	}
	return previous;
}

static void find_end_event(struct timeline_context *ctx)
{
	int64_t placed = (int64_t)ctx->anchor->event.at.us, at;

	ctx->end_us = ctx->next_us;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.group != ctx->group || r->event.origin != ctx->owner ||
		    (r->event.id != EVENT_GROUP_ONLINE && r->event.id != EVENT_GROUP_FAILED))
			continue;
		if (!timeline_clock_convert(&ctx->clock, r, &at) || at < placed - SLACK_US ||
		    at >= ctx->end_us)
			continue;
		ctx->end = r;
		ctx->end_us = at;
	}
}

/*
 * Returns whether the node that the event `unreachable` refers to became reachable again before the
 * outage began. If so, that event is unrelated to the outage.
 */
static bool became_reachable_again(const struct timeline_context *ctx,
				   const struct event_record *unreachable)
{
	int64_t at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.id == EVENT_NODE_REACHABLE &&
		    r->event.node == unreachable->event.node &&
		    timeline_same_incarnation(r, unreachable) &&
		    r->origin_number > unreachable->origin_number &&
		    timeline_clock_convert(&ctx->clock, r, &at) && at <= ctx->ended_us)
			return true;
	}
	return false;
}

/*
 * Returns when the previous owner lost contact with its peers, according to its own events. If that
 * is unknown, returns the start of the outage. The search goes backwards through the peer losses as
 * long as they overlap in time; an earlier loss is a separate incident.
 */
static int64_t find_isolation_start_us(const struct timeline_context *ctx)
{
	int64_t first = ctx->ended_us, at;

	for (size_t i = ctx->source->n; i-- > 0;) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.id != EVENT_NODE_UNREACHABLE ||
		    !timeline_same_incarnation(r, ctx->served) ||
		    !timeline_clock_convert(&ctx->clock, r, &at) || at > ctx->ended_us + SLACK_US ||
		    at < ctx->ended_us - ISOLATION_US || became_reachable_again(ctx, r))
			continue;
		if (first < ctx->ended_us && at < first)
			break;
		at -= (int64_t)r->event.arg[0];
		first = at < first ? at : first;
	}
	return first;
}

/* A node that has stopped the group reports a link loss without a duration. */
static bool is_link_report_of_standby(const struct timeline_context *ctx,
				      const struct event_record *r, int64_t at_us)
{
	return r->event.id == EVENT_PREREQUISITE_UNMET && !r->event.arg[1] && ctx->ended &&
	       at_us > ctx->ended_us;
}

/*
 * Returns the latest event which reports that clients could not reach the group on its previous
 * owner, or that the previous owner lost its disk. Returns NULL if there is none.
 */
static const struct event_record *find_link_or_disk_loss(const struct timeline_context *ctx)
{
	const struct event_record *cut = NULL;
	int64_t anchor = (int64_t)ctx->anchor->event.at.us, at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if ((timeline_is_client_link_event(r, EVENT_PREREQUISITE_UNMET) ||
		     r->event.id == EVENT_STORAGE_HANDOVER) &&
		    r->event.group == ctx->group && r->event.origin == ctx->lost &&
		    timeline_clock_convert(&ctx->clock, r, &at) && at <= anchor + SLACK_US &&
		    at > anchor - LOOK_BACK_US && !(cut && is_link_report_of_standby(ctx, r, at)))
			cut = r;
	}
	return cut;
}

static int64_t get_loss_start_us(const struct timeline_context *ctx, const struct event_record *cut)
{
	int64_t at = 0;

	(void)timeline_clock_convert(&ctx->clock, cut, &at);
	return at - (int64_t)cut->event.arg[1];
}

/* Returns the start time of a timeline that does not begin with a node becoming unreachable. */
static int64_t find_timeline_start_us(const struct timeline_context *ctx, int64_t anchor)
{
	const struct event *e = &ctx->anchor->event;
	uint64_t cause = e->id == EVENT_GROUP_PLACED ? e->arg[0] : (uint64_t)CAUSE_NONE;
	const struct event_record *leaving;
	int64_t previous = find_previous_activity_us(ctx, anchor);
	int64_t low =
		ctx->previous_us > anchor - LOOK_BACK_US ? ctx->previous_us : anchor - LOOK_BACK_US;
	/*
	 * If a monitor caused the recovery, start at its first unresolved failure. The timeline
	 * then includes the local restarts that preceded the failover.
	 */
	int64_t trouble = find_first_monitor_problem(ctx, low, anchor);

	if (trouble < anchor || timeline_is_restart_event(e))
		return trouble;
	leaving = find_recent_match(ctx, is_old_owner_leaving);
	if (cause == CAUSE_LEAVE && leaving)
		return (int64_t)leaving->event.at.us;
	if (cause == CAUSE_ADMIN)
		return find_command_time_us(ctx, anchor);
	if (ctx->cut)
		return get_loss_start_us(ctx, ctx->cut);
	if (ctx->ended && (cause == CAUSE_START || cause == CAUSE_FAILOVER))
		return find_isolation_start_us(ctx);
	/* A problem that the group survived, well before this outage, is a separate incident. */
	if (ctx->ended && previous < ctx->ended_us - AROUND_US)
		previous = ctx->ended_us - AROUND_US;
	/*
	 * Start a failover's timeline right after the group last came online or was assigned,
	 * because its cause may be in events about nodes. Other timelines start at the group's
	 * first significant event after that.
	 */
	return cause == CAUSE_NONE || cause == CAUSE_FAILOVER
		       ? previous + 1
		       : find_first_change_us(ctx, previous, anchor);
}

/* Returns where to begin if the start of the outage is unknown: at the last start of a daemon. */
static int64_t find_recovery_start_us(const struct timeline_context *ctx, int64_t anchor)
{
	int64_t previous = find_previous_activity_us(ctx, anchor), start = previous, at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.id == EVENT_AGENT_STARTED &&
		    timeline_clock_is_measured(&ctx->clock, r) &&
		    timeline_clock_convert(&ctx->clock, r, &at) && at > start && at < anchor)
			start = at;
	}
	return start == previous && start < anchor - AROUND_US ? anchor - AROUND_US : start + 1;
}

static void compute_time_window(struct timeline_context *ctx)
{
	int64_t anchor = (int64_t)ctx->anchor->event.at.us;

	ctx->from_us = anchor - AROUND_US;
	ctx->to_us = anchor + AROUND_US;
	if (ctx->group == UINT16_MAX)
		return;
	ctx->from_us = ctx->unreachable	    ? timeline_last_heartbeat_us(&ctx->unreachable->event)
		       : ctx->start_unknown ? find_recovery_start_us(ctx, anchor)
					    : find_timeline_start_us(ctx, anchor);
	if (ctx->ended && ctx->ended_us < ctx->from_us)
		ctx->from_us = ctx->ended_us;
	ctx->to_us = ctx->end ? ctx->end_us + ANNOUNCE_US : anchor + LOOK_AHEAD_US;
	if (ctx->to_us >= ctx->next_us)
		ctx->to_us = ctx->next_us - 1;
}

/*
 * Finds the node that stopped the group just before its placement elsewhere, as in a move by
 * command.
 */
static uint8_t find_previous_owner(const struct timeline_context *ctx)
{
	int64_t placed = (int64_t)ctx->anchor->event.at.us, at;

	for (size_t i = ctx->source->n; i-- > 0;) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.id == EVENT_GROUP_OFFLINE && r->event.group == ctx->group &&
		    r->event.origin != ctx->owner && timeline_clock_convert(&ctx->clock, r, &at) &&
		    at <= placed + SLACK_US && at > placed - HANDOVER_US)
			return r->event.origin;
	}
	return NODE_NONE;
}

static void analyze_placement(struct timeline_context *ctx)
{
	const struct event *e = &ctx->anchor->event;

	ctx->owner = e->node;
	ctx->lost = e->arg[1] < NODES_MAX ? (uint8_t)e->arg[1] : NODE_NONE;
	if (ctx->lost == NODE_NONE)
		ctx->lost = find_previous_owner(ctx);
	/* A new coordinator does not know the previous owner. */
	if (ctx->lost == NODE_NONE && e->arg[0] == CAUSE_MONITOR) {
		find_last_group_online(ctx);
		ctx->lost = ctx->served ? ctx->served->event.origin : (uint8_t)NODE_NONE;
	}
	if (e->arg[0] == CAUSE_FAILOVER)
		ctx->unreachable = find_unreachable_event(ctx);
	if (ctx->unreachable)
		ctx->lost = ctx->unreachable->event.node;
	find_end_event(ctx);
}

/* Fills in the context for a restart, in which the group stays on the same node. */
static void analyze_restart(struct timeline_context *ctx)
{
	ctx->owner = ctx->lost = ctx->anchor->event.origin;
	find_end_event(ctx);
}

/* Fills in the context for a group that was parked and has resumed (L33). */
static void analyze_parking(struct timeline_context *ctx)
{
	ctx->owner = ctx->lost = ctx->anchor->event.origin;
	ctx->end = ctx->anchor;
	ctx->end_us = (int64_t)ctx->anchor->event.at.us;
}

/*
 * Fills in the context for a link outage, in which the group stayed on its node until clients could
 * reach it again.
 */
static void analyze_link_outage(struct timeline_context *ctx)
{
	ctx->owner = ctx->lost = ctx->anchor->event.origin;
	ctx->cut = ctx->end = ctx->ended = ctx->anchor;
	ctx->end_us = (int64_t)ctx->anchor->event.at.us;
	ctx->ended_us = get_loss_start_us(ctx, ctx->cut);
}

/*
 * Fills in the context for a blocked group, which was unassigned or never assigned. The previous
 * placement identifies its last owner.
 */
static void analyze_blocked_group(struct timeline_context *ctx)
{
	const struct event_record *placed = find_recent_match(ctx, is_other_placement);

	if (placed && placed->event.node != NODE_NONE)
		ctx->lost = placed->event.node;
	else if (placed && placed->event.arg[1] < NODES_MAX)
		ctx->lost = (uint8_t)placed->event.arg[1];
	if (ctx->lost != NODE_NONE)
		ctx->unreachable = find_unreachable_event(ctx);
	ctx->end = ctx->anchor;
	ctx->end_us = (int64_t)ctx->anchor->event.at.us;
}

static void analyze_anchor(struct timeline_context *ctx)
{
	const struct event *e = &ctx->anchor->event;

	ctx->group = UINT16_MAX;
	ctx->lost = ctx->owner = NODE_NONE;
	timeline_clock_init(ctx->source, ctx->anchor, &ctx->clock);
	if (timeline_analyze_interruption(ctx))
		return;
	bool link = timeline_find_link_recovery(ctx->source, ctx->anchor) == ctx->anchor;
	if (e->id == EVENT_GROUP_PLACED || timeline_is_restart_event(e) || link ||
	    e->id == EVENT_GROUP_UNPARKED || is_group_still_blocked(ctx->source, ctx->anchor)) {
		ctx->group = e->group;
		ctx->next_us = find_next_placement_us(ctx);
		ctx->previous_us = find_previous_placement_us(ctx);
		if (e->id == EVENT_GROUP_PLACED)
			analyze_placement(ctx);
		else if (timeline_is_restart_event(e))
			analyze_restart(ctx);
		else if (e->id == EVENT_GROUP_UNPARKED)
			analyze_parking(ctx);
		else if (link)
			analyze_link_outage(ctx);
		else
			analyze_blocked_group(ctx);
		if (!link) {
			find_involved_monitors(ctx);
			find_last_group_online(ctx);
			find_outage_start(ctx);
			ctx->failed_check = find_failed_check(ctx);
		}
		if (e->id == EVENT_GROUP_PLACED && e->arg[0] == CAUSE_LINK)
			ctx->cut = find_link_or_disk_loss(ctx);
		ctx->start_unknown = is_outage_start_unknown(ctx);
		if (ctx->start_unknown)
			ctx->ended = ctx->unreachable = NULL;
		timeline_find_network_recovery(ctx);
	}
	compute_time_window(ctx);
}

/* ---- Collecting the steps ---- */

/*
 * Returns whether the event belongs in the timeline. Events of unrelated groups and nodes do not.
 */
static bool belongs_to_timeline(const struct timeline_context *ctx, const struct event *e)
{
	bool seen = e->origin == ctx->anchor->event.origin;

	if (ctx->group == UINT16_MAX)
		return seen;
	if (e->group == ctx->group &&
	    (e->id == EVENT_PREREQUISITE_UNMET || e->id == EVENT_PREREQUISITE_MET))
		return e->node == ctx->lost || ctx->anchor->event.id == EVENT_GROUP_BLOCKED;
	if (e->group != UINT16_MAX)
		return e->group == ctx->group;
	switch (timeline_lookup_event(e->id)->scope) {
	case SCOPE_ANCHOR:
		return seen;
	case SCOPE_ANCHOR_ABOUT_LOST:
		return seen && e->node == ctx->lost;
	case SCOPE_ABOUT_LOST:
		return e->node == ctx->lost && ctx->lost != NODE_NONE;
	case SCOPE_NEW_OWNER:
		return seen || e->origin == ctx->owner;
	case SCOPE_BOTH_OWNERS:
		return seen || e->origin == ctx->owner || e->origin == ctx->lost;
	case SCOPE_ALWAYS:
		return true;
	case SCOPE_GROUP:
	case SCOPE_MONITOR:
	default:
		return is_involved_monitor_event(ctx, e);
	}
}

static void collect_timeline_steps(const struct timeline_context *ctx, struct timeline *timeline)
{
	char label[TIMELINE_TEXT_SIZE / 2];
	int64_t at;

	if (ctx->unreachable || ctx->cut) {
		const char *name =
			event_resolve_object_name(ctx->source->names, NAMED_NODE, ctx->lost);

		(void)snprintf(label, sizeof label, "last %s %s",
			       ctx->unreachable				      ? "heartbeat from"
			       : ctx->cut->event.id == EVENT_STORAGE_HANDOVER ? "disk response on"
									      : "client link on",
			       name ? name : "?");
		append_step(timeline, ctx->unreachable ? ctx->unreachable : ctx->cut,
			    ctx->unreachable ? timeline_last_heartbeat_us(&ctx->unreachable->event)
					     : get_loss_start_us(ctx, ctx->cut),
			    label);
	}
	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (!(belongs_to_timeline(ctx, &r->event) || is_suspect_check(ctx, r)) ||
		    !timeline_clock_convert(&ctx->clock, r, &at))
			continue;
		if (at < ctx->from_us || at > ctx->to_us)
			continue;
		/* After the end, only address announcements are included. */
		if (ctx->end && at > ctx->end_us && r != ctx->end &&
		    r->event.id != EVENT_FIP_ANNOUNCED)
			continue;
		timeline_format_step_label(ctx, &r->event, label);
		append_step(timeline, r, at, label);
	}
	if (ctx->reached) {
		timeline_format_step_label(ctx, &ctx->reached->event, label);
		append_step(timeline, ctx->reached, ctx->reached_us, label);
	}
}

/* Returns true for events that show that the group no longer serves clients. */
static bool is_service_loss_event(const struct timeline_context *ctx, const struct event *e)
{
	if (e->id == EVENT_MONITOR_ERROR)
		return is_involved_monitor_event(ctx, e);
	return e->group == ctx->group &&
	       (e->id == EVENT_GROUP_STOPPING || e->id == EVENT_GROUP_OFFLINE ||
		e->id == EVENT_GROUP_FAILED || e->id == EVENT_RESOURCE_LOST ||
		e->id == EVENT_GROUP_PARKED);
}

static void compute_outage_bounds(const struct timeline_context *ctx, int64_t first,
				  struct timeline *timeline)
{
	timeline->down_us = ctx->unreachable
				    ? (int64_t)timeline_failure_offset_us(&ctx->unreachable->event)
				    : -1;
	if (ctx->ended)
		timeline->down_us = ctx->ended_us > first ? ctx->ended_us - first : 0;
	timeline->up_us = -1;
	for (size_t i = 0; i < timeline->n_steps; i++) {
		const struct event_record *r = timeline->steps[i].record;

		if (timeline->down_us < 0 && is_service_loss_event(ctx, &r->event))
			timeline->down_us = timeline->steps[i].at_us;
		if (r == ctx->end && !ctx->started_without_link &&
		    (is_service_start(&r->event) || r->event.id == EVENT_PREREQUISITE_MET))
			timeline->up_us = timeline->steps[i].at_us;
		if (r == ctx->reached || (r == ctx->end && ctx->interruption))
			timeline->up_us = timeline->steps[i].at_us;
	}
	if (ctx->start_unknown || (timeline->up_us < timeline->down_us && ctx->group == UINT16_MAX))
		timeline->down_us = -1;
	/* The services of a hung daemon outlive its last heartbeat by an unknown time. */
	for (size_t i = 0;
	     ctx->unreachable && ctx->ended == ctx->unreachable && i < timeline->n_steps; i++)
		if (timeline->steps[i].record->event.id == EVENT_NODE_STALL_EXPIRED)
			timeline->down_us = -1;
	timeline->start_unknown = ctx->start_unknown;
}

/* Returns true if the interruption was intended, as with a command or a node that stops. */
static bool is_planned_interruption(const struct timeline_context *ctx)
{
	enum downtime_cause downtime = timeline_downtime_cause(ctx->source, ctx->anchor);
	uint64_t cause = ctx->anchor->event.arg[0];

	if (ctx->interruption)
		return ctx->interruption->planned;
	if (!timeline_is_placement(ctx->anchor))
		return false;
	if (downtime == DOWNTIME_STOPPED || cause == CAUSE_LEAVE)
		return !timeline_final_action_stopped_node(ctx);
	if (cause == CAUSE_SITE)
		return !timeline_find_since_placement(ctx, EVENT_SITE_LEASE_LOST, NODE_NONE) &&
		       !timeline_find_since_placement(ctx, EVENT_SITE_TAKEOVER, NODE_NONE);
	if (cause == CAUSE_START) /* Only the first start of a group has the lowest rank. */
		return rank_event(ctx->source, ctx->anchor) == 1;
	return cause == CAUSE_ADMIN || cause == CAUSE_FAILBACK || cause == CAUSE_COLOCATION ||
	       cause == CAUSE_CONFIG_CHANGE;
}

void timeline_build_for_anchor(const struct timeline_source *source,
			       const struct event_record *anchor, struct timeline *ret)
{
	struct timeline_context ctx = {.source = source, .anchor = anchor};
	int64_t first;

	memset(ret, 0, sizeof *ret);
	analyze_anchor(&ctx);
	collect_timeline_steps(&ctx, ret);
	first = sort_steps_by_time(ret);
	compute_outage_bounds(&ctx, first, ret);
	ret->planned = is_planned_interruption(&ctx);
	timeline_build_summary(&ctx, ret);
	timeline_format_title(&ctx, ret);
}

int timeline_build(const struct timeline_source *source, const struct timeline_query *query,
		   struct timeline *ret)
{
	const struct event_record *anchor;

	if (query->number) {
		anchor = timeline_find_record(source, query->number);
		anchor = anchor ? find_anchor_for_event(source, anchor) : NULL;
	} else {
		anchor = find_latest_failover(source, query->group);
	}
	if (!anchor)
		return -ENOENT;
	timeline_build_for_anchor(source, anchor, ret);
	return 0;
}
