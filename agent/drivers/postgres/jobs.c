/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/jobs.h"

#include "agent/drivers/postgres/adopt.h"
#include "agent/drivers/postgres/position.h"
#include "agent/drivers/postgres/rebuild.h"
#include "agent/drivers/postgres/slots.h"
#include "agent/drivers/postgres/switchover.h"
#include "agent/drivers/postgres/timeline.h"
#include "agent/drivers/postgres/unlogged.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/pidfd.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>

#define VERSION_MIN   15 /* needed for pg_rewind --config-file and the role pg_checkpoint */
#define ARGUMENTS_MAX 14
#define COMPARE_US    (30 * USEC_PER_SEC)
/* time allowed for systemd to stop the unit of a server that has exited */
#define UNIT_US (10 * USEC_PER_SEC)
/*
 * Options for libpq. A busy primary needs seconds for a login, but its kernel acknowledges packets
 * at once. A dead link can therefore be skipped long before the login would time out.
 */
#define ALLOW_SLOW_LOGIN " connect_timeout=10"
#define SKIP_DEAD_LINK	 " tcp_user_timeout=2000"
/* An attempt to connect that fails within this time has reached the peer. */
#define REFUSAL_US USEC_PER_SEC

/* The arguments of the job. Each child process has its own copy. */
static struct {
	enum pg_job_kind kind;
	const struct pg_instance *instance;
	const struct postgres_directive *directive;
	const struct pg_probe *probe;
	struct pg_job_result *result;
	bool starved, damaged, stuck;
	struct log_position position;
} task;

/*
 * Sets the error message and returns EXIT_FAILURE. A libpq message is cut down to the end of its
 * first line, which contains the reason.
 */
__attribute__((format(printf, 2, 3))) static int fail_job(const char *reason, const char *format,
							  ...)
{
	char *errmsg = task.result->errmsg;
	int n, length = (int)strcspn(reason, "\n"), space;
	va_list ap;

	va_start(ap, format);
	n = vsnprintf(errmsg, POSTGRES_TEXT_SIZE, format, ap);
	va_end(ap);
	space = POSTGRES_TEXT_SIZE - 3 - n;
	for (const char *at; (at = memmem(reason, (size_t)length, ": ", 2)) && length > space;) {
		length -= (int)(at + 2 - reason);
		reason = at + 2;
	}
	if (length && space > 0)
		(void)snprintf(errmsg + n, (size_t)space + 3, ": %.*s", length, reason);
	return EXIT_FAILURE;
}

/*
 * Runs SQL that returns one row or is a command. Returns NULL on failure. Results are never freed,
 * because the process exits soon.
 */
static PGresult *exec_sql(PGconn *conn, const char *text)
{
	PGresult *result = PQexec(conn, text);
	ExecStatusType status = PQresultStatus(result);

	return status == PGRES_COMMAND_OK || (status == PGRES_TUPLES_OK && PQntuples(result) == 1)
		       ? result
		       : NULL;
}

static uint64_t get_u64_column(const PGresult *result, int column)
{
	return strtoull(PQgetvalue(result, 0, column), NULL, 10);
}

/* ---- jobs on the local server ---- */

/*
 * Waits until the systemd unit that ran the previous server has stopped. The unit's stop command
 * would otherwise stop the server that is started next.
 */
static void wait_for_old_unit(const char *cgroup)
{
	ha_time end = ha_time_add(clock_boottime(), UNIT_US);
	const char *line = strstr(cgroup, "0::/");
	char path[PATH_MAX];

	if (!line || !strstr(line, "/postgresql"))
		return;
	(void)snprintf(path, sizeof path, "/sys/fs/cgroup%.*s", (int)strcspn(line + 3, "\n"),
		       line + 3);
	while (access(path, F_OK) == 0 && ha_time_before(clock_boottime(), end))
		(void)poll(NULL, 0, 20);
}

