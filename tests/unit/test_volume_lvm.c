/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * When holdfast-volume may write to a logical volume, and what it records there (U1, U14a, U19).
 * The logical volumes are files, and the tools of LVM and DRBD are faked.
 */
#include "disk/volume/volume.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#define MIB	  (1ULL << 20)
#define BYTES	  (4 * MIB + 4096) /* one block more than a rollback copies at a time */
#define SIZE_TAG  "holdfast_size_4198400"
#define LVS_FAILS NULL

static struct volume volume;
static struct volume_op op;
static const char *replica_lv; /* the output of lvs for all but the stamp, or LVS_FAILS */
static bool is_promoted;
static char commands[4096]; /* the changes, each followed by ";" */

/* ---- fakes ---- */

static void record(const char *text)
{
	size_t n = strlen(commands);

	(void)snprintf(commands + n, sizeof commands - n, "%s", text);
}

FAKE(int, volume_op_run_tool)(struct volume_op *o, uint64_t, const char *const argv[])
{
	const char *output = replica_lv;

	assert_string_equal(argv[0], "lvs");
	for (; *argv; argv++)
		if (strstr(*argv, STAMP_SUFFIX))
			output = "8192 holdfast_stamp";
	(void)strcpy(o->output, output ?: "");
	return output == LVS_FAILS ? 5 : 0;
}

FAKE(bool, volume_op_run_checked)(struct volume_op *o, const char *, const char *const argv[])
{
	for (; *argv; argv++)
		record(format_text("%s%s", *argv, argv[1] ? " " : ";"));
	*o->output = '\0';
	return true;
}

FAKE(bool, drbd_create_metadata)(struct volume_op *)
{
	record("create-md;");
	return true;
}

FAKE(bool, drbd_query_state_fast)(struct volume_op *, struct drbd_state *ret)
{
	*ret = (struct drbd_state){.promoted = is_promoted};
	return true;
}

