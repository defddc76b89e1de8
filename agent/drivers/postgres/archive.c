/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/archive.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/file.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

/*
 * Besides PostgreSQL's NAME.ready and NAME.done, these files are used:
 *
 *   archive_status/NAME.held         NAME is not archived, but is missing or was rejected.
 *   archive_status/TIMELINE.adopted  The status files include the backlog of earlier primaries.
 *   DATA.archive/NAME                A standby's copy. If it is empty, NAME is already archived.
 *   pg_wal/offer-NAME                The same, in a place where the primary can read it.
 */
#define WAL_FILE(data, name) PG_PATH("%s/pg_wal/%s", (data)->path, name)
#define STATUS_FILE(data, name, status) \
	PG_PATH("%s/pg_wal/archive_status/%s.%s", (data)->path, name, status)
#define SPOOL_FILE(data, name) PG_PATH("%s.archive/%s", (data)->path, name)

#define NAME_CHARACTERS "0123456789ABCDEF.abcdefghijklmnopqrstuvwxyz"
#define FILE_NAME_SIZE	48
#define TEXT_MAX	(16 << 20)
/* limits each pass, so that a large backlog does not delay other maintenance tasks */
#define COPIES_PER_PASS 16
#define RETRY_PASSES	10
/*
 * passes for which a former primary keeps its WAL while it waits for the new primary's list of
 * unarchived files
 */
#define HANDOVER_PASSES	   30
#define FAILURES_MAX	   30
#define STALLED_PASSES	   30
#define ADOPT_SEGMENTS_MAX 65536

/* ---- the backlog: WAL files that the primary has not archived yet ---- */

bool pg_archive_parse_backlog(const char *text, struct archive_backlog *ret)
{
	struct archive_backlog b;
	char own;
	int n = 0;

	/* NOLINTNEXTLINE(cert-err34-c): a wrong number matches no database or timeline */
	if (sscanf(text, "%" SCNu64 " %" SCNx32 " %" SCNu64 " own=%c%n", &b.system_identifier,
		   &b.timeline, &b.lsn, &own, &n) != 4)
		return false;
	b.own = own == 'y';
	b.names = text + n;
	if (b.names[strspn(b.names, NAME_CHARACTERS " ")])
		return false;
	*ret = b;
	return true;
}

/*
 * Loads the saved archive backlog into *ret. Returns the buffer that *ret points into, which the
 * caller frees. The timeline is 0 if the backlog is unknown.
 */
static char *load_backlog(const struct pgdata *data, struct archive_backlog *ret)
{
	char *text = NULL;
	size_t n;

	if (file_load(SPOOL_FILE(data, "backlog"), TEXT_MAX, &text, &n, NULL) < 0 ||
	    !pg_archive_parse_backlog(text, ret))
		*ret = (struct archive_backlog){.names = ""};
	return text;
}

static int save_backlog(const struct pgdata *data, const char *text)
{
	int r = pg_files_make_directory(PG_PATH("%s.archive", data->path));

	return r < 0 ? r : pg_files_store(SPOOL_FILE(data, "backlog"), text, strlen(text));
}

/* Copies the next name of a space-separated list to `ret`. Returns false at the end of the list. */
static bool next_name(const char **names, char ret[static FILE_NAME_SIZE])
{
	const char *start = *names + strspn(*names, " ");

	*names = start + strcspn(start, " ");
	(void)snprintf(ret, FILE_NAME_SIZE, "%.*s", (int)(*names - start), start);
	return *ret;
}

static bool is_listed(const char *names, const char *name)
{
	for (const char *at = names; (at = strstr(at, name)); at++)
		if (!at[strlen(name)] || at[strlen(name)] == ' ')
			return true;
	return false;
}

/* The name of each archivable file begins with its timeline. */
static uint32_t get_timeline(const char *name)
{
	char digits[9];

	(void)snprintf(digits, sizeof digits, "%.8s", name);
	return (uint32_t)strtoul(digits, NULL, 16);
}

