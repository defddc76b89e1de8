/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "include/core.h"
#include "include/event.h"
#include "include/fence_evidence.h"
#include "util/parse.h"
#include "util/utf8.h"

#include <limits.h>
#include <string.h>

#define NUMBER_DIGITS 20 /* of UINT64_MAX */
#define TOKEN_SIZE    192

/* What event_format() writes into. Once something did not fit, nothing is added any more. */
struct output {
	char *buf;
	size_t size;
	size_t at; /* below `size` if that is not 0 */
	bool full;
	const struct event *event;
	const struct event_names *names;
};

static void put(struct output *out, const char *s, size_t n)
{
	if (out->full || out->at + n >= out->size) {
		out->full = true;
		return;
	}
	memcpy(out->buf + out->at, s, n);
	out->at += n;
}

/* Text that others wrote: character by character, '?' for what may not be shown. */
static void put_text(struct output *out, const char *s, size_t n)
{
	while (n > 0 && !out->full) {
		size_t length = utf8_printable(s, n);

		put(out, length ? s : "?", length ? length : 1);
		s += length ? length : 1;
		n -= length ? length : 1;
	}
}

static void put_string(struct output *out, const char *s)
{
	put_text(out, s, strlen(s));
}

static void put_number(struct output *out, uint64_t value, size_t digits)
{
	char text[NUMBER_DIGITS];
	size_t at = sizeof text;

	do {
		text[--at] = (char)('0' + value % 10);
		value /= 10;
	} while (value || sizeof text - at < digits);
	put(out, text + at, sizeof text - at);
}

static void put_time(struct output *out, uint64_t us)
{
	char text[DURATION_STRLEN];

	put_string(out, us == UINT64_MAX ? "an unknown time" : format_time_span(text, us));
}

/* In the words of the C library, and always in English. */
static void put_errno(struct output *out, uint64_t value)
{
	const char *text = value <= INT_MAX ? strerrordesc_np((int)value) : NULL;

	put_string(out, text ? text : "unknown error");
}

static void put_name(struct output *out, const char *name, uint64_t index)
{
	if (name) {
		put_string(out, name);
		return;
	}
	put(out, "#", 1);
	put_number(out, index, 1);
}

const char *event_name(const struct event_names *names, enum names_kind kind, uint64_t index)
{
	return names && names->name && index < UINT16_MAX
		       ? names->name(names->userdata, kind, (uint16_t)index)
		       : NULL;
}

static void put_node(struct output *out, uint64_t node)
{
	if (node >= NODES_MAX)
		put_string(out, "no node");
	else
		put_name(out, event_name(out->names, NAMED_NODE, node), node);
}

static void put_object_name(struct output *out, enum names_kind kind, uint64_t index)
{
	if (index >= UINT16_MAX)
		put_string(out, "none");
	else
		put_name(out, event_name(out->names, kind, index), index);
}

static void put_group(struct output *out, uint64_t group)
{
	put_object_name(out, NAMED_GROUP, group);
}

static void put_resource(struct output *out, uint64_t resource)
{
	put_object_name(out, NAMED_RESOURCE, resource);
}

static void put_monitor(struct output *out, uint64_t monitor)
{
	put_object_name(out, NAMED_MONITOR, monitor);
}

/* What a monitor is the reason for. */
static void put_found(struct output *out, uint64_t monitor)
{
	if (monitor >= UINT16_MAX)
		return;
	put_string(out, ": monitor ");
	put_monitor(out, monitor);
	put_string(out, " found a failure");
}

static void put_volume(struct output *out, uint64_t volume)
{
	put_object_name(out, NAMED_VOLUME, volume);
}

static void put_bytes(struct output *out, uint64_t bytes)
{
	char text[SIZE_STRLEN];

	put_string(out, format_size(text, bytes));
}

static void put_nodes(struct output *out, uint64_t mask)
{
	const char *name = NULL, *separator = "";
	unsigned int i, more = 0;

	if ((node_mask)mask == 0)
		put_string(out, "no node");
	node_mask_for_each (i, (node_mask)mask) {
		const char *next = event_name(out->names, NAMED_NODE, i);

		if (name && !next) {
			more++;
			continue;
		}
		name = next;
		put_string(out, separator);
		put_name(out, name, i);
		separator = ", ";
	}
	if (!more)
		return;
	put_string(out, " and ");
	put_number(out, more, 1);
	put_string(out, " more");
}

