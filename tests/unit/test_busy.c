/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When an operation on a group or a node is still under way. */
#include "tests/unit/api_fakes.h"

static bool is_busy(enum request_kind kind, uint8_t node)
{
	const struct command command = {.kind = (uint8_t)kind, .group = WEB, .target = node};

	return command_is_in_progress(&config, NULL, &command, q.now);
}

#define web_is_busy()	   is_busy(REQUEST_GROUP_START, ANY)
#define node_is_busy(node) is_busy(REQUEST_NODE_STOP, node)

API_TEST(group_busy_by_state)
{
	enum { ON = TARGET_ONLINE, OFF = TARGET_OFFLINE, NONE = NODE_NONE, NO_GROUP = UINT16_MAX };
	static const struct {
		bool busy;
		uint8_t wanted, state, current, owner, blocked;
		uint16_t waits_for;
	} table[] = {
		{true, ON, GROUP_STARTING, 0, 0, 0, NO_GROUP},
		{true, OFF, GROUP_STOPPING, 0, NONE, 0, NO_GROUP},
		/* accepted, and nothing has moved yet */
		{true, OFF, GROUP_ONLINE, 0, NONE, 0, NO_GROUP},
		{true, ON, GROUP_ONLINE, 0, NONE, 0, NO_GROUP},
		{true, ON, GROUP_ONLINE, 0, 1, 0, NO_GROUP},
		/* nobody has it: it waits for a server, or a proof */
		{false, ON, GROUP_OFFLINE, NONE, NONE, 0, NO_GROUP},
		{false, OFF, GROUP_OFFLINE, NONE, NONE, 0, NO_GROUP},
		/* given up, or not to be stopped, or on a node that is silent */
		{false, ON, GROUP_OFFLINE, NONE, 0, GROUP_BLOCK_LIMIT, NO_GROUP},
		{false, OFF, GROUP_STOP_FAILED, 0, 0, 0, NO_GROUP},
		{false, ON, GROUP_ONLINE, 2, NONE, 0, NO_GROUP},
		/* waits for a group that is where it should be, or that is to stop */
		{false, ON, GROUP_OFFLINE, NONE, NONE, GROUP_BLOCK_WAIT, LOG},
		{true, OFF, GROUP_ONLINE, 0, 0, 0, WEB},
		/* is about to start */
		{true, ON, GROUP_OFFLINE, NONE, 1, 0, NO_GROUP},
	};

	fake_core.peer[2].state = PEER_UNREACHABLE;
	for (size_t i = 0; i < COUNT(table); i++) {
		fake_core.group[WEB] = (struct core_group_info){
			.desired = {.target_state = table[i].wanted, .owner = table[i].owner},
			.state = table[i].state,
			.current = table[i].current,
			.blocked = table[i].blocked,
			.waits_for = table[i].waits_for};
		if (web_is_busy() != table[i].busy)
			fail_msg("row %zu", i);
	}
	fake_core.group[WEB].failed = true;
	assert_false(web_is_busy());
}

/* web is to stop after log, which is to stop after db. */
API_TEST(busy_follows_stop_dependencies)
{
	fake_core.group[WEB].desired.target_state = fake_core.group[DB].desired.target_state = TARGET_OFFLINE;
	fake_core.group[WEB].waits_for = LOG;
	fake_core.group[LOG].waits_for = DB;
	fake_core.group[DB].state = GROUP_STOPPING;
	assert_true(web_is_busy());
	fake_core.group[DB].state = GROUP_STOP_FAILED;
	assert_false(web_is_busy());
	fake_core.group[DB].waits_for = WEB; /* a circle ends */
	assert_false(web_is_busy());
}

/* The core refuses in its own words what is not done in such a cluster. */
API_TEST(not_busy_if_suspended_or_inquorate)
{
	fake_core.group[WEB].state = GROUP_STARTING;
	assert_true(web_is_busy());
	fake_core.cluster.desired.mode = CLUSTER_SUSPENDED;
	assert_false(web_is_busy());
	fake_core.cluster.desired.mode = CLUSTER_RUN;
	fake_core.self.quorate = false;
	assert_false(web_is_busy());
}

/* It cannot leave while a group of it does not stop: only an order helps. */
API_TEST(stopping_node_is_busy)
{
	assert_false(node_is_busy(1));
	fake_core.peer[1].phase = NODE_MODE_STOPPING;
	assert_true(node_is_busy(1));
	assert_false(node_is_busy(0));
	fake_core.group[LOG].current = 1;
	fake_core.group[LOG].state = GROUP_STOP_FAILED;
	assert_false(node_is_busy(1));
}
