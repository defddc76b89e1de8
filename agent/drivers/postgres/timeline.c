/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/timeline.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/warnings.h"
#include "include/proc.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RESTORE_TIMEOUT_US (5 * USEC_PER_SEC)
/* Ends the search if restore_command delivers a file for any name. */
#define SKIPPED_MAX 10000
/* PostgreSQL restores history files to the same path. */
#define RESTORED_FILE "pg_wal/RECOVERYHISTORY"
#define HISTORY_PATH(data, timeline) \
	PG_PATH("%s/pg_wal/%08" PRIX32 ".history", (data)->path, timeline)

/* Returns a script that fetches a history file into the data directory $0. The caller frees it. */
static char *expand_restore_command(const char *command, uint32_t timeline)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	(void)fputs("cd \"$0\" || exit 126\n", out);
	for (const char *at = command; *at; at++) {
		if (*at != '%' || !at[1] || !strchr("%frp", at[1]))
			(void)fputc(*at, out);
		else if (*++at == 'f')
			(void)fprintf(out, "%08" PRIX32 ".history", timeline);
		else
			(void)fputs(*at == 'p'	 ? RESTORED_FILE
				    : *at == 'r' ? "000000000000000000000000"
						 : "%",
				    out);
	}
	return fclose(out) == 0 ? TAKE_PTR(text) : NULL;
}

/* Returns 1 if the archive has the timeline, 0 if restore_command does not find it, or -errno. */
static int is_archived(const struct pgdata *data, const char *command, uint32_t timeline)
{
	_cleanup_free_ char *script = expand_restore_command(command, timeline);
	const char *argv[] = {"/bin/sh", "-c", script, data->path, NULL};
	const char *restored = PG_PATH("%s/" RESTORED_FILE, data->path);
	struct proc_result result;
	bool delivered;

	if (!script)
		return -ENOMEM;
	(void)unlink(restored);
	result = proc_run_and_wait(&(struct proc_program){.argv = (char **)(uintptr_t)argv,
							  .timeout_us = RESTORE_TIMEOUT_US,
							  .dies_with_parent = true},
				   NULL);
	delivered = unlink(restored) == 0;
	/* As for PostgreSQL, an exit status above 125 is an error rather than a missing file. */
	if (result.outcome != PROC_EXITED || result.code > 125)
		return -EIO;
	return result.code == 0 && delivered;
}

void pg_timeline_skip_archived(const struct pgdata *data, PGconn *local)
{
	/* The server's own value is overridden, so the configuration files are read. */
	_cleanup_rows_ PGresult *rows =
		pg_query_rows(local,
			      "SELECT setting FROM pg_file_settings "
			      "WHERE lower(name) = 'restore_command' ORDER BY seqno DESC LIMIT 1",
			      NULL);
	const char *command = PQntuples(rows) == 1 ? PQgetvalue(rows, 0, 0) : "";
	uint32_t first = pgdata_newest_timeline(data) + 1, next = first;
	int r = rows ? 0 : -EIO;

	for (; *command && next - first < SKIPPED_MAX; next++) {
		r = is_archived(data, command, next);
		if (r <= 0)
			break;
		r = pg_files_store(HISTORY_PATH(data, next), DATA_PLACEHOLDER,
				   strlen(DATA_PLACEHOLDER));
		if (r < 0)
			break;
	}
	if (r < 0)
		pg_log_action("using timeline %" PRIu32
			      ", although restore_command could not show that it is unused",
			      next);
	else if (next != first)
		pg_log_action("using timeline %" PRIu32
			      ", because the WAL archive already has timeline %" PRIu32,
			      next, next - 1);
}

int pg_timeline_remove_unused_placeholders(const struct pgdata *data)
{
	uint32_t newest = pgdata_newest_timeline(data), last = newest;

	while (pgdata_is_placeholder(data, last + 1))
		last++;
	/* Remove from the top, so that an interruption leaves no gap. */
	for (; last > newest; last--)
		if (unlink(HISTORY_PATH(data, last)) < 0)
			return -errno;
	return 0;
}

void pg_timeline_unqueue_placeholders(const struct pgdata *data)
{
	_cleanup_glob_ glob_t queued = {0};

	pg_files_list(&queued, data->path, "/pg_wal/archive_status/*.history.ready");
	for (size_t i = 0; i < queued.gl_pathc; i++) {
		const char *path = queued.gl_pathv[i];

		if (pgdata_is_placeholder(data, (uint32_t)strtoul(basename(path), NULL, 16)))
			(void)rename(path,
				     PG_PATH("%.*s.done", (int)(strrchr(path, '.') - path), path));
	}
}