static void put_some(struct output *out, node_mask nodes, const char *one, const char *many)
{
	put_nodes(out, nodes);
	put_string(out, nodes & (nodes - 1) ? many : one);
}

/* "n3 has joined the cluster, which": the first argument are its nodes now. */
static void put_change(struct output *out, uint64_t before)
{
	node_mask now = (node_mask)out->event->arg[0], gone = (node_mask)before & ~now,
		  come = before ? now & ~(node_mask)before : 0;

	if (gone)
		put_some(out, gone, " is no longer part of ", " are no longer part of ");
	else if (come)
		put_some(out, come, " has joined ", " have joined ");
	put_string(out, "the cluster");
	if (gone && come) {
		put_string(out, ", ");
		put_some(out, come, " has joined it", " have joined it");
	}
	if (gone || come)
		put_string(out, gone && come ? ", and it" : ", which");
}

static void put_detail(struct output *out)
{
	const char *text = out->event->text;
	size_t n = strnlen(text, sizeof out->event->text);

	if (n == 0)
		return;
	put(out, ": ", 2);
	put_text(out, text, n);
}

/* The text is a name: who did it, or what it is about. */
static void put_named(struct output *out, const char *before)
{
	const char *text = out->event->text;
	size_t n = strnlen(text, sizeof out->event->text);

	if (n == 0)
		return;
	put_string(out, before);
	put_text(out, text, n);
}

/* What a recovery acts on; without group and resource it is the node. */
static void put_target(struct output *out)
{
	if (out->event->resource != UINT16_MAX) {
		put_string(out, "resource ");
		put_resource(out, out->event->resource);
		put_string(out, " of ");
	}
	if (out->event->group != UINT16_MAX) {
		put_string(out, "group ");
		put_group(out, out->event->group);
	} else {
		put_string(out, "every group");
	}
}

/* A command as it is typed: "group move web n2". `operand` is what else it names. */
static void put_command(struct output *out, uint64_t operand)
{
	const struct event *event = out->event;
	uint64_t kind = event->arg[0];
	const char *on = " ";

	put_string(out, event_command(kind));
	if (kind == REQUEST_RESOURCE_START || kind == REQUEST_RESOURCE_STOP) {
		put_string(out, " ");
		put_resource(out, operand);
		on = " --server ";
	} else if (kind >= REQUEST_MONITOR_SUSPEND && kind <= REQUEST_MONITOR_UNFAIL) {
		put_string(out, " ");
		put_monitor(out, operand);
		on = " --server ";
	} else if (kind == REQUEST_VOLUME_PROMOTE) {
		put_string(out, " ");
		put_volume(out, operand);
		on = " ";
	} else if (kind == REQUEST_RATIO_SET) {
		put_string(out, " ");
		put_number(out, operand, 1);
	} else if (event->group != UINT16_MAX) {
		put_string(out, " ");
		put_group(out, event->group);
	}
	if (event->node < NODES_MAX) {
		put_string(out, on);
		put_node(out, event->node);
	}
	if (kind >= REQUEST_NODE_STOP && kind <= REQUEST_NODE_REBOOT && operand)
		put_string(out, " --force");
}

/* "a|b|c": word number `value` of them, the last one for all beyond. */
static void put_choice(struct output *out, uint64_t value, const char *words)
{
	size_t n = strcspn(words, "|");

	while (value-- > 0 && words[n]) {
		words += n + 1;
		n = strcspn(words, "|");
	}
	put_text(out, words, n);
}

/* People count links from 1, as `status` and `config check` do. */
static void put_link(struct output *out, uint64_t link)
{
	put_number(out, link + 1, 1);
}

static void put_plain(struct output *out, uint64_t value)
{
	put_number(out, value, 1);
}

/* "a.", "b": one of the words of a table. */
static void put_word(struct output *out, uint64_t value, const char *const *words, size_t n)
{
	put_string(out, value < n && words[value] ? words[value] : "unknown");
}

