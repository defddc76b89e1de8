/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A disk with several paths, where mpathpersist and multipathd do less than they say (docs/disk.md,
 * E9): each path is a host of its own to the disk. */
#include "disk/below.h"
#include "disk/scsi.h"
#include "include/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "scsi_target.h"
#include "tests/unit/test.h"

#define PATHS 2 /* hosts 0 and 1 are ours, the next one is another node */
#define OTHER 2

static const struct reserve_disks disk = {.n = 1, .name = {"null"}};
static const struct reserve_node node = {
	.cluster = "c", .name = "n1", .epoch = 8, .nodes = "n1,n2", .off = ""};
static char why[RESERVE_WHY_SIZE];

static struct {
	unsigned int calls;    /* of mpathpersist */
	unsigned int seen;     /* paths that its first call finds; later ones find all */
	unsigned int refusals; /* calls that multipathd does not answer */
	unsigned int back;     /* this call meets a path that has just come back, without a key */
} tool;

/* ---- in the place of the system ---- */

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

bool disk_is_used(const char *name)
{
	(void)name;
	return false;
}

unsigned int disk_count_paths(const char *name)
{
	(void)name;
	return PATHS;
}

/* No test here has paths in sysfs. Without this stub the linker would take the real below.c. */
int disks_add(struct reserve_disks *disks, const char *name)
{
	(void)disks, (void)name;
	return 0;
}

bool proc_find(const char *name, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "/usr/sbin/%s", name);
	return true;
}

static int say(struct proc_output *output, const char *text)
{
	proc_output_add(output, text, strlen(text));
	return 13;
}

/* Registrations go through each path that it finds, all else through the first one. */
int proc_run(const struct proc_program *program, struct proc_output *output)
{
	static const char *const words[] = {
		[1] = "--reserve", [5] = "--preempt-abort", [6] = "--register-ignore"};
	uint8_t p[24] = {0};
	int action = 1, answer = 0;

	while (!words[action] || strcmp(program->argv[2], words[action]) != 0)
		action++;
	sg_put_unaligned_be64(strtoull(strchr(program->argv[3], '=') + 1, NULL, 16), p);
	sg_put_unaligned_be64(strtoull(strchr(program->argv[4], '=') + 1, NULL, 16), p + 8);
	if (++tool.calls <= tool.refusals)
		return say(output, "98.051066 | paths: failed to set prkey for multipathd.\n"
				   "PR out: command failed\n");
	if (tool.calls == tool.back)
		target.key[0] = 0;
	for (int i = 0; i < (action == 6 ? PATHS : 1) && answer == 0; i++) {
		if (tool.calls == 1 && tool.seen && (unsigned int)i >= tool.seen)
			break;
		target.host = i;
		answer = sg_ll_persistent_reserve_out(0, action, 0, 5, p, sizeof p, false, 0);
	}
	target.host = 0;
	return answer == 0 ? 0 : 11;
}

/* ---- tests ---- */

static int setup(void **state)
{
	(void)state;
	target_reset();
	memset(&tool, 0, sizeof tool);
	target.key[OTHER] = reserve_key("c", "n2", 7);
	target.holder = OTHER;
	target.type = SCSI_WRITE_REGISTRANTS;
	return 0;
}

static void assert_ours(void)
{
	for (int i = 0; i < TARGET_HOSTS; i++)
		assert_int_equal(target.key[i], i < PATHS ? reserve_key("c", "n1", 8) : 0);
	assert_in_range(target.holder, 0, PATHS - 1);
}

TEST(taken, setup)
{
	assert_int_equal(reserve_take(&disk, &node, why), RESERVE_DONE);
	assert_ours();
	assert_int_equal(tool.calls, 2);
	assert_int_equal(reserve_leave(&disk, &node, why), RESERVE_DONE);
	assert_int_equal(target.holder, -1);
}

/* It would refuse what is written through it, which is an error of the disk to the file system. */
TEST(path_that_comes_meanwhile, setup)
{
	tool.seen = 1;
	assert_int_equal(reserve_take(&disk, &node, why), RESERVE_DONE);
	assert_ours();
}

/* multipathd has not noticed it yet, and mpathpersist chooses it. */
TEST(path_that_comes_back, setup)
{
	tool.back = 2;
	assert_int_equal(reserve_take(&disk, &node, why), RESERVE_DONE);
	assert_ours();
}

TEST(multipathd_restarts, setup)
{
	tool.refusals = 5;
	assert_int_equal(reserve_take(&disk, &node, why), RESERVE_DONE);
	assert_ours();
	(void)setup(state);
	tool.refusals = 1000;
	assert_int_equal(reserve_take(&disk, &node, why), RESERVE_FAILED);
	assert_string_equal(why, "cannot reserve /dev/null: mpathpersist: "
				 "paths: failed to set prkey for multipathd.");
}

/* A power cut leaves zeros where keys were written last. */
TEST(damaged_keys, setup)
{
	static const char damaged[] = "# Format:\n0x01 a\n\0\0\0\0\0\0\n0x02 b\n\0";
	static const char mended[] = "# Format:\n0x01 a\n\n\n\n\n\n\n\n0x02 b\n\n";
	char path[] = "/tmp/test_multipath.XXXXXX", text[sizeof damaged] = "";
	int fd = mkstemp(path);

	assert_int_equal(write(fd, damaged, sizeof damaged - 1), sizeof damaged - 1);
	assert_int_equal(multipath_mend_keys(path), 1);
	assert_int_equal(pread(fd, text, sizeof text, 0), sizeof damaged - 1);
	assert_memory_equal(text, mended, sizeof mended);
	assert_int_equal(multipath_mend_keys(path), 0);
	(void)unlink(path);
	(void)close(fd);
	assert_int_equal(multipath_mend_keys(path), -ENOENT);
}
