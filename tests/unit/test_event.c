/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the event catalogue, the formatting of event messages, and the names of enum values. */
#include "include/core.h"
#include "include/event.h"
#include "tests/unit/test.h"
#include "lib/util/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Returns the name of a test object. `userdata` is the name of the only resource. */
static const char *lookup_test_name(void *userdata, enum event_name_kind kind, uint16_t index)
{
	const char *const names[][3] = {[NAMED_NODE] = {"n1", "n2", "n3"},
					[NAMED_GROUP] = {"web"},
					[NAMED_RESOURCE] = {userdata},
					[NAMED_MONITOR] = {"cpu"}};

	return index < 3 ? names[kind][index] : NULL;
}

static const struct event_names names = {lookup_test_name, "web-ip"};

static struct event make_blank_event(uint16_t id)
{
	return (struct event){.id = id,
			      .group = UINT16_MAX,
			      .resource = UINT16_MAX,
			      .origin = NODE_NONE,
			      .node = NODE_NONE};
}

/* Returns the name of an event, given the name of its constant in lower case. */
static const char *get_public_event_name(const char *constant)
{
	static const char *const renamed[][2] = {
		{"address-answered", "address-in-use"},
		{"votes-waived", "votes-discounted"},
		{"config-unwritten", "config-write-failed"},
		{"pair-copying", "pair-syncing"},
		{"pair-behind", "pair-interrupted"},
		{"database-chosen", "database-selected"},
		{"database-behind", "database-stale"},
	};

	for (size_t i = 0; i < sizeof renamed / sizeof *renamed; i++)
		if (strcmp(constant, renamed[i][0]) == 0)
			return renamed[i][1];
	return constant;
}

/*
 * Reads the event IDs from include/event.h. Each line of the form "EVENT_NODE_REACHABLE =
 * 200," gives a name and a number.
 */
static size_t read_header_ids(struct event_info ids[], size_t max)
{
	FILE *f = fopen("include/event.h", "re");
	static char text[512][48];
	char line[256];
	size_t n = 0;

	assert_non_null(f);
	while (fgets(line, sizeof line, f)) {
		char name[48], *dash;
		unsigned int id;

		if (sscanf(line, "\tEVENT_%47[A-Z0-9_] = %u,", name, &id) != 2 || id == 0)
			continue;
		assert_true(n < max);
		for (dash = name; *dash; dash++)
			*dash = *dash == '_' ? '-' : (char)tolower(*dash);
		strcpy(text[n], name);
		ids[n].name = get_public_event_name(text[n]);
		ids[n++].id = (uint16_t)id;
	}
	(void)fclose(f);
	return n;
}

TEST(every_id_has_catalogue_entry)
{
	struct event_info ids[512] = {0};
	size_t n = read_header_ids(ids, 512);

	assert_true(n > 80);
	for (size_t i = 0; i < n; i++) {
		const struct event_info *row = event_info_by_index(i);

		assert_non_null(row);
		assert_int_equal(row->id, ids[i].id);
		assert_string_equal(row->name, ids[i].name);
		assert_ptr_equal(event_lookup_info(row->id), row);
		assert_true(i == 0 || event_info_by_index(i - 1)->id < row->id);
	}
	assert_null(event_info_by_index(n));
	assert_null(event_lookup_info(EVENT_NONE));
	assert_null(event_lookup_info(999));
	assert_null(event_lookup_info(UINT16_MAX));
}

/*
 * Checks one entry of the event catalogue. Every numbered placeholder must be a documented
 * argument, and the documented arguments must have no gaps.
 */
static void check_catalogue_entry(const struct event_info *row)
{
	assert_true(row->severity < EVENT_SEVERITY_COUNT_);
	for (size_t i = 0; i < 3; i++)
		assert_false(row->arg[i + 1] && !row->arg[i]);
	for (const char *s = strchr(row->message, '{'); s; s = strchr(s + 1, '{')) {
		assert_non_null(strchr(s, '}'));
		if (isdigit((unsigned char)s[1])) {
			assert_in_range(s[1], '0', '3');
			assert_non_null(row->arg[s[1] - '0']);
		}
	}
	/* {text} must occur once, at the end of a sentence, so that it can be omitted. */
	const char *text = strstr(row->message, "{text}");

	if (!text) {
		assert_true(strstr(row->message, "{from}") || strstr(row->message, "{named}"));
		return;
	}
	assert_true(text[6] == '\0' || (text[6] == '.' && text[7] == ' '));
	assert_null(strstr(text + 1, "{text}"));
}