static int stop_unmanaged_server(void)
{
	_cleanup_free_ char *cgroup = NULL;
	char path[PATH_MAX];
	pid_t pid = pg_server_find_postmaster(task.instance, path);
	struct pollfd end = {.fd = pid ? pidfd_open(pid, 0) : -1, .events = POLLIN};
	size_t n;

	if (end.fd < 0)
		return EXIT_SUCCESS;
	(void)snprintf(path, sizeof path, "/proc/%d/cgroup", (int)pid);
	if (file_load(path, PATH_MAX, &cgroup, &n, NULL) < 0)
		cgroup = NULL;
	if (pidfd_send_signal(end.fd, SIGINT, NULL, 0) < 0 || poll(&end, 1, -1) < 0)
		return fail_job(strerror(errno), "cannot stop the running PostgreSQL server");
	wait_for_old_unit(cgroup ? cgroup : "");
	return EXIT_SUCCESS;
}

static int promote_local_server(PGconn *conn)
{
	bool unlogged = pg_unlogged_prepare_restore(task.instance, conn);

	pg_timeline_skip_archived(&task.instance->data, conn);
	if (!exec_sql(conn, "SELECT pg_promote(false)"))
		return fail_job(PQerrorMessage(conn), "not promoted");
	if (unlogged)
		pg_unlogged_finish_restore(task.instance, conn);
	return EXIT_SUCCESS;
}

/*
 * Creates the replication role. The role may read all data files, as any standby can. Only a
 * verifier of the password is sent to the server.
 */
static int create_replication_role(PGconn *conn)
{
	const char *verifier =
		PQencryptPasswordConn(conn, task.directive->secret, SERVER_ROLE, "scram-sha-256");
	_cleanup_free_ char *text = NULL;

	if (!verifier ||
	    asprintf(&text,
		     "SET synchronous_commit = local; SET client_min_messages = error; "
		     "DO $$ BEGIN CREATE ROLE " SERVER_ROLE "; "
		     "EXCEPTION WHEN duplicate_object THEN NULL; END $$; "
		     "ALTER ROLE " SERVER_ROLE " LOGIN REPLICATION PASSWORD '%s'; "
		     "GRANT pg_checkpoint, pg_read_all_settings TO " SERVER_ROLE "; "
		     "GRANT EXECUTE ON FUNCTION pg_show_all_file_settings(), pg_hba_file_rules(), "
		     "pg_ident_file_mappings() TO " SERVER_ROLE "; "
		     "GRANT CONNECT ON DATABASE postgres TO " SERVER_ROLE "; "
		     "GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), "
		     "pg_stat_file(text, boolean), pg_read_binary_file(text), "
		     "pg_read_binary_file(text, bigint, bigint, boolean), pg_control_system(), "
		     "pg_switch_wal() TO " SERVER_ROLE,
		     verifier) < 0 ||
	    !exec_sql(conn, text))
		return fail_job(PQerrorMessage(conn), "cannot create the role " SERVER_ROLE);
	return EXIT_SUCCESS;
}

/*
 * Confirms that the server applies the new synchronous_standby_names. If a new session sees the
 * value, all processes have been told to reload.
 *
 * JOB_CONFIRM_SYNC also runs two checkpoints. After asynchronous operation, commits wait for
 * standbys only once the checkpointer has reloaded, which it does before the second checkpoint at
 * the latest. pg_stat_replication may show "sync" much earlier.
 */
static int confirm_sync_commit_active(PGconn *conn)
{
	const PGresult *result = exec_sql(conn, "SHOW synchronous_standby_names");

	if (!result || strcmp(PQgetvalue(result, 0, 0), task.probe->standby_names) != 0)
		return fail_job("", "synchronous_standby_names was changed outside Holdfast");
	for (int i = 0; task.kind == JOB_CONFIRM_SYNC && i < 2; i++)
		if (!exec_sql(conn, "CHECKPOINT"))
			return fail_job(PQerrorMessage(conn), "no checkpoint");
	return EXIT_SUCCESS;
}

/*
 * Releases waiting commits after synchronous_standby_names has been relaxed. PostgreSQL
 * re-evaluates them only when a standby next replies, so this function writes some WAL to trigger a
 * reply.
 */
