/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/position.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/query.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#define POLL_MS 2
/* Received WAL that has not been replayed after this many attempts is incomplete or damaged. */
#define REPLAY_ATTEMPTS 50
#define WAL_PAGE_BYTES	8192
#define HISTORY_MAX	(1 << 20)
#define TOOL_TIMEOUT_US (600 * USEC_PER_SEC)

static void free_result(PGresult **result)
{
	PQclear(*result);
}
#define _cleanup_result_ __attribute__((cleanup(free_result)))

static uint64_t get_number(const PGresult *result, int column)
{
	return strtoull(PQgetvalue(result, 0, column), NULL, 10);
}

/* ---- where a standby's WAL ends (U28) ---- */

/*
 * The query first tests whether replay has ended and only then reads the positions, so that the
 * positions are final.
 */
static const char replay_query[] =
	"SELECT (current_setting('primary_conninfo') = '' "
	"AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver) "
	"AND wait_event = 'RecoveryRetrieveRetryInterval')::int, "
	"(wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%')::int, "
	"pg_is_wal_replay_paused()::int, pg_last_wal_replay_lsn() - '0/0', "
	"pg_last_wal_receive_lsn() - '0/0' FROM pg_stat_activity WHERE backend_type = 'startup'";
enum { AT_END, BLOCKED, PAUSED, REPLAYED, RECEIVED };

static const char end_sessions[] = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
				   "WHERE backend_type = 'client backend' AND state <> 'idle' "
				   "AND (application_name, usename) <> ('holdfast', user)";

/* On a standby, only IDENTIFY_SYSTEM gives the timeline of the last replayed record. */
static uint32_t query_replay_timeline(PGconn *conn)
{
	_cleanup_result_ PGresult *result = PQexec(conn, "IDENTIFY_SYSTEM");

	return PQntuples(result) == 1 ? (uint32_t)get_number(result, 1) : 0;
}

bool pg_position_read_final(PGconn *conn, struct log_position *ret, bool *ret_complete)
{
	for (unsigned int attempts = 0;; (void)poll(NULL, 0, POLL_MS)) {
		_cleanup_result_ PGresult *result = PQexec(conn, replay_query);

		if (PQntuples(result) != 1)
			return false;
		if (get_number(result, BLOCKED)) {
			PQclear(PQexec(conn, end_sessions));
			/*
			 * Wake the startup process, which would otherwise take up to 1 s to recheck
			 * the recovery conflict.
			 */
			pg_query_wake_process(conn, "startup");
		}
		if (get_number(result, PAUSED))
			PQclear(PQexec(conn, "SELECT pg_wal_replay_resume()"));
		if (!get_number(result, AT_END))
			continue;
		ret->lsn = get_number(result, REPLAYED);
		*ret_complete = ret->lsn >= get_number(result, RECEIVED);
		if (*ret_complete || attempts == REPLAY_ATTEMPTS)
			break;
		/* A reload wakes the startup process, which then looks for more WAL. */
		if (attempts++ % 10 == 0)
			PQclear(PQexec(conn, "SELECT pg_reload_conf()"));
	}
	ret->timeline = query_replay_timeline(conn);
	return ret->timeline != 0;
}

bool pg_position_read_history(const struct pgdata *data, uint32_t timeline, struct log_history *ret)
{
	_cleanup_free_ char *text = NULL;
	size_t n;
	int r = file_load(PG_PATH("%s/pg_wal/%08" PRIX32 ".history", data->path, timeline),
			  HISTORY_MAX, &text, &n, NULL);

	*ret = pgdata_parse_history(r < 0 ? "" : text);
	return r >= 0 || r == -ENOENT;
}

/* ---- timelines with the same number (U31) ---- */

/* Compares up to `size` bytes of a file in pg_wal. Returns false if either side lacks the file. */
static bool wal_file_differs(PGconn *primary, const struct pgdata *data, const char *name,
			     uint64_t offset, size_t size)
{
	_cleanup_result_ PGresult *result = NULL;
	_cleanup_free_ char *local = malloc(size);
	_cleanup_close_ int fd = -1;
	char text[PATH_MAX];
	unsigned char *remote;
	bool differs;
	ssize_t n;

	(void)snprintf(text, sizeof text, "%s/pg_wal/%s", data->path, name);
	fd = open(text, O_RDONLY | O_CLOEXEC);
	n = fd >= 0 && local ? pread(fd, local, size, (off_t)offset) : -1;
	if (n <= 0)
		return false;
	(void)snprintf(text, sizeof text,
		       "SELECT pg_read_binary_file('pg_wal/%s', %" PRIu64 ", %zu, true)", name,
		       offset, size);
	result = PQexec(primary, text);
	if (PQntuples(result) != 1 || PQgetisnull(result, 0, 0))
		return false;
	remote = PQunescapeBytea((const unsigned char *)PQgetvalue(result, 0, 0), &size);
	differs = remote && (size != (size_t)n || memcmp(local, remote, size) != 0);
	PQfreemem(remote);
	return differs;
}

/*
 * Compares the timeline history file and the last local WAL page with the primary's. One page is
 * enough, because diverged WAL records differ in their timestamps and checksums.
 */
bool pg_position_is_on_other_branch(PGconn *primary, const struct pgdata *data,
				    struct log_position position)
{
	_cleanup_result_ PGresult *result =
		PQexec(primary, "SELECT pg_size_bytes(current_setting('wal_segment_size'))");
	uint64_t segment = PQntuples(result) == 1 ? get_number(result, 0) : 0;
	uint64_t page = (position.lsn - 1) / WAL_PAGE_BYTES * WAL_PAGE_BYTES;
	char name[40];

