/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests from which saved states the next daemon may resume (K16). */
#include "lib/startup/hot_restart.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

/* Offsets in the header of the state file, which is the same in all versions. */
#define VERSION_OFFSET 8
#define BOOT_ID_OFFSET 16
#define BPF_ABI_OFFSET 48

static struct hot_restart *restart;
static int core_verdict;
static uint64_t now_s;
static bool as_other_user;

FAKE(uid_t, geteuid)(void)
{
	return getuid() + as_other_user;
}

FAKE(ha_time, clock_boottime)(void)
{
	return (ha_time){now_s * USEC_PER_SEC};
}

FAKE(void, core_get_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = (struct core_self_info){0};
}

FAKE(int, core_resume_after_restart)
(struct core *, const struct core_config *, const struct durable_state *)
{
	return core_verdict;
}

FAKE(struct core *, core_move_to_memory)(struct core *, void *memory)
{
	return memory;
}

static bool is_restored(void)
{
	return !hot_restart_try_restore(restart, NULL, NULL, &(struct hot_restart_lease){0});
}

static void expect_resumable(bool resumable)
{
	assert_int_equal(is_restored(), resumable);
	assert_int_equal(hot_restart_is_possible(restart), resumable);
	assert_int_equal(hot_restart_is_expected(scratch), resumable);
}

static int setup(void **state)
{
	(void)scratch_new(state);
	core_verdict = 0;
	as_other_user = false;
	now_s = 1000;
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

TEST(not_from_another_version, setup, teardown)
{
	assert_int_equal(pwrite(hot_restart_state_fd(restart), "previous", 8, VERSION_OFFSET), 8);
	expect_resumable(false);
}

TEST(not_with_other_bpf_maps, setup, teardown)
{
	assert_int_equal(pwrite(hot_restart_state_fd(restart), "previous", 8, BPF_ABI_OFFSET), 8);
	expect_resumable(false);
}

TEST(not_if_the_core_refuses, setup, teardown)
{
	core_verdict = -ESTALE;
	assert_false(is_restored());
}

TEST(not_after_three_kills_in_ten_minutes, setup, teardown)
{
	for (int i = 0; i < 3; i++) {
		expect_resumable(true);
		(void)hot_restart_adopt_core(restart);
	}
	expect_resumable(false);
	now_s += 600;
	expect_resumable(true);
}

TEST(not_from_a_link_or_a_file_that_others_can_write, setup, teardown)
{
	const char *path = in_scratch(HOT_RESTART_FILE);

	assert_int_equal(chmod(path, 0620), 0);
	assert_false(hot_restart_is_expected(scratch));
	assert_int_equal(chmod(path, 0600), 0);
	assert_int_equal(rename(path, in_scratch("target")), 0);
	assert_int_equal(symlink("target", path), 0);
	assert_false(hot_restart_is_expected(scratch));
}

TEST(not_from_the_file_of_another_user, setup, teardown)
{
	as_other_user = true;
	assert_false(hot_restart_is_expected(scratch));
}

/* The cleanup would otherwise leave the floating IPs to a daemon that never starts. */
TEST(not_expected_unless_systemd_restarts_the_daemon, setup, teardown)
{
	assert_int_equal(setenv("SERVICE_RESULT", "timeout", 1), 0);
	assert_false(hot_restart_is_expected(scratch));
	assert_int_equal(unsetenv("SERVICE_RESULT"), 0);
	assert_false(hot_restart_is_expected(scratch));
}

TEST(only_the_running_configuration_needs_no_validation, setup, teardown)
{
	hot_restart_record_config(restart, "running");
	assert_true(hot_restart_config_matches(scratch, "running"));
	assert_false(hot_restart_config_matches(scratch, "edited"));
}

/* The peer may have started in the meantime (K16a). */
TEST(running_without_the_peer_is_forgotten_soon_after_a_stop, setup, teardown)
{
	hot_restart_record_peerless(restart, clock_boottime());
	hot_restart_invalidate(restart);
	assert_true(hot_restart_was_peerless(restart));
	now_s += 5;
	assert_false(hot_restart_was_peerless(restart));
}

TEST(running_without_the_peer_is_forgotten_after_a_reboot, setup, teardown)
{
	hot_restart_record_peerless(restart, clock_boottime());
	assert_true(hot_restart_was_peerless(restart));
	assert_int_equal(pwrite(hot_restart_state_fd(restart), "old boot", 8, BOOT_ID_OFFSET), 8);
	assert_false(hot_restart_was_peerless(restart));
}
