/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests what the supervisor concludes from its server, its jobs and its data directory. No process
 * is started: each test sets the result of the last probe, and ends the jobs itself.
 */
#include "agent/drivers/postgres/supervisor_internal.h"
#include "agent/drivers/postgres/warnings.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#define NO_SUCH_PID INT_MAX

static struct pg_instance instance;
static struct pg_job_result result, sync_result;
static struct maintenance_flags flags;
static struct supervisor sup;
static struct pg_probe *const probe = &sup.prober.last;
static struct outside {
	bool server_exits, unmanaged_server;
	enum pg_stall_kind stall;
} outside;

/* ---- processes ---- */

FAKE(void, proc_watch_start)
(struct proc_watch *watch, const struct proc_program *, struct proc_output *)
{
	watch->pid = NO_SUCH_PID;
}

FAKE(void, proc_watch_process_events)(struct proc_watch *)
{
}

FAKE(void, proc_watch_kill)(struct proc_watch *watch)
{
	watch->pid = 0;
}

FAKE(void, proc_watch_wait)(struct proc_watch *)
{
}

FAKE(void, proc_kill_tree)(pid_t)
{
}

FAKE(void, pg_maintenance_kill_other_children)(const struct pg_maintenance *)
{
}

FAKE(void, pg_stall_start)(struct pg_stall *, const struct pg_instance *)
{
}

FAKE(enum pg_stall_kind, pg_stall_check)
(struct pg_stall *, pid_t, const struct pg_probe *, const struct postgres_directive *)
{
	return outside.stall;
}

FAKE(void, pg_guard_start)(struct proc_watch *, const struct pg_server *)
{
}

/* ---- the server ---- */

FAKE(void, pg_server_start)(struct pg_server *server, const struct pg_instance *)
{
	*server = (struct pg_server){.process.pid = NO_SUCH_PID};
}

FAKE(void, pg_server_stop)(struct pg_server *server, bool urgent)
{
	server->signal = urgent ? SIGQUIT : SIGINT;
}

FAKE(bool, pg_server_poll_exit)(struct pg_server *server)
{
	if (!outside.server_exits)
		return false;
	outside.server_exits = false;
	server->process = (struct proc_watch){.result.outcome = PROC_EXITED};
	return true;
}

FAKE(pid_t, pg_server_find_postmaster)(const struct pg_instance *, char[static PATH_MAX])
{
	return outside.unmanaged_server ? NO_SUCH_PID : 0;
}

FAKE(int, pg_server_write_config)
(struct pg_server *, const struct pg_instance *, const struct postgres_directive *,
 const struct server_settings *)
{
	return 0;
}

FAKE(int, pg_server_adjust_admin_files)
(struct pg_server *, const struct pg_instance *, const struct postgres_directive *)
{
	return 0;
}

FAKE(int, pg_server_clean_auto_conf)(const struct pg_server *, const struct pg_instance *)
{
	return 0;
}

FAKE(void, prober_advance)
(struct prober *, const struct pg_instance *, const struct postgres_directive *, uint64_t)
{
}

/* ---- the fixture ---- */

/* Runs one iteration, with a new probe if the server answers. Pending retries are due. */
static void iterate(void)
{
	if (probe->sent_at.us)
		probe->sent_at = clock_boottime();
	sup.jobs.at = sup.sync_jobs.at = HA_TIME_ZERO;
	supervisor_iterate(&sup);
}

static void end_job(struct pg_job *job, enum pg_job_kind kind, int exit_code)
{
	assert_int_equal(job->kind, kind);
	job->process = (struct proc_watch){.result = {.outcome = PROC_EXITED, .code = exit_code}};
	iterate();
}

#define assert_state(expected) \
	assert_string_equal(pg_state_name(sup.state), pg_state_name(expected))

static void set_data_state(enum pgdata_state state)
{
	assert_int_equal(pgdata_save_state(sup.data, state), 0);
}

static void replace_data(void)
{
	scratch_write("restored", "", 0600);
	assert_int_equal(rename(in_scratch("restored"), in_scratch("data/global/pg_control")), 0);
}

/* A consistent standby that answers, and follows no primary. */
static int setup_standby(void **state)
{
	(void)scratch_new(state);
	assert_int_equal(mkdir(in_scratch("data"), 0700), 0);
	assert_int_equal(mkdir(in_scratch("data/global"), 0700), 0);
	scratch_write("data/global/pg_control", "", 0600);
	instance =
		(struct pg_instance){.name = "db", .node = "n1", .data.path = in_scratch("data")};
	result = sync_result = (struct pg_job_result){0};
	flags = (struct maintenance_flags){0};
	outside = (struct outside){0};
	sup = (struct supervisor){
		.state = PG_STATE_DETACHED,
		.instance = &instance,
		.data = &instance.data,
		.server.process.pid = NO_SUCH_PID,
		.prober = {.last = {.sent_at = clock_boottime(), .standby = true, .durable = true},
			   .pending_since = HA_TIME_NEVER},
		.job.result = &result,
		.sync_job.result = &sync_result,
		.maintenance.flags = &flags,
		.command_client = -1,
		.has_directive = true,
		.directive = {.n_peers = 1,
			      .peers = {{.name = "n2", .member = true}},
			      .peer_is_member = true,
			      .timeout_ms = WAIT_LIMIT_MS}};
	assert_int_equal(pgdata_create_standby_signal(sup.data), 0);
	set_data_state(DATA_CONSISTENT);
	return pg_warnings_init();
}