static int wake_waiting_commits(PGconn *conn)
{
	return exec_sql(conn, "SET synchronous_commit = local; COMMENT ON ROLE " SERVER_ROLE
			      " IS 'Holdfast replication'")
		       ? EXIT_SUCCESS
		       : fail_job(PQerrorMessage(conn), "cannot write to the database");
}

static int read_final_position(void)
{
	PGconn *conn = prober_connect_for_replication(task.instance);
	int status = PQstatus(conn) == CONNECTION_OK &&
				     pg_position_read_final(conn, &task.result->position,
							    &task.result->complete)
			     ? EXIT_SUCCESS
			     : fail_job(PQerrorMessage(conn), "cannot read the WAL position");

	PQfinish(conn);
	if (status == EXIT_SUCCESS &&
	    !pg_position_read_history(&task.instance->data, task.result->position.timeline,
				      &task.result->history))
		return fail_job("", "cannot read the timeline history");
	return status;
}

static int run_on_local_server(int (*work)(PGconn *conn))
{
	PGconn *conn = prober_connect(task.instance, PQconnectdbParams);
	int status = PQstatus(conn) == CONNECTION_OK
			     ? work(conn)
			     : fail_job(PQerrorMessage(conn), "cannot connect to PostgreSQL");

	PQfinish(conn);
	return status;
}

/* ---- comparing the replicas (U24) ---- */

enum sync_action pg_job_choose_sync_action(const struct replica_comparison *c)
{
	bool same = c->timeline == c->primary_timeline;

	if (c->empty || c->state == DATA_COPYING)
		return SYNC_BASEBACKUP;
	if (c->state == DATA_FOREIGN && c->adoptable && !c->damaged && (same || c->fork))
		return SYNC_ADOPT;
	if (c->state == DATA_FOREIGN || c->state == DATA_AHEAD || c->newly_chosen || c->damaged)
		return SYNC_RENAME_AND_BASEBACKUP;
	if (c->state == DATA_FORKED) /* the primary may have used the same timeline number */
		return SYNC_BASEBACKUP;
	if (!c->probe.at_end)
		return same || c->state != DATA_CONSISTENT ? SYNC_STREAM : SYNC_UNDECIDED;
	if (!same && !c->fork)
		return SYNC_RENAME_AND_BASEBACKUP;
	if (!same && c->probe.local_lsn > c->fork)
		return c->was_only_standby ? SYNC_REFUSE : SYNC_REWIND;
	/*
	 * A former primary that has lost some of its own WAL may have changes in its data pages
	 * that no WAL record describes (U31).
	 */
	if (!same && c->was_primary && c->probe.local_lsn < c->fork)
		return SYNC_RENAME_AND_BASEBACKUP;
	return c->stuck || c->probe.local_lsn < c->primary_oldest_lsn ? SYNC_BASEBACKUP
								      : SYNC_STREAM;
}

/* Later options override earlier ones. Each of `options` begins with a space. */
static void format_conninfo(const char *address, const char *options, char ret[static PATH_MAX])
{
	pg_server_format_conninfo(task.instance, address, ret, PATH_MAX - 128);
	(void)snprintf(ret + strlen(ret), 128, ALLOW_SLOW_LOGIN "%s", options);
}

/*
 * Connects to the server on another node. It uses a replication connection, because clients may
 * have taken all regular ones. search_path is restricted so that another user's function cannot run
 * with this role's right to read all data files.
 */
static PGconn *connect_to_peer(const char *address, const char *options)
{
	char conninfo[PATH_MAX];

	format_conninfo(address, " replication=database options=-csearch_path=pg_catalog",
			conninfo);
	(void)snprintf(conninfo + strlen(conninfo), sizeof conninfo - strlen(conninfo), "%s",
		       options);
	return PQconnectdb(conninfo);
}

/*
 * Reads the primary's timeline, timeline history, flush position and oldest available WAL. The
 * query decodes WAL segment names, which have three parts of 8 hex digits: the timeline, the upper
 * 32 bits of the LSN, and a segment number.
 */
