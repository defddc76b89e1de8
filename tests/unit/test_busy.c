/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When an operation on a group or a node is still under way. */
#include "agent/api/busy.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdlib.h>

enum { WEB, LOG, DB };

/* Three members; web runs on node 0, log on node 1, db is stopped. */
static struct verdict_facts *new_facts(void)
{
	static const struct verdict_group groups[] = {
		[WEB] = {.wanted = true, .state = GROUP_ONLINE, .current = 0, .owner = 0},
		[LOG] = {.wanted = true, .state = GROUP_ONLINE, .current = 1, .owner = 1},
		[DB] = {.state = GROUP_OFFLINE, .current = NODE_NONE, .owner = NODE_NONE},
	};
	struct verdict_facts *f = calloc(1, sizeof *f);

	assert_non_null(f);
	f->quorate = true;
	f->n_nodes = 3;
	f->n_groups = 3;
	for (unsigned int i = 0; i < 3; i++) {
		f->nodes[i] = (struct verdict_node){.member = true, .state = PEER_MEMBER};
		f->groups[i] = groups[i];
		f->groups[i].waits_for = UINT16_MAX;
	}
	return f;
}

TEST(groups)
{
	const uint8_t none = NODE_NONE;
	const uint16_t nobody = UINT16_MAX;
	const struct {
		struct verdict_group group;
		bool busy;
	} table[] = {
		{{.wanted = true, .state = GROUP_STARTING, .waits_for = nobody}, true},
		{{.state = GROUP_STOPPING, .owner = none, .waits_for = nobody}, true},
		/* accepted, and nothing has moved yet */
		{{.state = GROUP_ONLINE, .owner = none, .waits_for = nobody}, true},
		{{.wanted = true, .state = GROUP_ONLINE, .owner = none, .waits_for = nobody}, true},
		{{.wanted = true, .state = GROUP_ONLINE, .owner = 1, .waits_for = nobody}, true},
		{{.wanted = true,
		  .state = GROUP_OFFLINE,
		  .current = none,
		  .owner = 1,
		  .waits_for = nobody},
		 true},
		/* nobody has it: it waits for a server, or a proof */
		{{.wanted = true,
		  .state = GROUP_OFFLINE,
		  .current = none,
		  .owner = none,
		  .waits_for = nobody},
		 false},
		{{.state = GROUP_OFFLINE, .current = none, .owner = none, .waits_for = nobody},
		 false},
		/* given up, or not to be stopped, or on a node that is silent */
		{{.wanted = true,
		  .failed = true,
		  .state = GROUP_OFFLINE,
		  .current = none,
		  .owner = 1,
		  .waits_for = nobody},
		 false},
		{{.state = GROUP_STOP_FAILED, .waits_for = nobody}, false},
		{{.wanted = true,
		  .state = GROUP_ONLINE,
		  .current = 2,
		  .owner = none,
		  .waits_for = nobody},
		 false},
		{{.wanted = true,
		  .state = GROUP_OFFLINE,
		  .current = none,
		  .owner = 0,
		  .blocked = GROUP_BLOCK_LIMIT,
		  .waits_for = nobody},
		 false},
		/* waits for a group that is where it should be, or that starts */
		{{.wanted = true,
		  .state = GROUP_OFFLINE,
		  .current = none,
		  .owner = none,
		  .blocked = GROUP_BLOCK_WAIT,
		  .waits_for = LOG},
		 false},
		{{.state = GROUP_ONLINE, .waits_for = WEB}, true},
	};
	struct verdict_facts *f = new_facts();

	f->nodes[2].state = PEER_SILENT;
	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		f->groups[WEB] = table[i].group;
		if (busy_group(f, WEB) != table[i].busy)
			fail_msg("row %zu", i);
	}
	free(f);
}

/* web is to stop after log, which is to stop after db. */
TEST(chain)
{
	struct verdict_facts *f = new_facts();

	f->groups[WEB].wanted = false;
	f->groups[WEB].waits_for = LOG;
	f->groups[LOG].waits_for = DB;
	f->groups[DB].state = GROUP_STOPPING;
	f->groups[DB].current = 1;
	assert_true(busy_group(f, WEB));
	f->groups[DB].state = GROUP_STOP_FAILED;
	assert_false(busy_group(f, WEB));
	f->groups[DB].waits_for = WEB; /* a circle ends */
	assert_false(busy_group(f, WEB));
	free(f);
}

/* The core refuses in its own words what is not done in such a cluster. */
TEST(not_possible)
{
	struct verdict_facts *f = new_facts();

	f->groups[WEB].state = GROUP_STARTING;
	assert_true(busy_group(f, WEB));
	f->suspended = true;
	assert_false(busy_group(f, WEB));
	f->suspended = f->quorate = false;
	assert_false(busy_group(f, WEB));
	free(f);
}

/* It cannot leave while a group of it does not stop: only an order helps. */
TEST(nodes)
{
	struct verdict_facts *f = new_facts();

	assert_false(busy_node(f, 1));
	f->nodes[1].changing = true;
	assert_true(busy_node(f, 1));
	assert_false(busy_node(f, 0));
	f->groups[LOG].state = GROUP_STOP_FAILED;
	assert_false(busy_node(f, 1));
	free(f);
}