#define PUT_WORD(function, count, ...)                                 \
	static void function(struct output *out, uint64_t value)       \
	{                                                              \
		static const char *const words[count] = {__VA_ARGS__}; \
                                                                       \
		put_word(out, value, words, count);                    \
	}
PUT_WORD(put_proof, PROOF_COUNT_, [PROOF_NOT_CONFIRMED] = "it is not confirmed off",
	 [PROOF_LEASE] = "it was unreachable for so long that it has stopped them",
	 [PROOF_FENCED] = "it is confirmed off",
	 [PROOF_CUT_OFF] = "it was fenced, and has stopped them by now",
	 [PROOF_LEFT] = "it stopped cleanly", [PROOF_RELEASED] = "it runs none any more",
	 [PROOF_NEVER_HELD] = "it never ran any",
	 [PROOF_DARK] = "its kernel has taken its floating IPs off the network",
	 [PROOF_SILENT] =
		 "it was unreachable for so long that it has stopped them. An arbiter answers")
PUT_WORD(put_cause, CAUSE_COUNT_, [CAUSE_NONE] = "none", [CAUSE_START] = "first start",
	 [CAUSE_ADMIN] = "command", [CAUSE_FAILOVER] = "failover",
	 [CAUSE_FAILURE] = "failure of the group", [CAUSE_LEAVE] = "stop of its node",
	 [CAUSE_CONFLICT] = "it ran on more than one node", [CAUSE_MONITOR] = "monitor error",
	 [CAUSE_FAILBACK] = "failback", [CAUSE_RESTART] = "restart",
	 [CAUSE_GATE] = "error of a gate monitor",
	 [CAUSE_TOGETHER] = "it shares its node with another group",
	 [CAUSE_LINK] = "its node lost the link to its clients or its disk",
	 [CAUSE_SITE] = "this site became the active one",
	 [CAUSE_CHANGE] = "change of its configuration")
PUT_WORD(put_answer, ANSWER_CODE_COUNT_, [ANSWER_ACCEPTED] = "accepted",
	 [ANSWER_NOTHING_TO_DO] = "nothing to do", [ANSWER_NO_QUORUM] = "refused, no quorum",
	 [ANSWER_BUSY] = "refused, another command about it came first",
	 [ANSWER_BAD_TARGET] = "refused, not a node that may run it",
	 [ANSWER_TARGET_DOWN] = "refused, the node is not in the cluster",
	 [ANSWER_NO_TARGET] = "refused, no other node can run it",
	 [ANSWER_OFFLINE] = "refused, the group is stopped",
	 [ANSWER_STORE_FAILED] = "not confirmed, a node cannot write its state directory",
	 [ANSWER_TIMEOUT] = "not confirmed in time",
	 [ANSWER_SUSPENDED] = "refused, the cluster is in maintenance mode",
	 [ANSWER_EXCLUDED] = "refused by an exclusion rule",
	 [ANSWER_UNFIT] = "refused, a monitor reports an error",
	 [ANSWER_BAD_VALUE] = "refused, the value is out of range",
	 [ANSWER_NOT_READY] = "refused, a node does not have the configuration",
	 [ANSWER_TARGET_UP] = "refused, the node is reachable",
	 [ANSWER_UNPROVEN] = "refused, a node is unreachable and not confirmed off",
	 [ANSWER_OBSTACLE] = "refused, the group cannot run there",
	 [ANSWER_TOGETHER] = "refused, a group that shares its node cannot run there",
	 [ANSWER_ELSEWHERE] = "refused, it runs on another node",
	 [ANSWER_NEEDED] = "refused, without it the other nodes lose quorum",
	 [ANSWER_OLD_COPY] = "refused, the data on that node are not complete")
PUT_WORD(put_skip, MONITOR_SKIP_COUNT_, [SKIP_INACTIVE] = "what it watches is not running there",
	 [SKIP_SUSPENDED] = "the cluster is in maintenance mode",
	 [SKIP_BUSY] = "another recovery of the group is under way",
	 [SKIP_LEAVING] = "the node is not online",
	 [SKIP_DONE] = "its final action was already taken",
	 [SKIP_NEW] = "the monitor is new and has not been normal yet. Check its settings")