static bool query_primary_timeline(PGconn *conn, struct replica_comparison *c)
{
	const PGresult *result = exec_sql(
		conn,
		"SELECT ('x' || left(t, 8))::bit(32)::bigint, "
		"('x' || left(s, 8))::bit(32)::bigint * 4294967296 + "
		"('x' || right(s, 8))::bit(32)::bigint * "
		"pg_size_bytes(current_setting('wal_segment_size')), "
		"encode(pg_read_binary_file('pg_wal/' || left(t, 8) || '.history'), 'escape'), "
		"pg_current_wal_flush_lsn() - '0/0' "
		"FROM pg_walfile_name(pg_current_wal_lsn()) t, "
		"(SELECT min(right(f, 16) COLLATE \"C\") s FROM pg_ls_dir('pg_wal', false, "
		"false) f WHERE f ~ '^[0-9A-F]{24}$') o");

	if (!result)
		return false;
	c->primary_timeline = (uint32_t)get_u64_column(result, 0);
	c->primary_oldest_lsn = get_u64_column(result, 1);
	task.result->position = (struct log_position){.lsn = get_u64_column(result, 3),
						      .timeline = c->primary_timeline};
	c->fork = pgdata_find_timeline_end(PQgetvalue(result, 0, 2), c->timeline);
	c->primary_timeline_start = pgdata_find_timeline_end(PQgetvalue(result, 0, 2), DATA_PARENT);
	return true;
}

/*
 * Unblocks a standby whose WAL ends in the middle of a record. Such a standby requests the rest of
 * the record from an LSN that an idle primary may not reach for days. The standby discards the
 * record only when it receives other data at that LSN. Switching the primary to a new WAL segment
 * moves the primary past that LSN.
 */
static int skip_partial_wal_record(PGconn *conn, const struct replica_comparison *c)
{
	if (!task.starved || !c->probe.at_end || c->probe.local_lsn > c->primary_timeline_start ||
	    (exec_sql(conn, "SELECT pg_switch_wal()") &&
	     exec_sql(conn, "SELECT pg_current_xact_id()")))
		return EXIT_SUCCESS;
	return fail_job(PQerrorMessage(conn), "cannot switch to a new WAL segment on %s",
			task.directive->peer);
}

/*
 * Adds to `c` where the local WAL ends, if JOB_READ_POSITION has determined that, and whether that
 * WAL has diverged from the primary's (U31).
 */
static void add_final_position(PGconn *conn, struct replica_comparison *c)
{
	const struct pgdata *data = &task.instance->data;

	if (!task.position.timeline || c->state != DATA_CONSISTENT)
		return;
	c->probe.at_end = true;
	c->probe.local_lsn = task.position.lsn;
	c->was_primary = data->record.primary_timeline == c->timeline;
	c->was_only_standby =
		data->record.primary_timeline < c->timeline && task.directive->n_peers == 1;
	c->damaged = pgdata_newest_timeline(data) > c->primary_timeline ||
		     ((!c->fork || task.position.lsn <= c->fork) &&
		      pg_position_is_on_other_branch(conn, data, task.position));
}

/*
 * Checks the preconditions of a rewind or base backup, and saves the WAL that the primary lacks.
 * This runs first, so that a failure leaves the replica intact.
 */
static int prepare_repair(PGconn *conn, const struct replica_comparison *c)
{
	const struct pgdata *data = &task.instance->data;
	enum sync_action action = task.result->action;
	int r = 0;

	if (!pg_rebuild_check(data, conn, action != SYNC_REWIND, task.result->errmsg))
		return EXIT_FAILURE;
	if (action == SYNC_REWIND)
		r = pg_rebuild_keep_diverged_wal(data, c->timeline, c->fork);
	else if (action == SYNC_BASEBACKUP && c->state == DATA_FORKED)
		r = pg_rebuild_keep_diverged_wal(data, c->timeline,
						 c->timeline == c->primary_timeline ? 0 : c->fork);
	return r < 0 ? fail_job(strerror(-r), "cannot save the diverged WAL of this node")
		     : EXIT_SUCCESS;
}

