/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests from which saved states the next daemon may resume (K16). */
#include "lib/startup/hot_restart.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#define BOOT_ID_OFFSET 16 /* in the header of the state file, which is the same in all versions */

static struct hot_restart *restart;

FAKE(struct core *, core_move_to_memory)(struct core *, void *memory)
{
	return memory;
}

static void expect_resumable(bool resumable)
{
	assert_int_equal(hot_restart_is_possible(restart), resumable);
	assert_int_equal(hot_restart_is_expected(scratch), resumable);
}

static int setup(void **state)
{
	(void)scratch_new(state);
	assert_int_equal(setenv("SERVICE_RESULT", "signal", 1), 0);
	/* The crash handler passes the signal on to this disposition, so the test survives it. */
	(void)signal(SIGTRAP, SIG_IGN);
	restart = hot_restart_open(scratch);
	(void)hot_restart_store_core(restart, NULL, 1);
	hot_restart_record_lease(restart, 1, HA_TIME_NEVER, true);
	expect_resumable(true);
	return 0;
}

static int teardown(void **state)
{
	restart = hot_restart_free(restart);
	(void)signal(SIGABRT, SIG_DFL);
	return scratch_remove(state);
}

TEST(not_during_an_update, setup, teardown)
{
	hot_restart_begin_update(restart);
	expect_resumable(false);
	hot_restart_end_update(restart);
	expect_resumable(true);
}

TEST(not_without_the_lease_filter, setup, teardown)
{
	hot_restart_record_lease(restart, 2, HA_TIME_NEVER, false);
	expect_resumable(false);
}

TEST(not_after_a_reboot, setup, teardown)
{
	assert_int_equal(pwrite(hot_restart_state_fd(restart), "old boot", 8, BOOT_ID_OFFSET), 8);
	expect_resumable(false);
}

TEST(not_after_a_crash, setup, teardown)
{
	assert_int_equal(raise(SIGTRAP), 0);
	expect_resumable(false);
}

TEST(not_after_a_clean_exit, setup, teardown)
{
	hot_restart_invalidate(restart);
	expect_resumable(false);
}