PUT_WORD(put_job, JOB_KIND_COUNT_, [JOB_NONE] = "an order", [JOB_VOLUME_CREATE] = "creating volume",
	 [JOB_VOLUME_MODIFY] = "changing the size or settings of volume",
	 [JOB_VOLUME_SNAPSHOT] = "changing the snapshots of volume",
	 [JOB_VOLUME_DELETE] = "deleting volume", [JOB_VOLUME_RESTORE] = "restoring volume",
	 [JOB_VOLUME_HEAL] = "ending the split of volume",
	 [JOB_SITE_COMPLETE] = "pairing with site", [JOB_SITE_REMOVE] = "removing site",
	 [JOB_PAIR_COMPLETE] = "pairing volume", [JOB_PAIR_MODIFY] = "changing the pair of volume",
	 [JOB_PAIR_SWITCH] = "switching the sites of volume",
	 [JOB_PAIR_REMOVE] = "ending the pair of volume",
	 [JOB_VOLUME_MOVE] = "moving a copy of volume")

/* The whole sentence: what runs there is another matter than what could not. */
static void put_obstacle(struct output *out, uint64_t value)
{
	static const char *const words[OBSTACLE_COUNT_][2] = {
		[OBSTACLE_LEASE] = {"group ", " is not protected if holdfastd hangs on "},
		[OBSTACLE_ROUTE] = {"group ", " lacks a route to some clients on "},
		[OBSTACLE_FULL] = {"a disk is full that group ", " uses on "},
		[OBSTACLE_CONFLICT] = {"group ", " has an address conflict on "},
		[OBSTACLE_LINK] = {"clients could not reach group ", " if it ran on "},
	};
	const char *const *word = value < OBSTACLE_COUNT_ && words[value][0]
					  ? words[value]
					  : (const char *const[]){"group ", " cannot run on "};
	bool runs = value == OBSTACLE_LINK && out->event->arg[1];

	put_string(out, runs ? "clients do not reach group " : word[0]);
	put_group(out, out->event->group);
	put_string(out, runs ? " on " : word[1]);
	put_node(out, out->event->node);
}

/* With the command that starts the group, where nothing else does, or that says more. */
static void put_block(struct output *out, uint64_t value)
{
	enum group_block block =
		value < GROUP_BLOCK_COUNT_ ? (enum group_block)value : GROUP_BLOCK_NONE;

	put_string(out, group_block_reason(block));
	if (block == GROUP_BLOCK_UNFIT)
		put_string(out, ". To see which: holdfast monitor list");
	if (block == GROUP_BLOCK_MISSING || block == GROUP_BLOCK_DATA ||
	    block == GROUP_BLOCK_IN_USE)
		put_string(out, ". Details: holdfast status");
	if (!group_block_needs_start(block))
		return;
	put_string(out, ". To start it: holdfast group start ");
	put_group(out, out->event->group);
}

#define PUT_ENUM(function, to_string, type, count)                                        \
	static void function(struct output *out, uint64_t value)                          \
	{                                                                                 \
		put_string(out, to_string(value < (count) ? (enum type)value : (count))); \
	}
PUT_ENUM(put_final, final_action_to_string, final_action, FINAL_ACTION_COUNT_)
PUT_ENUM(put_status, monitor_status_to_string, monitor_status, MONITOR_STATUS_COUNT_)

/* Argument `value` in the way that `how` says. False: there is no such way. */
static bool put_argument(struct output *out, uint64_t value, const char *how)
{
	static const struct {
		const char *how;
		void (*put)(struct output *out, uint64_t value);
	} ways[] = {
		{"", put_plain},	  {"time", put_time},
		{"errno", put_errno},	  {"nodes", put_nodes},
		{"node", put_node},	  {"group", put_group},
		{"monitor", put_monitor}, {"proof", put_proof},
		{"cause", put_cause},	  {"answer", put_answer},
		{"block", put_block},	  {"final", put_final},
		{"status", put_status},	  {"skip", put_skip},
		{"command", put_command}, {"obstacle", put_obstacle},
		{"link", put_link},	  {"volume", put_volume},
		{"bytes", put_bytes},	  {"job", put_job},
		{"change", put_change},	  {"found", put_found},
	};

	if (*how == '?') {
		put_choice(out, value, how + 1);
		return true;
	}
	for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
		if (!strcmp(how, ways[i].how)) {
			ways[i].put(out, value);
			return true;
		}
	}
	return false;
}