FAKE(int, site_lock_for_restore)(struct volume_op *)
{
	return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

FAKE(bool, lvm_activate_snapshot)(struct volume_op *, const char *name, char ret[static LVM_PATH])
{
	(void)strcpy(ret, in_scratch(name));
	return true;
}

FAKE(void, dm_device_path)(const struct volume *v, char ret[static DM_PATH_SIZE])
{
	(void)strcpy(ret, v->backing);
}

FAKE(bool, dm_device_map)(struct volume_op *, uint64_t)
{
	return true;
}

FAKE(bool, dm_device_map_and_publish)(struct volume_op *, uint64_t)
{
	record("publish;");
	return true;
}

/* Begins an operation on a replica that is filled with the same bytes as the file "before". */
static void begin(const char *lvs_output)
{
	replica_lv = lvs_output;
	op = (struct volume_op){.v = &volume, .needs_zeroing = true};
	*commands = '\0';
	shell("cp %s/before %s", scratch, volume.backing);
}

static int setup(void **state)
{
	(void)scratch_new(state);
	volume = (struct volume){
		.id = "7", .resource = "hf-7", .group = "vg", .moved = "0", .size = BYTES};
	(void)strcpy(volume.backing, in_scratch("replica"));
	(void)strcpy(volume.directory, scratch);
	shell("head -c %llu /dev/urandom >%s/before", BYTES, scratch);
	return 0;
}

static bool replica_equals(const char *name)
{
	return succeeds("cmp -s %s %s", in_scratch(name), volume.backing);
}

/* ---- creating a replica ---- */

TEST(new_or_unfinished_replica_is_zeroed_and_gets_metadata, setup, scratch_remove)
{
	static const char *const outputs[] = {"", "99999999 holdfast_making"};

	shell("truncate -s %llu %s/zeros", BYTES, scratch);
	EACH (output, outputs) {
		begin(*output);
		assert_true(lvm_ensure_replica(&op));
		assert_true(replica_equals("zeros"));
		assert_has(commands, "create-md;lvchange --deltag holdfast_making");
	}
}

TEST(replica_with_data_is_not_initialized_again, setup, scratch_remove)
{
	static const char *const outputs[] = {"99999999 " SIZE_TAG, "99999999",
					      "1048576 holdfast_size_4096", LVS_FAILS, "nonsense"};

	EACH (output, outputs) {
		begin(*output);
		assert_int_equal(lvm_ensure_replica(&op), output < outputs + 3);
		assert_true(replica_equals("before"));
		assert_lacks(commands, "create");
	}
}

TEST(replica_that_awaits_a_resync_is_not_zeroed, setup, scratch_remove)
{
	begin("99999999 holdfast_making," SIZE_TAG);
	assert_true(lvm_ensure_replica(&op));
	assert_has(commands, "create-md;");
	assert_true(replica_equals("before"));
}

TEST(only_a_replica_from_before_the_last_move_is_invalidated, setup, scratch_remove)
{
	static const struct {
		const char *moved, *output;
		bool is_old;
	} rows[] = {
		{"0", "99999999 " SIZE_TAG, false},
		{"12", "99999999 holdfast_moved_12," SIZE_TAG, false},
		{"12", "99999999 holdfast_moved_1,holdfast_moved_12", false},
		{"12", "99999999 " SIZE_TAG, true},
		{"12", "99999999 holdfast_moved_123", true},
	};

	EACH (row, rows) {
		bool is_old;

		begin(row->output);
		(void)strcpy(volume.moved, row->moved);
		assert_true(lvm_invalidate_old_replica(&op, &is_old));
		assert_int_equal(is_old, row->is_old);
		assert_int_equal(!!strstr(commands, "--addtag holdfast_making"), row->is_old);
	}
}

/* ---- verification ---- */

TEST(result_of_a_verification_replaces_the_previous_one, setup, scratch_remove)
{
	begin("99999999 " SIZE_TAG);
	assert_true(lvm_store_verification(&op, "16384"));
	assert_has(commands, "--addtag holdfast_differs_16384 vg/hf-7;");
	assert_has(commands, "--addtag holdfast_verified_");

	begin("99999999 holdfast_differs_16384,holdfast_verified_5");
	assert_true(lvm_store_verification(&op, "0"));
	assert_has(commands, "--deltag holdfast_differs_16384 vg/hf-7;");
	assert_has(commands, "--deltag holdfast_verified_5 --addtag holdfast_verified_");

	begin("99999999 holdfast_differs_16384,holdfast_verified_5");
	assert_true(lvm_store_verification(&op, VOLUME_HEALED));
	assert_string_equal(commands, "lvchange --deltag holdfast_differs_16384 vg/hf-7;");
}

TEST(stored_difference_is_reported, setup, scratch_remove)
{
	FILE *original = stdout;
	_cleanup_free_ char *text = NULL;
	size_t n;

	begin("99999999 holdfast_differs_16384," SIZE_TAG ",holdfast_verified_5");
	stdout = open_memstream(&text, &n);
	(void)lvm_print_verification(&op);
	(void)fclose(stdout);
	stdout = original;
	assert_string_equal(text, "verified 5 16384\n");
}

TEST(former_metadata_reach_from_an_old_size_to_the_end_of_its_extent, setup, scratch_remove)
{
	struct byte_range ranges[LVM_SIZES];
	size_t n;

	begin("99999999 holdfast_size_8388608,holdfast_size_67108864");
	assert_true(lvm_find_former_metadata(&op, ranges, &n));
	assert_int_equal(n, 2);
	assert_int_equal(ranges[0].begin, 8 * MIB);
	assert_int_equal(ranges[0].end, 12 * MIB);
	assert_int_equal(ranges[1].begin, 64 * MIB);
}

/* ---- snapshots ---- */

TEST(rollback_restores_every_byte_of_the_snapshot, setup, scratch_remove)
{
	shell("cd %s && cp before snapshot && for at in 0 131071 4194303 %llu; do "
	      "dd if=before bs=1 skip=$at count=1 status=none | tr '\\0-\\377' '\\1-\\377\\0' | "
	      "dd of=snapshot bs=1 seek=$at conv=notrunc status=none; done",
	      scratch, BYTES - 1);
	begin("99999999 " SIZE_TAG);
	is_promoted = true;
	assert_false(replica_equals("snapshot"));
	assert_true(snapshot_roll_back_volume(&op, "snapshot"));
	assert_true(replica_equals("snapshot"));
	assert_string_equal(commands, "publish;");
}

TEST(rollback_that_cannot_complete_publishes_no_device, setup, scratch_remove)
{
	static const struct {
		const char *output;
		bool is_promoted;
		unsigned long long snapshot_bytes;
	} rows[] = {
		{"99999999 " SIZE_TAG, false, BYTES},
		{"", true, BYTES},
		{"99999999", true, BYTES},
		{"99999999 holdfast_size_8388608", true, 8 * MIB},
		{"99999999 " SIZE_TAG, true, MIB},
	};

	EACH (row, rows) {
		shell("truncate -s %llu %s/snapshot", row->snapshot_bytes, scratch);
		begin(row->output);
		is_promoted = row->is_promoted;
		assert_false(snapshot_roll_back_volume(&op, "snapshot"));
		assert_true(replica_equals("before"));
		assert_string_equal(commands, "");
	}
}

TEST(snapshot_is_mounted_without_privileges_on_an_empty_directory, setup, scratch_remove)
{
	begin("99999999 " SIZE_TAG);
	op.path = scratch;
	assert_false(snapshot_mount_readonly(&op, "snapshot"));
	op.path = in_scratch("empty");
	assert_int_equal(mkdir(op.path, 0755), 0);
	assert_true(snapshot_mount_readonly(&op, "snapshot"));
	assert_has(commands, "mount -o ro,nosuid,nodev ");
}
