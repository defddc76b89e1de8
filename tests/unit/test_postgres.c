/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the PostgreSQL supervisor (docs/design/postgres.md) without a database server. */
#include "agent/resource/postgres/jobs.h"
#include "agent/resource/postgres/primary.h"
#include "tests/unit/test.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

/* ---- a model of a primary, its standby and the cluster, acting in random order (U21, U22) ---- */

struct model {
	uint64_t rng_state;
	ha_time now;
	struct primary_state p;
	/* The database server. */
	uint64_t primary_lsn, acknowledged, standby_lsn;
	/*
	 * Whether the standby streams WAL, and whether commits must wait for it, as seen by the
	 * sessions and by the checkpointer.
	 */
	bool streams, sessions_wait, checkpointer_waits;
	struct primary_input query_result, seen;
	bool proving;
	/* The cluster. */
	bool standby_present, recorded_in_sync, reported_in_sync;
	uint32_t change, recorded_seq, directive_seq;
	unsigned int joined, n_async_switches;
};

static unsigned int random_below(struct model *w, unsigned int n)
{
	w->rng_state = w->rng_state * 6364136223846793005ULL + 1442695040888963407ULL;
	return (unsigned int)(w->rng_state >> 33) % n;
}

static void step_server(struct model *w, bool faults)
{
	switch (random_below(w, 8)) {
	case 0:
		w->primary_lsn++;
		break;
	case 1:
		w->standby_lsn = w->streams ? w->primary_lsn - (random_below(w, 2) &&
								w->primary_lsn > w->standby_lsn)
					    : w->standby_lsn;
		break;
	case 2:
		w->sessions_wait = w->p.sync_commit;
		break;
	case 3:
		w->checkpointer_waits =
			random_below(w, 8) ? w->checkpointer_waits : w->sessions_wait;
		break;
	case 4:
		w->streams = !faults || (random_below(w, 30) ? w->streams : !w->streams);
		w->standby_present =
			!faults || (random_below(w, 60) ? w->standby_present : !w->standby_present);
		break;
	case 5:
		w->query_result =
			(struct primary_input){.probed_at = w->now,
					       .local_lsn = w->primary_lsn,
					       .standby_lsn = w->streams ? w->standby_lsn : 0,
					       .sync_configured = w->sessions_wait,
					       .timeout_us = USEC_PER_SEC};
		break;
	default:
		w->seen = w->query_result;
		break;
	}
	if (!w->checkpointer_waits)
		w->acknowledged = w->primary_lsn;
	else if (w->standby_lsn > w->acknowledged)
		w->acknowledged = w->standby_lsn;
}

/* Drives the state machine as agent/resource/postgres/supervisor.c does. */
static void step_supervisor(struct model *w)
{
	if (w->directive_seq == w->change && primary_may_go_async(&w->p)) {
		w->n_async_switches += !w->p.async_allowed;
		primary_switch_to_async(&w->p);
	}
	w->seen.peer_is_member = w->standby_present;
	primary_update_sync_state(&w->p, &w->seen);
	w->proving = w->p.sync_commit && w->seen.sync_configured &&
		     (w->proving || primary_needs_sync_confirmation(&w->p));
	if (w->proving && w->sessions_wait && !random_below(w, 10)) {
		w->checkpointer_waits = true;
		w->proving = false;
		primary_set_sync_confirmed(&w->p, w->now);
	}
	w->change += w->p.in_sync != w->reported_in_sync;
	w->joined += w->p.in_sync && !w->reported_in_sync;
	w->reported_in_sync = w->p.in_sync;
}

/*
 * Advances the model of the cluster. Its record reflects some earlier report, and the resulting
 * replica directive may arrive late.
 */
static void step_cluster(struct model *w)
{
	if (!random_below(w, 10)) {
		w->recorded_seq = w->change;
		w->recorded_in_sync = w->reported_in_sync && w->standby_present;
	}
	if (!random_below(w, 10) && !w->recorded_in_sync)
		w->directive_seq = w->recorded_seq;
}

static void run_model(struct model *w, unsigned int steps, bool faults)
{
	while (steps--) {
		w->now = ha_time_add(w->now, 1 + random_below(w, 10000));
		step_server(w, faults);
		if (random_below(w, 2))
			step_supervisor(w);
		step_cluster(w);
		if (w->recorded_in_sync || w->p.in_sync)
			assert_true(w->standby_lsn >= w->acknowledged && w->checkpointer_waits);
	}
}

TEST(in_sync_standby_has_all_acked_commits)
{
	unsigned int joined = 0, n_async_switches = 0;

	for (uint64_t seed = 1; seed <= 300; seed++) {
		struct model w = {.rng_state = seed,
				  .now = {1},
				  .primary_lsn = 1,
				  .standby_lsn = 1,
				  .sessions_wait = true,
				  .checkpointer_waits = true,
				  .standby_present = true,
				  .recorded_in_sync = seed % 2,
				  .reported_in_sync = seed % 2,
				  .change = 1};

		w.seen = w.query_result = (struct primary_input){.probed_at = w.now,
								 .local_lsn = 1,
								 .sync_configured = true,
								 .timeout_us = USEC_PER_SEC};
		primary_init(&w.p, w.recorded_in_sync, w.now);
		run_model(&w, 20000, true);
		/* Liveness: without faults, the standby gets in sync again. */
		run_model(&w, 4000, false);
		assert_true(w.p.in_sync && w.p.standby_on_timeline && !primary_is_frozen(&w.p));
		joined += w.joined;
		n_async_switches += w.n_async_switches;
	}
	assert_true(joined > 1000 && n_async_switches > 1000);
}

static void observe_positions(struct primary_state *p, uint64_t ms, uint64_t primary_lsn,
			      uint64_t standby_lsn)
{
	primary_update_sync_state(p, &(struct primary_input){.probed_at = {ms * USEC_PER_MSEC},
							     .local_lsn = primary_lsn,
							     .standby_lsn = standby_lsn,
							     .sync_configured = true,
							     .peer_is_member = true,
							     .timeout_us = 3 * USEC_PER_SEC});
}

TEST(lagging_standby_gets_grace_period)
{
	struct primary_state p;

	primary_init(&p, true, HA_TIME_ZERO);
	observe_positions(&p, 900, 10, 0);
	assert_true(p.in_sync && !p.standby_on_timeline); /* the old primary is still starting */
	observe_positions(&p, 2000, 10, 10);
	assert_true(p.in_sync && p.standby_on_timeline);
	observe_positions(&p, 2200, 11, 0);
	assert_true(p.in_sync); /* a dying server can report this as its last state */
	observe_positions(&p, 2240, 11, 10);
	observe_positions(&p, 5200, 12, 10);
	assert_true(p.in_sync);
	observe_positions(&p, 5600, 12, 10); /* the standby hangs */
	assert_true(primary_is_frozen(&p) && p.sync_commit);
	primary_switch_to_async(&p);
	observe_positions(&p, 5700, 13, 10);
	assert_false(primary_is_frozen(&p) || p.sync_commit);
}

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
	assert_false(pgdata_is_empty(&data)); /* although it has no PG_VERSION */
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
		.allow_async = true};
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
	assert_true(received.allow_async && !received.stale && received.chosen == UINT32_MAX);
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
