/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests with which configuration the daemon starts (G38), and as which node (P9). */
#include "include/config_local_node.h"
#include "include/ipc/worker.h"
#include "lib/startup/load_files.h"
#include "lib/startup/node_name.h"
#include "lib/util/hostname.h"
#include "lib/util/program.h"
#include "tests/unit/config_text.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

static struct config *config;
static char *text;
static const char *checker; /* the program that replaces holdfast-once; NULL: it is missing */
static bool has_link;

FAKE(int, program_find_executable)(const char *, char ret[PATH_MAX])
{
	if (!checker)
		return -ENOENT;
	(void)snprintf(ret, PATH_MAX, "%s", checker);
	return 0;
}

FAKE(bool, config_has_local_link)(const struct node_config *)
{
	return has_link;
}

FAKE(int, hostname_get_node_name)(char ret[static HOSTNAME_SIZE])
{
	(void)strcpy(ret, "stranger");
	return 0;
}

static char *format_config(const char *resource, const char *unit)
{
	return format_text("cluster = { name = \"c\"; };\n"
			   "agent = { state_directory = \"%s/state\"; run_directory = \"%s\"; };\n"
			   "nodes = ( { name = \"n0\"; links = \"10.0.0.1\"; },\n"
			   "  { name = \"n1\"; removed = true; } );\n"
			   "groups = ( { name = \"g\"; resources = (\n"
			   "  { name = \"%s\"; type = \"systemd\"; unit = \"%s\"; } ); } );\n",
			   scratch, scratch, resource, unit);
}

static int load(bool check)
{
	config = config_free(config);
	free(TAKE_PTR(text));
	return agent_load_config(in_scratch("conf"), check, &config, &report, &text);
}

static int match_leftovers(void)
{
	return agent_match_config_to_leftovers(in_scratch("conf"), &config, &text);
}

static int setup(void **state)
{
	(void)scratch_new(state);
	checker = "/bin/true";
	has_link = true;
	assert_int_equal(mkdir(in_scratch("state"), 0700), 0);
	assert_int_equal(mkdir(in_scratch("held"), 0700), 0);
	scratch_write("conf", format_config("db", "new.service"), 0600);
	return load(false);
}

/* ---- the configuration ---- */

TEST(configuration_that_cannot_be_checked_is_refused, setup, scratch_remove)
{
	assert_int_equal(load(true), 0);
	checker = "/bin/false";
	assert_int_equal(load(true), -ENOEXEC);
	checker = NULL;
	assert_int_equal(load(true), -ENOEXEC);
}

TEST(managed_section_is_taken_from_the_state_directory, setup, scratch_remove)
{
	scratch_write("state/" CONFIG_MANAGED_FILE, "managed = { uuid = \"0\"; last_id = 7; };\n",
		      0600);
	assert_int_equal(load(false), 0);
	assert_int_equal(config->managed.last_id, 7);
}

TEST(leftover_resource_must_be_in_the_configuration, setup, scratch_remove)
{
	scratch_write("held/db", "", 0600);
	assert_int_equal(match_leftovers(), 0);
	scratch_write("held/web", "", 0600);
	assert_int_equal(match_leftovers(), -EINVAL);
}

TEST(unreadable_run_markers_prevent_the_start, setup, scratch_remove)
{
	assert_int_equal(rmdir(in_scratch("held")), 0);
	scratch_write("held", "", 0600);
	assert_int_equal(match_leftovers(), -ENOTDIR);
}

/* The edited file would stop another unit than the one that is running. */
TEST(leftover_resource_keeps_the_configuration_that_started_it, setup, scratch_remove)
{
	agent_save_active_config(scratch, format_config("db", "old.service"));
	assert_int_equal(match_leftovers(), 0);
	assert_has(text, "new.service");
	scratch_write("held/db", "", 0600);
	assert_int_equal(match_leftovers(), 0);
	assert_has(text, "old.service");
}

TEST(copy_of_the_configuration_is_private, setup, scratch_remove)
{
	mode_t mask = umask(0);
	struct stat st;

	agent_save_active_config(scratch, text);
	(void)umask(mask);
	assert_int_equal(stat(in_scratch("active.conf"), &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
}

/* ---- the name of the node ---- */

TEST(clone_of_a_machine_does_not_take_its_stored_name, setup, scratch_remove)
{
	node_name_remember(config, 0);
	assert_int_equal(node_name_find(config, "conf", NULL), 0);
	has_link = false;
	/* The address may still come, so systemd must start the daemon again (case last-6). */
	assert_int_equal(agent_exit_code(node_name_find(config, "conf", NULL)), AGENT_EXIT_FAILURE);
	has_link = true;
	scratch_write("state/node-name", "n0 id-of-another-machine", 0600);
	assert_int_equal(node_name_find(config, "conf", NULL), -EINVAL);
}

TEST(removed_node_does_not_start, setup, scratch_remove)
{
	assert_int_equal(node_name_find(config, "conf", "n1"), -EINVAL);
	node_name_remember(config, 1);
	assert_int_equal(node_name_find(config, "conf", NULL), -EINVAL);
}