/* A WAL sender that outlives its termination keeps the slot, so no stream could begin (U45b). */
static int reserve_slot(PGconn *conn)
{
	pid_t sender = pg_slots_find_sender(conn, task.instance->node);

	task.result->has_slot = pg_slots_reserve(conn, task.instance->node);
	if (sender && task.result->has_slot &&
	    sender == pg_slots_find_sender(conn, task.instance->node))
		return fail_job("",
				"WAL sender %d on %s hangs. Resume it there, or restart the group",
				(int)sender, task.directive->peer);
	return EXIT_SUCCESS;
}

static int compare_over_connection(PGconn *conn)
{
	const struct pgdata *data = &task.instance->data;
	const PGresult *result =
		exec_sql(conn, "SELECT pg_is_in_recovery(), system_identifier, "
			       "current_setting('server_version_num')::int / 10000, "
			       "current_setting('holdfast.copy') = 'whole' "
			       "FROM pg_control_system()");
	bool related = result && get_u64_column(result, 1) == pgdata_system_identifier(data);
	struct replica_comparison c = {
		.state = related || data->record.state == DATA_COPYING ? data->record.state
								       : DATA_FOREIGN,
		.adoptable = related && pg_adopt_is_permitted(task.instance),
		.empty = pgdata_is_empty(data),
		.newly_chosen =
			task.directive->chosen && task.directive->chosen != data->record.chosen,
		.damaged = task.damaged,
		.stuck = task.stuck,
		.timeline = task.position.timeline ? task.position.timeline
						   : pgdata_newest_timeline(data),
		.probe = *task.probe};

	if (result && *PQgetvalue(result, 0, 0) == 't') {
		if (*PQgetvalue(result, 0, 3) == 't' &&
		    (c.state == DATA_CONSISTENT || c.state == DATA_FORKED))
			task.result->action = SYNC_EQUAL;
		return EXIT_SUCCESS;
	}
	if (!result || !query_primary_timeline(conn, &c))
		return fail_job(PQerrorMessage(conn), "cannot query the server on %s",
				task.directive->peer);
	if (!related && c.state == DATA_FOREIGN && pgdata_has_user_databases(data))
		return fail_job("", "its data directory contains a different database. Stop its "
				    "server and move the directory");
	task.result->version = (unsigned int)get_u64_column(result, 2);
	add_final_position(conn, &c);
	task.result->action = pg_job_choose_sync_action(&c);
	if (task.result->action == SYNC_REFUSE)
		return fail_job("", "this standby has commits that the primary has lost; "
				    "see \"Lost commits\" in postgresql.md");
	if (task.result->action >= SYNC_REWIND && prepare_repair(conn, &c) != EXIT_SUCCESS)
		return EXIT_FAILURE;
	if (reserve_slot(conn) != EXIT_SUCCESS)
		return EXIT_FAILURE;
	return task.result->action == SYNC_STREAM ? skip_partial_wal_record(conn, &c)
						  : EXIT_SUCCESS;
}

/*
 * Connects on the best link that works, and stores that address in the result. If the primary has
 * become ready between two attempts, a better link has refused the connection at once, and gets a
 * second chance. The stream would otherwise stay on the clients' network.
 */
static PGconn *connect_on_best_link(void)
{
	const char(*addresses)[INET6_ADDRSTRLEN] = task.directive->peer_addresses;
	size_t chosen = 0, refused = LINKS_MAX;
	PGconn *conn = NULL;

	for (size_t i = 0; i < LINKS_MAX && addresses[i][0] && PQstatus(conn) != CONNECTION_OK;
	     i++) {
		const ha_time began = clock_boottime();

		PQfinish(conn);
		conn = connect_to_peer(addresses[chosen = i], SKIP_DEAD_LINK);
		if (refused == LINKS_MAX && ha_time_since(clock_boottime(), began) < REFUSAL_US)
			refused = i;
	}
	if (PQstatus(conn) == CONNECTION_OK && refused < chosen) {
		PGconn *better = connect_to_peer(addresses[refused], SKIP_DEAD_LINK);
		const bool works = PQstatus(better) == CONNECTION_OK;

		PQfinish(works ? conn : better);
		conn = works ? better : conn;
		chosen = works ? refused : chosen;
	}
	memcpy(task.result->address, addresses[chosen], sizeof task.result->address);
	return conn;
}

