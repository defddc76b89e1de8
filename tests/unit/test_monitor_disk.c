/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the disk monitor, which runs as root, in a directory that another user can write to. */
#include "agent/helpers/monitor/worker.h"

#include "tests/unit/fake.h"
#include "tests/unit/support.h"

/* The user wins every race, and replaces a removed file with a symbolic link at once. */
FAKE(int, unlinkat)(int directory, const char *name, int)
{
	(void)unlink(in_scratch(name));
	return symlinkat("victim", directory, name);
}

TEST(write_check_follows_no_symbolic_link, scratch_new, scratch_remove)
{
	const struct monitor_config config = {.name = "m", .method = DISK_WRITE, .path = scratch};
	struct job_result result = {0};

	scratch_write("victim", "data", 0600);
	monitor_driver_disk.job->run(&(struct monitor){.config = &config}, &result);
	assert_string_equal(scratch_read("victim"), "data");
	assert_has(result.text, "cannot create a file");
}