TEST(catalogue_entries_are_well_formed)
{
	const struct event_info *row;
	char buf[512];

	for (size_t i = 0; (row = event_info_by_index(i)); i++) {
		struct event event = make_blank_event(row->id);

		check_catalogue_entry(row);
		assert_null(strpbrk(event_format_message(&event, NULL, buf, sizeof buf), "{}"));
		memset(event.arg, 0xff, sizeof event.arg);
		event.epoch = UINT64_MAX;
		event.group = event.resource = event.node = 0;
		memset(event.text, 'x', sizeof event.text); /* No terminating NUL. */
		assert_null(strpbrk(event_format_message(&event, &names, buf, sizeof buf), "{}"));
		assert_true(strlen(buf) < sizeof buf - 1);
	}
}

struct format_case {
	struct event event;
	const char *named;
	const char *bare;
};

static const struct format_case text_cases[] = {
	{{.id = EVENT_LINK_DOWN, .node = 1, .arg = {1, 400000}},
	 "network link 2 to node n2 is down: no heartbeat for 400 ms",
	 NULL},
	{{.id = EVENT_FENCE_ON, .node = 1, .arg = {FENCE_ON_FAILED, 1}, .text = "timeout"},
	 "node n2 could not be powered on again: timeout",
	 NULL},
	{{.id = EVENT_NODE_UNREACHABLE, .node = 1, .arg = {300079, 300000, 3}},
	 "node n2 is unreachable: no heartbeat for 300 ms on any link",
	 "node #1 is unreachable: no heartbeat for 300 ms on any link"},
	{{.id = EVENT_AGENT_STALLED, .arg = {UINT64_MAX}},
	 "n1 was overloaded or paused: holdfastd got no CPU time for an unknown time",
	 NULL},
	{{.id = EVENT_STORE_FAILED, .arg = {ENOSPC}},
	 "n1 cannot write its state directory: No space left on device. Commands are rejected, "
	 "and a failover may have to wait until this is repaired",
	 NULL},
	{{.id = EVENT_STORE_FAILED, .origin = 1, .arg = {UINT64_MAX}, .text = "state"},
	 "n2 cannot write its state directory: unknown error: state. Commands are rejected, "
	 "and a failover may have to wait until this is repaired",
	 NULL},
	{{.id = EVENT_STARTUP_WAIT, .arg = {10000000, 6}},
	 "waiting up to 10 s for all nodes to join before starting groups. Missing: n2, n3",
	 "waiting up to 10 s for all nodes to join before starting groups. Missing: #1, #2"},
	{{.id = EVENT_TAKEOVER_SAFE,
	  .node = 2,
	  .epoch = 17,
	  .arg = {DOWN_LEASE_EXPIRED, 12003, 3, UINT64_MAX}},
	 "the groups of node n3 can now fail over safely: its lease has expired",
	 "the groups of node #2 can now fail over safely: its lease has expired"},
	{{.id = EVENT_TAKEOVER_SAFE, .node = 40, .arg = {99, 0, 0x100000000}},
	 "the groups of node no node can now fail over safely: unknown",
	 NULL},
	{{.id = EVENT_GROUP_PLACED, .node = NODE_NONE, .arg = {CAUSE_ADMIN, 0, 9}},
	 "group web is assigned to no node (previously: n1, reason: command)",
	 "group #0 is assigned to no node (previously: #0, reason: command)"},
	{{.id = EVENT_CONFIG_MISMATCH, .origin = 1, .arg = {0xabc, UINT64_MAX}},
	 "node n1 uses a different configuration than n2. Running services are not affected. To "
	 "compare: holdfast config diff n1",
	 NULL},
	{{.id = EVENT_RESOURCE_START_FAILED, .node = 0, .arg = {1, 7}, .text = "exit 3"},
	 "resource web-ip of group web failed to start on n1: exit 3",
	 "resource #0 of group #0 failed to start on #0: exit 3"},
	{{.id = EVENT_MONITOR_RESTART, .resource = UINT16_MAX, .arg = {0, 1, 3}},
	 "monitor cpu is restarting group web on n1, restart 1 of 3",
	 "monitor #0 is restarting group #0 on #0, restart 1 of 3"},
	{{.id = EVENT_MONITOR_FAILOVER, .arg = {7, 2, 2}},
	 "monitor #7 is moving resource web-ip of group web away from n1, failover 2 of 2",
	 "monitor #7 is moving resource #0 of group #0 away from #0, failover 2 of 2"},
	{{.id = EVENT_MONITOR_RESTART, .group = UINT16_MAX, .resource = UINT16_MAX},
	 "monitor cpu is restarting every group on n1, restart 0 of 0",
	 NULL},
	{{.id = EVENT_MONITOR_SCRIPT, .node = 1, .arg = {0, 2, 1}},
	 "the before_final hook of monitor cpu on n2 has finished; the final action starts now",
	 NULL},
	{{.id = EVENT_MONITOR_SCRIPT, .node = 1, .arg = {0, 0, UINT64_MAX}, .text = "exit 1"},
	 "the before_restart hook of monitor cpu on n2 has failed; the restart starts anyway: "
	 "exit 1",
	 NULL},
	{{.id = EVENT_MONITOR_NORMAL, .arg = {0, MONITOR_CAUTION}},
	 "monitor cpu passed on n1 (previous status: caution)",
	 NULL},
	{{.id = EVENT_MONITOR_SKIPPED, .arg = {0, SKIP_BUSY}},
	 "recovery for monitor cpu on n1 is skipped: another recovery of the group is in progress",
	 NULL},
	{{.id = EVENT_MONITOR_SKIPPED, .arg = {0, SKIP_NEW}},
	 "recovery for monitor cpu on n1 is skipped: the monitor is new and has never passed. "
	 "Check its settings",
	 NULL},
	{{.id = EVENT_GROUP_CONFLICT, .node = NODE_NONE, .arg = {3}},
	 "group web is active on multiple nodes (n1, n2) but should run only on no node. "
	 "Holdfast is stopping it elsewhere. Check the data of web for corruption",
	 NULL},
	{{.id = EVENT_ARBITER_UNREACHABLE, .text = "10.0.0.254"},
	 "n1 cannot ping the arbiter 10.0.0.254. Groups keep running, but if one of the two "
	 "nodes fails while no arbiter is reachable, all groups stop",
	 NULL},
	{{.id = EVENT_FINAL_ACTION, .arg = {FINAL_NONE, UINT16_MAX}},
	 "n1 is giving up because recovery failed (resource: web-ip, monitor: none)",
	 NULL},
	{{.id = EVENT_FINAL_ACTION, .arg = {FINAL_STOP_GROUP, UINT16_MAX}},
	 "n1 is executing the final action 'stop-group' because recovery failed (resource: "
	 "web-ip, monitor: none)",
	 NULL},
	{{.id = EVENT_NODE_POWER, .node = 2, .arg = {POWER_REBOOT}},
	 "Holdfast has stopped cleanly on node n3, and the machine is rebooting",
	 NULL},
	{{.id = EVENT_GROUP_BLOCKED, .arg = {GROUP_BLOCK_WAIT_FAILED}},
	 "group web is not started: a group that it depends on did not start in time. To start "
	 "it: holdfast group start web",
	 NULL},
	{{.id = EVENT_GROUP_BLOCKED, .arg = {GROUP_BLOCK_MONITOR_ERROR}},
	 "group web is not started: a monitor reports an error on every available node. To find "
	 "the monitor: holdfast monitor list",
	 NULL},
	{{.id = EVENT_GROUP_WAITING, .group = 4, .arg = {0, 1, 1800000000}},
	 "group #4 is waiting up to 30 min for group web to stop first",
	 NULL},
	{{.id = EVENT_GROUP_WAIT_TIMEOUT, .arg = {9, 0, 500000, 0}},
	 "group web is not being started: group #9 was not online within 500 ms",
	 NULL},
	{{.id = EVENT_GROUP_WAIT_TIMEOUT, .arg = {9, 1, 500000, 1}},
	 "group web is being stopped without waiting any longer: group #9 was not offline within "
	 "500 ms",
	 NULL},
	{{.id = EVENT_REQUEST_ANSWERED, .node = 1, .arg = {REQUEST_GROUP_MOVE, 4, REPLY_ACCEPTED}},
	 "command 'group move web n2': accepted",
	 "command 'group move #0 #1': accepted"},
	{{.id = EVENT_REQUEST_RECEIVED,
	  .group = UINT16_MAX,
	  .node = 1,
	  .arg = {REQUEST_MONITOR_FAIL, 4, 0}},
	 "command received on n1: monitor fail cpu --node n2",
	 "command received on #0: monitor fail #0 --node #1"},
	{{.id = EVENT_REQUEST_RECEIVED,
	  .node = NODE_NONE,
	  .arg = {REQUEST_GROUP_STOP, 4},
	  .text = "user 1000 on n2"},
	 "command received on n1 from user 1000 on n2: group stop web",
	 NULL},
	{{.id = EVENT_REQUEST_ANSWERED,
	  .node = NODE_NONE,
	  .arg = {REQUEST_RESOURCE_STOP, 4, REPLY_SUSPENDED, 0}},
	 "command 'resource stop web-ip': refused, the cluster is in maintenance mode",
	 NULL},
	{{.id = EVENT_REQUEST_RECEIVED,
	  .group = UINT16_MAX,
	  .node = NODE_NONE,
	  .arg = {REQUEST_RATIO_SET, 5, 20}},
	 "command received on n1: timeouts set 20",
	 NULL},
	{{.id = EVENT_REQUEST_RECEIVED,
	  .group = UINT16_MAX,
	  .node = NODE_NONE,
	  .arg = {REQUEST_CONFIG, 6, 0xabc}},
	 "command received on n1: config apply",
	 NULL},
	{{.id = EVENT_FENCE_REQUESTED, .node = 1, .arg = {0, 0, 1203118, 1}},
	 "n1 will fence node n2 so that its groups can fail over. The last heartbeat was 1.2 s "
	 "ago",
	 NULL},
	{{.id = EVENT_FENCE_CONFIRMED, .node = 1, .arg = {2, 1500, 7, 9}, .text = "pdu:3"},
	 "node n2 was fenced successfully (level 2, took 2 ms): pdu:3",
	 NULL},
	{{.id = EVENT_FENCE_FAILED, .node = 2, .arg = {1, 2, 500}, .text = "still on"},
	 "fencing of node n3 failed at level 1, attempt 2: still on. Its groups cannot fail over "
	 "until fencing succeeds. Retrying",
	 NULL},
	{{.id = EVENT_FENCE_FAILED, .node = 2, .arg = {1, 2, 500, 1}},
	 "fencing of node n3 failed at level 1, attempt 2. The attempt had been cancelled",
	 NULL},
	{{.id = EVENT_FENCE_EXHAUSTED, .node = 1, .arg = {2, 3, 40000000}},
	 "node n2 cannot be fenced: no device confirmed power off (attempts: 3). Its groups "
	 "cannot fail over. Next attempt in 40 s. If you have verified that the node is powered "
	 "off, run: holdfast fence confirm n2",
	 NULL},
	{{.id = EVENT_FENCE_CANCELLED, .node = 1, .arg = {3}},
	 "fencing of node n2 was cancelled: the cluster is in maintenance mode",
	 NULL},
	{{.id = EVENT_FENCE_CHECK, .node = 1, .origin = 2, .arg = {FENCE_CHECK_DEGRADED}},
	 "the fencing devices of node n2 are partly unavailable, but fencing is still possible "
	 "(checked from n3)",
	 NULL},
	{{.id = EVENT_VOTES_WAIVED, .node = 1, .arg = {DOWN_FENCED, 7}},
	 "the remaining half of the cluster has quorum without node n2: it is confirmed off",
	 NULL},
	{{.id = EVENT_QUORUM_LOSS, .arg = {FINAL_REBOOT}},
	 "n1 lost quorum and is stopping its groups. The configured on_quorum_loss action is "
	 "reboot",
	 NULL},
	{{.id = EVENT_VIEW_INSTALLED, .arg = {3}}, "the cluster now consists of n1, n2", NULL},
	{{.id = EVENT_VIEW_INSTALLED, .arg = {3, 7}},
	 "n3 has left the cluster, which now consists of n1, n2",
	 NULL},
	{{.id = EVENT_VIEW_INSTALLED, .arg = {7, 1}},
	 "n2, n3 have joined the cluster, which now consists of n1, n2, n3",
	 NULL},
	{{.id = EVENT_VIEW_INSTALLED, .arg = {6, 3}},
	 "n1 has left the cluster, n3 has joined it, and it now consists of n2, n3",
	 NULL},
	{{.id = EVENT_PREREQUISITE_UNMET,
	  .node = 1,
	  .arg = {PREREQ_NO_LINK, 0},
	  .text = "eth0 is down"},
	 "clients could not reach group web if it ran on n2: eth0 is down",
	 NULL},
	{{.id = EVENT_PREREQUISITE_UNMET,
	  .node = 1,
	  .arg = {PREREQ_NO_LINK, 99},
	  .text = "eth0 is down"},
	 "clients cannot reach group web on n2: eth0 is down",
	 NULL},
	{{.id = EVENT_SITE_CONNECTED, .text = "osaka"}, "n1 is connected to site osaka", NULL},
	{{.id = 999, .text = "later"}, "event 999: later", "event 999: later"},
	{{.id = 999}, "event 999", NULL},
};