/* Lists the status files of all files that are not archived. */
static void list_unarchived(const struct pgdata *data, glob_t *ret)
{
	pg_files_list(ret, data->path, "/pg_wal/archive_status/*.held");
	pg_files_list(ret, data->path, "/pg_wal/archive_status/*.ready");
}

static bool is_unarchived(const struct pgdata *data, const char *name)
{
	return pg_files_exist(STATUS_FILE(data, name, "ready")) ||
	       pg_files_exist(STATUS_FILE(data, name, "held"));
}

static void get_name_from_status(const char *path, char ret[static FILE_NAME_SIZE])
{
	(void)snprintf(ret, FILE_NAME_SIZE, "%.*s", (int)(strrchr(path, '.') - basename(path)),
		       basename(path));
}

bool pg_archive_has_backlog(const struct pgdata *data)
{
	_cleanup_glob_ glob_t files = {0};

	list_unarchived(data, &files);
	return files.gl_pathc;
}

/*
 * Removes the matching files unless they are listed in `names`. The prefix "offer-" is ignored when
 * names are compared.
 */
static void remove_unlisted(const struct pgdata *data, const char *pattern, const char *names)
{
	_cleanup_glob_ glob_t files = {0};

	pg_files_list(&files, data->path, pattern);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		const char *name = basename(files.gl_pathv[i]), *dash = strchr(name, '-');

		if (!is_listed(names, dash ? dash + 1 : name))
			(void)unlink(files.gl_pathv[i]);
	}
}

static void remove_unlisted_copies(const struct pgdata *data, const char *names)
{
	remove_unlisted(data, ".archive/[0-9A-F]*", names);
	remove_unlisted(data, ".archive/.*.tmp", "");
	remove_unlisted(data, "/pg_wal/offer-*", names);
}

/* Reads a file in another server's pg_wal. Returns NULL if that is impossible. */
static PGresult *read_remote_file(PGconn *conn, const char *name)
{
	PGresult *rows = PQexecParams(conn,
				      "SELECT pg_read_binary_file('pg_wal/' || $1) "
				      "WHERE (pg_stat_file('pg_wal/' || $1, true)).size >= 0",
				      1, NULL, &name, NULL, NULL, 1);

	if (PQntuples(rows) == 1)
		return rows;
	PQclear(rows);
	return NULL;
}

static int store_remote_file(const PGresult *rows, const char *path)
{
	return pg_files_store(path, PQgetvalue(rows, 0, 0), (size_t)PQgetlength(rows, 0, 0));
}

/*
 * Returns whether Holdfast can ignore WAL archiving. That is the case if archive_mode is "off", or
 * if it is "always", where each standby archives its own WAL.
 */
static bool is_archiving_unmanaged(PGconn *conn)
{
	return pg_query_number(conn, "SELECT 1 WHERE current_setting('archive_mode') <> 'on'",
			       NULL);
}

static void forget_backlog(const struct maintenance_pass *pass)
{
	(void)unlink(SPOOL_FILE(&pass->instance->data, "backlog"));
	remove_unlisted(&pass->instance->data, ".archive/[0-9A-F]*", "");
	pass->flags->hold_wal = false;
	pg_warning_clear(PG_WARNING_ARCHIVE);
	pg_warning_clear(PG_WARNING_ARCHIVE_GAP);
}

/* ---- standby ---- */

/*
 * Queries the primary's WAL position and its list of unarchived files. Returns NULL on failure. The
 * position is read first, so that a segment that is completed between the two queries is not
 * overlooked.
 */