static int compare_with_peer(void)
{
	PGconn *conn;
	int status;

	*task.result = (struct pg_job_result){.chosen = task.directive->chosen};
	conn = connect_on_best_link();
	status = PQstatus(conn) == CONNECTION_OK
			 ? compare_over_connection(conn)
			 : fail_job(PQerrorMessage(conn), "no connection to %s port %u",
				    task.directive->peer, task.instance->port);
	PQfinish(conn);
	return status;
}

/* ---- resynchronization ---- */

static int exec_pg_program(const char *name, const char *const args[], size_t n)
{
	char path[PATH_MAX];
	const char *argv[ARGUMENTS_MAX + 2] = {path};

	memcpy(argv + 1, args, n * sizeof *args);
	if (task.result->version < VERSION_MIN ||
	    pg_server_find_program(task.result->version, name, path) < 0)
		return fail_job("",
				"%s of PostgreSQL %u is not installed, or the version is older "
				"than %d",
				name, task.result->version, VERSION_MIN);
	(void)execv(path, (char **)(uintptr_t)argv);
	return fail_job(strerror(errno), "cannot run %s", name);
}

/*
 * Runs pg_rewind. It reads the primary's timeline from the latest checkpoint, so a checkpoint is
 * requested first.
 */
static int run_pg_rewind(void)
{
	char source[PATH_MAX], file[PATH_MAX];
	const char *const args[] = {"--target-pgdata", task.instance->data.path,
				    "--source-server", source,
				    "--config-file",   file,
				    "--progress"};
	PGconn *conn = connect_to_peer(task.result->address, "");

	if (!exec_sql(conn, "CHECKPOINT"))
		return fail_job(PQerrorMessage(conn), "cannot run a checkpoint on %s",
				task.directive->peer);
	PQfinish(conn);
	format_conninfo(task.result->address, "", source);
	(void)snprintf(file, sizeof file, "%s/postgresql.conf", task.instance->runtime_dir);
	/* After a crash, pg_rewind first runs a server in single-user mode. */
	pg_server_ignore_stale_lock(task.instance->data.path);
	return exec_pg_program("pg_rewind", args, sizeof args / sizeof *args);
}

/*
 * Runs pg_basebackup. It uses a different application_name from the standby, so that its WAL stream
 * cannot acknowledge synchronous commits.
 */
static int run_pg_basebackup(void)
{
	char source[PATH_MAX], wal[PATH_MAX], slot[SLOT_NAME_SIZE];
	const char *args[ARGUMENTS_MAX] = {"--pgdata",	    task.instance->data.path, "--dbname",
					   source,	    "--checkpoint=fast",      "--progress",
					   "--no-password", "--no-manifest",	      "--label",
					   DATA_LABEL};
	PGconn *conn = connect_to_peer(task.result->address, "");
	int r = pg_rebuild_empty_directories(&task.instance->data, conn);
	size_t n = 0;

	PQfinish(conn);
	if (r < 0)
		return fail_job(strerror(-r), "cannot empty the directories of the replica");
	while (args[n])
		n++;
	if (pg_rebuild_find_wal_directory(&task.instance->data, wal)) {
		args[n++] = "--waldir";
		args[n++] = wal;
	}
	if (task.result->has_slot) {
		pg_slots_format_name(task.instance->node, slot);
		args[n++] = "--slot";
		args[n++] = slot;
	}
	format_conninfo(task.result->address, " application_name=pg_basebackup", source);
	return exec_pg_program("pg_basebackup", args, n);
}

/* ---- the child process ---- */

