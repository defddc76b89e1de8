/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The text of a timeline: its title, the labels of its steps, and its summary. */
#include "agent/manager/report/timeline_internal.h"

#include "agent/manager/report/history.h"
#include "lib/status/event_names.h"
#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

/* ---- Events that can appear in a timeline, and their labels ---- */

static const struct timeline_event_info events[] = {
	{EVENT_NODE_UNREACHABLE, "node unreachable", SCOPE_ANCHOR_ABOUT_LOST, true},
	{EVENT_NODE_LATE, "heartbeats late", SCOPE_ANCHOR_ABOUT_LOST, false},
	{EVENT_NODE_STALLED, "holdfastd not responding, node still up", SCOPE_ANCHOR_ABOUT_LOST,
	 true},
	{EVENT_NODE_RESUMED, "holdfastd responding again", SCOPE_ANCHOR_ABOUT_LOST, false},
	{EVENT_NODE_STALL_EXPIRED, "stall_timeout expired, node considered failed",
	 SCOPE_ANCHOR_ABOUT_LOST, true},
	{EVENT_RESPONDER_DOWN, "eBPF heartbeat responder unreachable", SCOPE_ANCHOR_ABOUT_LOST,
	 false},
	{EVENT_NODE_RESTARTED, "holdfastd restarted", SCOPE_ANCHOR_ABOUT_LOST, false},
	{EVENT_LINK_DOWN, "link down", SCOPE_ANCHOR_ABOUT_LOST, false},
	{EVENT_TAKEOVER_SAFE, "safe to fail over", SCOPE_ANCHOR_ABOUT_LOST, true},
	{EVENT_TAKEOVER_WAITING, "waiting until failover is safe", SCOPE_ANCHOR_ABOUT_LOST, false},

	{EVENT_NODE_LEAVING, "node is stopping", SCOPE_ABOUT_LOST, true},
	{EVENT_NODE_LEFT, "node stopped cleanly", SCOPE_ABOUT_LOST, true},
	{EVENT_NODE_POWER, "node shutting down or rebooting", SCOPE_ABOUT_LOST, false},
	{EVENT_REQUEST_RECEIVED, "command received", SCOPE_ABOUT_LOST, true},
	{EVENT_FINAL_ACTION, "final action", SCOPE_ABOUT_LOST, true},
	{EVENT_FINAL_SUPPRESSED, "final action not taken", SCOPE_ABOUT_LOST, false},
	{EVENT_FINAL_IMPOSSIBLE, "final action not possible", SCOPE_ABOUT_LOST, false},
	{EVENT_POWER_ACTION, "node powering off or rebooting", SCOPE_ABOUT_LOST, false},
	{EVENT_FENCE_REQUESTED, "fencing requested", SCOPE_ABOUT_LOST, true},
	{EVENT_FENCE_DELAYED, "fencing delayed to prevent a fence race", SCOPE_ABOUT_LOST, false},
	{EVENT_FENCE_STARTED, "fencing started", SCOPE_ABOUT_LOST, false},
	{EVENT_FENCE_CONFIRMED, "confirmed off", SCOPE_ABOUT_LOST, true},
	{EVENT_FENCE_FAILED, "fencing attempt failed", SCOPE_ABOUT_LOST, true},
	{EVENT_FENCE_EXHAUSTED, "no fencing device confirmed that the node is off",
	 SCOPE_ABOUT_LOST, true},
	{EVENT_FENCE_CANCELLED, "fencing cancelled", SCOPE_ABOUT_LOST, false},
	{EVENT_FENCE_MANUAL_CONFIRM, "administrator confirmed that the node is off",
	 SCOPE_ABOUT_LOST, true},
	{EVENT_VOTES_WAIVED, "remaining half has quorum", SCOPE_ABOUT_LOST, false},

	{EVENT_VIEW_PROPOSED, "new membership proposed", SCOPE_ANCHOR, false},
	{EVENT_MAINTENANCE_STARTED, "maintenance mode began", SCOPE_ANCHOR, true},
	{EVENT_MAINTENANCE_ENDED, "maintenance mode ended", SCOPE_ANCHOR, false},
	{EVENT_RATIO_SET, "timeouts multiplied", SCOPE_ANCHOR, false},
	{EVENT_RATIO_ENDED, "timeouts reset", SCOPE_ANCHOR, false},
	{EVENT_VIEW_ACCEPTED, "new membership accepted", SCOPE_NEW_OWNER, false},
	{EVENT_VIEW_INSTALLED, "new membership installed", SCOPE_NEW_OWNER, false},
	{EVENT_VIEW_LOST, "no longer a member", SCOPE_BOTH_OWNERS, false},
	{EVENT_LEASE_EXPIRED, "quorum lost", SCOPE_BOTH_OWNERS, false},
	{EVENT_LEASE_REFUSED, "stopping or parking its groups", SCOPE_BOTH_OWNERS, false},
	{EVENT_LEASE_KEPT, "holdfastd was paused, its groups kept running", SCOPE_BOTH_OWNERS,
	 true},
	{EVENT_DISK_LOCK_ACQUIRED, "quorum disk lock acquired", SCOPE_NEW_OWNER, true},
	{EVENT_DISK_LOCK_LOST, "quorum disk lock lost", SCOPE_BOTH_OWNERS, true},
	{EVENT_QUORUM_DISK_LOST, "quorum disk not usable", SCOPE_BOTH_OWNERS, false},
	{EVENT_DISK_HEARTBEAT_ONLY, "node unreachable, but writing to the quorum disk",
	 SCOPE_ANCHOR_ABOUT_LOST, true},
	{EVENT_DISK_HEARTBEAT_LOST, "node no longer writes to the quorum disk",
	 SCOPE_ANCHOR_ABOUT_LOST, false},
	{EVENT_POISON_PILL_SENT, "poison pill sent", SCOPE_ABOUT_LOST, true},
	{EVENT_POISON_PILL_RECEIVED, "poison pill received", SCOPE_ABOUT_LOST, false},
	{EVENT_ETCD_LOST, "etcd not responding", SCOPE_BOTH_OWNERS, true},
	{EVENT_SITE_PEER_LEASE, "other site confirmed that it remains passive", SCOPE_BOTH_OWNERS,
	 true},
	{EVENT_SITE_LEASE_LOST, "site lease lost", SCOPE_BOTH_OWNERS, true},
	{EVENT_AGENT_STALLED, "holdfastd got no CPU time", SCOPE_ALWAYS, false},
	{EVENT_AGENT_STOPPED, "cluster service stopped", SCOPE_ALWAYS, false},

	{EVENT_GROUP_PLACED, "group assigned to a node", SCOPE_GROUP, true},
	{EVENT_GROUP_STARTING, "group starting", SCOPE_GROUP, false},
	{EVENT_GROUP_ONLINE, "group online", SCOPE_GROUP, true},
	{EVENT_GROUP_FAILED, "group failed", SCOPE_GROUP, true},
	{EVENT_GROUP_STOPPING, "group stopping", SCOPE_GROUP, false},
	{EVENT_GROUP_OFFLINE, "group stopped", SCOPE_GROUP, true},
	{EVENT_GROUP_PARKED, "group parked", SCOPE_GROUP, true},
	{EVENT_GROUP_UNPARKED, "group resumed", SCOPE_GROUP, true},
	{EVENT_PARKING_ENDED, "parked group cannot resume", SCOPE_GROUP, true},
	{EVENT_FAILOVER_DELAYED, "waiting for the node to return", SCOPE_GROUP, true},
	{EVENT_GROUP_NO_TARGET, "no node can run the group", SCOPE_GROUP, true},
	{EVENT_GROUP_CONFLICT, "group runs on more than one node", SCOPE_GROUP, true},
	{EVENT_GROUP_FAILOVER_LIMIT, "failover_limit reached", SCOPE_GROUP, true},
	{EVENT_PREREQUISITE_UNMET, "group cannot run on the node", SCOPE_GROUP, true},
	{EVENT_PREREQUISITE_MET, "group can run on the node again", SCOPE_GROUP, false},
	{EVENT_STORAGE_HANDOVER, "disk reachable only from another node", SCOPE_GROUP, true},
	{EVENT_HARDWARE_MOVE, "hardware is failing", SCOPE_GROUP, true},
	{EVENT_SYSTEM_DISK_MOVE, "system disk failed", SCOPE_GROUP, true},
	{EVENT_SYSTEM_DISK_HANDOVER, "node makes way for a group that cannot stop", SCOPE_GROUP,
	 true},
	{EVENT_STORAGE_WAIT, "disk unreachable, waiting for a path", SCOPE_GROUP, false},
	{EVENT_DISK_IN_USE, "disk in use outside Holdfast", SCOPE_GROUP, false},
	{EVENT_DISK_FREE, "disk released", SCOPE_GROUP, false},
	{EVENT_REQUEST_ANSWERED, "command answered", SCOPE_GROUP, false},
	{EVENT_GROUP_BLOCKED, "group not started", SCOPE_GROUP, true},
	{EVENT_GROUP_RETRY_WAIT, "group failed, retry scheduled", SCOPE_GROUP, true},
	{EVENT_GROUP_RETRY, "retrying group start", SCOPE_GROUP, true},
	{EVENT_GROUP_WAITING, "waiting for another group", SCOPE_GROUP, false},
	{EVENT_GROUP_WAIT_TIMEOUT, "timed out waiting for another group", SCOPE_GROUP, false},
	{EVENT_GROUP_RESTARTING, "group restarting", SCOPE_GROUP, false},
	{EVENT_RESOURCE_STARTING, "resource starting", SCOPE_GROUP, false},
	{EVENT_RESOURCE_ONLINE, "resource online", SCOPE_GROUP, false},
	{EVENT_RESOURCE_LOST, "resource stopped unexpectedly", SCOPE_GROUP, true},
	{EVENT_RESOURCE_STOPPING, "resource stopping", SCOPE_GROUP, false},
	{EVENT_RESOURCE_OFFLINE, "resource stopped", SCOPE_GROUP, false},
	{EVENT_RESOURCE_STOP_FAILED, "resource failed to stop", SCOPE_GROUP, true},
	{EVENT_RESOURCE_TIMEOUT, "resource timed out", SCOPE_GROUP, true},
	{EVENT_RESOURCE_RETRY, "retrying resource operation", SCOPE_GROUP, false},
	{EVENT_RESOURCE_START_FAILED, "resource failed to start", SCOPE_GROUP, true},
	{EVENT_RESOURCE_RESTARTING, "resource restarting", SCOPE_GROUP, false},
	{EVENT_INSTANCE_STARTED, "clone instance running, not promoted yet", SCOPE_GROUP, false},
	{EVENT_INSTANCE_FAILED, "clone instance failed", SCOPE_GROUP, false},
	{EVENT_FIP_ANNOUNCED, "floating IP announced", SCOPE_GROUP, false},
	{EVENT_GATEWAY_RECOVERED, "gateway reachable, floating IPs announced again", SCOPE_GROUP,
	 true},

	{EVENT_MONITOR_NORMAL, "monitor normal", SCOPE_MONITOR, false},
	{EVENT_MONITOR_CAUTION, "check failed", SCOPE_MONITOR, false},
	{EVENT_MONITOR_ERROR, "monitor reports an error", SCOPE_MONITOR, true},
	{EVENT_MONITOR_STARTED, "monitor started", SCOPE_MONITOR, false},
	{EVENT_MONITOR_STOPPED, "monitor stopped", SCOPE_MONITOR, false},
	{EVENT_MONITOR_FAILING, "monitor failure injected", SCOPE_MONITOR, true},
	{EVENT_MONITOR_RESTART, "restart by monitor", SCOPE_MONITOR, true},
	{EVENT_MONITOR_FAILOVER, "failover by monitor", SCOPE_MONITOR, true},
};