TEST(formatted_messages)
{
	char buf[512];

	for (size_t i = 0; i < sizeof text_cases / sizeof text_cases[0]; i++) {
		assert_string_equal(
			event_format_message(&text_cases[i].event, &names, buf, sizeof buf),
			text_cases[i].named);
		if (text_cases[i].bare)
			assert_string_equal(
				event_format_message(&text_cases[i].event, NULL, buf, sizeof buf),
				text_cases[i].bare);
	}
}

/* Detects an enum value that has no event text. Such a value would be shown as "unknown". */
TEST(every_enum_value_has_a_text)
{
	static const struct {
		uint16_t id;
		uint8_t arg, first, count;
	} lists[] = {{EVENT_TAKEOVER_SAFE, 0, 0, DOWN_COUNT_},
		     {EVENT_GROUP_PLACED, 0, 0, CAUSE_COUNT_},
		     {EVENT_REQUEST_ANSWERED, 2, REPLY_ACCEPTED, REPLY_CODE_COUNT_},
		     {EVENT_MONITOR_SKIPPED, 1, 0, MONITOR_SKIP_COUNT_}};
	char buf[512];

	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		for (uint8_t value = lists[i].first; value < lists[i].count; value++) {
			struct event event = make_blank_event(lists[i].id);

			event.arg[0] = REQUEST_GROUP_MOVE;
			event.arg[lists[i].arg] = value;
			assert_null(strstr(event_format_message(&event, &names, buf, sizeof buf),
					   "unknown"));
		}
}

