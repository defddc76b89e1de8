/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests SCSI reservations on a multipath disk, where mpathpersist and multipathd may report success
 * for an incomplete operation (docs/design/disk.md, E9). The disk sees each path as a separate
 * host.
 */
#include "disk/scsi/backing.h"
#include "disk/scsi/scsi.h"
#include "include/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "scsi_target.h"
#include "tests/unit/test.h"

#define PATHS 2 /* hosts 0 and 1 are local paths; host 2 is another node */
#define OTHER 2

static const struct disk_list disk = {.n = 1, .name = {"null"}};
static const struct scsi_pr_node node = {
	.cluster = "c", .name = "n1", .epoch = 8, .nodes = "n1,n2", .fenced = ""};
static char errmsg[DISK_ERRMSG_SIZE];

static struct {
	unsigned int calls;	       /* number of calls so far */
	unsigned int first_call_paths; /* paths that the first call sees; later calls see all */
	unsigned int refusals;	       /* number of calls that multipathd does not answer */
	/*
	 * The number of the call that goes through a newly restored path, which has no registered
	 * key yet.
	 */
	unsigned int path_returns_at;
} mpathpersist;

/* ---- fakes for system functions ---- */

int nanosleep(const struct timespec *time, struct timespec *left)
{
	(void)time, (void)left;
	return 0;
}

bool disk_is_multipath(const char *name)
{
	(void)name;
	return true;
}

bool disk_is_in_use(const char *name)
{
	(void)name;
	return false;
}

unsigned int disk_count_paths(const char *name)
{
	(void)name;
	return PATHS;
}

/* A stub that keeps the real implementation from being linked. No test here has paths in sysfs. */
int disk_list_add(struct disk_list *disks, const char *name)
{
	(void)disks, (void)name;
	return 0;
}

bool proc_find_in_path(const char *name, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "/usr/sbin/%s", name);
	return true;
}

static int fail_with_output(struct proc_output *output, const char *text)
{
	proc_output_append(output, text, strlen(text));
	return 13;
}

/*
 * Simulates mpathpersist: it registers through every path it sees, and sends all other commands
 * through the first path.
 */
int proc_run_command(const struct proc_program *spec, struct proc_output *output)
{
	static const char *const actions[] = {
		[1] = "--reserve", [5] = "--preempt-abort", [6] = "--register-ignore"};
	uint8_t p[24] = {0};
	int action = 1, result = 0;

	while (!actions[action] || strcmp(spec->argv[2], actions[action]) != 0)
		action++;
	sg_put_unaligned_be64(strtoull(strchr(spec->argv[3], '=') + 1, NULL, 16), p);
	sg_put_unaligned_be64(strtoull(strchr(spec->argv[4], '=') + 1, NULL, 16), p + 8);
	if (++mpathpersist.calls <= mpathpersist.refusals)
		return fail_with_output(output,
					"98.051066 | paths: failed to set prkey for multipathd.\n"
					"PR out: command failed\n");
	if (mpathpersist.calls == mpathpersist.path_returns_at)
		target.key[0] = 0;
	for (int i = 0; i < (action == 6 ? PATHS : 1) && result == 0; i++) {
		if (mpathpersist.calls == 1 && mpathpersist.first_call_paths &&
		    (unsigned int)i >= mpathpersist.first_call_paths)
			break;
		target.host = i;
		result = sg_ll_persistent_reserve_out(0, action, 0, 5, p, sizeof p, false, 0);
	}
	target.host = 0;
	return result == 0 ? 0 : 11;
}

/* ---- tests ---- */

static int setup(void **state)
{
	(void)state;
	target_reset();
	memset(&mpathpersist, 0, sizeof mpathpersist);
	target.key[OTHER] = scsi_pr_make_key("c", "n2", 7);
	target.holder = OTHER;
	target.type = SCSI_WRITE_REGISTRANTS;
	return 0;
}

static void assert_reserved_by_local_node(void)
{
	for (int i = 0; i < TARGET_HOSTS; i++)
		assert_int_equal(target.key[i], i < PATHS ? scsi_pr_make_key("c", "n1", 8) : 0);
	assert_in_range(target.holder, 0, PATHS - 1);
}

TEST(reserve_and_release, setup)
{
	assert_int_equal(scsi_pr_acquire(&disk, &node, errmsg), SCSI_PR_OK);
	assert_reserved_by_local_node();
	assert_int_equal(mpathpersist.calls, 2);
	assert_int_equal(scsi_pr_release(&disk, &node, errmsg), SCSI_PR_OK);
	assert_int_equal(target.holder, -1);
}

/*
 * A path that is added during the registration is registered too. The disk would reject writes
 * through an unregistered path, which the file system sees as I/O errors.
 */
TEST(path_added_during_registration, setup)
{
	mpathpersist.first_call_paths = 1;
	assert_int_equal(scsi_pr_acquire(&disk, &node, errmsg), SCSI_PR_OK);
	assert_reserved_by_local_node();
}

/*
 * The reservation succeeds even if mpathpersist chooses a restored path before multipathd has
 * noticed that the path is back.
 */
TEST(restored_path_without_key, setup)
{
	mpathpersist.path_returns_at = 2;
	assert_int_equal(scsi_pr_acquire(&disk, &node, errmsg), SCSI_PR_OK);
	assert_reserved_by_local_node();
}

TEST(multipathd_restarts, setup)
{
	mpathpersist.refusals = 5;
	assert_int_equal(scsi_pr_acquire(&disk, &node, errmsg), SCSI_PR_OK);
	assert_reserved_by_local_node();
	(void)setup(state);
	mpathpersist.refusals = 1000;
	assert_int_equal(scsi_pr_acquire(&disk, &node, errmsg), SCSI_PR_FAILED);
	assert_string_equal(errmsg, "cannot reserve /dev/null: mpathpersist: "
				    "paths: failed to set prkey for multipathd.");
}

/*
 * A damaged key file is repaired. After a power failure, the most recently written keys can read as
 * zeros.
 */
TEST(damaged_key_file_is_repaired, setup)
{
	static const char damaged[] = "# Format:\n0x01 a\n\0\0\0\0\0\0\n0x02 b\n\0";
	static const char repaired[] = "# Format:\n0x01 a\n\n\n\n\n\n\n\n0x02 b\n\n";
	char path[] = "/tmp/test_multipath.XXXXXX", text[sizeof damaged] = "";
	int fd = mkstemp(path);

	assert_int_equal(write(fd, damaged, sizeof damaged - 1), sizeof damaged - 1);
	assert_int_equal(multipath_repair_prkeys_file(path), 1);
	assert_int_equal(pread(fd, text, sizeof text, 0), sizeof damaged - 1);
	assert_memory_equal(text, repaired, sizeof repaired);
	assert_int_equal(multipath_repair_prkeys_file(path), 0);
	(void)unlink(path);
	(void)close(fd);
	assert_int_equal(multipath_repair_prkeys_file(path), -ENOENT);
}
