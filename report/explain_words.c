/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A story in words: its title, what each step is, the few lines that tell it. */
#include "report/explain_internal.h"

#include "report/names.h"
#include "util/parse.h"

#include <stdio.h>
#include <string.h>

/* ---- what has a part in a failover, and what it is called there ---- */

static const struct story_event events[] = {
	{EVENT_NODE_SILENT, "node unreachable", PART_SEEN_LOST, true},
	{EVENT_NODE_LATE, "heartbeats late", PART_SEEN_LOST, false},
	{EVENT_NODE_STALLED, "holdfastd not responding, the node runs", PART_SEEN_LOST, true},
	{EVENT_NODE_RESUMED, "holdfastd responds again", PART_SEEN_LOST, false},
	{EVENT_NODE_STALL_EXPIRED, "stall_timeout over, counts as failed", PART_SEEN_LOST, true},
	{EVENT_KERNEL_DOWN, "kernel support does not respond", PART_SEEN_LOST, false},
	{EVENT_NODE_RESTARTED, "holdfastd restarted", PART_SEEN_LOST, false},
	{EVENT_LINK_DOWN, "link down", PART_SEEN_LOST, false},
	{EVENT_PROOF, "groups can be taken over", PART_SEEN_LOST, true},
	{EVENT_WAITING_FOR_PROOF, "groups cannot be taken over yet", PART_SEEN_LOST, false},

	{EVENT_NODE_LEAVING, "node is stopping", PART_ABOUT_LOST, true},
	{EVENT_NODE_LEFT, "node stopped cleanly", PART_ABOUT_LOST, true},
	{EVENT_NODE_POWER, "node shuts down or reboots", PART_ABOUT_LOST, false},
	{EVENT_REQUEST_RECEIVED, "command received", PART_ABOUT_LOST, true},
	{EVENT_FINAL_ACTION, "final action", PART_ABOUT_LOST, true},
	{EVENT_FINAL_SUPPRESSED, "final action not taken", PART_ABOUT_LOST, false},
	{EVENT_FINAL_IMPOSSIBLE, "final action not possible", PART_ABOUT_LOST, false},
	{EVENT_POWER_ACTION, "node is switched off or rebooted", PART_ABOUT_LOST, false},
	{EVENT_FENCE_ORDERED, "fencing ordered", PART_ABOUT_LOST, true},
	{EVENT_FENCE_DELAYED, "fencing delayed, so that two nodes do not fence each other",
	 PART_ABOUT_LOST, false},
	{EVENT_FENCE_STARTED, "fencing devices told to cut the power", PART_ABOUT_LOST, false},
	{EVENT_FENCE_CONFIRMED, "confirmed off", PART_ABOUT_LOST, true},
	{EVENT_FENCE_FAILED, "fencing attempt failed", PART_ABOUT_LOST, true},
	{EVENT_FENCE_EXHAUSTED, "no fencing device confirmed power off", PART_ABOUT_LOST, true},
	{EVENT_FENCE_CANCELLED, "fencing ended", PART_ABOUT_LOST, false},
	{EVENT_FENCE_BY_PERSON, "confirmed off by an administrator", PART_ABOUT_LOST, true},
	{EVENT_VOTES_WAIVED, "remaining half has quorum", PART_ABOUT_LOST, false},

	{EVENT_VIEW_PROPOSED, "new membership proposed", PART_SEEN, false},
	{EVENT_CLUSTER_SUSPENDED, "maintenance mode began", PART_SEEN, true},
	{EVENT_CLUSTER_RESUMED, "maintenance mode ended", PART_SEEN, false},
	{EVENT_RATIO_SET, "timeouts multiplied", PART_SEEN, false},
	{EVENT_RATIO_ENDED, "timeouts as configured again", PART_SEEN, false},
	{EVENT_VIEW_ACCEPTED, "new membership accepted", PART_BY_OWNER, false},
	{EVENT_VIEW_INSTALLED, "new membership in force", PART_BY_OWNER, false},
	{EVENT_VIEW_LOST, "no longer a member", PART_BY_BOTH, false},
	{EVENT_LEASE_EXPIRED, "quorum lost", PART_BY_BOTH, false},
	{EVENT_LEASE_REFUSED, "stops its groups", PART_BY_BOTH, false},
	{EVENT_LEASE_KEPT, "holdfastd was paused, its groups kept running", PART_BY_BOTH, true},
	{EVENT_DISK_HELD, "vote of the quorum disk won", PART_BY_OWNER, true},
	{EVENT_DISK_HOLD_LOST, "vote of the quorum disk lost", PART_BY_BOTH, true},
	{EVENT_DISK_LOST, "quorum disk not usable", PART_BY_BOTH, false},
	{EVENT_DISK_SEEN, "node cut off, writes to the quorum disk", PART_SEEN_LOST, true},
	{EVENT_DISK_UNSEEN, "node no longer writes to the quorum disk", PART_SEEN_LOST, false},
	{EVENT_DISK_ORDERED, "node told through the quorum disk to restart", PART_ABOUT_LOST, true},
	{EVENT_DISK_ORDER, "node obeys an order on the quorum disk", PART_ABOUT_LOST, false},
	{EVENT_ETCD_LOST, "etcd not responding", PART_BY_BOTH, true},
	{EVENT_SITE_BY_WORD, "active by the word of the other site", PART_BY_BOTH, true},
	{EVENT_SITE_LEASE_LOST, "not confirmed as the active site", PART_BY_BOTH, true},
	{EVENT_AGENT_STALLED, "holdfastd got no CPU time", PART_ALWAYS, false},
	{EVENT_AGENT_STOPPED, "cluster service stopped", PART_ALWAYS, false},

	{EVENT_GROUP_PLACED, "group assigned to a node", PART_OF_GROUP, true},
	{EVENT_GROUP_STARTING, "group starting", PART_OF_GROUP, false},
	{EVENT_GROUP_ONLINE, "group online", PART_OF_GROUP, true},
	{EVENT_GROUP_FAILED, "group failed", PART_OF_GROUP, true},
	{EVENT_GROUP_STOPPING, "group stopping", PART_OF_GROUP, false},
	{EVENT_GROUP_OFFLINE, "group stopped", PART_OF_GROUP, true},
	{EVENT_GROUP_NO_TARGET, "no node can run the group", PART_OF_GROUP, true},
	{EVENT_GROUP_CONFLICT, "group runs on more than one node", PART_OF_GROUP, true},
	{EVENT_GROUP_FAILOVER_LIMIT, "failover_limit reached", PART_OF_GROUP, true},
	{EVENT_GROUP_OBSTACLE, "group cannot run there", PART_OF_GROUP, true},
	{EVENT_GROUP_CLEAR, "group can run there again", PART_OF_GROUP, false},
	{EVENT_STORAGE_HANDOVER, "no path to the disk, another node has one", PART_OF_GROUP, true},
	{EVENT_STORAGE_WAIT, "no path to the disk, waiting", PART_OF_GROUP, false},
	{EVENT_DISK_IN_USE, "disk in use by others", PART_OF_GROUP, false},
	{EVENT_DISK_FREE, "disk no longer in use by others", PART_OF_GROUP, false},
	{EVENT_REQUEST_ANSWERED, "command answered", PART_OF_GROUP, false},
	{EVENT_GROUP_BLOCKED, "group not started", PART_OF_GROUP, true},
	{EVENT_GROUP_RETRY_WAIT, "group failed, will be tried again", PART_OF_GROUP, true},
	{EVENT_GROUP_RETRY, "group tried again", PART_OF_GROUP, true},
	{EVENT_GROUP_WAITING, "waiting for another group", PART_OF_GROUP, false},
	{EVENT_GROUP_WAIT_TIMEOUT, "other group not ready in time", PART_OF_GROUP, false},
	{EVENT_GROUP_RESTARTING, "group restarting", PART_OF_GROUP, false},
	{EVENT_RESOURCE_STARTING, "resource starting", PART_OF_GROUP, false},
	{EVENT_RESOURCE_ONLINE, "resource online", PART_OF_GROUP, false},
	{EVENT_RESOURCE_LOST, "resource stopped by itself", PART_OF_GROUP, true},
	{EVENT_RESOURCE_STOPPING, "resource stopping", PART_OF_GROUP, false},
	{EVENT_RESOURCE_OFFLINE, "resource stopped", PART_OF_GROUP, false},
	{EVENT_RESOURCE_STOP_FAILED, "resource did not stop", PART_OF_GROUP, true},
	{EVENT_RESOURCE_TIMEOUT, "resource took too long", PART_OF_GROUP, true},
	{EVENT_RESOURCE_RETRY, "resource tried again", PART_OF_GROUP, false},
	{EVENT_RESOURCE_START_FAILED, "resource did not start", PART_OF_GROUP, true},
	{EVENT_RESOURCE_RESTARTING, "resource restarting", PART_OF_GROUP, false},
	{EVENT_INSTANCE_STARTED, "resource runs, not promoted yet", PART_OF_GROUP, false},
	{EVENT_INSTANCE_FAILED, "resource failed on one of its nodes", PART_OF_GROUP, false},
	{EVENT_FIP_ANNOUNCED, "floating IP announced", PART_OF_GROUP, false},
	{EVENT_GATEWAY_RECOVERED, "gateway answers, announced again", PART_OF_GROUP, true},

	{EVENT_MONITOR_NORMAL, "monitor normal", PART_OF_MONITOR, false},
	{EVENT_MONITOR_CAUTION, "check failed", PART_OF_MONITOR, false},
	{EVENT_MONITOR_ERROR, "monitor reports an error", PART_OF_MONITOR, true},
	{EVENT_MONITOR_STARTED, "monitor started", PART_OF_MONITOR, false},
	{EVENT_MONITOR_STOPPED, "monitor stopped", PART_OF_MONITOR, false},
	{EVENT_MONITOR_FAILING, "test failure of monitor", PART_OF_MONITOR, true},
	{EVENT_MONITOR_RESTART, "restart by monitor", PART_OF_MONITOR, true},
	{EVENT_MONITOR_FAILOVER, "failover by monitor", PART_OF_MONITOR, true},
};

