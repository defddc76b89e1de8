/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Formats events as messages. */
#include "include/core.h"
#include "include/event.h"
#include "include/fence_evidence.h"
#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <limits.h>
#include <string.h>

#define NUMBER_DIGITS 20 /* digits of UINT64_MAX */
#define TOKEN_SIZE    256

/*
 * The output buffer of event_format_message(). After the first truncation, nothing more is
 * appended.
 */
struct message_buffer {
	char *buf;
	size_t size;
	size_t at; /* number of bytes written; less than `size`, unless that is 0 */
	bool full;
	const struct event *event;
	const struct event_names *names;
};

static void append_bytes(struct message_buffer *out, const char *s, size_t n)
{
	if (out->full || out->at + n >= out->size) {
		out->full = true;
		return;
	}
	memcpy(out->buf + out->at, s, n);
	out->at += n;
}

/* Appends untrusted text character by character, and replaces unprintable characters with '?'. */
static void append_sanitized_text(struct message_buffer *out, const char *s, size_t n)
{
	while (n > 0 && !out->full) {
		size_t length = utf8_printable_length(s, n);

		append_bytes(out, length ? s : "?", length ? length : 1);
		s += length ? length : 1;
		n -= length ? length : 1;
	}
}

static void append_string(struct message_buffer *out, const char *s)
{
	append_sanitized_text(out, s, strlen(s));
}

static void append_padded_number(struct message_buffer *out, uint64_t value, size_t digits)
{
	char text[NUMBER_DIGITS];
	size_t at = sizeof text;

	do {
		text[--at] = (char)('0' + value % 10);
		value /= 10;
	} while (value || sizeof text - at < digits);
	append_bytes(out, text + at, sizeof text - at);
}

static void append_duration(struct message_buffer *out, uint64_t us)
{
	char text[DURATION_STRLEN];

	append_string(out, us == UINT64_MAX ? "an unknown time" : format_time_span(text, us));
}

/* Appends the C library's description of an errno value, always in English. */
static void append_errno_text(struct message_buffer *out, uint64_t value)
{
	const char *text = value <= INT_MAX ? strerrordesc_np((int)value) : NULL;

	append_string(out, text ? text : "unknown error");
}

static void append_name_or_index(struct message_buffer *out, const char *name, uint64_t index)
{
	if (name) {
		append_string(out, name);
		return;
	}
	append_bytes(out, "#", 1);
	append_padded_number(out, index, 1);
}

const char *event_resolve_object_name(const struct event_names *names, enum event_name_kind kind,
				      uint64_t index)
{
	return names && names->name && index < UINT16_MAX
		       ? names->name(names->userdata, kind, (uint16_t)index)
		       : NULL;
}

static void append_node_name(struct message_buffer *out, uint64_t node)
{
	if (node >= NODES_MAX)
		append_string(out, "no node");
	else
		append_name_or_index(out, event_resolve_object_name(out->names, NAMED_NODE, node),
				     node);
}

static void append_object_name(struct message_buffer *out, enum event_name_kind kind,
			       uint64_t index)
{
	if (index >= UINT16_MAX)
		append_string(out, "none");
	else
		append_name_or_index(out, event_resolve_object_name(out->names, kind, index),
				     index);
}

static void append_group_name(struct message_buffer *out, uint64_t group)
{
	append_object_name(out, NAMED_GROUP, group);
}

static void append_resource_name(struct message_buffer *out, uint64_t resource)
{
	append_object_name(out, NAMED_RESOURCE, resource);
}

static void append_monitor_name(struct message_buffer *out, uint64_t monitor)
{
	append_object_name(out, NAMED_MONITOR, monitor);
}

/* Names the monitor that caused the event, if there is one. */
static void append_monitor_failure_reason(struct message_buffer *out, uint64_t monitor)
{
	if (monitor >= UINT16_MAX)
		return;
	append_string(out, ": monitor ");
	append_monitor_name(out, monitor);
	append_string(out, " reported a failure");
}

static void append_volume_name(struct message_buffer *out, uint64_t volume)
{
	append_object_name(out, NAMED_VOLUME, volume);
}

static void append_byte_size(struct message_buffer *out, uint64_t bytes)
{
	char text[SIZE_STRLEN];

	append_string(out, format_size(text, bytes));
}