/* A primary whose only standby is neither in sync nor streaming. */
static int setup_primary(void **state)
{
	(void)setup_standby(state);
	sup.state = PG_STATE_PRIMARY;
	sup.has_role = true;
	probe->standby = false;
	probe->local_lsn = 0x50;
	primary_init(&sup.primary, 1, 0, clock_boottime());
	return 0;
}

#define STANDBY_TEST(name) TEST(name, setup_standby, scratch_remove)
#define PRIMARY_TEST(name) TEST(name, setup_primary, scratch_remove)

/* ---- the position of a standby (U28, U29) ---- */

static bool is_position_verified(uint64_t lsn, bool complete)
{
	sup.position = (struct log_position){0};
	iterate();
	sync_result.position = (struct log_position){.lsn = lsn, .timeline = 1};
	sync_result.complete = complete;
	end_job(&sup.sync_job, JOB_READ_POSITION, EXIT_SUCCESS);
	assert_int_equal(sup.position.lsn, lsn);
	return sup.verified;
}

STANDBY_TEST(position_is_verified_only_after_catching_up_and_replaying)
{
	assert_false(is_position_verified(0x50, true));
	sup.caught_up_at = (struct log_position){.lsn = 0x50, .timeline = 1};
	assert_false(is_position_verified(0x40, true));
	assert_false(is_position_verified(0x50, false));
	assert_true(is_position_verified(0x50, true));
}

STANDBY_TEST(standby_without_a_position_is_not_promoted)
{
	sup.request.kind = PG_REQUEST_PROMOTE;
	assert_true(supervisor_raise(&sup, PG_ON_PROMOTE, ""));
	assert_state(PG_STATE_DETACHED);
	sup.position.timeline = 1;
	sup.request.kind = PG_REQUEST_PROMOTE;
	assert_true(supervisor_raise(&sup, PG_ON_PROMOTE, ""));
	assert_state(PG_STATE_AWAITING_PROMOTION);
}

/* ---- comparison and resync (U20, U24, U25) ---- */

static void compare_with_primary(enum sync_action action)
{
	sup.directive.follow = true;
	sup.position.timeline = 1;
	iterate();
	result.action = action;
	end_job(&sup.job, JOB_COMPARE, EXIT_SUCCESS);
}

/* The next iteration sees the exit of the server, and may begin the resync. */
static void prepare_resync(void)
{
	sup.directive.stale = true;
	compare_with_primary(SYNC_BASEBACKUP);
	assert_state(PG_STATE_AWAITING_RESYNC);
	assert_int_equal(sup.server.signal, SIGINT);
	outside.server_exits = true;
}

STANDBY_TEST(stream_ends_when_the_primary_must_not_be_followed)
{
	compare_with_primary(SYNC_STREAM);
	assert_state(PG_STATE_STREAMING);
	sup.directive.follow = false;
	iterate();
	assert_state(PG_STATE_DETACHED);
}

STANDBY_TEST(replica_that_is_recorded_as_in_sync_is_not_overwritten)
{
	compare_with_primary(SYNC_REWIND);
	assert_state(PG_STATE_DETACHED);
	prepare_resync();
}

STANDBY_TEST(replica_with_commits_that_the_primary_lacks_is_not_overwritten)
{
	sup.directive.stale = true;
	compare_with_primary(SYNC_REFUSE);
	assert_state(PG_STATE_DETACHED);
}

STANDBY_TEST(comparison_is_void_after_a_forced_choice)
{
	prepare_resync();
	sup.directive.chosen++;
	iterate();
	assert_state(PG_STATE_DETACHED);
	assert_int_equal(sup.data->record.state, DATA_CONSISTENT);
}

STANDBY_TEST(comparison_is_void_after_the_data_were_replaced)
{
	prepare_resync();
	replace_data();
	iterate();
	assert_state(PG_STATE_DETACHED);
	assert_int_equal(sup.data->record.state, DATA_FOREIGN);
}

STANDBY_TEST(resync_waits_for_the_archive_and_for_an_unmanaged_server)
{
	prepare_resync();
	flags.hold_wal = true;
	iterate();
	assert_state(PG_STATE_AWAITING_RESYNC);
	flags.hold_wal = false;
	outside.unmanaged_server = true;
	iterate();
	assert_state(PG_STATE_AWAITING_RESYNC);
	outside.unmanaged_server = false;
	end_job(&sup.job, JOB_STOP_UNMANAGED, EXIT_SUCCESS);
	assert_state(PG_STATE_RESYNCING);
}

