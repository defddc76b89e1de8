/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests how a replica's WAL is measured, compared and saved (U24, U28, U31). libpq is faked. */
#include "agent/drivers/postgres/position.h"
#include "agent/drivers/postgres/rebuild.h"
#include "agent/drivers/postgres/warnings.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#define SEGMENT_SIZE 64

static struct pgdata data;
/* Each row has the columns: at end, blocked, paused, replayed, received. The last row repeats. */
static const char *const *replay_rows;
static const char *primary_wal;

static PGresult *make_row(const char *text)
{
	PGresAttDesc columns[5] = {0};
	PGresult *row = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
	char *rest = format_text("%s", text);

	assert_true(PQsetResultAttrs(row, COUNT(columns), columns));
	for (int i = 0; *text && rest; i++) {
		char *value = strsep(&rest, " ");

		assert_true(PQsetvalue(row, 0, i, value, (int)strlen(value)));
	}
	return row;
}

FAKE(PGresult *, PQexec)(PGconn *, const char *sql)
{
	if (strstr(sql, "pg_last_wal_replay_lsn"))
		return make_row(replay_rows[1] ? *replay_rows++ : *replay_rows);
	if (strstr(sql, "wal_segment_size"))
		return make_row("16777216");
	if (strstr(sql, "pg_read_binary_file"))
		return make_row(primary_wal);
	return make_row(strcmp(sql, "IDENTIFY_SYSTEM") == 0 ? "7 3" : "");
}

FAKE(int, poll)(struct pollfd *, nfds_t, int)
{
	return 0;
}

static int setup(void **state)
{
	(void)scratch_new(state);
	data = (struct pgdata){.path = in_scratch("data")};
	return mkdir(data.path, 0700) | mkdir(in_scratch("data/pg_wal"), 0700);
}

TEST(position_is_read_after_all_wal_is_replayed)
{
	static const char *const catches_up[] = {"0 0 0 10 10", "1 0 0 20 30", "1 0 0 30 30", NULL};
	static const char *const stays_behind[] = {"1 0 0 20 30", NULL};
	static const char *const fails[] = {"0 0 0 10 10", "", NULL};
	struct log_position position;
	bool complete;

	replay_rows = catches_up;
	assert_true(pg_position_read_final(NULL, &position, &complete));
	assert_true(complete && position.lsn == 30 && position.timeline == 3);
	replay_rows = stays_behind;
	assert_true(pg_position_read_final(NULL, &position, &complete));
	assert_true(!complete && position.lsn == 20);
	replay_rows = fails;
	assert_false(pg_position_read_final(NULL, &position, &complete));
}

TEST(unreadable_is_not_empty, setup, scratch_remove)
{
	const char *loop = in_scratch("data/pg_wal/00000002.history");
	struct log_history history;

	assert_true(pg_position_read_history(&data, 2, &history));
	assert_true(pgdata_is_empty(&(struct pgdata){.path = loop}));
	assert_int_equal(symlink(loop, loop), 0);
	assert_false(pg_position_read_history(&data, 2, &history));
	assert_false(pgdata_is_empty(&(struct pgdata){.path = loop}));
}

TEST(replaced_control_file_is_noticed, setup, scratch_remove)
{
	const char *control = in_scratch("data/global/pg_control");

	assert_int_equal(mkdir(in_scratch("data/global"), 0700), 0);
	scratch_write("data/global/pg_control", "", 0600);
	assert_int_equal(pgdata_save_state(&data, DATA_CONSISTENT), 0);
	assert_false(pgdata_is_replaced(&data));
	assert_int_equal(rename(control, in_scratch("old")), 0);
	assert_true(pgdata_is_replaced(&data));
	scratch_write("data/global/pg_control", "", 0600);
	assert_true(pgdata_is_replaced(&data));
}

TEST(branches_of_one_timeline_differ_in_their_last_page, setup, scratch_remove)
{
	const struct log_position end = {.lsn = 4, .timeline = 1};

	scratch_write("data/pg_wal/000000010000000000000000", "abcd-unused", 0600);
	primary_wal = "abcd";
	assert_false(pg_position_is_on_other_branch(NULL, &data, end));
	primary_wal = "abcx";
	assert_true(pg_position_is_on_other_branch(NULL, &data, end));
	primary_wal = "abc";
	assert_true(pg_position_is_on_other_branch(NULL, &data, end));
}

TEST(all_wal_after_the_fork_is_saved, setup, scratch_remove)
{
	for (unsigned int i = 0; i < 4; i++) {
		/* The last segment is recycled, so its page header has an old address. */
		const uint64_t segment[SEGMENT_SIZE / 8] = {0, i % 3 * (uint64_t)SEGMENT_SIZE};

		scratch_write_bytes(format_text("data/pg_wal/00000001%016X", i), segment,
				    sizeof segment, 0600);
	}
	assert_int_equal(pg_warnings_init(), 0);
	assert_int_equal(pg_rebuild_keep_diverged_wal(&data, 1, 0x50), 0);
	for (unsigned int i = 0; i < 4; i++) {
		const char *copy =
			format_text("%s.diverged-00000001-50/00000001%016X", data.path, i);

		assert_int_equal(access(copy, F_OK) == 0, i == 1 || i == 2);
	}
}
