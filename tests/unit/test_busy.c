/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests when an operation on a group or a node counts as still in progress. */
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
		/* The command was accepted, but the group has not changed state yet. */
		{true, OFF, GROUP_ONLINE, 0, NONE, 0, NO_GROUP},
		{true, ON, GROUP_ONLINE, 0, NONE, 0, NO_GROUP},
		{true, ON, GROUP_ONLINE, 0, 1, 0, NO_GROUP},
		/* The group has no owner: it waits for a node or for a down confirmation. */
		{false, ON, GROUP_OFFLINE, NONE, NONE, 0, NO_GROUP},
		{false, OFF, GROUP_OFFLINE, NONE, NONE, 0, NO_GROUP},
		/*
		 * The failover limit is reached, the stop has failed, or the node is unreachable.
		 */
		{false, ON, GROUP_OFFLINE, NONE, 0, GROUP_BLOCK_LIMIT, NO_GROUP},
		{false, OFF, GROUP_STOP_FAILED, 0, 0, 0, NO_GROUP},
		{false, ON, GROUP_ONLINE, 2, NONE, 0, NO_GROUP},
		/*
		 * The group waits for another group that is already in its target state, or for one
		 * that must stop.
		 */
		{false, ON, GROUP_OFFLINE, NONE, NONE, GROUP_BLOCK_WAIT, LOG},
		{true, OFF, GROUP_ONLINE, 0, 0, 0, WEB},
		/* The group is about to start. */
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

/* web must stop after log, which must stop after db. */
API_TEST(busy_follows_stop_dependencies)
{
	fake_core.group[WEB].desired.target_state = fake_core.group[DB].desired.target_state =
		TARGET_OFFLINE;
	fake_core.group[WEB].waits_for = LOG;
	fake_core.group[LOG].waits_for = DB;
	fake_core.group[DB].state = GROUP_STOPPING;
	assert_true(web_is_busy());
	fake_core.group[DB].state = GROUP_STOP_FAILED;
	assert_false(web_is_busy());
	fake_core.group[DB].waits_for = WEB; /* A cycle must not cause an endless loop. */
	assert_false(web_is_busy());
}

/*
 * A cluster in maintenance mode or without quorum never counts as busy, because the core rejects
 * the command with a more specific reason.
 */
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

/*
 * A node that is stopping is busy, unless one of its groups fails to stop. After a failed stop, the
 * node needs a further command in order to leave, so commands must not be rejected as busy.
 */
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