const struct timeline_event_info *timeline_lookup_event(uint16_t id)
{
	static const struct timeline_event_info none = {0, NULL, SCOPE_MONITOR, false};

	for (size_t i = 0; i < sizeof events / sizeof *events; i++)
		if (events[i].id == id)
			return &events[i];
	return &none;
}

static const char *get_event_label(const struct event *e)
{
	const char *label = timeline_lookup_event(e->id)->label;

	if (label)
		return label;
	return event_lookup_info(e->id) ? event_lookup_info(e->id)->name : "event";
}

/* The label of a monitor event also includes the monitor's name. */
void timeline_format_step_label(const struct timeline_context *ctx, const struct event *event,
				char label[TIMELINE_TEXT_SIZE / 2])
{
	bool monitor = event->id >= EVENT_MONITOR_NORMAL && event->id <= EVENT_FAIL_COUNT_EXPIRED;
	const char *name = monitor ? event_resolve_object_name(ctx->source->names, NAMED_MONITOR,
							       event->arg[0])
				   : NULL;

	(void)snprintf(label, TIMELINE_TEXT_SIZE / 2, "%s%s%s", get_event_label(event),
		       name ? ": " : "", name ? name : "");
}

/* ---- The summary ---- */

static bool is_summary_event(const struct timeline_context *ctx, const struct event_record *r)
{
	const struct event *e = &r->event;

	return timeline_lookup_event(e->id)->evidence &&
	       (e->id != EVENT_GROUP_PLACED || e->node != NODE_NONE) &&
	       (e->id != EVENT_REQUEST_RECEIVED || !timeline_command_was_rejected(ctx, r));
}

