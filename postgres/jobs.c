/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postgres/jobs.h"

#include "util/clock.h"
#include "util/file.h"
#include "util/log.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>

#define VERSION_MIN 15 /* pg_rewind --config-file, pg_checkpoint */
#define COMPARE_US  (30 * USEC_PER_SEC)
#define UNIT_US	    (10 * USEC_PER_SEC) /* for systemd to be done with a server that has ended */

/* What the job knows: a process of its own has one. */
static struct {
	enum job_kind kind;
	const struct place *place;
	const struct postgres_clearance *clearance;
	const struct seen *seen;
	struct job_result *result;
	bool starved;
} task;

/* Of a text from libpq its first line, and of that the end, where the reason is. */
__attribute__((format(printf, 2, 3))) static int fail(const char *reason, const char *format, ...)
{
	char *why = task.result->why;
	int n, length = (int)strcspn(reason, "\n"), room;
	va_list ap;

	va_start(ap, format);
	n = vsnprintf(why, POSTGRES_TEXT_SIZE, format, ap);
	va_end(ap);
	room = POSTGRES_TEXT_SIZE - 3 - n;
	for (const char *at; (at = memmem(reason, (size_t)length, ": ", 2)) && length > room;) {
		length -= (int)(at + 2 - reason);
		reason = at + 2;
	}
	if (length && room > 0)
		(void)snprintf(why + n, (size_t)room + 3, ": %.*s", length, reason);
	return EXIT_FAILURE;
}

/* NULL: it has failed. The process ends soon, so no result is freed. */
static PGresult *sql(PGconn *conn, const char *text)
{
	PGresult *result = PQexec(conn, text);
	ExecStatusType status = PQresultStatus(result);

	return status == PGRES_COMMAND_OK || (status == PGRES_TUPLES_OK && PQntuples(result) == 1)
		       ? result
		       : NULL;
}

static uint64_t number(const PGresult *result, int column)
{
	return strtoull(PQgetvalue(result, 0, column), NULL, 10);
}

/* ---- with the server of this node ---- */

/* If a unit of systemd ran the former server, its stop command would hit the one we start next. */
static void wait_for_unit(const char *cgroup)
{
	ha_time end = ha_time_add(clock_boot(), UNIT_US);
	const char *line = strstr(cgroup, "0::/");
	char path[PATH_MAX];

	if (!line || !strstr(line, "/postgresql"))
		return;
	(void)snprintf(path, sizeof path, "/sys/fs/cgroup%.*s", (int)strcspn(line + 3, "\n"),
		       line + 3);
	while (access(path, F_OK) == 0 && ha_time_before(clock_boot(), end))
		(void)poll(NULL, 0, 20);
}

static int clear(void)
{
	_cleanup_free_ char *cgroup = NULL;
	char path[PATH_MAX];
	pid_t pid = server_find(task.place, path);
	struct pollfd end = {.fd = pid ? pidfd_open(pid, 0) : -1, .events = POLLIN};
	size_t n;

	if (end.fd < 0)
		return EXIT_SUCCESS;
	(void)snprintf(path, sizeof path, "/proc/%d/cgroup", (int)pid);
	if (file_load(path, PATH_MAX, &cgroup, &n, NULL) < 0)
		cgroup = NULL;
	if (pidfd_send_signal(end.fd, SIGINT, NULL, 0) < 0 || poll(&end, 1, -1) < 0)
		return fail(strerror(errno), "cannot stop the PostgreSQL that runs already");
	wait_for_unit(cgroup ? cgroup : "");
	return EXIT_SUCCESS;
}

static int promote(PGconn *conn)
{
	return sql(conn, "SELECT pg_promote(false)") ? EXIT_SUCCESS
						     : fail(PQerrorMessage(conn), "not promoted");
}

