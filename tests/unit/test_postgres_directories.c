/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which directories a base backup may replace or empty (U48, U49, U53). No server runs. */
#include "agent/drivers/postgres/admin/step.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/rebuild.h"
#include "tests/unit/fake.h"
#include "tests/unit/step_fixture.h"

static struct pgdata data;

static int setup(void **)
{
	root_scratch_new("/srv");
	data = (struct pgdata){.path = in_scratch("data")};
	shell_in_scratch("mkdir -p data/pg_tblspc data/global data/base/1 data/base/4 data/base/5; "
			 "chmod 700 data; mkdir space; echo 15 >data/PG_VERSION");
	return 0;
}

/* ---- rebuilding a replica, whose primary has one tablespace in "space" ---- */

FAKE(char *, PQescapeLiteral)(PGconn *, const char *, size_t)
{
	return strdup("''");
}

FAKE(PGresult *, pg_query_rows)(PGconn *, const char *, const char *)
{
	PGresAttDesc columns[] = {{.name = (char *)"location"}, {.name = (char *)"oid"}};
	PGresult *rows = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
	char *location = in_scratch("space");

	assert_true(PQsetResultAttrs(rows, 2, columns));
	assert_true(PQsetvalue(rows, 0, 0, location, (int)strlen(location)));
	assert_true(PQsetvalue(rows, 0, 1, (char *)"16384", 5));
	return rows;
}

static void expect_rebuild_refused(const char *reason)
{
	char errmsg[POSTGRES_TEXT_SIZE];

	assert_false(pg_rebuild_check(&data, NULL, true, errmsg));
	assert_has(errmsg, reason);
	shell_in_scratch("find space data/PG_VERSION >before");
	assert_true(pg_rebuild_empty_directories(&data, NULL) < 0);
	shell_in_scratch("find space data/PG_VERSION | cmp - before");
}

static void expect_rebuild_to_empty_both(void)
{
	char errmsg[POSTGRES_TEXT_SIZE];

	assert_true(pg_rebuild_check(&data, NULL, true, errmsg));
	assert_int_equal(pg_rebuild_empty_directories(&data, NULL), 0);
	shell_in_scratch("rmdir data space");
}

/* pytest, all cases: root */

TEST(tablespace_is_emptied_only_if_all_of_it_is_the_replicas, setup, root_scratch_remove)
{
	shell_in_scratch("touch space/.hidden");
	expect_rebuild_refused("unrelated files");
	shell_in_scratch("rm space/.hidden; mkdir space/PG_15_1; ln -s $PWD data/pg_tblspc/1");
	expect_rebuild_refused("unrelated files");
	shell_in_scratch("ln -s $PWD/space data/pg_tblspc/16384; mkdir space/PG_14_1");
	expect_rebuild_refused("unrelated files");
	shell_in_scratch("rmdir space/PG_14_1; mv space/PG_15_1 space/other");
	expect_rebuild_refused("unrelated files");
	shell_in_scratch("mv space/other space/PG_15_1; mount -t tmpfs test space/PG_15_1");
	expect_rebuild_refused("mount point");
	shell_in_scratch("umount space/PG_15_1");
	expect_rebuild_to_empty_both();
}

TEST(kept_data_directory_keeps_its_tablespace, setup, root_scratch_remove)
{
	shell_in_scratch("mkdir -p space/PG_15_1 data.kept-1/pg_tblspc; echo row >space/PG_15_1/t; "
			 "ln -s $PWD/space data.kept-1/pg_tblspc/16384");
	expect_rebuild_to_empty_both();
	assert_string_equal(scratch_read("data.kept-1/pg_tblspc/16384/PG_15_1/t"), "row\n");
}

TEST(emptying_follows_no_link_and_enters_no_mount, setup, root_scratch_remove)
{
	char errmsg[POSTGRES_TEXT_SIZE];

	shell_in_scratch("mkdir other data/archive; mount --bind other data/archive; "
			 "echo kept >other/file");
	assert_false(pg_rebuild_check(&data, NULL, true, errmsg));
	assert_false(pg_rebuild_check(&data, NULL, false, errmsg));
	assert_int_equal(pgdata_remove_contents(&data), -EXDEV);
	shell_in_scratch("umount data/archive; ln -s ../other data/link");
	expect_rebuild_to_empty_both();
	assert_string_equal(scratch_read("other/file"), "kept\n");
}

/* ---- `holdfast postgres create` on a future standby ---- */

static json_t *check_standby(const json_t *input)
{
	struct pg_step step = {.instance = {.name = "db", .user = "root", .data = data},
			       .input = input,
			       .output = json_pack("{s:[], s:[]}", "problems", "notes"),
			       .supervisor = -1};

	step_check_standby(&step);
	return step.output;
}

static const char *list_problems(void)
{
	json_auto_t *input =
		json_pack("{s:{s:s, s:s, s:{s:i}}}", "primary", "system_identifier", "7",
			  "effective_config_file", in_scratch("data/postgresql.conf"),
			  "tablespaces", in_scratch("space"), 0);
	json_auto_t *output = run_step_in_child(check_standby, input);

	return keep_until_exit(json_dumps(json_object_get(output, "problems"), 0));
}

static void set_system_identifier(uint64_t identifier)
{
	scratch_write_bytes("data/global/pg_control", &identifier, sizeof identifier, 0600);
}

TEST(standby_does_not_replace_another_database, setup, root_scratch_remove)
{
	set_system_identifier(8);
	assert_lacks(list_problems(), "different database");
	assert_lacks(list_problems(), "is not empty");
	shell_in_scratch("mkdir data/base/16385 space/PG_15_1");
	assert_has(list_problems(), "different database");
	assert_has(list_problems(), "is not empty");
	set_system_identifier(7);
	assert_lacks(list_problems(), "different database");
}