static int run_job_in_child(int, char **)
{
	switch (task.kind) {
	case JOB_STOP_UNMANAGED:
		return stop_unmanaged_server();
	case JOB_PROMOTE:
		return run_on_local_server(promote_local_server);
	case JOB_CREATE_ROLE:
		return run_on_local_server(create_replication_role);
	case JOB_WAKE_COMMITS:
		return run_on_local_server(wake_waiting_commits);
	case JOB_READ_POSITION:
		return read_final_position();
	case JOB_CHECK_WAL:
		return pg_position_is_wal_damaged(&task.instance->data) ? EXIT_SUCCESS
									: EXIT_FAILURE;
	case JOB_CONFIRM_RULE:
	case JOB_CONFIRM_SYNC:
		return run_on_local_server(confirm_sync_commit_active);
	case JOB_COMPARE:
		return compare_with_peer();
	case JOB_PREPARE_SHUTDOWN:
		/* For clients that are cut off, a preparation would only prolong the outage. */
		return run_on_local_server(task.directive->clients_cut_off
						   ? pg_switchover_disconnect_receivers
						   : pg_switchover_prepare_primary);
	case JOB_REWIND:
		return run_pg_rewind();
	case JOB_BASEBACKUP:
		return run_pg_basebackup();
	case JOB_NONE:
	default:
		return EXIT_FAILURE;
	}
}

int pg_job_init(struct pg_job *job)
{
	*job = (struct pg_job){.process = {.pidfd = -1, .output = -1, .deadline = HA_TIME_NEVER},
			       .result = mmap(NULL, sizeof *job->result, PROT_READ | PROT_WRITE,
					      MAP_SHARED | MAP_ANONYMOUS, -1, 0)};
	job->output = (struct proc_output){.data = job->printed, .size = sizeof job->printed - 1};
	return job->result == MAP_FAILED ? -errno : 0;
}

void pg_job_start(struct pg_job *job, enum pg_job_kind kind, const struct pg_instance *instance,
		  const struct postgres_directive *directive, const struct pg_probe *probe)
{
	char *argv[] = {(char *)POSTGRES_PROGRAM, NULL};

	task.kind = job->kind = kind;
	task.instance = instance;
	task.directive = directive;
	task.probe = probe;
	task.result = job->result;
	task.starved = job->starved;
	task.damaged = job->damaged;
	task.stuck = job->stuck;
	task.position = job->position;
	job->result->errmsg[0] = '\0';
	proc_watch_start(&job->process,
			 &(struct proc_program){.name = "pg-job",
						.argv = argv,
						.entry = run_job_in_child,
						.timeout_us = kind == JOB_COMPARE ? COMPARE_US : 0,
						.dies_with_parent = true},
			 &job->output);
}

enum pg_job_kind pg_job_poll(struct pg_job *job, bool *ret_ok)
{
	enum pg_job_kind kind = job->kind;
	char *errmsg = job->result->errmsg;

	proc_watch_process_events(&job->process);
	job->printed[job->output.n] = '\0';
	if (!kind || job->process.pid > 0)
		return JOB_NONE;
	job->kind = JOB_NONE;
	*ret_ok = proc_succeeded(&job->process.result);
	if (!*ret_ok && job->output.n)
		log_warning("%s", job->printed);
	if (!*ret_ok && !*errmsg)
		proc_find_failure_reason(job->printed, job->output.n,
					 kind == JOB_BASEBACKUP ? "pg_basebackup: error: "
								: "pg_rewind: error: ",
					 errmsg);
	if (!*ret_ok && !*errmsg)
		memcpy(errmsg, job->process.result.text, POSTGRES_TEXT_SIZE);
	return kind;
}

void pg_job_cancel(struct pg_job *job)
{
	proc_watch_kill(&job->process);
	proc_watch_wait(&job->process);
	job->kind = JOB_NONE;
}

/* Parses the progress output of pg_basebackup or pg_rewind, such as "1234/5678 kB (21%)". */
uint8_t pg_job_percent_done(const struct pg_job *job)
{
	const char *at = job->kind == JOB_BASEBACKUP || job->kind == JOB_REWIND
				 ? memrchr(job->printed, '%', job->output.n)
				 : NULL;
	unsigned long percent;

	while (at && at > job->printed && isdigit((unsigned char)at[-1]))
		at--;
	percent = at ? strtoul(at, NULL, 10) : 0;
	return (uint8_t)(percent < 100 ? percent : 99);
}