/* The role may read all data files, as any standby. The server never sees the secret itself. */
static int make_role(PGconn *conn)
{
	const char *verifier =
		PQencryptPasswordConn(conn, task.clearance->secret, SERVER_ROLE, "scram-sha-256");
	_cleanup_free_ char *text = NULL;

	if (!verifier ||
	    asprintf(&text,
		     "SET synchronous_commit = local; SET client_min_messages = error; "
		     "DO $$ BEGIN CREATE ROLE " SERVER_ROLE "; "
		     "EXCEPTION WHEN duplicate_object THEN NULL; END $$; "
		     "ALTER ROLE " SERVER_ROLE " LOGIN REPLICATION PASSWORD '%s'; "
		     "GRANT pg_checkpoint TO " SERVER_ROLE "; "
		     "GRANT CONNECT ON DATABASE postgres TO " SERVER_ROLE "; "
		     "GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), "
		     "pg_stat_file(text, boolean), pg_read_binary_file(text), "
		     "pg_read_binary_file(text, bigint, bigint, boolean), pg_control_system(), "
		     "pg_switch_wal() TO " SERVER_ROLE,
		     verifier) < 0 ||
	    !sql(conn, text))
		return fail(PQerrorMessage(conn), "cannot create the role " SERVER_ROLE);
	return EXIT_SUCCESS;
}

/*
 * Whether commits wait is decided by a flag that only the checkpointer sets, when it reads the
 * settings; pg_stat_replication may say "sync" long before. A new session has the setting when all
 * processes were told of it. The checkpointer then has read it before its second checkpoint.
 */
static int prove(PGconn *conn)
{
	const PGresult *result = sql(conn, "SHOW synchronous_standby_names");
	char names[NAME_SIZE + 32];

	server_standby_names(task.clearance->other, names);
	if (!result || strcmp(PQgetvalue(result, 0, 0), names) != 0)
		return fail("", "synchronous_standby_names is not as Holdfast has set it");
	for (int i = 0; i < 2; i++)
		if (!sql(conn, "CHECKPOINT"))
			return fail(PQerrorMessage(conn), "no checkpoint");
	return EXIT_SUCCESS;
}

static int with_own_server(int (*work)(PGconn *conn))
{
	PGconn *conn = prober_connect(task.place, PQconnectdbParams);
	int status = PQstatus(conn) == CONNECTION_OK
			     ? work(conn)
			     : fail(PQerrorMessage(conn), "cannot connect to PostgreSQL");

	PQfinish(conn);
	return status;
}

/* ---- what this copy needs (rule U24) ---- */

enum job_verdict job_verdict_of(const struct comparison *c)
{
	bool same = c->timeline == c->their_timeline;

	if (c->empty || c->state == DATA_COPYING)
		return VERDICT_COPY;
	if (c->state == DATA_FOREIGN || c->state == DATA_AHEAD || c->chosen_anew)
		return VERDICT_KEEP;
	if (c->state == DATA_FORKED) /* the primary may have given its own the same number */
		return VERDICT_COPY;
	if (!c->seen.at_end)
		return same || c->state != DATA_WHOLE ? VERDICT_STREAM : VERDICT_LATER;
	if (!same && !c->fork)
		return VERDICT_KEEP;
	if (!same && c->seen.own > c->fork)
		return VERDICT_REWIND;
	return c->seen.own < c->their_start ? VERDICT_COPY : VERDICT_STREAM;
}

/* Connects as for replication: clients may have taken all other connections. */
static PGconn *connect_other(const char *address)
{
	char words[PATH_MAX];

	server_address(task.place, address, words, sizeof words - 64);
	(void)snprintf(words + strlen(words), 64, " replication=database");
	return PQconnectdb(words);
}

/* The name of a segment: timeline, upper half of its position, and its number within that. */
static bool ask_primary(PGconn *conn, struct comparison *c)
{
	const PGresult *result =
		sql(conn,
		    "SELECT ('x' || left(t, 8))::bit(32)::bigint, "
		    "('x' || left(s, 8))::bit(32)::bigint * 4294967296 + "
		    "('x' || right(s, 8))::bit(32)::bigint * "
		    "pg_size_bytes(current_setting('wal_segment_size')), "
		    "encode(pg_read_binary_file('pg_wal/' || left(t, 8) || '.history'), 'escape') "
		    "FROM pg_walfile_name(pg_current_wal_lsn()) t, "
		    "(SELECT min(right(f, 16) COLLATE \"C\") s FROM pg_ls_dir('pg_wal', false, "
		    "false) f WHERE f ~ '^[0-9A-F]{24}$') o");

	if (!result)
		return false;
	c->their_timeline = (uint32_t)number(result, 0);
	c->their_start = number(result, 1);
	c->fork = data_history_end(PQgetvalue(result, 0, 2), c->timeline);
	c->their_birth = data_history_end(PQgetvalue(result, 0, 2), DATA_PARENT);
	return true;
}