static void append_node_list(struct message_buffer *out, uint64_t mask)
{
	const char *name = NULL, *separator = "";
	unsigned int i, more = 0;

	if ((node_mask)mask == 0)
		append_string(out, "no node");
	node_mask_for_each (i, (node_mask)mask) {
		const char *next = event_resolve_object_name(out->names, NAMED_NODE, i);

		if (name && !next) {
			more++;
			continue;
		}
		name = next;
		append_string(out, separator);
		append_name_or_index(out, name, i);
		separator = ", ";
	}
	if (!more)
		return;
	append_string(out, " and ");
	append_padded_number(out, more, 1);
	append_string(out, " more");
}

static void append_nodes_with_verb(struct message_buffer *out, node_mask nodes, const char *one,
				   const char *many)
{
	append_node_list(out, nodes);
	append_string(out, nodes & (nodes - 1) ? many : one);
}

/*
 * Appends a phrase such as "n3 has joined the cluster, which". The event's first argument holds the
 * current members.
 */
static void append_membership_change(struct message_buffer *out, uint64_t before)
{
	node_mask now = (node_mask)out->event->arg[0], gone = (node_mask)before & ~now,
		  joined = before ? now & ~(node_mask)before : 0;

	if (gone)
		append_nodes_with_verb(out, gone, " has left ", " have left ");
	else if (joined)
		append_nodes_with_verb(out, joined, " has joined ", " have joined ");
	append_string(out, "the cluster");
	if (gone && joined) {
		append_string(out, ", ");
		append_nodes_with_verb(out, joined, " has joined it", " have joined it");
	}
	if (gone || joined)
		append_string(out, gone && joined ? ", and it" : ", which");
}

static void append_event_detail(struct message_buffer *out)
{
	const char *text = out->event->text, *cut;
	size_t n = strnlen(text, sizeof out->event->text);

	if (n == 0)
		return;
	/* A text that fills its field was probably truncated, so drop its incomplete last word. */
	cut = n >= sizeof out->event->text - 1 ? memrchr(text + n / 2, ' ', n - n / 2) : NULL;
	append_bytes(out, ": ", 2);
	append_sanitized_text(out, text, cut ? (size_t)(cut - text) : n);
	if (cut)
		append_string(out, " [...]");
}

/*
 * Appends `before` and the event's text, which names the requester or the object. Appends nothing
 * if the text is empty.
 */
static void append_prefixed_event_text(struct message_buffer *out, const char *before)
{
	const char *text = out->event->text;
	size_t n = strnlen(text, sizeof out->event->text);

	if (n == 0)
		return;
	append_string(out, before);
	append_sanitized_text(out, text, n);
}

/*
 * Appends the target of a monitor's recovery: a resource, a group or, if the event names neither,
 * every group of the node.
 */
static void append_recovery_target(struct message_buffer *out)
{
	if (out->event->resource != UINT16_MAX) {
		append_string(out, "resource ");
		append_resource_name(out, out->event->resource);
		append_string(out, " of ");
	}
	if (out->event->group != UINT16_MAX) {
		append_string(out, "group ");
		append_group_name(out, out->event->group);
	} else {
		append_string(out, "every group");
	}
}

/*
 * Appends a command as an administrator types it, such as "group move web n2". `operand` is its
 * additional argument.
 */
static void append_command_line(struct message_buffer *out, uint64_t operand)
{
	const struct event *event = out->event;
	uint64_t kind = event->arg[0];
	const char *on = " ";

	append_string(out, event_request_command_name(kind));
	if (kind == REQUEST_RESOURCE_START || kind == REQUEST_RESOURCE_STOP) {
		append_string(out, " ");
		append_resource_name(out, operand);
		on = " --node ";
	} else if (kind >= REQUEST_MONITOR_SUSPEND && kind <= REQUEST_MONITOR_UNFAIL) {
		append_string(out, " ");
		append_monitor_name(out, operand);
		on = " --node ";
	} else if (kind == REQUEST_VOLUME_PROMOTE) {
		append_string(out, " ");
		append_volume_name(out, operand);
		on = " ";
	} else if (kind == REQUEST_RATIO_SET) {
		append_string(out, " ");
		append_padded_number(out, operand, 1);
	} else if (event->group != UINT16_MAX) {
		append_string(out, " ");
		append_group_name(out, event->group);
	}
	if (event->node < NODES_MAX) {
		append_string(out, on);
		append_node_name(out, event->node);
	}
	if (((kind >= REQUEST_NODE_STOP && kind <= REQUEST_NODE_REBOOT) ||
	     kind == REQUEST_NODE_STANDBY) &&
	    operand)
		append_string(out, " --force");
}

