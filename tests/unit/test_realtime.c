/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* Tests that a busy daemon cannot keep a processor at real-time priority. */
#include "agent/daemon/node/realtime.h"

#include "lib/util/clock.h"
#include "tests/unit/test.h"

#include <sched.h>
#include <time.h>
#include <unistd.h>

static bool has_realtime_priority(void)
{
	return (sched_getscheduler(0) & ~SCHED_RESET_ON_FORK) == SCHED_RR;
}

/* Works in slices of 1 ms, for 2 s of processor time at most. */
static void work_until_suspended(useconds_t pause_us)
{
	for (int i = 0; i < 2000 && has_realtime_priority(); i++) {
		for (clock_t end = clock() + CLOCKS_PER_SEC / 1000; clock() < end;) {
		}
		if (pause_us)
			(void)usleep(pause_us);
	}
}

TEST(busy_daemon_gives_up_its_priority_for_a_while)
{
	if (realtime_enable_scheduling() < 0)
		skip();
	assert_false(realtime_update_suspension(clock_boottime()));
	for (useconds_t pause_us = 0; pause_us <= 100; pause_us += 100) {
		assert_true(has_realtime_priority());
		work_until_suspended(pause_us);
		assert_false(has_realtime_priority());
		ha_time now = clock_boottime();

		assert_true(realtime_update_suspension(now));
		assert_false(realtime_update_suspension(ha_time_add(now, USEC_PER_SEC)));
		assert_false(has_realtime_priority());
		assert_false(realtime_update_suspension(ha_time_add(now, 6 * USEC_PER_SEC)));
	}
	assert_true(has_realtime_priority());
	realtime_disable();
}