/*
 * A log that ends in the middle of a record makes its server ask for the rest, at a place that the
 * primary may not reach for days. Only what it finds there tells it to give the record up.
 */
static int pass_half_record(PGconn *conn, const struct comparison *c)
{
	if (!task.starved || !c->seen.at_end || c->seen.own > c->their_birth ||
	    (sql(conn, "SELECT pg_switch_wal()") && sql(conn, "SELECT pg_current_xact_id()")))
		return EXIT_SUCCESS;
	return fail(PQerrorMessage(conn), "no new segment of the log on %s", task.clearance->other);
}

static int compare_with(PGconn *conn)
{
	const struct data *data = &task.place->data;
	const PGresult *result = sql(conn, "SELECT pg_is_in_recovery(), system_identifier, "
					   "current_setting('server_version_num')::int / 10000, "
					   "current_setting('holdfast.copy') = 'whole' "
					   "FROM pg_control_system()");
	bool related = result && number(result, 1) == data_identity(data);
	struct comparison c = {.state = related || data->note.state == DATA_COPYING
						? data->note.state
						: DATA_FOREIGN,
			       .empty = data_is_empty(data),
			       .chosen_anew = task.clearance->chosen &&
					      task.clearance->chosen != data->note.chosen,
			       .timeline = data_timeline(data),
			       .seen = *task.seen};

	if (result && *PQgetvalue(result, 0, 0) == 't') {
		if (*PQgetvalue(result, 0, 3) == 't' &&
		    (c.state == DATA_WHOLE || c.state == DATA_FORKED))
			task.result->verdict = VERDICT_SAME;
		return EXIT_SUCCESS;
	}
	if (!result || !ask_primary(conn, &c))
		return fail(PQerrorMessage(conn), "cannot ask the server on %s",
			    task.clearance->other);
	if (!related && c.state == DATA_FOREIGN && data_has_databases(data))
		return fail("", "its data directory has other databases. Stop their server, and "
				"move the directory away");
	task.result->version = (unsigned int)number(result, 2);
	task.result->verdict = job_verdict_of(&c);
	return task.result->verdict == VERDICT_STREAM ? pass_half_record(conn, &c) : EXIT_SUCCESS;
}

static int compare(void)
{
	int status = EXIT_FAILURE;

	*task.result = (struct job_result){.chosen = task.clearance->chosen};
	for (size_t i = 0; i < LINKS_MAX && task.clearance->theirs[i][0]; i++) {
		PGconn *conn = connect_other(task.clearance->theirs[i]);
		bool connected = PQstatus(conn) == CONNECTION_OK;

		memcpy(task.result->address, task.clearance->theirs[i],
		       sizeof task.result->address);
		status = connected ? compare_with(conn)
				   : fail(PQerrorMessage(conn), "no connection to %s port %u",
					  task.clearance->other, task.place->port);
		PQfinish(conn);
		if (connected)
			break;
	}
	return status;
}

/* ---- getting it ---- */

static int become(const char *name, const char *const words[], size_t n)
{
	char path[PATH_MAX];
	const char *argv[12] = {path};

	memcpy(argv + 1, words, n * sizeof *words);
	if (task.result->version < VERSION_MIN ||
	    server_program(task.result->version, name, path) < 0)
		return fail("", "%s of PostgreSQL %u is not installed, or older than %d", name,
			    task.result->version, VERSION_MIN);
	(void)execv(path, (char **)(uintptr_t)argv);
	return fail(strerror(errno), "cannot run %s", name);
}

/* pg_rewind takes the primary's timeline from its newest checkpoint. */
static int run_rewind(void)
{
	char source[PATH_MAX], file[PATH_MAX];
	const char *const words[] = {"--target-pgdata", task.place->data.path,
				     "--source-server", source,
				     "--config-file",	file,
				     "--progress"};
	PGconn *conn = connect_other(task.result->address);

	if (!sql(conn, "CHECKPOINT"))
		return fail(PQerrorMessage(conn), "no checkpoint on %s", task.clearance->other);
	PQfinish(conn);
	server_address(task.place, task.result->address, source, sizeof source);
	(void)snprintf(file, sizeof file, "%s/postgresql.conf", task.place->folder);
	return become("pg_rewind", words, sizeof words / sizeof *words);
}

