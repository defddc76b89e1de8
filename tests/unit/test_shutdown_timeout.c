/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests how long a daemon that is shutting down waits for its local groups to stop. */
#include "agent/daemon/shutdown_timeout.h"
#include "include/core.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#define SECONDS(n) ((uint64_t)(n)*USEC_PER_SEC)

enum { WEB, DB, ELSEWHERE, GROUPS };

static int setup(void **state)
{
	static const struct {
		uint16_t group;
		unsigned int stop_s;
	} resources[] = {{WEB, 7}, {WEB, 5}, {DB, 60}, {ELSEWHERE, 600}};
	struct config *config = calloc(1, sizeof *config);

	assert_non_null(config);
	config->n_groups = GROUPS;
	config->n_resources = sizeof resources / sizeof *resources;
	for (uint16_t i = 0; i < config->n_resources; i++) {
		config->resources[i].group = resources[i].group;
		config->resources[i].stop_timeout_us = SECONDS(resources[i].stop_s);
	}
	*state = config;
	return 0;
}

static int teardown(void **state)
{
	free(*state);
	return 0;
}

/*
 * Asserts that the shutdown timeout covers all stop timeouts, plus a limited extra time per
 * resource to kill the processes that the stop command leaves behind.
 */
static void assert_limit(const struct config *config, const struct shutdown_group *groups,
			 unsigned int stops_s, unsigned int resources)
{
	uint64_t us = shutdown_timeout_us(config, groups);

	assert_in_range(us, SECONDS(stops_s + 7 * resources), SECONDS(stops_s + 11 * resources));
}

TEST(only_local_groups_count, setup, teardown)
{
	struct shutdown_group groups[GROUPS] = {[WEB] = {true, true}, [ELSEWHERE] = {false, true}};

	assert_limit(*state, groups, 12, 2);
	groups[DB] = (struct shutdown_group){true, true}; /* stopped in parallel */
	assert_limit(*state, groups, 60, 1);
	groups[DB].active_here = groups[WEB].active_here = false;
	assert_int_equal(shutdown_timeout_us(*state, groups), 0);
}

TEST(stop_retries_extend_timeout, setup, teardown)
{
	const struct shutdown_group groups[GROUPS] = {[DB] = {true, true}};
	struct config *config = *state;

	config->resources[2].stop_retries = 2;
	assert_limit(config, groups, 180, 3);
}

/*
 * The timeouts of ordered stops add up. DB stops after WEB, which stops after a group on another
 * node.
 */
TEST(ordered_stops_add_up, setup, teardown)
{
	struct shutdown_group groups[GROUPS] = {[WEB] = {true, true}, [DB] = {true, true}};
	struct config *config = *state;

	config->groups[DB] = (struct group_config){.n_stop_after = 1,
						   .stop_after = {WEB},
						   .stop_wait_when = STOP_WAIT_NODE,
						   .stop_wait_us = SECONDS(1800)};
	assert_limit(config, groups, 72, 3);
	config->groups[WEB] = config->groups[DB];
	config->groups[WEB].stop_after[0] = ELSEWHERE;
	assert_limit(config, groups, 72, 3); /* ELSEWHERE is not running */
	groups[ELSEWHERE].active_anywhere = true;
	assert_limit(config, groups, 672, 4);
	config->groups[WEB].stop_wait_us = SECONDS(30);
	assert_limit(config, groups, 102, 3);
	/*
	 * A stop ordering that applies only to group stops also extends the timeout, because a
	 * group stop may be in progress when the shutdown begins.
	 */
	config->groups[DB].stop_wait_when = STOP_WAIT_GROUP;
	assert_limit(config, groups, 102, 3);
	config->groups[DB].stop_wait_when = 0;
	assert_limit(config, groups, 60, 1);
}