/*
 * An event about a group that stays down has the severity "error". An event about a temporary wait
 * has a lower severity.
 */
TEST(severity_of_an_event)
{
	static const struct {
		struct event event;
		enum event_severity severity;
	} cases[] = {
		{{.id = EVENT_GROUP_BLOCKED, .arg = {GROUP_BLOCK_LIMIT}}, EVENT_ERROR},
		{{.id = EVENT_GROUP_BLOCKED, .arg = {GROUP_BLOCK_SUSPENDED}}, EVENT_NOTICE},
		{{.id = EVENT_TAKEOVER_WAITING, .arg = {80000}}, EVENT_NOTICE},
		{{.id = EVENT_TAKEOVER_WAITING}, EVENT_WARNING},
		{{.id = EVENT_FENCE_CHECK, .arg = {FENCE_CHECK_ERROR}}, EVENT_ERROR},
		{{.id = EVENT_FENCE_CHECK, .arg = {FENCE_CHECK_NORMAL}}, EVENT_NOTICE},
		{{.id = EVENT_FENCE_CHECK, .arg = {UINT64_MAX}}, EVENT_WARNING},
		{{.id = EVENT_FENCE_ON, .arg = {FENCE_ON_SUCCEEDED}}, EVENT_NOTICE},
		{{.id = EVENT_FENCE_ON, .arg = {FENCE_ON_FAILED}}, EVENT_WARNING},
		{{.id = EVENT_GROUP_FAILED}, EVENT_ERROR},
		{{.id = 999}, EVENT_INFO},
	};

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
		assert_int_equal(event_get_severity(&cases[i].event), cases[i].severity);
}