/*
 * Shortens the summary to at most TIMELINE_EVIDENCE_MAX lines. Redundant lines are dropped first,
 * and then lines from the middle. Returns the number of remaining lines.
 */
static size_t shorten_summary(const struct timeline_step *lines[TIMELINE_STEPS_MAX], size_t n)
{
	static const uint16_t optional[] = {EVENT_GROUP_OFFLINE, EVENT_GROUP_PLACED,
					    EVENT_TAKEOVER_SAFE, EVENT_FENCE_REQUESTED};
	size_t half = TIMELINE_EVIDENCE_MAX / 2;

	for (size_t k = 0; k < sizeof optional / sizeof *optional; k++) {
		size_t left = 0;

		if (n <= TIMELINE_EVIDENCE_MAX)
			return n;
		for (size_t i = 0; i < n; i++)
			if (lines[i]->record->event.id != optional[k])
				lines[left++] = lines[i];
		n = left;
	}
	if (n <= TIMELINE_EVIDENCE_MAX)
		return n;
	for (size_t i = 0; i < half; i++)
		lines[half + i] = lines[n - half + i];
	return TIMELINE_EVIDENCE_MAX;
}

#define MESSAGE_SIZE (TIMELINE_TEXT_SIZE - DURATION_STRLEN - 8)