const struct story_event *story_event(uint16_t id)
{
	static const struct story_event none = {0, NULL, PART_OF_MONITOR, false};

	for (size_t i = 0; i < sizeof events / sizeof *events; i++)
		if (events[i].id == id)
			return &events[i];
	return &none;
}

static const char *what_name(const struct event *e)
{
	const char *what = story_event(e->id)->what;

	if (what)
		return what;
	return event_info(e->id) ? event_info(e->id)->name : "event";
}

/* With the monitor's name where one is the point. */
void story_what(const struct story *story, const struct event *event,
		char what[EXPLAIN_TEXT_SIZE / 2])
{
	bool monitor = event->id >= EVENT_MONITOR_NORMAL && event->id <= EVENT_MONITOR_FORGOT;
	const char *name =
		monitor ? event_name(story->source->names, NAMED_MONITOR, event->arg[0]) : NULL;

	(void)snprintf(what, EXPLAIN_TEXT_SIZE / 2, "%s%s%s", what_name(event), name ? ": " : "",
		       name ? name : "");
}

/* ---- the story in a few lines ---- */

static bool is_evidence(const struct story *s, const struct event_record *r)
{
	const struct event *e = &r->event;

	return story_event(e->id)->evidence &&
	       (e->id != EVENT_GROUP_PLACED || e->node != NODE_NONE) &&
	       (e->id != EVENT_REQUEST_RECEIVED || !story_was_refused(s, r));
}