/*
 * Appends alternative number `value` from a list such as "a|b|c". A value beyond the end of the
 * list selects the last alternative.
 */
static void append_selected_alternative(struct message_buffer *out, uint64_t value,
					const char *words)
{
	size_t n = strcspn(words, "|");

	while (value-- > 0 && words[n]) {
		words += n + 1;
		n = strcspn(words, "|");
	}
	append_sanitized_text(out, words, n);
}

/* Appends a link's number. Links are shown numbered from 1, as in `status` and `config check`. */
static void append_link_number(struct message_buffer *out, uint64_t link)
{
	append_padded_number(out, link + 1, 1);
}

static void append_number(struct message_buffer *out, uint64_t value)
{
	append_padded_number(out, value, 1);
}

/* Appends entry `value` of the table, or "unknown". */
static void append_table_entry(struct message_buffer *out, uint64_t value, const char *const *words,
			       size_t n)
{
	append_string(out, value < n && words[value] ? words[value] : "unknown");
}

#define DEFINE_TABLE_APPENDER(function, count, ...)                      \
	static void function(struct message_buffer *out, uint64_t value) \
	{                                                                \
		static const char *const words[count] = {__VA_ARGS__};   \
                                                                         \
		append_table_entry(out, value, words, count);            \
	}
DEFINE_TABLE_APPENDER(
	append_down_confirmation,
	DOWN_COUNT_, [DOWN_UNCONFIRMED] = "it is not confirmed to be powered off",
	[DOWN_LEASE_EXPIRED] = "its lease has expired", [DOWN_FENCED] = "it is confirmed off",
	[DOWN_STORAGE_FENCED] = "it was fenced from storage and its lease has expired",
	[DOWN_LEFT] = "it stopped cleanly", [DOWN_RELEASED] = "it has released its groups",
	[DOWN_NEVER_HOSTS] = "it never runs groups",
	[DOWN_FIPS_BLOCKED] = "its eBPF lease filter has blocked its floating IPs",
	[DOWN_BY_ARBITER] = "its lease has expired and the arbiter is reachable")
DEFINE_TABLE_APPENDER(
	append_placement_cause,
	CAUSE_COUNT_, [CAUSE_NONE] = "none", [CAUSE_START] = "automatic start",
	[CAUSE_ADMIN] = "command", [CAUSE_FAILOVER] = "failover", [CAUSE_FAILURE] = "group failure",
	[CAUSE_LEAVE] = "node stop", [CAUSE_CONFLICT] = "it ran on more than one node",
	[CAUSE_MONITOR] = "monitor error", [CAUSE_FAILBACK] = "failback",
	[CAUSE_RESTART] = "restart", [CAUSE_GATE] = "placement monitor or hardware failed",
	[CAUSE_COLOCATION] = "colocation with another group",
	[CAUSE_LINK] = "its node lost the client network link or disk access",
	[CAUSE_SITE] = "this site became the active one",
	[CAUSE_CONFIG_CHANGE] = "configuration change",
	[CAUSE_FOLLOW_STANDBY] = "the group must run on a usable database standby")
DEFINE_TABLE_APPENDER(
	append_reply_text, REPLY_CODE_COUNT_, [REPLY_ACCEPTED] = "accepted",
	[REPLY_OLD_VERSION] = "refused, a node runs an older version of Holdfast",
	[REPLY_NOTHING_TO_DO] = "nothing to do", [REPLY_NO_QUORUM] = "refused, no quorum",
	[REPLY_BUSY] = "refused, a concurrent command changed the same object",
	[REPLY_BAD_TARGET] = "refused, the group is not allowed on that node",
	[REPLY_TARGET_DOWN] = "refused, the node is not in the cluster",
	[REPLY_NO_TARGET] = "refused, no other node can run the group",
	[REPLY_OFFLINE] = "refused, the group is stopped",
	[REPLY_STORE_FAILED] = "not confirmed, a node cannot write its state directory",
	[REPLY_TIMEOUT] = "not confirmed in time",
	[REPLY_SUSPENDED] = "refused, the cluster is in maintenance mode",
	[REPLY_EXCLUDED] = "refused by an exclusion rule",
	[REPLY_MONITOR_ERROR] = "refused, a monitor reports an error",
	[REPLY_BAD_VALUE] = "refused, the value is out of range",
	[REPLY_NOT_READY] = "refused, a node has not received the new configuration",
	[REPLY_TARGET_UP] = "refused, the node is reachable",
	[REPLY_NOT_CONFIRMED_DOWN] = "refused, a node is unreachable and has not been fenced",
	[REPLY_UNMET_PREREQ] = "refused, the group cannot run on that node",
	[REPLY_COLOCATION] = "refused, a colocated group cannot run on that node",
	[REPLY_RUNS_ELSEWHERE] = "refused, the group is running on another node",
	[REPLY_NEEDED_FOR_QUORUM] = "refused, the other nodes would lose quorum",
	[REPLY_STALE_REPLICA] = "refused, the replica on that node is not in sync",
	[REPLY_HELD] = "refused, the next node is not ready")