static char *format_record_message(const struct timeline_context *ctx,
				   const struct event_record *record, char message[MESSAGE_SIZE])
{
	const struct event_record *original = timeline_original_record(ctx->source, record);
	const struct event_names names = event_names_from_record(original);

	return event_format_message(&original->event, &names, message, MESSAGE_SIZE);
}

/*
 * Returns whether the summary already has the same message from another node, so that it is shown
 * only once.
 */
static bool is_duplicate_message(const struct timeline_context *ctx,
				 const struct timeline_step *const *lines, size_t n,
				 const struct event_record *record)
{
	char message[MESSAGE_SIZE], other[MESSAGE_SIZE];

	(void)format_record_message(ctx, record, message);
	for (size_t i = 0; i < n; i++)
		if (lines[i]->record->event.id == record->event.id &&
		    lines[i]->record->event.origin != record->event.origin &&
		    strcmp(format_record_message(ctx, lines[i]->record, other), message) == 0)
			return true;
	return false;
}

static void add_summary_line(const struct timeline_context *ctx, const struct event_record *record,
			     int64_t at_us, struct timeline *timeline)
{
	char message[MESSAGE_SIZE], time[DURATION_STRLEN];

	(void)format_record_message(ctx, record, message);
	(void)snprintf(timeline->evidence[timeline->n_evidence++], TIMELINE_TEXT_SIZE,
		       "after %s, %s", format_time_span(time, (uint64_t)at_us), message);
}

/*
 * Adds a summary line for the group's latest placement after this timeline, because the group may
 * have moved back since.
 */
static void add_later_placement(const struct timeline_context *ctx, struct timeline *timeline)
{
	const struct event_record *later = ctx->anchor;
	int64_t at, first = 0;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.group == ctx->group && timeline_is_placement(r) &&
		    timeline_record_is_newer(r, later))
			later = r;
	}
	for (size_t i = 0; i < timeline->n_steps; i++)
		if (timeline->steps[i].record == ctx->anchor)
			first = (int64_t)ctx->anchor->event.at.us - timeline->steps[i].at_us;
	if (later != ctx->anchor && timeline_clock_convert(&ctx->clock, later, &at) && at > first)
		add_summary_line(ctx, later, at - first, timeline);
}