/* Leaves out what the other lines tell as well, then the middle. Returns how many are left. */
static size_t shorten(const struct explain_step *lines[EXPLAIN_STEPS_MAX], size_t n)
{
	static const uint16_t optional[] = {EVENT_GROUP_OFFLINE, EVENT_GROUP_PLACED, EVENT_PROOF,
					    EVENT_FENCE_ORDERED};
	size_t half = EXPLAIN_EVIDENCE_MAX / 2;

	for (size_t k = 0; k < sizeof optional / sizeof *optional; k++) {
		size_t left = 0;

		if (n <= EXPLAIN_EVIDENCE_MAX)
			return n;
		for (size_t i = 0; i < n; i++)
			if (lines[i]->record->event.id != optional[k])
				lines[left++] = lines[i];
		n = left;
	}
	if (n <= EXPLAIN_EVIDENCE_MAX)
		return n;
	for (size_t i = 0; i < half; i++)
		lines[half + i] = lines[n - half + i];
	return EXPLAIN_EVIDENCE_MAX;
}

#define MESSAGE_SIZE (EXPLAIN_TEXT_SIZE - DURATION_STRLEN - 8)

static char *format(const struct story *s, const struct event_record *record,
		    char message[MESSAGE_SIZE])
{
	const struct event_record *told = explain_told(s->source, record);
	const struct event_names names = names_kept(told);

	return event_format(&told->event, &names, message, MESSAGE_SIZE);
}