STANDBY_TEST(failed_resync_leaves_the_data_incomplete)
{
	prepare_resync();
	iterate();
	end_job(&sup.job, JOB_BASEBACKUP, EXIT_FAILURE);
	assert_state(PG_STATE_DETACHED);
	assert_int_equal(sup.data->record.state, DATA_COPYING);
}

STANDBY_TEST(copy_is_consistent_only_when_the_server_answers)
{
	set_data_state(DATA_COPIED);
	probe->sent_at = HA_TIME_ZERO;
	iterate();
	assert_int_equal(sup.data->record.state, DATA_COPIED);
	probe->sent_at = clock_boottime();
	iterate();
	assert_int_equal(sup.data->record.state, DATA_CONSISTENT);
}

/* ---- the commit rule (U22, U33) ---- */

static void load_commit_rule(void)
{
	pg_server_format_standby_names(&sup.directive, sup.primary.rule, probe->standby_names);
	iterate();
}

/* The primary first commits alone, and then asks for a rule that includes the standby. */
static void connect_standby(void)
{
	iterate();
	primary_set_recorded(&sup.primary);
	iterate();
	assert_int_equal(sup.primary.rule.acks, 0);
	load_commit_rule();
	probe->standby_lsn[0] = probe->local_lsn;
	iterate();
	assert_int_equal(sup.primary.rule.acks, 1);
}

static void bring_standby_in_sync(void)
{
	connect_standby();
	load_commit_rule();
	end_job(&sup.sync_job, JOB_CONFIRM_SYNC, EXIT_SUCCESS);
	iterate();
	assert_int_equal(sup.primary.in_sync, 1);
}

PRIMARY_TEST(standby_is_in_sync_only_after_the_rule_is_loaded_and_confirmed)
{
	connect_standby();
	assert_int_equal(sup.sync_job.kind, JOB_NONE);
	load_commit_rule();
	end_job(&sup.sync_job, JOB_CONFIRM_SYNC, EXIT_FAILURE);
	iterate();
	assert_int_equal(sup.primary.in_sync, 0);
	end_job(&sup.sync_job, JOB_CONFIRM_SYNC, EXIT_SUCCESS);
	iterate();
	assert_int_equal(sup.primary.in_sync, 1);
}

PRIMARY_TEST(change_of_the_rule_cancels_its_confirmation)
{
	connect_standby();
	load_commit_rule();
	assert_int_equal(sup.sync_job.kind, JOB_CONFIRM_SYNC);
	sup.directive.peers[0].member = false;
	iterate();
	assert_int_equal(sup.sync_job.kind, JOB_NONE);
}

PRIMARY_TEST(standby_is_stale_if_commits_do_not_wait_for_its_disk)
{
	bring_standby_in_sync();
	probe->durable = false;
	iterate();
	assert_int_equal(sup.primary.in_sync, 0);
}

PRIMARY_TEST(strict_primary_never_commits_alone)
{
	sup.directive.strict = true;
	iterate();
	primary_set_recorded(&sup.primary);
	iterate();
	assert_int_equal(sup.primary.rule.acks, 1);
}

/* ---- the data of a primary (U20, U45, U56) ---- */

PRIMARY_TEST(data_are_ahead_until_a_standby_is_in_sync)
{
	set_data_state(DATA_AHEAD);
	iterate();
	assert_int_equal(sup.data->record.state, DATA_AHEAD);
	bring_standby_in_sync();
	assert_int_equal(sup.data->record.state, DATA_CONSISTENT);
}

PRIMARY_TEST(primary_stops_when_its_data_are_replaced)
{
	replace_data();
	iterate();
	assert_state(PG_STATE_SHUTTING_DOWN);
	assert_int_equal(sup.server.signal, SIGQUIT);
}

PRIMARY_TEST(primary_does_not_restart_on_replaced_data)
{
	supervisor_raise_restart(&sup, PG_ON_RESTART_PRIMARY);
	outside.server_exits = true;
	iterate();
	probe->sent_at = clock_boottime();
	iterate();
	assert_state(PG_STATE_PRIMARY);
	supervisor_raise_restart(&sup, PG_ON_RESTART_PRIMARY);
	replace_data();
	outside.server_exits = true;
	iterate();
	assert_state(PG_STATE_EXITED);
}

PRIMARY_TEST(stalled_primary_is_killed_only_if_a_standby_is_in_sync)
{
	iterate();
	outside.stall = STALL_CONNECTIONS;
	iterate();
	assert_state(PG_STATE_PRIMARY);
	outside.stall = STALL_NONE;
	bring_standby_in_sync();
	outside.stall = STALL_CONNECTIONS;
	iterate();
	assert_state(PG_STATE_KILLED_PRIMARY);
}