static PGresult *query_backlog(PGconn *primary)
{
	_cleanup_rows_ PGresult *position = pg_query_rows(
		primary,
		"SELECT concat_ws(' ', system_identifier, t, (l - '0/0') - (l - '0/0') % "
		"pg_size_bytes(current_setting('wal_segment_size')), 'own=n') "
		"FROM pg_control_system(), pg_current_wal_flush_lsn() l, "
		"substr(pg_walfile_name(l), 1, 8) t WHERE "
		"(pg_stat_file('pg_wal/archive_status/' || t || '.adopted', true)).size = 0",
		NULL);

	if (PQntuples(position) != 1)
		return NULL;
	/* The directory is read twice, because one scan can miss a file that is being renamed. */
	return pg_query_rows(primary,
			     "SELECT concat($1::text, string_agg(DISTINCT ' ' || n, '')) "
			     "FROM (SELECT pg_ls_dir('pg_wal/archive_status', false, false) f "
			     "FROM generate_series(1, 2)) d, "
			     "substring(f, '^([0-9A-F]{8}[0-9A-Fa-z.]*)[.](?:ready|held)$') n",
			     PQgetvalue(position, 0, 0));
}

/*
 * Returns whether there is enough free space to copy a WAL file. When archiving fails, WAL fills
 * the primary's disk, and the copies must not fill the standby's disk as well.
 */
static bool has_room_for_copy(const struct pgdata *data)
{
	struct statvfs fs;

	return statvfs(SPOOL_FILE(data, ""), &fs) == 0 && fs.f_bavail > fs.f_blocks / 20;
}

/*
 * On a former primary, preserves a WAL file that the new primary lists as unarchived. If this node
 * has already archived the file, an empty marker is saved instead of a copy.
 */
static int save_own_file(const struct pgdata *data, const char *name)
{
	if (pg_files_exist(SPOOL_FILE(data, name)))
		return 0;
	if (pg_files_exist(STATUS_FILE(data, name, "done")))
		return pg_files_store(SPOOL_FILE(data, name), "", 0);
	if (!is_unarchived(data, name) || !pg_files_exist(WAL_FILE(data, name)))
		return 0;
	return has_room_for_copy(data) ? pg_files_copy(WAL_FILE(data, name), SPOOL_FILE(data, name))
				       : -ENOSPC;
}

static int hand_over_own_files(const struct pgdata *data, uint32_t timeline, const char *names)
{
	char name[FILE_NAME_SIZE];
	int r = 0;

	while (r >= 0 && next_name(&names, name))
		if (get_timeline(name) <= timeline)
			r = save_own_file(data, name);
	return r;
}

/*
 * Discards a standby's archive status files. They are either left over from its time as the
 * primary, or were copied from the current primary by pg_rewind.
 */
static void discard_status_files(const struct pgdata *data)
{
	_cleanup_glob_ glob_t files = {0};
	char name[FILE_NAME_SIZE];

	list_unarchived(data, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		get_name_from_status(files.gl_pathv[i], name);
		if (pg_files_exist(WAL_FILE(data, name)))
			(void)rename(files.gl_pathv[i], STATUS_FILE(data, name, "done"));
		else
			(void)unlink(files.gl_pathv[i]);
	}
}

/*
 * Makes the standby's copy of a WAL file available to the primary. This is done if the primary
 * lacks the file, or if the copy is empty, which marks the file as already archived.
 */
static void offer_copy(const struct maintenance_pass *pass, const char *name, bool empty)
{
	const struct pgdata *data = &pass->instance->data;
	const char *offer = PG_PATH("%s/pg_wal/offer-%s", data->path, name);

	if (!pg_files_exist(offer) &&
	    (empty ||
	     pg_query_number(pass->primary,
			     "SELECT 1 WHERE pg_stat_file('pg_wal/' || $1, true) IS NULL", name)))
		(void)pg_files_copy(SPOOL_FILE(data, name), offer);
}

/*
 * Copies WAL files that the primary has not archived yet. A file is copied if the standby lacks it,
 * or if it was already unarchived in the previous pass. Copies are needed because a standby
 * recycles WAL without waiting for the archiver, and has no WAL from before its base backup.
 */
