/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/unlogged.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

/* PostgreSQL's backup and checksum tools skip files whose names begin with "pgsql_tmp". */
#define SAVED_PREFIX "pgsql_tmp.unlogged."
/*
 * A marker file that contains the position of the shutdown checkpoint. It exists only while the
 * files of all unlogged tables are saved as hard links.
 */
#define MARKER		      "pgsql_tmp.unlogged"
#define CHECKPOINT_RECORD_MAX 168 /* maximum size of a checkpoint record, including a page header */
#define SHUT_DOWN_AS_PRIMARY  1
#define START_TIMEOUT_US      (60 * USEC_PER_SEC)

/* The beginning of global/pg_control, which is the same in all supported versions. */
struct control_header {
	uint64_t system_identifier;
	uint32_t control_version, catalog_version, state;
	int64_t time;
	uint64_t checkpoint_lsn;
};

static void list_relation_files(const struct pgdata *data, const char *pattern, glob_t *ret)
{
	pg_files_list(ret, data->path, PG_PATH("/base/[0-9]*/%s", pattern));
	pg_files_list(
		ret, data->path,
		PG_PATH("/pg_tblspc/*/PG_%u_*/[0-9]*/%s", pgdata_major_version(data), pattern));
}

static void remove_saved_files(const struct pgdata *data)
{
	const char *marker = PG_PATH("%s/" MARKER, data->path);
	_cleanup_glob_ glob_t files = {0};

	if (unlink(marker) == 0 && file_sync_parent_dir(marker) < 0)
		return;
	list_relation_files(data, SAVED_PREFIX "*", &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		(void)unlink(files.gl_pathv[i]);
}

/*
 * Hard-links all files of one fork of an unlogged relation. `init` is the path of its _init file.
 */
static int link_fork(const char *init, const char *fork)
{
	const char *name = basename(init);
	const char *directory = PG_PATH("%.*s", (int)(name - init), init);
	const char *first = PG_PATH("%.*s%s", (int)strcspn(name, "_"), name, fork);

	for (unsigned int segment = 0;; segment++) {
		const char *file = segment ? PG_PATH("%s.%u", first, segment) : first;

		if (link(PG_PATH("%s%s", directory, file),
			 PG_PATH("%s" SAVED_PREFIX "%s", directory, file)) < 0)
			return errno == ENOENT ? 0 : -errno;
	}
}

static int link_relations(const glob_t *relations)
{
	static const char *const forks[] = {"", "_fsm", "_vm"};
	char **init = relations->gl_pathv;
	int r = 0;

	for (size_t i = 0; r >= 0 && init[i]; i++) {
		for (size_t f = 0; r >= 0 && f < sizeof forks / sizeof *forks; f++)
			r = link_fork(init[i], forks[f]);
		/* Sync each directory once, after its last relation. */
		if (r >= 0 && (!init[i + 1] || strncmp(init[i], init[i + 1],
						       (size_t)(basename(init[i]) - init[i])) != 0))
			r = file_sync_parent_dir(init[i]);
	}
	return r;
}

/* Returns whether the last server was a primary that shut down cleanly. */
static bool read_clean_shutdown(const struct pgdata *data, struct control_header *ret)
{
	_cleanup_close_ int fd =
		open(PG_PATH("%s/global/pg_control", data->path), O_RDONLY | O_CLOEXEC);

	return fd >= 0 && read(fd, ret, sizeof *ret) == sizeof *ret &&
	       ret->state == SHUT_DOWN_AS_PRIMARY;
}

bool pg_unlogged_save(const struct pg_instance *instance)
{
	const struct pgdata *data = &instance->data;
	const char *marker = PG_PATH("%s/" MARKER, data->path);
	_cleanup_glob_ glob_t relations = {0};
	struct control_header control;
	char lsn[24];
	int r;

	(void)unlink(PG_PATH("%s/" UNLOGGED_SCRIPT, instance->runtime_dir));
	if (!read_clean_shutdown(data, &control))
		return pg_files_exist(marker);
	list_relation_files(data, "[0-9]*_init", &relations);
	if (!relations.gl_pathc)
		return pg_files_exist(marker);
	remove_saved_files(data);
	r = link_relations(&relations);
	(void)snprintf(lsn, sizeof lsn, "%" PRIu64, control.checkpoint_lsn);
	if (r >= 0)
		r = pg_files_store(marker, lsn, strlen(lsn));
	if (r >= 0)
		return true;
	remove_saved_files(data);
	pg_log_action("unlogged tables will be emptied, because saving them failed: %s",
		      strerror(-r));
	return false;
}

void pg_unlogged_discard(const struct pg_instance *instance)
{
	remove_saved_files(&instance->data);
	pg_log_action("unlogged tables were emptied, because the primary has changed");
}

/*
 * The script that restores the saved files. An exit status above 125 stops the server. Its next
 * start then empties all unlogged tables, so that no table is used with only some of its files.
 */
static const char script[] =
	"rm " MARKER " && sync . || exit 126\n"
	"for f in base/*/" SAVED_PREFIX "* pg_tblspc/*/*/*/" SAVED_PREFIX "*; do\n"
	"  [ ! -e \"$f\" ] || mv \"$f\" \"${f%/*}/${f##*/" SAVED_PREFIX "}\" || exit 126\n"
	"done\n"
	"for d in base/*/ pg_tblspc/*/*/*/; do [ ! -e \"$d\" ] || sync \"$d\"; done\n";

bool pg_unlogged_prepare_restore(const struct pg_instance *instance, PGconn *conn)
{
	uint64_t replayed;
	char saved[24];

	if (!file_read_line(PG_PATH("%s/" MARKER, instance->data.path), saved, sizeof saved))
		return false;
	replayed = pg_query_number(conn, "SELECT pg_last_wal_replay_lsn() - '0/0'", NULL);
	if (!replayed)
		return false;
	if (replayed - strtoull(saved, NULL, 10) <= CHECKPOINT_RECORD_MAX)
		return pg_files_store(PG_PATH("%s/" UNLOGGED_SCRIPT, instance->runtime_dir), script,
				      strlen(script)) >= 0;
	pg_unlogged_discard(instance);
	return false;
}

/* Rebuilds unlogged GiST indexes, because their pages refer to a counter that recovery resets. */
static bool rebuild_gist_indexes(PGconn *server, const char *database)
{
	static const char *const keys[] = {"host", "port", "user", "options", "dbname", NULL};
	const char *const values[] = {PQhost(server), PQport(server), PQuser(server),
				      PQoptions(server), database};
	PGconn *conn = PQconnectdbParams(keys, values, 0);
	_cleanup_rows_ PGresult *commands =
		pg_query_rows(conn,
			      "SET synchronous_commit = local; SET lock_timeout = '5s'; "
			      "SELECT 'REINDEX INDEX ' || c.oid::regclass "
			      "FROM pg_class c JOIN pg_am a ON a.oid = relam "
			      "WHERE relpersistence = 'u' AND relkind = 'i' AND amname = 'gist'",
			      NULL);
	bool ok = commands;

	for (int i = 0; i < PQntuples(commands); i++)
		ok &= pg_query_run(conn, PQgetvalue(commands, i, 0), NULL);
	PQfinish(conn);
	return ok;
}

void pg_unlogged_finish_restore(const struct pg_instance *instance, PGconn *conn)
{
	_cleanup_rows_ PGresult *databases = NULL;

	while (pg_query_number(conn, "SELECT pg_is_in_recovery()::int", NULL))
		(void)poll(NULL, 0, 5);
	databases = pg_query_rows(conn, "SELECT datname FROM pg_database WHERE datallowconn", NULL);
	if (databases && pg_files_exist(PG_PATH("%s/" MARKER, instance->data.path))) {
		pg_log_action("unlogged tables were emptied: recovery_end_command is overridden");
		return;
	}
	for (int i = 0; i < PQntuples(databases); i++)
		if (!rebuild_gist_indexes(conn, PQgetvalue(databases, i, 0)))
			pg_log_action("run REINDEX on any unlogged GiST index in database %s",
				      PQgetvalue(databases, i, 0));
}

/* Returns a connection to the starting server, or NULL if it exits or does not answer in time. */
static PGconn *wait_for_connection(struct pg_server *server, const struct pg_instance *instance)
{
	ha_time end = ha_time_add(clock_boottime(), START_TIMEOUT_US);

	while (server->process.pid > 0 && !pg_server_poll_exit(server) &&
	       ha_time_before(clock_boottime(), end)) {
		PGconn *conn = prober_connect(instance, PQconnectdbParams);

		if (PQstatus(conn) == CONNECTION_OK)
			return conn;
		PQfinish(conn);
		(void)poll(NULL, 0, 50);
	}
	return NULL;
}

/* Starts the server, promotes it and shuts it down. Returns whether the files were restored. */
static bool restore_by_promotion(const struct pg_instance *instance)
{
	struct pg_server server = {0};
	PGconn *conn;
	bool promoted;

	pg_server_start(&server, instance);
	conn = wait_for_connection(&server, instance);
	promoted = conn && pg_unlogged_prepare_restore(instance, conn) &&
		   pg_query_run(conn, "SELECT pg_promote(false)", NULL);
	if (promoted)
		pg_unlogged_finish_restore(instance, conn);
	PQfinish(conn);
	/* Do not escalate a slow shutdown, which would empty the tables again. */
	pg_server_stop(&server, !promoted);
	proc_watch_wait(&server.process);
	return promoted && proc_succeeded(&server.process.result) &&
	       !pg_files_exist(PG_PATH("%s/" MARKER, instance->data.path));
}

bool pg_unlogged_release(const struct pg_instance *instance)
{
	struct control_header control;
	bool intact;

	if (!pg_files_exist(PG_PATH("%s/" MARKER, instance->data.path)))
		return true;
	intact = read_clean_shutdown(&instance->data, &control) || restore_by_promotion(instance);
	remove_saved_files(&instance->data);
	return intact;
}