DEFINE_TABLE_APPENDER(
	append_skip_reason,
	MONITOR_SKIP_COUNT_, [SKIP_INACTIVE] = "its recovery target is not running on that node",
	[SKIP_SUSPENDED] = "the cluster is in maintenance mode",
	[SKIP_BUSY] = "another recovery of the group is in progress",
	[SKIP_LEAVING] = "the node is not online",
	[SKIP_DONE] = "the monitor's final action has already been executed",
	[SKIP_NEW] = "the monitor is new and has never passed. Check its settings")

DEFINE_TABLE_APPENDER(
	append_job_description,
	JOB_KIND_COUNT_, [JOB_NONE] = "unknown job", [JOB_VOLUME_CREATE] = "creating volume",
	[JOB_VOLUME_MODIFY] = "changing the size or settings of volume",
	[JOB_VOLUME_SNAPSHOT] = "changing the snapshots of volume",
	[JOB_VOLUME_DELETE] = "deleting volume", [JOB_VOLUME_RESTORE] = "restoring volume",
	[JOB_VOLUME_HEAL] = "resolving the split brain of volume",
	[JOB_SITE_COMPLETE] = "pairing with site", [JOB_SITE_REMOVE] = "removing site",
	[JOB_PAIR_COMPLETE] = "pairing volume",
	[JOB_PAIR_MODIFY] = "changing the replication settings of volume",
	[JOB_PAIR_SWITCH] = "switching over volume", [JOB_PAIR_REMOVE] = "unpairing volume",
	[JOB_VOLUME_MOVE] = "moving a replica of volume", [JOB_SERVICE_ADD] = "adding service",
	[JOB_SERVICE_REMOVE] = "removing service",
	[JOB_SERVICE_SYNC] = "copying the files of service",
	[JOB_SERVICE_RESTART] = "restarting service", [JOB_SET] = "changing the settings of",
	[JOB_GROUP_START] = "starting group", [JOB_DRILL] = "testing the failover of",
	[JOB_VOLUME_RESIZE] = "growing volume")

/*
 * Appends a sentence about an unmet prerequisite. The wording depends on whether the problem
 * affects a running group or prevents a start on the node.
 */
static void append_unmet_prereq(struct message_buffer *out, uint64_t value)
{
	static const char *const words[PREREQ_COUNT_][2] = {
		[PREREQ_LEASE_UNENFORCED] = {"group ", " is not protected if holdfastd hangs on "},
		[PREREQ_WARNING] = {"group ", " has a warning on "},
		[PREREQ_DISK_FULL] = {"a full disk affects group ", ", which runs on "},
		[PREREQ_ADDRESS_CONFLICT] = {"group ", " has an address conflict on "},
		[PREREQ_NO_LINK] = {"clients could not reach group ", " if it ran on "},
	};
	const char *const *word = value < PREREQ_COUNT_ && words[value][0]
					  ? words[value]
					  : (const char *const[]){"group ", " cannot run on "};
	bool runs = value == PREREQ_NO_LINK && out->event->arg[1];

	append_string(out, runs ? "clients cannot reach group " : word[0]);
	append_group_name(out, out->event->group);
	append_string(out, runs ? " on " : word[1]);
	append_node_name(out, out->event->node);
}

/*
 * Appends the reason why a group is not started, and suggests a command: the start command if the
 * group needs a manual start, or a command that shows details.
 */
