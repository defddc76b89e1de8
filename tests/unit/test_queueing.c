/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests multipath queueing during a stop (docs/design/disk-paths.md, rules E14 and E15), with a
 * simulated kernel and multipathd.
 */
#include "disk/scsi/queueing.h"
#include "include/ipc/disk.h"
#include "include/proc.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "tests/unit/test.h"

#define MAPS 3

static struct {
	struct dm_map map[MAPS];
	bool configured[MAPS]; /* multipath.conf enables queueing */
	bool disabled[MAPS];   /* queueing was disabled in multipathd */
	bool multipathd_down, dmsetup_missing, removed;
	unsigned int calls;
	char directory[64], state_file[80], journal[96], text[DISK_ERRMSG_SIZE];
} sys;

/* The file system is on the first two maps; the third belongs to another group. */
static const struct disk_list disks = {.n = 3, .name = {"dm-0", "dm-1", "sdb"}};

int dm_map_read(const char *name, struct dm_map *ret)
{
	if (strncmp(name, "dm-", 3) != 0 || sys.removed)
		return -ENXIO;
	*ret = sys.map[name[3] - '0'];
	return 0;
}

int dm_map_for_each(int (*each)(const char *name))
{
	return each("dm-0") || each("dm-1") || each("dm-2");
}

static off_t journal_size(void)
{
	struct stat st;

	return stat(sys.journal, &st) < 0 ? -1 : st.st_size;
}

int proc_run_command(const struct proc_program *spec, struct proc_output *)
{
	char *const *argv = spec->argv;
	bool kernel = strcmp(argv[0], "dmsetup") == 0;
	int i = argv[kernel ? 2 : 3][strlen("lun")] - '0';

	sys.calls++;
	assert_true(spec->timeout_us > 0);
	/* The journal must already be written, so that a crash at this point can be recovered. */
	assert_true(journal_size() > 0);
	if (kernel ? sys.dmsetup_missing : sys.multipathd_down)
		return 1;
	if (kernel) {
		sys.map[i].queueing = strcmp(argv[4], "queue_if_no_path") == 0;
		return 0;
	}
	sys.disabled[i] = strcmp(argv[1], "disablequeueing") == 0;
	sys.map[i].queueing = sys.configured[i] && !sys.disabled[i];
	return 0;
}

/* Simulates a path check, at which multipathd sets the kernel's queueing flag again. */
static void simulate_path_check(void)
{
	for (int i = 0; i < MAPS; i++)
		sys.map[i].queueing = sys.configured[i] && !sys.disabled[i];
}

static int setup(void **)
{
	memset(&sys, 0, sizeof sys);
	strcpy(sys.directory, "/tmp/hf-queueing-XXXXXX");
	assert_non_null(mkdtemp(sys.directory));
	snprintf(sys.state_file, sizeof sys.state_file, "%s/note", sys.directory);
	snprintf(sys.journal, sizeof sys.journal, "%s" DISK_QUEUEING_SUFFIX, sys.state_file);
	for (int i = 0; i < MAPS; i++) {
		sys.map[i] = (struct dm_map){.working_paths = 2, .queueing = true};
		snprintf(sys.map[i].alias, sizeof sys.map[i].alias, "lun%d", i);
		sys.configured[i] = true;
	}
	return queueing_create_journal(sys.state_file);
}

static int teardown(void **)
{
	unlink(sys.journal);
	return rmdir(sys.directory);
}

#define disable() queueing_disable(sys.state_file, &disks, sys.text)
#define restore() queueing_restore(sys.state_file, sys.text)

TEST(disables_only_own_maps_without_paths, setup, teardown)
{
	sys.map[0].working_paths = 1;
	assert_int_equal(disable(), 0);
	assert_int_equal(sys.calls, 0);
	assert_false(queueing_would_block_lvm(&disks));

	sys.map[1].working_paths = sys.map[2].working_paths = 0;
	assert_int_equal(disable(), 1);
	assert_string_equal(sys.text, "map lun1");
	simulate_path_check();
	assert_true(sys.map[0].queueing && !sys.map[1].queueing && sys.map[2].queueing);
	assert_int_equal(disable(), 0);
	assert_string_equal(sys.text, "");

	assert_int_equal(restore(), 1);
	simulate_path_check();
	assert_true(sys.map[1].queueing);
	assert_int_equal(journal_size(), 0);
}

TEST(map_without_queueing_is_untouched, setup, teardown)
{
	sys.configured[0] = false;
	sys.map[0].working_paths = 0;
	simulate_path_check();
	assert_int_equal(disable(), 0);
	assert_int_equal(restore(), 0);
	assert_int_equal(sys.calls, 0);
	assert_true(queueing_would_block_lvm(&disks));
}

TEST(queueing_map_of_other_group_blocks, setup, teardown)
{
	sys.map[2].working_paths = 0;
	assert_true(queueing_would_block_lvm(&disks));
	sys.map[2].queueing = false;
	assert_false(queueing_would_block_lvm(&disks));
}

TEST(falls_back_to_dmsetup, setup, teardown)
{
	sys.multipathd_down = true;
	sys.map[0].working_paths = 0;
	assert_int_equal(disable(), 1);
	assert_false(sys.map[0].queueing);
	simulate_path_check(); /* multipathd was only busy */
	assert_int_equal(disable(), 0);
	assert_false(sys.map[0].queueing);

	assert_int_equal(restore(), -EIO);
	assert_true(sys.map[0].queueing);
	assert_true(journal_size() > 0);
	sys.multipathd_down = false;
	assert_int_equal(restore(), 1);
	assert_int_equal(journal_size(), 0);
}

TEST(fails_if_no_tool_works, setup, teardown)
{
	sys.multipathd_down = sys.dmsetup_missing = true;
	sys.map[0].working_paths = 0;
	assert_int_equal(disable(), -EIO);
	assert_string_equal(sys.text, "cannot turn off queueing on map lun0");
	sys.removed = true;
	assert_int_equal(restore(), 0);
	assert_int_equal(journal_size(), 0);
}