static int copy_waiting_files(const struct maintenance_pass *pass,
			      const struct archive_backlog *now, const char *previous)
{
	const struct pgdata *data = &pass->instance->data;
	const char *names = now->names;
	char name[FILE_NAME_SIZE];
	int r = 0, copies = 0;

	while (r >= 0 && copies < COPIES_PER_PASS && next_name(&names, name)) {
		_cleanup_rows_ PGresult *file = NULL;
		struct stat st;

		if (stat(SPOOL_FILE(data, name), &st) == 0) {
			if (pass->local && get_timeline(name) < now->timeline)
				offer_copy(pass, name, st.st_size == 0);
			continue;
		}
		if (pass->local && !is_listed(previous, name) &&
		    pg_files_exist(WAL_FILE(data, name)))
			continue;
		if (!has_room_for_copy(data))
			return -ENOSPC;
		file = read_remote_file(pass->primary, name);
		r = file ? store_remote_file(file, SPOOL_FILE(data, name)) : 0;
		copies += file != NULL;
	}
	return r;
}

static int track_backlog(const struct maintenance_pass *pass, const char *text)
{
	const struct pgdata *data = &pass->instance->data;
	struct archive_backlog last, now;
	_cleanup_free_ char *last_text = load_backlog(data, &last);
	int r = 0;

	if (!pg_archive_parse_backlog(text, &now))
		return -EBADMSG;
	if (last.system_identifier != now.system_identifier)
		remove_unlisted_copies(data, "");
	else if (last.own && last.timeline < now.timeline)
		r = hand_over_own_files(data, last.timeline, now.names);
	if (r >= 0 && (!last_text || strcmp(last_text, text) != 0))
		r = save_backlog(data, text);
	if (r < 0)
		return r;
	/*
	 * Change the archive status files only while the local server runs. While the server is
	 * down, the data directory may hold unrelated data, or a resync may be overwriting it.
	 */
	if (pass->local)
		discard_status_files(data);
	pass->flags->hold_wal = false;
	remove_unlisted_copies(data, now.names);
	return copy_waiting_files(pass, &now, last.names);
}

void pg_archive_maintain_standby(const struct maintenance_pass *pass)
{
	_cleanup_rows_ PGresult *backlog = NULL;
	int r;

	if (is_archiving_unmanaged(pass->primary)) {
		forget_backlog(pass);
		return;
	}
	backlog = query_backlog(pass->primary);
	r = backlog ? track_backlog(pass, PQgetvalue(backlog, 0, 0)) : 0;
	if (!backlog && pass->directive->follow && pass->number >= HANDOVER_PASSES)
		pass->flags->hold_wal = false;
	pg_warning_clear(PG_WARNING_ARCHIVE_GAP);
	if (r < 0)
		pg_warning_set(PG_WARNING_ARCHIVE,
			       "cannot keep a copy of the primary's unarchived WAL: %s",
			       strerror(-r));
	else
		pg_warning_clear(PG_WARNING_ARCHIVE);
}

/* ---- a new primary adopts the backlog ---- */

struct wal_history {
	const char *text; /* the history file of `timeline` */
	uint32_t timeline;
	uint64_t start_lsn, segment_size;
};

/*
 * Returns the timeline on which the segment at `lsn` was completed. The result is at least `first`.
 */
static uint32_t find_segment_timeline(const struct wal_history *h, uint32_t first, uint64_t lsn)
{
	while (first < h->timeline &&
	       pgdata_find_timeline_end(h->text, first) < lsn + h->segment_size)
		first++;
	return first;
}

/*
 * Takes over the archiving of one WAL file: creates its .held status file, and moves this node's
 * saved copy, if any, into pg_wal. review_held_files() later queues the file for the archiver.
 */
static int adopt_file(const struct pgdata *data, const char *name)
{
	const char *copy = SPOOL_FILE(data, name), *wal = WAL_FILE(data, name);
	struct stat st;
	bool has_copy = stat(copy, &st) == 0;
	int r = 0;

	if (has_copy && st.st_size == 0)
		return 0;
	/* Ignore missing .partial and .backup files, because recovery does not need them. */
	if (!has_copy && !pg_files_exist(wal) &&
	    (strstr(name, ".partial") || strstr(name, ".backup")))
		return 0;
	if (!is_unarchived(data, name))
		r = pg_files_store(STATUS_FILE(data, name, "held"), "", 0);
	(void)unlink(STATUS_FILE(data, name, "done"));
	if (r < 0 || !has_copy)
		return r;
	return rename(copy, wal) == 0 ? file_sync_parent_dir(wal) : pg_files_copy(copy, wal);
}