static void append_block_reason(struct message_buffer *out, uint64_t value)
{
	enum group_block block =
		value < GROUP_BLOCK_COUNT_ ? (enum group_block)value : GROUP_BLOCK_NONE;

	append_string(out, group_block_description(block));
	if (block == GROUP_BLOCK_MONITOR_ERROR)
		append_string(out, ". To find the monitor: holdfast monitor list");
	if (block == GROUP_BLOCK_MISSING || block == GROUP_BLOCK_DATA ||
	    block == GROUP_BLOCK_IN_USE)
		append_string(out, ". Details: holdfast status");
	if (!group_block_needs_start(block))
		return;
	append_string(out, ". To start it: holdfast group start ");
	append_group_name(out, out->event->group);
}

#define DEFINE_ENUM_APPENDER(function, to_string, type, count)                               \
	static void function(struct message_buffer *out, uint64_t value)                     \
	{                                                                                    \
		append_string(out, to_string(value < (count) ? (enum type)value : (count))); \
	}
DEFINE_ENUM_APPENDER(append_final_action, final_action_to_string, final_action, FINAL_ACTION_COUNT_)
DEFINE_ENUM_APPENDER(append_monitor_status, monitor_status_to_string, monitor_status,
		     MONITOR_STATUS_COUNT_)

static void append_action_taken(struct message_buffer *out, uint64_t value)
{
	if (value == FINAL_NONE) {
		append_string(out, "is giving up");
		return;
	}
	append_string(out, "is executing the final action '");
	append_final_action(out, value);
	append_string(out, "'");
}

/* Appends `value` in the format that `how` names. Returns false if that format is unknown. */
static bool append_formatted_argument(struct message_buffer *out, uint64_t value, const char *how)
{
	static const struct {
		const char *how;
		void (*put)(struct message_buffer *out, uint64_t value);
	} formatters[] = {
		{"", append_number},
		{"time", append_duration},
		{"errno", append_errno_text},
		{"nodes", append_node_list},
		{"node", append_node_name},
		{"group", append_group_name},
		{"monitor", append_monitor_name},
		{"proof", append_down_confirmation},
		{"cause", append_placement_cause},
		{"answer", append_reply_text},
		{"block", append_block_reason},
		{"final", append_final_action},
		{"action", append_action_taken},
		{"status", append_monitor_status},
		{"skip", append_skip_reason},
		{"command", append_command_line},
		{"obstacle", append_unmet_prereq},
		{"link", append_link_number},
		{"volume", append_volume_name},
		{"bytes", append_byte_size},
		{"job", append_job_description},
		{"change", append_membership_change},
		{"found", append_monitor_failure_reason},
	};

	if (*how == '?') {
		append_selected_alternative(out, value, how + 1);
		return true;
	}
	for (size_t i = 0; i < sizeof formatters / sizeof formatters[0]; i++) {
		if (!strcmp(how, formatters[i].how)) {
			formatters[i].put(out, value);
			return true;
		}
	}
	return false;
}

static bool expand_placeholder_name(struct message_buffer *out, const char *token)
{
	const struct event *event = out->event;

	if (token[0] >= '0' && token[0] <= '3')
		return append_formatted_argument(out, event->arg[token[0] - '0'], token + 1);
	if (!strcmp(token, "node"))
		append_node_name(out, event->node);
	else if (!strcmp(token, "origin"))
		append_node_name(out, event->origin);
	else if (!strcmp(token, "group"))
		append_group_name(out, event->group);
	else if (!strcmp(token, "resource"))
		append_resource_name(out, event->resource);
	else if (!strcmp(token, "target"))
		append_recovery_target(out);
	else if (!strcmp(token, "text"))
		append_event_detail(out);
	else if (!strcmp(token, "from"))
		append_prefixed_event_text(out, " from ");
	else if (!strcmp(token, "named"))
		append_prefixed_event_text(out, " ");
	else
		return false;
	return true;
}

/*
 * Expands the placeholder at `s`, and returns the position after it. An unknown placeholder is
 * copied unchanged.
 */
static const char *expand_next_placeholder(struct message_buffer *out, const char *s)
{
	const char *end = strchr(s, '}');
	char token[TOKEN_SIZE];
	size_t n = end ? (size_t)(end - s) - 1 : 0;

	if (end && n < sizeof token) {
		memcpy(token, s + 1, n);
		token[n] = '\0';
		if (expand_placeholder_name(out, token))
			return end + 1;
	}
	append_bytes(out, "{", 1);
	return s + 1;
}