void timeline_build_summary(const struct timeline_context *ctx, struct timeline *timeline)
{
	const struct timeline_step *lines[TIMELINE_STEPS_MAX] = {NULL};
	size_t n = 0;

	/*
	 * Skip the synthetic first step, such as "last heartbeat", because it refers to the same
	 * event as the step that reports the loss.
	 */
	for (size_t i = ctx->unreachable || ctx->cut ? 1 : 0; i < timeline->n_steps; i++)
		if (is_summary_event(ctx, timeline->steps[i].record) &&
		    !is_duplicate_message(ctx, lines, n, timeline->steps[i].record))
			lines[n++] = &timeline->steps[i];
	n = shorten_summary(lines, n);
	for (size_t i = 0; i < n && lines[i]; i++)
		add_summary_line(ctx, lines[i]->record, lines[i]->at_us, timeline);
	if (ctx->group != UINT16_MAX && !ctx->interruption)
		add_later_placement(ctx, timeline);
}

/* ---- The title ---- */

#define TOOK_SIZE   (DURATION_STRLEN + 56)
#define REASON_SIZE (NAME_SIZE + EVENT_TEXT_SIZE + 40)

/*
 * Chooses the verb and the reason for the title of a placement event. `from` is the name of the
 * node that the group left, or NULL.
 */
static void describe_placement_cause(const struct event *e, const char *from, const char **ret_verb,
				     char reason[REASON_SIZE])
{
	static const struct {
		const char *verb, *why;
	} texts[CAUSE_COUNT_] = {
		[CAUSE_NONE] = {"moved", ""},
		[CAUSE_START] = {"moved", ""},
		[CAUSE_ADMIN] = {"moved", ": by command"},
		[CAUSE_FAILOVER] = {"failed over", " was unreachable"},
		[CAUSE_FAILURE] = {"failed over", ": it failed there"},
		[CAUSE_LEAVE] = {"moved", " was stopped"},
		[CAUSE_CONFLICT] = {"moved", ": it ran on more than one node"},
		[CAUSE_MONITOR] = {"failed over", ": a monitor reported an error"},
		[CAUSE_FAILBACK] = {"moved", ": failback"},
		[CAUSE_RESTART] = {"moved", ": restart"},
		[CAUSE_GATE] = {"moved", ": a placement monitor or the hardware reported an error"},
		[CAUSE_COLOCATION] = {"moved", ": it is colocated with another group"},
		[CAUSE_LINK] = {"failed over",
				": clients could not reach it on that node, or its disk failed"},
		[CAUSE_SITE] = {"moved", ": this site became the active one"},
		[CAUSE_CONFIG_CHANGE] = {"moved", ": its configuration was changed"},
		[CAUSE_FOLLOW_STANDBY] = {"moved", ": it must run on a usable database standby"},
	};
	uint64_t cause = e->arg[0] < CAUSE_COUNT_ ? e->arg[0] : CAUSE_NONE;
	bool of_node = *texts[cause].why == ' ';

	*ret_verb = from ? texts[cause].verb : "started";
	(void)snprintf(reason, REASON_SIZE, "%s%s%s", of_node ? ": " : "",
		       of_node ? (from ? from : "its node") : "", texts[cause].why);
}

/*
 * Formats the time from the first step to the end, such as " in 380 ms", or "" if there is no end.
 */
static const char *format_failover_duration(const struct timeline_context *ctx,
					    const struct timeline *timeline, char took[TOOK_SIZE])
{
	bool online = ctx->end && ctx->end->event.id == EVENT_GROUP_ONLINE;
	char time[DURATION_STRLEN];
	int64_t end = 0;

	took[0] = '\0';
	for (size_t i = 0; i < timeline->n_steps; i++)
		if (timeline->steps[i].record == ctx->end)
			end = timeline->steps[i].at_us;
	if (ctx->start_unknown)
		(void)snprintf(took, TOOK_SIZE, " after an outage of unknown length%s",
			       ctx->end && !online ? ", and failed there" : "");
	else if (ctx->end)
		(void)snprintf(took, TOOK_SIZE, "%s%s",
			       online ? " in " : ", where it failed after ",
			       format_time_span(time, (uint64_t)end));
	return took;
}