/* pg_basebackup streams under another name: it is no standby that commits could count on. */
static int run_copy(void)
{
	char source[PATH_MAX];
	const char *const words[] = {"--pgdata",      task.place->data.path, "--dbname",
				     source,	      "--checkpoint=fast",   "--progress",
				     "--no-password", "--no-manifest",	     "--label",
				     DATA_LABEL};
	int r = data_remove(&task.place->data);

	if (r < 0)
		return fail(strerror(-r), "cannot empty its data directory");
	server_address(task.place, task.result->address, source, sizeof source - 64);
	(void)snprintf(source + strlen(source), 64, " application_name=pg_basebackup");
	return become("pg_basebackup", words, sizeof words / sizeof *words);
}

/* ---- the process ---- */

static int run(int, char **)
{
	switch (task.kind) {
	case JOB_CLEAR:
		return clear();
	case JOB_PROMOTE:
		return with_own_server(promote);
	case JOB_ROLE:
		return with_own_server(make_role);
	case JOB_PROOF:
		return with_own_server(prove);
	case JOB_COMPARE:
		return compare();
	case JOB_REWIND:
		return run_rewind();
	case JOB_COPY:
		return run_copy();
	case JOB_NONE:
	default:
		return EXIT_FAILURE;
	}
}

int job_init(struct job *job)
{
	*job = (struct job){.process = {.pidfd = -1, .output = -1, .due = HA_TIME_NEVER},
			    .result = mmap(NULL, sizeof *job->result, PROT_READ | PROT_WRITE,
					   MAP_SHARED | MAP_ANONYMOUS, -1, 0)};
	job->output = (struct proc_output){.data = job->printed, .size = sizeof job->printed - 1};
	return job->result == MAP_FAILED ? -errno : 0;
}

void job_start(struct job *job, enum job_kind kind, const struct place *place,
	       const struct postgres_clearance *clearance, const struct seen *seen)
{
	char *argv[] = {(char *)POSTGRES_PROGRAM, NULL};

	task.kind = job->kind = kind;
	task.place = place;
	task.clearance = clearance;
	task.seen = seen;
	task.result = job->result;
	task.starved = job->starved;
	job->result->why[0] = '\0';
	proc_watch_start(&job->process,
			 &(struct proc_program){.name = "pg-job",
						.argv = argv,
						.here = run,
						.limit_us = kind == JOB_COMPARE ? COMPARE_US : 0,
						.ends_with_us = true},
			 &job->output);
}

enum job_kind job_serve(struct job *job, bool *ret_good)
{
	enum job_kind kind = job->kind;
	char *why = job->result->why;

	proc_watch_serve(&job->process);
	job->printed[job->output.n] = '\0';
	if (!kind || job->process.pid > 0)
		return JOB_NONE;
	job->kind = JOB_NONE;
	*ret_good = proc_is_good(&job->process.end);
	if (!*ret_good && job->output.n)
		log_warning("%s", job->printed);
	if (!*ret_good && !*why)
		proc_find_reason(
			job->printed, job->output.n,
			kind == JOB_COPY ? "pg_basebackup: error: " : "pg_rewind: error: ", why);
	if (!*ret_good && !*why)
		memcpy(why, job->process.end.text, POSTGRES_TEXT_SIZE);
	return kind;
}

void job_cancel(struct job *job)
{
	proc_watch_kill(&job->process);
	proc_watch_wait(&job->process);
	job->kind = JOB_NONE;
}

/* Both programs print "1234/5678 kB (21%)". */
uint8_t job_percent(const struct job *job)
{
	const char *at = job->kind == JOB_COPY || job->kind == JOB_REWIND
				 ? memrchr(job->printed, '%', job->output.n)
				 : NULL;
	unsigned long percent;

	while (at && at > job->printed && isdigit((unsigned char)at[-1]))
		at--;
	percent = at ? strtoul(at, NULL, 10) : 0;
	return (uint8_t)(percent < 100 ? percent : 99);
}
