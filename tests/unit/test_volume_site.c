/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the checks that holdfast-volume makes before it promotes, demotes or overwrites the DRBD
 * resource between two sites (Y3 to Y9). DRBD, LVM and the device mapper are faked.
 */
#include "disk/volume/plan.h"
#include "disk/volume/volume.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

static struct volume volume;
static struct volume_op op;
static struct drbd_state drbd;
static bool has_diverged, has_fresh_metadata;
static int metadata_result;
static const char *steps, *failing_step;

static bool record_step(const char *step)
{
	steps = format_text("%s%s;", steps, step);
	return strcmp(step, failing_step) != 0;
}

#define FAKE_STEP(function, step, ...)                          \
	FAKE(bool, function)(struct volume_op *, ##__VA_ARGS__) \
	{                                                       \
		return record_step(step);                       \
	}

FAKE_STEP(drbd_bring_up, "up")
FAKE_STEP(drbd_take_down, "down")
FAKE_STEP(drbd_demote, "demote")
FAKE_STEP(drbd_create_metadata, "create")
FAKE_STEP(drbd_write_site_metadata_uuid, "label")
FAKE_STEP(drbd_flush_to_remote_site, "flush")
FAKE_STEP(drbd_resume_io, "resume")
FAKE_STEP(drbd_set_fencing_policy, "policy")
FAKE_STEP(drbd_set_protocol, "protocol", bool)
FAKE_STEP(volume_kill_users, "kill")
FAKE_STEP(dm_device_remove, "unpublish", bool)
FAKE_STEP(dm_device_map_and_publish, "publish", uint64_t)
FAKE_STEP(volume_op_run_checked, "tool", const char *, const char *const *)

FAKE(bool, drbd_promote)(struct volume_op *, bool force)
{
	return record_step(force ? "force" : "promote");
}

FAKE(bool, drbd_connect)(struct volume_op *, bool discard)
{
	return record_step(discard ? "discard" : "connect");
}

FAKE(bool, lvm_create_snapshot)(struct volume_op *, const char *name)
{
	return record_step(strcmp(name, SITE_SNAPSHOT) == 0 ? "snapshot" : "save-diverged");
}

FAKE(bool, lvm_get_size_history)(struct volume_op *, uint64_t[static LVM_SIZES], size_t *ret_n)
{
	*ret_n = 0;
	return record_step("sizes");
}

FAKE(bool, dm_device_retry_killing_users)
(struct volume_op *o, const char *, bool, bool (*act)(struct volume_op *))
{
	return act(o);
}

FAKE(bool, drbd_query_state)(struct volume_op *, struct drbd_state *ret)
{
	*ret = drbd;
	return true;
}

FAKE(bool, drbd_was_written_without_peer)(struct volume_op *, const struct drbd_state *, bool *ret)
{
	*ret = has_diverged;
	return true;
}

FAKE(bool, drbd_has_fresh_metadata)(struct volume_op *)
{
	return has_fresh_metadata;
}

FAKE(int, drbd_check_site_metadata_uuid)(struct volume_op *)
{
	return metadata_result;
}

/* The resource counts as present if its backing device exists. */
FAKE(void, volume_make_site_resource)(const struct volume *v, struct volume *ret)
{
	*ret = *v;
	(void)strcpy(ret->backing, scratch);
}

/* Begins as the target site, connected and in sync. */
static int setup(void **state)
{
	(void)scratch_new(state);
	volume = (struct volume){.id = "7", .told = "1", .pair = "a", .pool = "p", .size = 1 << 20};
	(void)strcpy(volume.directory, scratch);
	op = (struct volume_op){.v = &volume};
	drbd = (struct drbd_state){.up = true, .link = DRBD_CONNECTED, .disk = DRBD_UP_TO_DATE};
	has_diverged = has_fresh_metadata = false;
	steps = failing_step = "";
	return 0;
}

static bool apply_settings(struct volume_op *o)
{
	return site_apply_replication_settings(o, &(struct drbd_state){.size_kib = 1 << 20});
}

static void expect_steps(bool (*act)(struct volume_op *), bool result, const char *expected)
{
	steps = "";
	assert_int_equal(act(&op), result);
	assert_string_equal(steps, expected);
}

TEST(partial_resync_is_not_promoted, setup, scratch_remove)
{
	*volume.serves = '1';
	expect_steps(apply_settings, true, "promote;policy;publish;protocol;");
	drbd.disk = DRBD_INCONSISTENT;
	expect_steps(apply_settings, false, "");
	has_fresh_metadata = true;
	expect_steps(apply_settings, true, "force;policy;publish;protocol;");
}

TEST(demotion_follows_the_last_write, setup, scratch_remove)
{
	drbd.promoted = true;
	expect_steps(apply_settings, true, "unpublish;flush;demote;");
	failing_step = "flush";
	expect_steps(apply_settings, false, "unpublish;flush;");
	failing_step = "unpublish";
	expect_steps(apply_settings, false, "unpublish;");
}

TEST(metadata_are_created_only_if_known_to_be_missing, setup, scratch_remove)
{
	drbd.up = false;
	metadata_result = 1;
	expect_steps(apply_settings, true, "unpublish;tool;tool;up;");
	metadata_result = -1;
	expect_steps(apply_settings, false, "unpublish;tool;tool;");
	metadata_result = 0;
	expect_steps(apply_settings, true, "unpublish;tool;tool;sizes;tool;tool;create;label;up;");
	failing_step = "sizes";
	expect_steps(apply_settings, false, "unpublish;tool;tool;sizes;");
}

TEST(only_a_target_discards_data_and_saves_them_first, setup, scratch_remove)
{
	drbd.link = DRBD_STANDALONE;
	has_diverged = true;
	expect_steps(site_connect_resource, true, "connect;");
	*volume.discard = '1';
	expect_steps(site_connect_resource, true, "save-diverged;discard;");
	drbd.promoted = true;
	expect_steps(site_connect_resource, true, "connect;");
}

TEST(blocked_writes_are_not_acknowledged, setup, scratch_remove)
{
	drbd.promoted = drbd.frozen = true;
	*volume.serves = '1';
	expect_steps(apply_settings, true, "policy;publish;resume;protocol;");
	*volume.wait = '1';
	expect_steps(apply_settings, true, "policy;publish;protocol;");
	expect_steps(site_abort_blocked_writes, true, "kill;resume;");
	failing_step = "kill";
	expect_steps(site_abort_blocked_writes, false, "kill;");
}

TEST(snapshot_holds_the_last_consistent_data, setup, scratch_remove)
{
	expect_steps(site_snapshot_before_resync, true, "snapshot;");
	has_diverged = true;
	failing_step = "snapshot";
	expect_steps(site_snapshot_before_resync, false, "save-diverged;snapshot;");
	has_diverged = false;
	drbd.disk = DRBD_INCONSISTENT;
	expect_steps(site_snapshot_before_resync, true, "");
}

TEST(snapshot_replaces_only_inconsistent_data, setup, scratch_remove)
{
	assert_false(site_is_inconsistent(&op));
	expect_steps(site_restore_snapshot, true, "");
	drbd.disk = DRBD_INCONSISTENT;
	assert_true(site_is_inconsistent(&op));
	drbd.promoted = true;
	assert_false(site_is_inconsistent(&op));
}
