/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests which events a listing omits. */
#include "agent/manager/report/event_summary.h"
#include "tests/unit/test.h"

/* Events about node 2, in the order of the log. */
static const struct {
	uint64_t ms, arg;
	uint16_t id;
	uint8_t origin;
	bool minor;
} entries[] = {
	/* Each of two links fails for a while, and both other nodes notice. */
	{0, 0, EVENT_LINK_DOWN, 0, false},
	{1, 0, EVENT_LINK_DOWN, 1, true},
	{2, 1, EVENT_LINK_DOWN, 1, false},
	/* The node fails. */
	{10000, 0, EVENT_NODE_LATE, 0, true},
	{10100, 0, EVENT_LINK_DOWN, 0, true},
	{10100, 300, EVENT_NODE_UNREACHABLE, 0, false},
	{10101, 301, EVENT_NODE_UNREACHABLE, 1, true},
	{10102, 0, EVENT_VIEW_PROPOSED, 0, true},
	/* The node returns, and fails again at once. */
	{11000, 0, EVENT_NODE_REACHABLE, 0, false},
	{11000, 0, EVENT_NODE_REACHABLE, 1, true},
	{12000, 300, EVENT_NODE_UNREACHABLE, 0, false},
	/* The other node loses contact much later, and nothing ends the wait. */
	{30000, 300, EVENT_NODE_UNREACHABLE, 1, false},
	{30001, 0, EVENT_TAKEOVER_WAITING, 0, false},
	/* Fencing fails once, and then succeeds. */
	{30002, 0, EVENT_FENCE_REQUESTED, 0, false},
	{30003, 1, EVENT_FENCE_STARTED, 0, false},
	{40000, 1, EVENT_FENCE_FAILED, 0, false},
	{41000, 1, EVENT_FENCE_STARTED, 0, true},
	{60000, 1, EVENT_FENCE_CONFIRMED, 0, false},
	{60001, 0, EVENT_FENCE_ON, 0, true},
	{60002, 2, EVENT_VOTES_WAIVED, 0, true},
	{60003, 2, EVENT_TAKEOVER_SAFE, 0, true},
	{70000, 1, EVENT_FENCE_ON, 0, false},
	/* Fencing that is still in progress is listed. */
	{90000, 0, EVENT_FENCE_REQUESTED, 0, false},
	/* The events of the other node arrive late, and begin with one from before the failure. */
	{101000, 300, EVENT_NODE_UNREACHABLE, 0, false},
	{100000, 0, EVENT_NODE_REACHABLE, 1, false},
	{101000, 300, EVENT_NODE_UNREACHABLE, 1, true},
	/* A return after the first report separates two failures, whichever node has seen it. */
	{102000, 0, EVENT_NODE_REACHABLE, 0, false},
	{103000, 300, EVENT_NODE_UNREACHABLE, 0, false},
};

static bool read_entry(const void *, uint64_t i, struct event_record *ret)
{
	if (i >= sizeof entries / sizeof *entries)
		return false;
	*ret = (struct event_record){.event = {.id = entries[i].id,
					       .origin = entries[i].origin,
					       .node = 2,
					       .arg = {entries[i].arg}},
				     .local_wall_us = entries[i].ms * USEC_PER_MSEC};
	return true;
}

TEST(each_fact_is_listed_once)
{
	struct event_record record;

	for (size_t i = 0; read_entry(NULL, i, &record); i++)
		if (event_is_minor(&record, i, read_entry, NULL) != entries[i].minor)
			fail_msg("entry %zu is classified wrongly", i);
}