static bool put_token(struct output *out, const char *token)
{
	const struct event *event = out->event;

	if (token[0] >= '0' && token[0] <= '3')
		return put_argument(out, event->arg[token[0] - '0'], token + 1);
	if (!strcmp(token, "node"))
		put_node(out, event->node);
	else if (!strcmp(token, "origin"))
		put_node(out, event->origin);
	else if (!strcmp(token, "group"))
		put_group(out, event->group);
	else if (!strcmp(token, "resource"))
		put_resource(out, event->resource);
	else if (!strcmp(token, "target"))
		put_target(out);
	else if (!strcmp(token, "text"))
		put_detail(out);
	else if (!strcmp(token, "from"))
		put_named(out, " from ");
	else if (!strcmp(token, "named"))
		put_named(out, " ");
	else
		return false;
	return true;
}

/* Fills the placeholder at `s` and returns what comes after it; an unknown one stays as it is. */
static const char *put_placeholder(struct output *out, const char *s)
{
	const char *end = strchr(s, '}');
	char token[TOKEN_SIZE];
	size_t n = end ? (size_t)(end - s) - 1 : 0;

	if (end && n < sizeof token) {
		memcpy(token, s + 1, n);
		token[n] = '\0';
		if (put_token(out, token))
			return end + 1;
	}
	put(out, "{", 1);
	return s + 1;
}

int event_monitor_arg(const struct event *event)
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

uint16_t event_monitor(const struct event *event)
{
	int arg = event_monitor_arg(event);

	return arg >= 0 && event->arg[arg] < MONITORS_MAX ? (uint16_t)event->arg[arg] : UINT16_MAX;
}

bool event_is_of_volume(const struct event *event)
{
	return event->id >= 700 && event->id < EVENT_VOLUMES_ENDED;
}

/* A wait that ends by itself is no trouble, one that needs an administrator is. */
enum event_severity event_severity(const struct event *event)
{
	static const enum event_severity checks[FENCE_CHECK_COUNT_] = {
		[FENCE_CHECK_NONE] = EVENT_NOTICE,   [FENCE_CHECK_UNKNOWN] = EVENT_NOTICE,
		[FENCE_CHECK_NORMAL] = EVENT_NOTICE, [FENCE_CHECK_DEGRADED] = EVENT_WARNING,
		[FENCE_CHECK_ERROR] = EVENT_ERROR,
	};
	const struct event_info *info = event_info(event->id);
	uint64_t value = event->arg[0];

	switch (event->id) {
	case EVENT_GROUP_BLOCKED:
		if (value == GROUP_BLOCK_SUSPENDED || value == GROUP_BLOCK_STALLED)
			return EVENT_NOTICE;
		break;
	case EVENT_WAITING_FOR_PROOF:
		if (value == 0)
			return EVENT_WARNING;
		break;
	case EVENT_ADDRESS_ANSWERED:
		if (value == 0)
			return EVENT_NOTICE;
		break;
	case EVENT_FENCE_ON:
		if (value == NOT_SWITCHED_ON || value == STORAGE_NOT_BACK)
			return EVENT_WARNING;
		break;
	case EVENT_FENCE_VERIFICATION:
		if (value < FENCE_VERIFICATION_COUNT_ &&
		    fence_is_faulty((enum fence_verification)value))
			return EVENT_ERROR;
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

char *event_format(const struct event *event, const struct event_names *names, char *buf,
		   size_t size)
{
	const struct event_info *info = event_info(event->id);
	struct output out = {.buf = buf, .size = size, .event = event, .names = names};
	const char *s = info ? info->message : "{text}";

	if (!info) {
		put_string(&out, "event ");
		put_number(&out, event->id, 1);
	}
	while (*s && !out.full) {
		size_t plain = strcspn(s, "{");

		put_text(&out, s, plain);
		s += plain;
		if (*s)
			s = put_placeholder(&out, s);
	}
	if (size)
		buf[out.at] = '\0';
	return buf;
}