static void describe_failed_check(const struct timeline_context *ctx, uint64_t monitor,
				  char reason[REASON_SIZE])
{
	const char *name = event_resolve_object_name(ctx->source->names, NAMED_MONITOR, monitor);
	const char *output = ctx->failed_check ? ctx->failed_check->event.text : "";

	(void)snprintf(reason, REASON_SIZE, ": monitor %s reported an error%s%s", name ? name : "?",
		       *output ? ": " : "", output);
}

static void format_restart_title(const struct timeline_context *ctx, const char *group,
				 const char *took, struct timeline *timeline)
{
	const char *node = event_resolve_object_name(ctx->source->names, NAMED_NODE, ctx->owner);
	char reason[REASON_SIZE];

	describe_failed_check(ctx, ctx->anchor->event.arg[0], reason);
	(void)snprintf(timeline->title, sizeof timeline->title, "group %s was restarted on %s%s%s",
		       group, node ? node : "?", took, reason);
}

/*
 * Formats the title for a group that was down on all nodes for a while and was then started again.
 */
static void format_downtime_title(enum downtime_cause reason, const char *group, const char *node,
				  struct timeline *timeline)
{
	static const char *const texts[] = {
		[DOWNTIME_NONE] = "",
		[DOWNTIME_QUORUM_LOST] = "quorum was lost",
		[DOWNTIME_STOPPED] = "the cluster service was stopped",
		[DOWNTIME_UNRECORDED] = "no node recorded the cause, as after a crash or power cut",
	};
	bool known = timeline->down_us >= 0 && timeline->up_us >= timeline->down_us;
	char time[DURATION_STRLEN];

	(void)snprintf(
		timeline->title, sizeof timeline->title,
		"group %s was down for %s: %s. It was then assigned to %s", group,
		known ? format_time_span(time, (uint64_t)(timeline->up_us - timeline->down_us))
		      : "an unknown time",
		texts[reason], node ? node : "?");
}

/*
 * Formats the title for a group that stayed on its node while clients could not reach it. The
 * duration is only an estimate: the node knows when the carrier and the gateway returned, but a
 * network switch may start forwarding much later.
 */
static void format_link_outage_title(const struct timeline_context *ctx, const char *group,
				     const char *node, struct timeline *timeline)
{
	uint64_t us = ctx->anchor->event.arg[1];
	char time[DURATION_STRLEN];

	if (ctx->reached)
		us += (uint64_t)(ctx->reached_us - ctx->end_us);
	(void)snprintf(timeline->title, sizeof timeline->title,
		       "clients could not reach group %s on %s for %s %s", group, node ? node : "?",
		       ctx->reached ? "about" : "at least", format_time_span(time, us));
}

static void format_parking_title(const struct timeline_context *ctx, const char *group,
				 const char *node, struct timeline *timeline)
{
	char time[DURATION_STRLEN];

	(void)snprintf(timeline->title, sizeof timeline->title,
		       "group %s was parked on %s for %s: quorum was lost", group, node ?: "?",
		       ctx->start_unknown ? "an unknown time"
					  : format_time_span(time, ctx->anchor->event.arg[0]));
}

/* If clients could not yet reach the group when it was online, appends that to the title. */
static void add_network_to_title(const struct timeline_context *ctx, struct timeline *timeline)
{
	size_t n = strlen(timeline->title);
	char time[DURATION_STRLEN];

	if (ctx->reached)
		(void)snprintf(timeline->title + n, sizeof timeline->title - n, "; the %s %s later",
			       ctx->reached->event.id == EVENT_GATEWAY_RECOVERED
				       ? "gateway answered"
				       : "client link returned",
			       format_time_span(time, (uint64_t)(ctx->reached_us - ctx->end_us)));
	else if (ctx->started_without_link)
		(void)snprintf(timeline->title + n, sizeof timeline->title - n,
			       "; clients could not reach it there");
}

/*
 * Formats the title for a timeline that ends with a failed start, after which the group did not
 * fail over again. Returns false for any other timeline.
 */