/*
 * Recreates missing .ready files. PostgreSQL does not sync these files, so a power failure can lose
 * the newest ones.
 */
static int restore_lost_status_files(const struct pgdata *data, struct wal_segment end,
				     uint64_t size)
{
	char name[WAL_NAME_SIZE];
	int r = 0;

	while (r >= 0 && end.lsn >= size) {
		end.lsn -= size;
		pg_files_format_segment(end, size, name);
		if (!pg_files_exist(WAL_FILE(data, name)))
			break;
		if (!is_unarchived(data, name) && !pg_files_exist(STATUS_FILE(data, name, "done")))
			r = pg_files_store(STATUS_FILE(data, name, "held"), "", 0);
	}
	return r;
}

/*
 * Takes over the archiving of the WAL files that were unarchived at the previous primary's recorded
 * position, and of all files completed since then.
 */
static int adopt_files(const struct pgdata *data, const struct archive_backlog *b,
		       const struct wal_history *h)
{
	uint64_t size = h->segment_size, end = pgdata_find_timeline_end(h->text, b->timeline);
	struct wal_segment s;
	char name[FILE_NAME_SIZE];
	int r = 0;

	for (const char *names = b->names; r >= 0 && next_name(&names, name);)
		if (get_timeline(name) < h->timeline &&
		    (!pg_files_parse_segment(name, size, &s) ||
		     find_segment_timeline(h, s.timeline, s.lsn) == s.timeline))
			r = adopt_file(data, name);
	/*
	 * Stop if the previous primary's timeline is not in this server's history, as happens after
	 * an older backup was restored.
	 */
	if (!end)
		return r;
	for (uint32_t t = b->timeline + 1; r >= 0 && t < h->timeline; t++)
		if (pgdata_find_timeline_end(h->text, t))
			r = adopt_file(data, PG_PATH("%08" PRIX32 ".history", t));
	s = (struct wal_segment){b->timeline,
				 (b->own || end < b->lsn ? end : b->lsn) / size * size};
	if (r >= 0 && b->own)
		r = restore_lost_status_files(data, s, size);
	if (s.lsn + ADOPT_SEGMENTS_MAX * size < h->start_lsn)
		s.lsn = (h->start_lsn / size - ADOPT_SEGMENTS_MAX) * size;
	for (; r >= 0 && s.lsn + size <= h->start_lsn; s.lsn += size) {
		s.timeline = find_segment_timeline(h, s.timeline, s.lsn);
		pg_files_format_segment(s, size, name);
		r = adopt_file(data, name);
	}
	return r;
}

static int adopt_backlog(const struct maintenance_pass *pass, uint32_t timeline)
{
	const struct pgdata *data = &pass->instance->data;
	const char *name = PG_PATH("%08" PRIX32, timeline);
	uint64_t identifier = pgdata_system_identifier(data);
	struct archive_backlog b;
	_cleanup_free_ char *text = load_backlog(data, &b), *history = NULL;
	struct wal_history h = {.timeline = timeline};
	size_t n;
	int r;

	if (text && b.own && b.timeline == timeline &&
	    pg_files_exist(STATUS_FILE(data, name, "adopted")))
		return 0;
	r = file_load(PG_PATH("%s/pg_wal/%s.history", data->path, name), TEXT_MAX, &history, &n,
		      NULL);
	h.segment_size = pg_query_number(
		pass->local, "SELECT pg_size_bytes(current_setting('wal_segment_size'))", NULL);
	if (r < 0 || !h.segment_size)
		return r < 0 ? r : -ENOTCONN;
	h.text = history;
	h.start_lsn = pgdata_find_timeline_end(history, DATA_PARENT);
	if (b.system_identifier == identifier)
		r = adopt_files(data, &b, &h);
	remove_unlisted(data, "/pg_wal/archive_status/*.adopted", "");
	if (r >= 0)
		r = pg_files_store(STATUS_FILE(data, name, "adopted"), "", 0);
	if (r < 0)
		return r;
	remove_unlisted_copies(data, "");
	return save_backlog(
		data, PG_PATH("%" PRIu64 " %s %" PRIu64 " own=y", identifier, name, h.start_lsn));
}

