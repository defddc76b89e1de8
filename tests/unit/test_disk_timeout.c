/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the calculation of how long I/O blocks on a disk that has disappeared. The timeouts come
 * from a fake sysfs tree.
 */
#include "lib/resource/inspect/disk_timeout.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char sys[] = "/tmp/hf-waits-XXXXXX";

/*
 * Creates the directories, symlinks and timeouts of an iSCSI disk with a partition, a plain disk,
 * and a logical volume on both.
 */
static int setup(void **state)
{
	char command[1024];

	(void)state;
	if (!mkdtemp(sys))
		return -1;
	(void)snprintf(
		command, sizeof command,
		"cd %s && mkdir -p class/block class/iscsi_session/session7 "
		"devices/host1/session7/1:0:0:0/block/sdb/sdb1 devices/host2/2:0:0:0/block/sda "
		"devices/virtual/block/dm-3/slaves devices/virtual/block/vda && "
		"ln -s ../../../1:0:0:0 devices/host1/session7/1:0:0:0/block/sdb/device && "
		"ln -s ../../../2:0:0:0 devices/host2/2:0:0:0/block/sda/device && "
		"touch devices/host1/session7/1:0:0:0/block/sdb/sdb1/partition && "
		"for d in $(find devices -path '*/block/*' -type d ! -name slaves); do "
		"ln -s ../../$d class/block/; done && "
		"cd devices/virtual/block/dm-3/slaves && touch sda sdb1 && cd - >/dev/null && "
		"echo 30 >devices/host1/session7/1:0:0:0/timeout && "
		"echo 30 >devices/host2/2:0:0:0/timeout",
		sys);
	return system(command);
}

static int teardown(void **state)
{
	char command[64];

	(void)state;
	(void)snprintf(command, sizeof command, "rm -r %s", sys);
	return system(command);
}

static void set_recovery_timeout(const char *limit)
{
	char command[128];

	(void)snprintf(command, sizeof command,
		       "echo %s >%s/class/iscsi_session/session7/recovery_tmo", limit, sys);
	assert_int_equal(system(command), 0);
}

TEST(longest_timeout_of_device_stack)
{
	static const struct {
		const char *session, *name;
		uint64_t s;
		const char *setting; /* Expected suffix of the path. */
	} cases[] = {
		{"120", "sda", 180, "/sda/device/timeout"},
		{"120", "sdb1", 180, "/sdb/device/timeout"},
		{"600", "sdb1", 600, "/session7/recovery_tmo"},
		{"600", "dm-3", 600, "/session7/recovery_tmo"},
		{"off", "dm-3", DISK_TIMEOUT_INFINITE, "/session7/recovery_tmo"},
		{"off", "vda", 0, ""},
		{"off", "nothing", 0, ""},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct disk_io_timeout waits;

		set_recovery_timeout(cases[i].session);
		disk_find_io_timeout(sys, cases[i].name, &waits);
		assert_int_equal(waits.longest_s, cases[i].s);
		assert_true(strlen(waits.setting) >= strlen(cases[i].setting));
		assert_string_equal(waits.setting + strlen(waits.setting) -
					    strlen(cases[i].setting),
				    cases[i].setting);
	}
}

int main(void)
{
	return tests_run(setup, teardown);
}
