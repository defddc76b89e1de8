/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests which absent files the worker reports on a standby (G16a). */
#include "agent/helpers/worker/worker.h"
#include "agent/daemon/node/prereq_client.h"
#include "include/config_local_node.h"
#include "include/config_mounts.h"
#include "lib/util/address.h"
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

TEST(mount_unit_provides_only_its_mount_point)
{
	static const char text[] =
		"cluster = { name = \"c\"; };\n"
		"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; } );\n"
		"groups = ( { name = \"g\"; accept_split_brain_risk = true; resources = (\n"
		"{ type = \"systemd\"; name = \"a\"; unit = \"srv-a.mount\"; },\n"
		"{ type = \"systemd\"; name = \"b\"; unit = \"b.service\"; depends = \"a\"; },\n"
		"{ type = \"systemd\"; name = \"c\"; unit = \"c.service\"; depends = \"b\"; }\n"
		"); } );\n";
	static struct config_report report;
	struct config_mounts *mounts;
	struct config *config = NULL;

	assert_int_equal(config_load_text("test", text, &config, &report), 0);
	assert_false(prereq_may_be_provided(config, 1));
	assert_true(prereq_may_be_provided(config, 2));
	mounts = config_collect_mounts(config);
	assert_true(config_path_is_inside("/srv/a/app", mounts->path[0]));
	config_free_mounts(&mounts);
	(void)config_free(config);
}

TEST(node_with_foreign_addresses_is_not_local)
{
	struct node_config node = {.n_links = 1};

	assert_true(address_parse("192.0.2.77", &node.link[0]) >= 0);
	assert_false(config_has_local_link(&node));
}