/* ---- primary ---- */

/*
 * Fetches from one standby the WAL files that this primary lacks, and the markers for files that
 * the previous primary has already archived.
 */
static void accept_offers(const struct maintenance_pass *pass, const struct postgres_peer *peer)
{
	const struct pgdata *data = &pass->instance->data;
	PGconn *conn = pg_maintenance_connect(pass->instance, peer->addresses);
	_cleanup_rows_ PGresult *offers = pg_query_rows(
		conn, "SELECT f FROM pg_ls_dir('pg_wal', false, false) f WHERE f LIKE 'offer-%'",
		NULL);
	_cleanup_glob_ glob_t files = {0};

	list_unarchived(data, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		_cleanup_rows_ PGresult *file = NULL;
		char name[FILE_NAME_SIZE];
		const char *offer;
		int row;

		get_name_from_status(files.gl_pathv[i], name);
		row = pg_query_find_row(offers, PG_PATH("offer-%s", name));
		if (row < 0)
			continue;
		offer = PQgetvalue(offers, row, 0);
		if (pg_query_number(
			    conn,
			    "SELECT 1 FROM pg_stat_file('pg_wal/' || $1, true) WHERE size = 0",
			    offer))
			(void)rename(files.gl_pathv[i], STATUS_FILE(data, name, "done"));
		else if (!pg_files_exist(WAL_FILE(data, name)))
			file = read_remote_file(conn, offer);
		if (file && PQgetlength(file, 0, 0) &&
		    store_remote_file(file, WAL_FILE(data, name)) >= 0)
			(void)rename(files.gl_pathv[i], STATUS_FILE(data, name, "ready"));
	}
	PQfinish(conn);
}

/*
 * Warns if files wait for the archiver, and it has neither archived one nor failed for a while.
 * PostgreSQL reports nothing if archive_command hangs or is empty.
 */
static void check_archiver_progress(const struct maintenance_pass *pass, uint64_t archived)
{
	static uint64_t last_archived;
	static unsigned int stalled_passes;
	_cleanup_glob_ glob_t files = {0};
	char name[FILE_NAME_SIZE];

	pg_files_list(&files, pass->instance->data.path, "/pg_wal/archive_status/*.ready");
	stalled_passes = files.gl_pathc && archived == last_archived ? stalled_passes + 1 : 0;
	last_archived = archived;
	if (stalled_passes < STALLED_PASSES) {
		pg_warning_clear(PG_WARNING_ARCHIVE);
		return;
	}
	get_name_from_status(files.gl_pathv[0], name);
	pg_warning_set(PG_WARNING_ARCHIVE, "archiving is stuck at %s. Check archive_command", name);
}

/*
 * Warns if archiving fails, and keeps a WAL file of the previous primary from blocking the archiver
 * (U41). That primary may already have archived the file, and an archive_command that rejects
 * duplicates would then fail forever.
 *
 * The file's status is changed from .ready to .held, preferably while the archiver is idle: a
 * running attempt could no longer record its success.
 */