static bool format_failed_start_title(const struct timeline_context *ctx, const char *group,
				      const char *node, struct timeline *timeline)
{
	for (size_t i = timeline->n_steps; !ctx->end && node && i-- > 0;) {
		const struct event *e = &timeline->steps[i].record->event;

		if (e->id != EVENT_RESOURCE_START_FAILED || e->origin != ctx->owner)
			continue;
		(void)snprintf(
			timeline->title, sizeof timeline->title,
			"group %s failed to start on %s: resource %s%s%s", group, node,
			event_resolve_object_name(ctx->source->names, NAMED_RESOURCE, e->resource)
				?: "?",
			*e->text ? ": " : "", e->text);
		return true;
	}
	return false;
}

void timeline_format_title(const struct timeline_context *ctx, struct timeline *timeline)
{
	const struct event_names *names = ctx->source->names;
	const struct event *e = &ctx->anchor->event;
	const char *group, *from, *to, *verb;
	char took[TOOK_SIZE], reason[REASON_SIZE];

	if (ctx->interruption) {
		history_describe(ctx->interruption, timeline->title);
		return;
	}
	if (ctx->group == UINT16_MAX) {
		(void)snprintf(timeline->title, sizeof timeline->title, "around event %llu (%s)",
			       (unsigned long long)ctx->anchor->number, get_event_label(e));
		return;
	}
	group = event_resolve_object_name(names, NAMED_GROUP, ctx->group);
	group = group ? group : "?";
	from = event_resolve_object_name(names, NAMED_NODE, ctx->lost);
	to = event_resolve_object_name(names, NAMED_NODE, ctx->owner);
	(void)format_failover_duration(ctx, timeline, took);
	if (format_failed_start_title(ctx, group, to, timeline))
		return;
	if (e->id == EVENT_GROUP_UNPARKED) {
		format_parking_title(ctx, group, to, timeline);
		return;
	}
	if (timeline_is_restart_event(e)) {
		format_restart_title(ctx, group, took, timeline);
		return;
	}
	if (timeline_find_link_recovery(ctx->source, ctx->anchor) == ctx->anchor) {
		format_link_outage_title(ctx, group, to, timeline);
		return;
	}
	if (timeline_downtime_cause(ctx->source, ctx->anchor) != DOWNTIME_NONE) {
		format_downtime_title(timeline_downtime_cause(ctx->source, ctx->anchor), group, to,
				      timeline);
		return;
	}
	if (e->id == EVENT_GROUP_BLOCKED) {
		(void)snprintf(timeline->title, sizeof timeline->title,
			       "group %s is not started: %s%s%s", group,
			       group_block_description((enum group_block)e->arg[0]),
			       from ? ". It last ran on " : "", from ? from : "");
		return;
	}
	describe_placement_cause(e, from, &verb, reason);
	for (size_t i = 0; i < timeline->n_steps && from; i++)
		if (timeline->steps[i].record->event.id == EVENT_NODE_STALL_EXPIRED)
			(void)snprintf(reason, sizeof reason, ": holdfastd on %s did not respond",
				       from);
	if (ctx->failed_check)
		describe_failed_check(ctx, ctx->failed_check->event.arg[0], reason);
	if (ctx->cut && ctx->cut->event.id == EVENT_STORAGE_HANDOVER)
		(void)snprintf(reason, sizeof reason, ": the node had lost all paths to the disk");
	for (size_t i = 0; i < timeline->n_steps && from; i++)
		if (timeline->steps[i].record->event.id == EVENT_SYSTEM_DISK_MOVE)
			(void)snprintf(reason, sizeof reason, ": the system disk of %s had failed",
				       from);
		else if (timeline->steps[i].record->event.id == EVENT_HARDWARE_MOVE)
			(void)snprintf(reason, sizeof reason, ": the hardware of %s was failing",
				       from);
	/* The group returned to its previous node, because no other node could run it meanwhile. */
	if (from && ctx->lost == ctx->owner) {
		verb = "started again";
		from = NULL;
	}
	(void)snprintf(timeline->title, sizeof timeline->title, "group %s %s%s%s %s %s%s%s", group,
		       verb, from ? " from " : "", from ? from : "", from ? "to" : "on",
		       to ? to : "no node", took, reason);
	add_network_to_title(ctx, timeline);
}
