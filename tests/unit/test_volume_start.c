/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the checks that holdfast-volume makes before it promotes a replica, releases suspended
 * writes or reports a volume as stopped (U6, U7). DRBD and the device mapper are faked.
 */
#include "disk/volume/volume.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

static struct volume volume;
static struct volume_op op;
static struct drbd_state drbd;
static bool query_fails, kill_fails, resumed;

FAKE(bool, drbd_query_state)(struct volume_op *, struct drbd_state *ret)
{
	*ret = drbd;
	return !query_fails;
}

FAKE(bool, drbd_query_state_fast)(struct volume_op *o, struct drbd_state *ret)
{
	return drbd_query_state(o, ret);
}

FAKE(bool, drbd_promote)(struct volume_op *, bool)
{
	drbd.promoted = true;
	return true;
}

FAKE(bool, drbd_detach_and_resume_io)(struct volume_op *)
{
	resumed = true;
	return true;
}

FAKE(bool, volume_kill_users)(struct volume_op *)
{
	return !kill_fails;
}

FAKE(bool, dm_device_exists)(const struct volume *)
{
	return false;
}

FAKE(bool, site_wait_disconnected)(struct volume_op *)
{
	return true;
}

FAKE(bool, site_apply_replication_settings)(struct volume_op *, const struct drbd_state *)
{
	return true;
}

/* Begins with two connected replicas that are in sync. */
static int setup(void **state)
{
	(void)scratch_new(state);
	volume = (struct volume){.id = "7", .told = "1"};
	(void)strcpy(volume.directory, scratch);
	op = (struct volume_op){.v = &volume};
	drbd = (struct drbd_state){.up = true,
				   .link = DRBD_CONNECTED,
				   .resync = RESYNC_ESTABLISHED,
				   .disk = DRBD_UP_TO_DATE,
				   .peer_disk = DRBD_UP_TO_DATE};
	query_fails = kill_fails = resumed = false;
	return 0;
}

static void check_start(bool standalone, bool promotes)
{
	const struct start_stop_options options = {.standalone = standalone};

	assert_int_equal(volume_start_resource(&op, &options), promotes ? 0 : DISK_FAILED);
	assert_int_equal(drbd.promoted, promotes);
}

TEST(stale_replica_is_not_promoted, setup, scratch_remove)
{
	drbd.disk = DRBD_INCONSISTENT;
	check_start(false, false);
	drbd.disk = DRBD_UP_TO_DATE;
	check_start(false, true);
}

TEST(standalone_start_needs_a_disconnected_peer, setup, scratch_remove)
{
	check_start(true, false);
	drbd.link = DRBD_STANDALONE;
	check_start(false, false);
	check_start(true, true);
}

/* DRBD reports the discarded writes as successful, so no writer may be left to see the result. */
TEST(writes_stay_suspended_while_a_writer_survives, setup, scratch_remove)
{
	drbd.frozen = kill_fails = true;
	assert_false(volume_abort_blocked_writes(&op));
	assert_false(resumed);
	kill_fails = false;
	assert_true(volume_abort_blocked_writes(&op));
	assert_true(resumed);
}

TEST(failed_query_does_not_count_as_stopped, setup, scratch_remove)
{
	assert_int_equal(volume_probe_in_use(&op), DISK_GONE);
	query_fails = true;
	assert_int_equal(volume_probe_in_use(&op), DISK_FAILED);
	assert_int_equal(volume_stop_resource(&op, &(struct start_stop_options){0}), DISK_FAILED);
}