TEST(monitor_of_an_event)
{
	static const struct {
		struct event event;
		uint16_t monitor;
	} cases[] = {
		{{.id = EVENT_FAIL_COUNT_EXPIRED, .arg = {3, 1, 1}}, 3},
		{{.id = EVENT_MONITOR_NORMAL, .arg = {MONITORS_MAX}}, UINT16_MAX},
		{{.id = EVENT_FINAL_ACTION, .arg = {FINAL_REBOOT, 9}}, 9},
		{{.id = EVENT_FINAL_ACTION, .arg = {FINAL_REBOOT, UINT16_MAX}}, UINT16_MAX},
		{{.id = EVENT_GROUP_RESTARTING, .arg = {5}}, 5},
		{{.id = EVENT_NODE_REACHABLE, .arg = {5}}, UINT16_MAX},
		{{.id = 999, .arg = {5}}, UINT16_MAX},
	};

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
		assert_int_equal(event_monitor_index(&cases[i].event), cases[i].monitor);
}

TEST(untrusted_text_is_sanitized)
{
	struct event event = make_blank_event(EVENT_AGENT_STOPPED);
	char buf[256];

	strcpy(event.text, "a\x1b[31m\n\xc3\xa9\xff\xc3{0}");
	assert_string_equal(event_format_message(&event, NULL, buf, sizeof buf),
			    "the cluster service on no node has stopped cleanly: "
			    "a?[31m?\xc3\xa9??{0}. No groups run there now");
}

