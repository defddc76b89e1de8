/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the PostgreSQL supervisor (docs/design/postgres.md) without a database server. */
#include "agent/drivers/postgres/jobs.h"
#include "tests/unit/test.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

/* ---- repairing a standby (U24) ---- */

TEST(standby_repair_action)
{
	static const struct {
		enum pgdata_state state;
		uint32_t timeline;
		uint64_t own, fork;
		bool at_end, chosen;
		enum sync_action verdict;
	} cases[] = {
		{DATA_CONSISTENT, 3, 150, 0, true, false, SYNC_STREAM},
		/* The standby may have more WAL to replay. */
		{DATA_CONSISTENT, 3, 50, 0, false, false, SYNC_STREAM},
		{DATA_CONSISTENT, 3, 50, 0, true, false, SYNC_BASEBACKUP},
		{DATA_CONSISTENT, 2, 150, 150, true, false, SYNC_STREAM},
		{DATA_CONSISTENT, 2, 150, 150, false, false, SYNC_UNDECIDED},
		{DATA_CONSISTENT, 2, 151, 150, true, false, SYNC_REWIND},
		{DATA_CONSISTENT, 4, 150, 0, true, false, SYNC_RENAME_AND_BASEBACKUP},
		{DATA_CONSISTENT, 3, 150, 0, true, true, SYNC_RENAME_AND_BASEBACKUP},
		{DATA_FORKED, 3, 150, 0, true, false, SYNC_BASEBACKUP},
		{DATA_AHEAD, 2, 150, 150, true, false, SYNC_RENAME_AND_BASEBACKUP},
		{DATA_FOREIGN, 3, 150, 0, true, false, SYNC_RENAME_AND_BASEBACKUP},
		{DATA_COPYING, 3, 0, 0, false, true, SYNC_BASEBACKUP},
		{DATA_REWOUND, 3, 0, 0, false, false, SYNC_STREAM},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		assert_int_equal(
			pg_job_choose_sync_action(&(struct replica_comparison){
				.state = cases[i].state,
				.newly_chosen = cases[i].chosen,
				.timeline = cases[i].timeline,
				.primary_timeline = 3,
				.primary_oldest_lsn = 100,
				.fork = cases[i].fork,
				.probe = {.at_end = cases[i].at_end, .local_lsn = cases[i].own}}),
			cases[i].verdict);
	assert_int_equal(pgdata_find_timeline_end("1\t0/60\twhy\n\n2\t1/A0\twhy\n", 2),
			 0x1000000a0);
	assert_int_equal(pgdata_find_timeline_end("1\t0/60\twhy\n", 2), 0);
	assert_int_equal(pgdata_find_timeline_end("1\t0/60\twhy\n4\t0/90\twhy\n", DATA_PARENT),
			 0x90);
}

TEST(position_counts_only_within_the_acknowledged_history)
{
	const struct log_history history = pgdata_parse_history(
		"1\t0/10\ta\n2\t0/20\tb\n\n3\t0/30\tc\n5\t0/50\td\n6\t0/60\te\n");
	const struct log_position own = {0x99, 7};
	static const struct {
		struct log_position acknowledged, counted;
	} cases[] = {{{0, 0}, {0x99, 7}},    {{0xa0, 7}, {0x99, 7}}, {{0x60, 6}, {0x99, 7}},
		     {{0x61, 6}, {0x60, 6}}, {{0x20, 2}, {0x99, 7}}, {{0x31, 4}, {0x30, 3}},
		     {{0x10, 1}, {0x99, 7}}};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		if (!log_position_equal(
			    log_position_in_history(own, &history, cases[i].acknowledged),
			    cases[i].counted))
			fail_msg("case %zu", i);
	/* Without a history file, nothing shows that the timeline descends from another. */
	assert_true(log_position_before(
		log_position_in_history(own, &(struct log_history){0}, cases[2].acknowledged),
		cases[2].acknowledged));
}

TEST(replica_that_went_back_in_time)
{
	struct replica_comparison c = {.state = DATA_CONSISTENT,
				       .timeline = 2,
				       .primary_timeline = 3,
				       .fork = 150,
				       .was_only_standby = true,
				       .probe = {.at_end = true, .local_lsn = 151}};

	assert_int_equal(pg_job_choose_sync_action(&c), SYNC_REFUSE);
	c.stuck = true;
	assert_int_equal(pg_job_choose_sync_action(&c), SYNC_REFUSE);
	c.probe.local_lsn = 149;
	assert_int_equal(pg_job_choose_sync_action(&c), SYNC_BASEBACKUP);
	c.stuck = false;
	assert_int_equal(pg_job_choose_sync_action(&c), SYNC_STREAM);
	c.was_only_standby = false;
	c.was_primary = true;
	assert_int_equal(pg_job_choose_sync_action(&c), SYNC_RENAME_AND_BASEBACKUP);
	c.probe.local_lsn = 150;
	assert_int_equal(pg_job_choose_sync_action(&c), SYNC_STREAM);
	c.damaged = true;
	assert_int_equal(pg_job_choose_sync_action(&c), SYNC_RENAME_AND_BASEBACKUP);
}

/* ---- the state of the data directory (U20) ---- */

static void make_file(const char *name)
{
	_cleanup_close_ int fd = open("next", O_WRONLY | O_CREAT, 0600);

	assert_true(fd >= 0);
	assert_int_equal(rename("next", name), 0);
}

static enum pgdata_state data_state_for(uint32_t id, const char *other)
{
	struct pgdata data = {.path = "./main", .id = id};

	pgdata_load_state(&data);
	pgdata_set_peer(&data, other);
	return data.record.state;
}

TEST(data_directory_state_file)
{
	static const char label[] = "BACKUP FROM: primary\nLABEL: " DATA_LABEL "\n";
	char dir[] = "/tmp/holdfast-test-XXXXXX", renamed[PATH_MAX];
	struct pgdata data = {.path = "./main", .id = 7};

	assert_non_null(mkdtemp(dir));
	assert_true(chdir(dir) == 0 && mkdir("main", 0700) == 0 && mkdir("main/global", 0700) == 0);
	make_file("main/global/pg_control");
	assert_int_equal(data_state_for(7, "n2"), DATA_FOREIGN);
	pgdata_set_peer(&data, "n2");
	assert_int_equal(pgdata_save_state(&data, DATA_CONSISTENT), 0);
	/* The server has run outside Holdfast. */
	assert_int_equal(data_state_for(7, "n2"), DATA_FOREIGN);
	assert_int_equal(pgdata_create_standby_signal(&data), 0);
	assert_int_equal(data_state_for(7, "n2"), DATA_CONSISTENT);
	assert_int_equal(data_state_for(8, "n2"), DATA_FOREIGN);
	assert_int_equal(data_state_for(7, "n3"), DATA_AHEAD);
	make_file("main/global/pg_control"); /* restored from a backup */
	assert_int_equal(data_state_for(7, "n2"), DATA_FOREIGN);
	assert_int_equal(pgdata_save_state(&data, DATA_CONSISTENT), 0);
	make_file("main/backup_label"); /* a backup restored over the existing files */
	assert_int_equal(data_state_for(7, "n2"), DATA_FOREIGN);
	assert_int_equal(pgdata_save_state(&data, DATA_AHEAD), 0); /* this replica was chosen */
	assert_int_equal(data_state_for(7, "n2"), DATA_AHEAD);
	assert_int_equal(pgdata_save_state(&data, DATA_COPYING), 0);
	assert_int_equal(data_state_for(7, "n2"), DATA_COPYING);
	make_file("main/global/pg_control"); /* a backup replaces a partial copy */
	assert_int_equal(data_state_for(7, "n2"), DATA_FOREIGN);
	assert_int_equal(file_write_atomic("main/backup_label", label, strlen(label), NULL), 0);
	assert_int_equal(data_state_for(7, "n2"), DATA_COPYING);
	/* The directory does not count as empty, although it has no PG_VERSION file. */
	assert_false(pgdata_is_empty(&data));
	assert_int_equal(pgdata_remove_contents(&data), 0);
	assert_true(pgdata_is_empty(&data));
	assert_int_equal(data_state_for(7, "n2"), DATA_COPYING);
	assert_int_equal(pgdata_rename_aside(&data, renamed), 0);
	assert_int_equal(rmdir(renamed), 0);
	assert_int_equal(pgdata_remove_contents(&(struct pgdata){.path = dir}), 0);
	assert_int_equal(rmdir(dir), 0);
}

TEST(admin_lines_are_preserved)
{
	_cleanup_free_ char *first =
		pg_server_replace_hba_block("local all all peer\n", "host a\n");
	_cleanup_free_ char *above = NULL, *second = NULL;

	assert_true(asprintf(&above, "host all all all reject\n%s", first) > 0);
	second = pg_server_replace_hba_block(above, "host b\n");
	assert_string_equal(second, "# Holdfast writes the next lines\nhost b\n"
				    "# End of the lines of Holdfast\n"
				    "host all all all reject\nlocal all all peer\n");
}

/* ---- messages between the daemon and the supervisor ---- */

TEST(agent_supervisor_messages)
{
	const struct postgres_directive directive = {
		.peers = {{.name = "n2", .addresses = {"10.0.0.2"}}},
		.n_peers = 1,
		.peer = "n2",
		.peer_addresses = {"10.0.0.2", "fd00::2"},
		.local_addresses = {"10.0.0.1"},
		.secret = "00ff",
		.chosen = UINT32_MAX,
		.recorded = true};
	struct postgres_report report = {
		.replica_state = REPLICA_OUTDATED, .behind_bytes = -1, .problem = "two\nlines"};
	char dir[] = "/tmp/holdfast-test-XXXXXX";
	_cleanup_close_ int listener = -1, agent = -1, supervisor = -1;
	struct postgres_directive received;
	json_t *json = NULL;

	assert_true(mkdtemp(dir) && chdir(dir) == 0 && mkdir(POSTGRES_DIRECTORY, 0700) == 0);
	assert_int_equal(postgres_connect_supervisor(dir, "db"), -ENOENT);
	listener = postgres_listen_for_agent(dir, "db");
	agent = postgres_connect_supervisor(dir, "db");
	supervisor = accept(listener, NULL, NULL);
	assert_int_equal(postgres_receive_message(supervisor, &json), -EAGAIN);
	assert_int_equal(postgres_send_message(agent, postgres_directive_to_json(&directive)), 0);
	assert_int_equal(postgres_receive_message(supervisor, &json), 0);
	assert_int_equal(postgres_report_from_json(json, &report), -EINVAL);
	assert_int_equal(postgres_directive_from_json(json, &received), 0);
	assert_true(received.recorded && !received.stale && received.chosen == UINT32_MAX);
	assert_string_equal(received.peer_addresses[1], "fd00::2");
	json_decref(json);
	assert_int_equal(postgres_send_message(supervisor, postgres_report_to_json(&report)), 0);
	(void)close(TAKE_FD(supervisor));
	assert_int_equal(postgres_receive_message(agent, &json), 0);
	assert_int_equal(postgres_report_from_json(json, &report), 0);
	assert_string_equal(report.problem, "two?lines");
	json_decref(json);
	assert_int_equal(postgres_receive_message(agent, &json), -ECONNRESET);
	assert_true(pgdata_remove_contents(&(struct pgdata){.path = dir}) == 0 && rmdir(dir) == 0);
}