/* What several nodes say of another one is one line. */
static bool is_repeated(const struct story *s, const struct explain_step *const *lines, size_t n,
			const struct event_record *record)
{
	char message[MESSAGE_SIZE], other[MESSAGE_SIZE];

	(void)format(s, record, message);
	for (size_t i = 0; i < n; i++)
		if (lines[i]->record->event.id == record->event.id &&
		    lines[i]->record->event.origin != record->event.origin &&
		    strcmp(format(s, lines[i]->record, other), message) == 0)
			return true;
	return false;
}

static void add_evidence(const struct story *s, const struct event_record *record, int64_t at_us,
			 struct explain *x)
{
	char message[MESSAGE_SIZE], time[DURATION_STRLEN];

	(void)format(s, record, message);
	(void)snprintf(x->evidence[x->n_evidence++], EXPLAIN_TEXT_SIZE, "after %s, %s",
		       format_time_span(time, (uint64_t)at_us), message);
}

/* Where the group was given last since then: it may be back. */
static void add_later(const struct story *s, struct explain *x)
{
	const struct event_record *later = s->anchor;
	int64_t at, first = 0;

	for (size_t i = 0; i < s->source->n; i++) {
		const struct event_record *r = &s->source->records[i];

		if (r->event.group == s->group && story_is_placement(r) && story_newer(r, later))
			later = r;
	}
	for (size_t i = 0; i < x->n_steps; i++)
		if (x->steps[i].record == s->anchor)
			first = (int64_t)s->anchor->event.at.us - x->steps[i].at_us;
	if (later != s->anchor && explain_clock_at(&s->clock, later, &at) && at > first)
		add_evidence(s, later, at - first, x);
}

void story_evidence(const struct story *s, struct explain *x)
{
	const struct explain_step *lines[EXPLAIN_STEPS_MAX] = {NULL};
	size_t n = 0;

	/* The last heartbeat is the same record as its absence, which tells it. */
	for (size_t i = s->silent || s->cut ? 1 : 0; i < x->n_steps; i++)
		if (is_evidence(s, x->steps[i].record) &&
		    !is_repeated(s, lines, n, x->steps[i].record))
			lines[n++] = &x->steps[i];
	n = shorten(lines, n);
	for (size_t i = 0; i < n && lines[i]; i++)
		add_evidence(s, lines[i]->record, lines[i]->at_us, x);
	if (s->group != UINT16_MAX)
		add_later(s, x);
}

/* ---- its title ---- */

/* What happened to the group, and why; `from` is the node that it left. */
static void placed_words(const struct event *e, const char *from, const char **ret_verb,
			 char why[EXPLAIN_TEXT_SIZE / 4])
{
	static const struct {
		const char *verb, *why;
	} words[CAUSE_COUNT_] = {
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
		[CAUSE_GATE] = {"moved", ": a gate monitor reported an error"},
		[CAUSE_TOGETHER] = {"moved", ": it shares its node with another group"},
		[CAUSE_LINK] = {"failed over", ": clients could not reach it there"},
		[CAUSE_SITE] = {"moved", ": this site became the active one"},
		[CAUSE_CHANGE] = {"moved", ": its configuration was changed"},
	};
	uint64_t cause = e->arg[0] < CAUSE_COUNT_ ? e->arg[0] : CAUSE_NONE;
	bool of_node = *words[cause].why == ' ';

	*ret_verb = from ? words[cause].verb : "started";
	(void)snprintf(why, EXPLAIN_TEXT_SIZE / 4, "%s%s%s", of_node ? ": " : "",
		       of_node ? (from ? from : "its node") : "", words[cause].why);
}

/* " in 380 ms" from the first step to the end of the story; "" if it has none. */
static const char *story_took(const struct story *s, const struct explain *x,
			      char took[DURATION_STRLEN + 24])
{
	bool online = s->end && s->end->event.id == EVENT_GROUP_ONLINE;
	char time[DURATION_STRLEN];
	int64_t end = 0;

	took[0] = '\0';
	for (size_t i = 0; i < x->n_steps; i++)
		if (x->steps[i].record == s->end)
			end = x->steps[i].at_us;
	if (s->end)
		(void)snprintf(took, DURATION_STRLEN + 24, "%s%s",
			       online ? " in " : ", where it failed after ",
			       format_time_span(time, (uint64_t)end));
	return took;
}