/*
 * For every buffer size, the result is a NUL-terminated prefix of the full message, and nothing is
 * written beyond the buffer.
 */
TEST(truncation_at_every_buffer_size)
{
	struct event event = make_blank_event(EVENT_AGENT_STOPPED);
	char full[256], buf[256];

	strcpy(event.text, "\xe2\x82\xac\xe2\x82\xac end");
	event_format_message(&event, NULL, full, sizeof full);
	for (size_t size = 0; size <= strlen(full) + 1; size++) {
		memset(buf, 'X', sizeof buf);
		assert_ptr_equal(event_format_message(&event, NULL, buf, size), buf);
		assert_int_equal(buf[size], 'X');
		if (size == 0)
			continue;
		assert_true(strlen(buf) < size);
		assert_memory_equal(buf, full, strlen(buf));
		for (size_t at = 0; at < strlen(buf);) {
			size_t n = utf8_printable_length(buf + at, strlen(buf) - at);

			assert_true(n > 0);
			at += n;
		}
	}
	assert_string_equal(buf, full);
}

TEST(truncated_detail_ends_at_a_word)
{
	struct event event = {.id = EVENT_STORAGE_PROBLEM};
	char buf[256];

	(void)snprintf(event.text, sizeof event.text, "%085d: no reply", 0);
	assert_non_null(strstr(event_format_message(&event, NULL, buf, sizeof buf), "0: no [...]"));
}

TEST(printable_utf8_sequences)
{
	static const struct {
		const char *s;
		size_t n;
		size_t length;
	} cases[] = {
		{"", 0, 0},
		{"a", 1, 1},
		{"\0", 1, 0},
		{"\x7f", 1, 0},
		{"~", 1, 1},
		{"\x1f", 1, 0},
		{"\xc2\x9b", 2, 0},
		{"\xc2\xa0", 2, 2},
		{"\xc3", 1, 0},
		{"\xc1\xbf", 2, 0},
		{"\xe0\x9f\xbf", 3, 0},
		{"\xe0\xa0\x80", 3, 3},
		{"\xed\xa0\x80", 3, 0},
		{"\xef\xbf\xbd", 3, 3},
		{"\xf0\x8f\xbf\xbf", 4, 0},
		{"\xf0\x9f\x98\x80", 4, 4},
		{"\xf4\x8f\xbf\xbf", 4, 4},
		{"\xf4\x90\x80\x80", 4, 0},
		{"\xf0\x9f\x98\x80", 3, 0},
		{"\xf8\x88\x80\x80", 4, 0},
		{"\x80", 1, 0},
		{"\xe2\x28\xa1", 3, 0},
	};

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
		assert_int_equal(utf8_printable_length(cases[i].s, cases[i].n), cases[i].length);
}

