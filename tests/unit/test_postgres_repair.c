/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests what the supervisor checks and saves before it overwrites or promotes a replica (U20, U24).
 * The primary is faked, and no job gets a process.
 */
#include "agent/drivers/postgres/rebuild.h"
#include "agent/drivers/postgres/supervisor_internal.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

static struct pg_instance instance;
static struct pg_job_result result;
static struct supervisor sup;
static int (*job_entry)(int, char **);
static PGresult *identity_row, *timeline_row;
static int save_wal_result;
static bool rename_fails;

FAKE(void, proc_watch_start)
(struct proc_watch *, const struct proc_program *program, struct proc_output *)
{
	job_entry = program->entry;
}

FAKE(int, pgdata_rename_aside)(const struct pgdata *, char ret[static PATH_MAX])
{
	*ret = '\0';
	return rename_fails ? -EBUSY : 0;
}

FAKE(PGconn *, PQconnectdb)(const char *)
{
	return NULL;
}

FAKE(ConnStatusType, PQstatus)(const PGconn *)
{
	return CONNECTION_OK;
}

FAKE(PGresult *, PQexec)(PGconn *, const char *sql)
{
	if (strstr(sql, "pg_control_system"))
		return identity_row;
	return strstr(sql, "pg_walfile_name") ? timeline_row : NULL;
}

FAKE(bool, pg_rebuild_check)(const struct pgdata *, PGconn *, bool, char[static POSTGRES_TEXT_SIZE])
{
	return true;
}

FAKE(int, pg_rebuild_keep_diverged_wal)(const struct pgdata *, uint32_t, uint64_t)
{
	return save_wal_result;
}

static PGresult *make_row(const char *const values[static 4])
{
	PGresAttDesc columns[4] = {0};
	PGresult *row = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);

	assert_true(PQsetResultAttrs(row, COUNT(columns), columns));
	for (int i = 0; i < 4; i++)
		assert_true(PQsetvalue(row, 0, i, (char *)values[i], (int)strlen(values[i])));
	return row;
}

static void set_system_identifier(uint64_t identifier)
{
	scratch_write_bytes("data/global/pg_control", &identifier, sizeof identifier, 0600);
}

/* The replica is on timeline 1, which the primary has left at position 0x50. */
static int setup(void **state)
{
	(void)scratch_new(state);
	shell("cd %s && mkdir -p data/global data/base/1 data/base/4 data/base/5", scratch);
	set_system_identifier(7);
	instance =
		(struct pg_instance){.name = "db", .node = "n1", .data.path = in_scratch("data")};
	sup = (struct supervisor){.instance = &instance,
				  .data = &instance.data,
				  .job.result = &result,
				  .directive.peer_addresses = {"10.0.0.2"}};
	identity_row = make_row((const char *[]){"f", "7", "15", "t"});
	timeline_row = make_row((const char *[]){"2", "0", "1\t0/50\twhy\n", "200"});
	assert_int_equal(pgdata_create_standby_signal(sup.data), 0);
	return pgdata_save_state(sup.data, DATA_CONSISTENT);
}

static int teardown(void **state)
{
	PQclear(identity_row);
	PQclear(timeline_row);
	return scratch_remove(state);
}

static bool compare_with_primary(void)
{
	pg_job_start(&sup.job, JOB_COMPARE, &instance, &sup.directive, &sup.prober.last);
	return job_entry(0, NULL) == EXIT_SUCCESS;
}

static enum pgdata_state read_saved_state(void)
{
	struct pgdata_record record;

	assert_int_equal(pgdata_parse_record(scratch_read("data.holdfast"), &record), 0);
	return record.state;
}

TEST(different_database_is_not_replaced, setup, teardown)
{
	set_system_identifier(8);
	assert_true(compare_with_primary());
	assert_int_equal(result.action, SYNC_RENAME_AND_BASEBACKUP);
	assert_int_equal(mkdir(in_scratch("data/base/16384"), 0700), 0);
	assert_false(compare_with_primary());
	assert_has(result.errmsg, "different database");
}

TEST(rewind_needs_a_copy_of_the_diverged_wal, setup, teardown)
{
	sup.job.position = (struct log_position){.lsn = 0x60, .timeline = 1};
	assert_true(compare_with_primary());
	assert_int_equal(result.action, SYNC_REWIND);
	save_wal_result = -ENOSPC;
	assert_false(compare_with_primary());
	save_wal_result = 0;
}

TEST(resync_begins_after_the_old_data_are_kept_and_marked, setup, teardown)
{
	sup.comparison = SYNC_RENAME_AND_BASEBACKUP;
	rename_fails = true;
	(void)supervisor_perform(&sup, PG_DO_BEGIN_RESYNC);
	assert_int_equal(sup.job.kind, JOB_NONE);
	assert_int_equal(read_saved_state(), DATA_CONSISTENT);
	rename_fails = false;
	sup.jobs = (struct retry){0};
	(void)supervisor_perform(&sup, PG_DO_BEGIN_RESYNC);
	assert_int_equal(sup.job.kind, JOB_BASEBACKUP);
	assert_int_equal(read_saved_state(), DATA_COPYING);
}

TEST(nothing_begins_if_the_state_cannot_be_saved, setup, teardown)
{
	instance.data.path = in_scratch("missing/data");
	sup.comparison = SYNC_REWIND;
	(void)supervisor_perform(&sup, PG_DO_BEGIN_RESYNC);
	assert_int_equal(supervisor_perform(&sup, PG_DO_PROMOTE), PG_ON_WRITE_FAILED);
	assert_int_equal(sup.job.kind, JOB_NONE);
}

TEST(promotion_is_saved_and_keeps_data_that_are_ahead, setup, teardown)
{
	(void)supervisor_perform(&sup, PG_DO_PROMOTE);
	assert_int_equal(read_saved_state(), DATA_FORKED);
	assert_int_equal(pgdata_save_state(sup.data, DATA_AHEAD), 0);
	(void)supervisor_perform(&sup, PG_DO_PROMOTE);
	assert_int_equal(read_saved_state(), DATA_AHEAD);
}

TEST(exited_primary_can_only_start_as_a_standby, setup, teardown)
{
	assert_int_equal(pgdata_remove_standby_signal(sup.data), 0);
	(void)supervisor_perform(&sup, PG_DO_CLEAN_UP_PRIMARY);
	assert_int_equal(access(in_scratch("data/standby.signal"), F_OK), 0);
}