static void restart_title(const struct story *s, const char *group, const char *took,
			  struct explain *x)
{
	const struct event_names *names = s->source->names;
	const struct event *e = &s->anchor->event;
	const char *node = event_name(names, NAMED_NODE, s->owner);
	const char *monitor = event_name(names, NAMED_MONITOR, e->arg[0]);

	(void)snprintf(x->title, sizeof x->title,
		       "group %s was restarted on %s%s: monitor %s reported an error", group,
		       node ? node : "?", took, monitor ? monitor : "?");
}

/* No node ran it, and it was started again. */
static void return_title(enum story_return why, const char *group, struct explain *x)
{
	static const char *const words[] = {
		[RETURN_NONE] = "",
		[RETURN_QUORUM] = "quorum was lost",
		[RETURN_STOPPED] = "the cluster service was stopped",
		[RETURN_LOST] = "holdfastd did not run on any node",
	};
	bool known = x->down_us >= 0 && x->up_us >= x->down_us;
	char time[DURATION_STRLEN];

	(void)snprintf(
		x->title, sizeof x->title, "group %s was down%s%s: %s", group, known ? " for " : "",
		known ? format_time_span(time, (uint64_t)(x->up_us - x->down_us)) : "", words[why]);
}

/* The group stayed where it was. Only the loss of the carrier is known, and the gateway's silence:
 * a switch may begin to forward much later. */
static void link_title(const struct story *s, const char *group, const char *node,
		       struct explain *x)
{
	uint64_t us = s->anchor->event.arg[1];
	char time[DURATION_STRLEN];

	if (s->gateway)
		us += (uint64_t)(s->gateway_us - s->end_us);
	(void)snprintf(x->title, sizeof x->title,
		       "clients could not reach group %s on %s for %s %s", group, node ? node : "?",
		       s->gateway ? "about" : "at least", format_time_span(time, us));
}

/* Appended to a title whose time ends when the group was online. */
static void add_gateway_to_title(const struct story *s, struct explain *x)
{
	size_t n = strlen(x->title);
	char time[DURATION_STRLEN];

	if (s->gateway)
		(void)snprintf(x->title + n, sizeof x->title - n, "; the gateway answered %s later",
			       format_time_span(time, (uint64_t)(s->gateway_us - s->end_us)));
}

void story_title(const struct story *s, struct explain *x)
{
	const struct event_names *names = s->source->names;
	const struct event *e = &s->anchor->event;
	const char *group, *from, *to, *verb;
	char took[DURATION_STRLEN + 24], why[EXPLAIN_TEXT_SIZE / 4];

	if (s->group == UINT16_MAX) {
		(void)snprintf(x->title, sizeof x->title, "around event %llu (%s)",
			       (unsigned long long)s->anchor->number, what_name(e));
		return;
	}
	group = event_name(names, NAMED_GROUP, s->group);
	group = group ? group : "?";
	from = event_name(names, NAMED_NODE, s->lost);
	to = event_name(names, NAMED_NODE, s->owner);
	(void)story_took(s, x, took);
	if (story_is_restart(e)) {
		restart_title(s, group, took, x);
		return;
	}
	if (story_link_back(s->source, s->anchor) == s->anchor) {
		link_title(s, group, to, x);
		return;
	}
	if (story_returns(s->source, s->anchor) != RETURN_NONE) {
		return_title(story_returns(s->source, s->anchor), group, x);
		return;
	}
	if (e->id == EVENT_GROUP_BLOCKED) {
		(void)snprintf(x->title, sizeof x->title, "group %s is not started: %s%s%s", group,
			       group_block_reason((enum group_block)e->arg[0]),
			       from ? ". Before, it ran on " : "", from ? from : "");
		return;
	}
	placed_words(e, from, &verb, why);
	for (size_t i = 0; i < x->n_steps && from; i++)
		if (x->steps[i].record->event.id == EVENT_NODE_STALL_EXPIRED)
			(void)snprintf(why, sizeof why, ": holdfastd on %s did not respond", from);
	if (s->cut && s->cut->event.id == EVENT_STORAGE_HANDOVER)
		(void)snprintf(why, sizeof why, ": its node had no path to its disk");
	if (from && s->lost == s->owner) { /* nobody else could have it meanwhile */
		verb = "started again";
		from = NULL;
	}
	(void)snprintf(x->title, sizeof x->title, "group %s %s%s%s %s %s%s%s", group, verb,
		       from ? " from " : "", from ? from : "", from ? "to" : "on",
		       to ? to : "no node", took, why);
	add_gateway_to_title(s, x);
}