TEST(names_of_enums)
{
	assert_string_equal(down_confirmation_to_string(DOWN_UNCONFIRMED), "not-confirmed");
	assert_string_equal(down_confirmation_to_string(DOWN_NEVER_HOSTS), "never-hosts");
	assert_string_equal(down_confirmation_to_string(DOWN_COUNT_), "unknown");
	assert_string_equal(placement_cause_to_string(CAUSE_NONE), "none");
	assert_string_equal(placement_cause_to_string(CAUSE_CONFLICT), "conflict");
	assert_string_equal(placement_cause_to_string(CAUSE_COUNT_), "unknown");
	assert_string_equal(event_severity_to_string(EVENT_ERROR), "error");
	assert_string_equal(event_severity_to_string(EVENT_SEVERITY_COUNT_), "unknown");
	assert_string_equal(placement_cause_to_string(CAUSE_RESTART), "restart");
	assert_string_equal(final_action_to_string(FINAL_IO_FENCE), "io-fence");
	assert_string_equal(monitor_status_to_string(MONITOR_UNUSED), "unused");
	assert_string_equal(event_request_command_name(REQUEST_CONFIG), "config apply");
	assert_string_equal(event_request_command_name(REQUEST_KIND_COUNT_), "unknown");
	assert_string_equal(replica_state_to_string(REPLICA_CONSISTENT), "whole");
	assert_string_equal(group_block_to_string(GROUP_BLOCK_UNRESPONSIVE), "stalled");
	assert_string_equal(reply_code_to_string(99), "?");
	assert_string_equal(reply_code_to_string(REPLY_NOT_READY), "not-ready");
	assert_string_equal(reply_code_to_string(REPLY_TARGET_UP), "target-up");
	assert_string_equal(reply_code_to_string(REPLY_NOT_CONFIRMED_DOWN), "not-confirmed-down");
	assert_string_equal(fence_state_to_string(FENCE_CONFIRMED), "confirmed");
	assert_string_equal(fence_check_to_string(FENCE_CHECK_DEGRADED), "degraded");
}

#define CHECK_NAMES(to_string, type, count)                                             \
	do {                                                                            \
		for (int i = 0; i < (count); i++) {                                     \
			const char *name = to_string((enum type)i);                     \
                                                                                        \
			assert_string_not_equal(name, "?");                             \
			for (int j = 0; j < i; j++)                                     \
				assert_string_not_equal(name, to_string((enum type)j)); \
		}                                                                       \
		assert_non_null(strpbrk(to_string(count), "?u"));                       \
	} while (0)

TEST(volume_of_an_event)
{
	const struct event split = {.id = EVENT_VOLUME_SPLIT};
	const struct event other = {.id = EVENT_AGENT_STARTED};

	assert_true(event_arg_is_index(&split, 0, NAMED_VOLUME));
	assert_false(event_arg_is_index(&split, 1, NAMED_VOLUME));
	assert_false(event_arg_is_index(&other, 0, NAMED_VOLUME));
}

/* Every enum value has a name, and the names are unique. */
TEST(names_are_complete)
{
	CHECK_NAMES(down_confirmation_to_string, down_confirmation, DOWN_COUNT_);
	CHECK_NAMES(placement_cause_to_string, placement_cause, CAUSE_COUNT_);
	CHECK_NAMES(event_severity_to_string, event_severity, EVENT_SEVERITY_COUNT_);
	CHECK_NAMES(peer_state_to_string, peer_state, PEER_STATE_COUNT_);
	CHECK_NAMES(node_mode_to_string, node_mode, NODE_MODE_COUNT_);
	CHECK_NAMES(group_state_to_string, group_state, GROUP_STATE_COUNT_);
	CHECK_NAMES(group_block_to_string, group_block, GROUP_BLOCK_COUNT_);
	for (int i = 1; i < GROUP_BLOCK_COUNT_; i++)
		assert_true(strlen(group_block_description((enum group_block)i)) > 10);
	assert_string_equal(group_block_description(GROUP_BLOCK_COUNT_), "");
	assert_true(group_block_needs_start(GROUP_BLOCK_LIMIT));
	assert_false(group_block_needs_start(GROUP_BLOCK_WAIT));
	assert_true(group_block_is_error(GROUP_BLOCK_HALTED));
	assert_false(group_block_is_error(GROUP_BLOCK_MANUAL));
	assert_string_equal(switchover_state_to_string(SWITCHOVER_NOT_IN_SYNC), "not-in-sync");
	assert_string_equal(unmet_prereq_description(PREREQ_OK), "can run");
	CHECK_NAMES(resource_state_to_string, resource_state, RESOURCE_STATE_COUNT_);
	CHECK_NAMES(monitor_status_to_string, monitor_status, MONITOR_STATUS_COUNT_);
	CHECK_NAMES(final_action_to_string, final_action, FINAL_ACTION_COUNT_);
	CHECK_NAMES(event_request_command_name, request_kind, REQUEST_KIND_COUNT_);
	CHECK_NAMES(reply_code_to_string, reply_code, REPLY_CODE_COUNT_);
	CHECK_NAMES(fence_state_to_string, fence_state, FENCE_STATE_COUNT_);
	CHECK_NAMES(fence_check_to_string, fence_check, FENCE_CHECK_COUNT_);
}