	(void)snprintf(name, sizeof name, "%08" PRIX32 ".history", pgdata_newest_timeline(data));
	if (wal_file_differs(primary, data, name, 0, HISTORY_MAX))
		return true;
	/* After a segment switch, the rest of the segment is padding that may not have arrived. */
	if (!segment || position.lsn % segment == 0)
		return false;
	(void)snprintf(name, sizeof name, "%08" PRIX32 "%08" PRIX32 "%08" PRIX32, position.timeline,
		       (uint32_t)(page >> 32), (uint32_t)((page & UINT32_MAX) / segment));
	return wal_file_differs(primary, data, name, page % segment, position.lsn - page);
}

/* ---- damage that prevents a start (U32) ---- */

/* Runs the PostgreSQL program argv[0]. Returns its exit status, or -1. */
static int run_tool(const struct pgdata *data, const char **argv, char *text, size_t size)
{
	char program[PATH_MAX], *env[] = {(char *)"LC_ALL=C", NULL};
	struct proc_output output = {.data = text, .size = size - 1};
	const char *name = argv[0];
	struct proc_result result;

	if (pg_server_find_program(pgdata_major_version(data), name, program) < 0)
		return -1;
	argv[0] = program;
	result = proc_run_and_wait(&(struct proc_program){.argv = (char **)(uintptr_t)argv,
							  .env = env,
							  .timeout_us = TOOL_TIMEOUT_US,
							  .dies_with_parent = true},
				   &output);
	argv[0] = name;
	text[output.n] = '\0';
	return result.outcome == PROC_EXITED ? result.code : -1;
}

/* Returns the number or WAL position after `label` in the output of pg_controldata, or 0. */
static uint64_t get_control_value(const char *text, const char *label)
{
	const char *at = strstr(text, label);
	uint64_t high;
	char *end;

	if (!at)
		return 0;
	at += strlen(label);
	high = strtoull(at, &end, 16);
	return *end == '/' ? high << 32 | strtoull(end + 1, NULL, 16) : strtoull(at, NULL, 10);
}

/*
 * Returns whether pg_waldump fails between two positions or, if `to` is 0, on the first record.
 *
 * The first and the last segment are named. pg_waldump would otherwise read the segment size from
 * an arbitrary file, and fail if that file is a preallocated segment that is still blank.
 */
static bool is_wal_unreadable(const struct pgdata *data, uint32_t timeline, uint64_t segment_size,
			      uint64_t from, uint64_t to)
{
	char start[32], end[32] = "--limit=1", first[WAL_NAME_SIZE], last[WAL_NAME_SIZE], text[512];
	const char *argv[] = {"pg_waldump", "--quiet", "--path", data->path, start,
			      end,	    first,     last,	 NULL};

	pg_files_format_segment((struct wal_segment){timeline, from}, segment_size, first);
	/* A single record can continue in the next segment, if there is one. */
	pg_files_format_segment((struct wal_segment){timeline, to ? to - 1 : from + segment_size},
				segment_size, last);
	if (!to && !pg_files_exist(PG_PATH("%s/pg_wal/%s", data->path, last)))
		memcpy(last, first, sizeof last);
	(void)snprintf(start, sizeof start, "--start=%" PRIX64 "/%" PRIX32, from >> 32,
		       (uint32_t)from);
	if (to)
		(void)snprintf(end, sizeof end, "--end=%" PRIX64 "/%" PRIX32, to >> 32,
			       (uint32_t)to);
	return run_tool(data, argv, text, sizeof text) == EXIT_FAILURE;
}

/* Returns the position at which `timeline` began, or 0. */
static uint64_t read_timeline_start(const struct pgdata *data, uint32_t timeline)
{
	_cleanup_free_ char *history = NULL;
	char path[PATH_MAX];
	size_t n;

	(void)snprintf(path, sizeof path, "%s/pg_wal/%08" PRIX32 ".history", data->path, timeline);
	return file_load(path, HISTORY_MAX, &history, &n, NULL) < 0
		       ? 0
		       : pgdata_find_timeline_end(history, DATA_PARENT);
}

/*
 * The server needs its last checkpoint record, and the WAL from that checkpoint's REDO position to
 * the minimum recovery point. pg_waldump cannot cross timelines, so only the last one is checked.
 */
bool pg_position_is_wal_damaged(const struct pgdata *data)
{
	const char *argv[] = {"pg_controldata", "--pgdata", data->path, NULL};
	uint64_t from, to, checkpoint, segment, first;
	uint32_t timeline;
	char text[8192];

	if (run_tool(data, argv, text, sizeof text) != 0)
		return false;
	checkpoint = get_control_value(text, "Latest checkpoint location:");
	from = get_control_value(text, "REDO location:");
	to = get_control_value(text, "Minimum recovery ending location:");
	segment = get_control_value(text, "Bytes per WAL segment:");
	timeline = (uint32_t)get_control_value(text, to > checkpoint ? "loc's timeline:"
								     : "checkpoint's TimeLineID:");
	if (!checkpoint || !segment || !timeline)
		return false;
	first = read_timeline_start(data, timeline) / segment * segment;
	from = from > first ? from : first;
	to = to > checkpoint ? to : checkpoint;
	return (checkpoint >= first && is_wal_unreadable(data, timeline, segment, checkpoint, 0)) ||
	       (from < to && is_wal_unreadable(data, timeline, segment, from, to));
}