int event_monitor_arg_position(const struct event *event)
{
	switch (event->id) {
	case EVENT_RESOURCE_RESTARTING:
	case EVENT_GROUP_RESTARTING:
		return 0;
	case EVENT_FINAL_ACTION:
	case EVENT_FINAL_SUPPRESSED:
	case EVENT_FINAL_IMPOSSIBLE:
	case EVENT_POWER_ACTION:
	case EVENT_POWER_FAILED:
		return 1;
	default:
		return event->id / 100 == EVENT_MONITOR_NORMAL / 100 ? 0 : -1;
	}
}

uint16_t event_monitor_index(const struct event *event)
{
	int arg = event_monitor_arg_position(event);

	return arg >= 0 && event->arg[arg] < MONITORS_MAX ? (uint16_t)event->arg[arg] : UINT16_MAX;
}

bool event_arg_is_index(const struct event *event, size_t position, enum event_name_kind kind)
{
	static const char *const endings[] = {
		[NAMED_NODE] = "node}",
		[NAMED_GROUP] = "group}",
		[NAMED_RESOURCE] = "resource}",
		[NAMED_VOLUME] = "volume}",
	};
	const struct event_info *info = event_lookup_info(event->id);

	if (kind == NAMED_MONITOR)
		return event_monitor_arg_position(event) == (int)position;
	for (const char *s = info ? info->message : ""; (s = strchr(s, '{')); s++)
		if (s[1] - '0' == (int)position &&
		    strncmp(s + 2, endings[kind], strlen(endings[kind])) == 0)
			return true;
	return false;
}

/*
 * Returns the event's severity. It can depend on the first argument: for example, a wait that ends
 * by itself is less severe than one that needs an administrator.
 */
enum event_severity event_get_severity(const struct event *event)
{
	static const enum event_severity checks[FENCE_CHECK_COUNT_] = {
		[FENCE_CHECK_NONE] = EVENT_NOTICE,   [FENCE_CHECK_UNKNOWN] = EVENT_NOTICE,
		[FENCE_CHECK_NORMAL] = EVENT_NOTICE, [FENCE_CHECK_DEGRADED] = EVENT_WARNING,
		[FENCE_CHECK_ERROR] = EVENT_ERROR,
	};
	const struct event_info *info = event_lookup_info(event->id);
	uint64_t value = event->arg[0];
	bool expected = event->arg[3] == 1; /* during a change of nodes or links */

	switch (event->id) {
	case EVENT_GROUP_BLOCKED:
		if (value == GROUP_BLOCK_SUSPENDED || value == GROUP_BLOCK_UNRESPONSIVE)
			return EVENT_NOTICE;
		break;
	case EVENT_NODE_LATE:
	case EVENT_NODE_STALLED:
	case EVENT_LINK_DOWN:
	case EVENT_NODE_ISOLATED:
		if (expected)
			return EVENT_NOTICE;
		break;
	case EVENT_TAKEOVER_WAITING:
		if (value == 0 && !expected)
			return EVENT_WARNING;
		break;
	case EVENT_ADDRESS_ANSWERED:
		if (value == 0)
			return EVENT_NOTICE;
		break;
	case EVENT_FENCE_ON:
		if (value == FENCE_ON_FAILED || value == FENCE_ON_STORAGE_FAILED)
			return EVENT_WARNING;
		break;
	case EVENT_FENCE_VERIFICATION:
		if (value < FENCE_VERIFICATION_COUNT_ &&
		    fence_verification_is_faulty((enum fence_verification)value))
			return EVENT_ERROR;
		break;
	case EVENT_USER_MESSAGE:
		if (value == EVENT_WARNING || value == EVENT_ERROR)
			return (enum event_severity)value;
		break;
	case EVENT_FENCE_CHECK:
		if (value < FENCE_CHECK_COUNT_)
			return checks[value];
		break;
	default:
		break;
	}
	return info ? (enum event_severity)info->severity : EVENT_INFO;
}

char *event_format_message(const struct event *event, const struct event_names *names, char *buf,
			   size_t size)
{
	const struct event_info *info = event_lookup_info(event->id);
	struct message_buffer out = {.buf = buf, .size = size, .event = event, .names = names};
	const char *s = info ? info->message : "{text}";

	if (!info) {
		append_string(&out, "event ");
		append_padded_number(&out, event->id, 1);
	}
	while (*s && !out.full) {
		size_t plain = strcspn(s, "{");

		append_sanitized_text(&out, s, plain);
		s += plain;
		if (*s)
			s = expand_next_placeholder(&out, s);
	}
	if (size)
		buf[out.at] = '\0';
	return buf;
}