static void check_archiver(const struct maintenance_pass *pass, uint32_t timeline)
{
	static uint64_t handled_failures;
	const struct pgdata *data = &pass->instance->data;
	_cleanup_rows_ PGresult *rows = pg_query_rows(
		pass->local,
		"SELECT last_failed_wal, failed_count, EXISTS (SELECT FROM pg_stat_activity "
		"WHERE wait_event = 'ArchiverMain'), archived_count FROM pg_stat_archiver",
		NULL);
	const char *name = rows ? PQgetvalue(rows, 0, 0) : "";
	uint64_t failures = rows ? strtoull(PQgetvalue(rows, 0, 1), NULL, 10) : 0;

	if (!is_unarchived(data, name)) {
		check_archiver_progress(pass,
					rows ? strtoull(PQgetvalue(rows, 0, 3), NULL, 10) : 0);
		handled_failures = failures;
		return;
	}
	if (get_timeline(name) >= timeline) {
		pg_warning_set(PG_WARNING_ARCHIVE,
			       "archiving of WAL file %s is failing. See the server log", name);
		return;
	}
	pg_warning_set(PG_WARNING_ARCHIVE,
		       "archiving of the previous primary's WAL is failing. See the server log");
	if (failures > handled_failures + (*PQgetvalue(rows, 0, 2) == 't' ? 0 : FAILURES_MAX) &&
	    rename(STATUS_FILE(data, name, "ready"), STATUS_FILE(data, name, "held")) == 0)
		handled_failures = failures;
}

/*
 * Examines the WAL files that are held back from the archiver, and warns about missing files. If
 * `retry` is true, queues the remaining files for archiving.
 */
static void review_held_files(const struct maintenance_pass *pass, bool retry)
{
	const struct pgdata *data = &pass->instance->data;
	_cleanup_glob_ glob_t files = {0};
	char name[FILE_NAME_SIZE];
	bool gap = false;

	pg_files_list(&files, data->path, "/pg_wal/archive_status/*.held");
	for (size_t i = 0; i < files.gl_pathc; i++) {
		get_name_from_status(files.gl_pathv[i], name);
		if (pg_files_exist(STATUS_FILE(data, name, "done"))) {
			(void)unlink(files.gl_pathv[i]);
		} else if (pg_files_exist(WAL_FILE(data, name))) {
			if (retry)
				(void)rename(files.gl_pathv[i], STATUS_FILE(data, name, "ready"));
		} else if (!gap) {
			gap = true;
			pg_warning_set(
				PG_WARNING_ARCHIVE_GAP,
				"the WAL archive may have a gap at %s. Take a new base backup",
				name);
		}
	}
	if (!gap)
		pg_warning_clear(PG_WARNING_ARCHIVE_GAP);
}

void pg_archive_maintain_primary(const struct maintenance_pass *pass)
{
	static unsigned int retry_at, retries;
	static bool was_inherited;
	const struct postgres_directive *directive = pass->directive;
	uint32_t timeline = (uint32_t)pg_query_number(
		pass->local,
		"SELECT ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint",
		NULL);
	_cleanup_glob_ glob_t files = {0};
	bool inherited = false, retry = pass->number >= retry_at, wake;
	int r;

	if (!timeline)
		return;
	if (is_archiving_unmanaged(pass->local)) {
		forget_backlog(pass);
		return;
	}
	r = adopt_backlog(pass, timeline);
	if (r == -ENOTCONN)
		return; /* The server has shut down during this pass. */
	if (r < 0) {
		pg_warning_set(PG_WARNING_ARCHIVE,
			       "cannot queue the previous primary's WAL for archiving: %s",
			       strerror(-r));
		return;
	}
	pass->flags->hold_wal = false;
	list_unarchived(&pass->instance->data, &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		inherited |= get_timeline(basename(files.gl_pathv[i])) < timeline;
	for (uint8_t i = 0; inherited && i < directive->n_peers; i++)
		if (directive->peers[i].member)
			accept_offers(pass, &directive->peers[i]);
	review_held_files(pass, retry);
	/* Retry with backoff, because each rejected file blocks the archiver for a few seconds. */
	if (retry)
		retry_at = pass->number + RETRY_PASSES * ++retries;
	/*
	 * Wake the archiver for inherited files. The archiver is not notified when Holdfast changes
	 * the status files, and it sleeps for a minute after a failure.
	 */
	was_inherited |= inherited;
	wake = was_inherited &&
	       pg_query_number(pass->local,
			       "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'ArchiverMain'",
			       NULL);
	check_archiver(pass, timeline);
	if (wake) {
		pg_query_wake_process(pass->local, "archiver");
		was_inherited = false;
	}
}
