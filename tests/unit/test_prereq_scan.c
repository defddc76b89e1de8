/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests which absent files the worker reports on a standby (G16a). */
#include "agent/node/prereq_client.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

/* Runs `setup` in a new directory whose "mnt" the cluster mounts, and checks a program there. */
static bool is_reported(const char *setup, enum prereq_need need, const char *program)
{
	char dir[] = "/tmp/hf-scan-XXXXXX", text[512], reply[512] = "";
	FILE *out = fmemopen(reply, sizeof reply, "w");

	assert_non_null(mkdtemp(dir));
	(void)snprintf(text, sizeof text, "cd %s && %s", dir, setup);
	assert_int_equal(system(text), 0);
	(void)snprintf(text, sizeof text, "0 o mount %s/mnt\n1 %c program %s/%s\n", dir, need, dir,
		       program);
	prereq_scan_run(text, out);
	assert_int_equal(fclose(out), 0);
	(void)snprintf(text, sizeof text, "rm -r %s", dir);
	assert_int_equal(system(text), 0);
	assert_true(!*reply || reply[2] == (char)need);
	return *reply;
}

TEST(programs_and_interpreters)
{
	assert_true(is_reported("true", NEED_REQUIRED, "app"));
	assert_true(is_reported("touch app", NEED_REQUIRED, "app"));
	assert_true(is_reported("mkdir app", NEED_REQUIRED, "app"));
	assert_true(is_reported("echo '#!/no/sh' >app; chmod +x app", NEED_REQUIRED, "app"));
	assert_false(is_reported("echo '#! /bin/sh -e' >app; chmod +x app", NEED_REQUIRED, "app"));
}

TEST(files_on_cluster_storage_are_skipped)
{
	assert_false(is_reported("true", NEED_REQUIRED, "mnt/bin/app"));
	assert_true(is_reported("true", NEED_REQUIRED, "mnt2/app"));
	assert_false(is_reported("mkdir d; ln -s ../mnt/bin d/bin", NEED_REQUIRED, "d/bin/app"));
	assert_false(is_reported("ln -s $PWD/mnt/app app", NEED_REQUIRED, "app"));
	assert_false(is_reported("mkdir real; ln -s real mnt", NEED_REQUIRED, "real/app"));
	assert_false(
		is_reported("echo \"#!$PWD/mnt/sh\" >app; chmod +x app", NEED_REQUIRED, "app"));
}

TEST(earlier_service_may_mount_a_directory)
{
	assert_false(is_reported("true", NEED_PROVIDED, "d/app"));
	assert_false(is_reported("mkdir d", NEED_PROVIDED, "d/app"));
	assert_true(is_reported("mkdir d; touch d/other", NEED_PROVIDED, "d/app"));
}
