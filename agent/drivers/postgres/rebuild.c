/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/rebuild.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

/*
 * DATA.waldir is a symbolic link to the separate WAL directory. DATA.rebuild contains links to the
 * external directories that an unfinished base backup is filling.
 */
#define WAL_LINK(data)	    PG_PATH("%s.waldir", (data)->path)
#define CLAIMS(data)	    PG_PATH("%s.rebuild", (data)->path)
#define DIVERGED_KEPT	    8 /* number of directories with diverged WAL that are kept */
#define PAGE_ADDRESS_OFFSET 8 /* offset of the page's own LSN in the header of a WAL page */

/* ---- external directories ---- */

static bool read_link(const char *path, char ret[static PATH_MAX])
{
	ssize_t n = readlink(path, ret, PATH_MAX - 1);

	ret[n < 0 ? 0 : n] = '\0';
	return n > 0;
}

static int replace_link(const char *target, const char *path)
{
	const char *next = PG_PATH("%s.new", path);

	(void)unlink(next);
	return symlink(target, next) < 0 || rename(next, path) < 0 ? -errno
								   : file_sync_parent_dir(path);
}

void pg_rebuild_remember_wal_directory(const struct pgdata *data)
{
	const char *wal = PG_PATH("%s/pg_wal", data->path);
	char target[PATH_MAX], known[PATH_MAX];

	if (read_link(wal, target)) {
		if ((*target == '/' || realpath(wal, target)) &&
		    (!read_link(WAL_LINK(data), known) || strcmp(known, target) != 0))
			(void)replace_link(target, WAL_LINK(data));
	} else if (errno == EINVAL && data->record.state >= DATA_CONSISTENT) {
		(void)unlink(WAL_LINK(data));
	}
}

bool pg_rebuild_find_wal_directory(const struct pgdata *data, char ret[static PATH_MAX])
{
	return read_link(WAL_LINK(data), ret);
}

/*
 * Lists the external directories that a base backup will fill, each with its tablespace OID. The
 * OID is 0 for the WAL directory.
 */
static PGresult *list_external_directories(const struct pgdata *data, PGconn *primary)
{
	_cleanup_free_ char *sql = NULL;
	char wal[PATH_MAX], *literal;

	(void)pg_rebuild_find_wal_directory(data, wal);
	/*
	 * Quote the path into the SQL, because a replication connection does not accept parameters.
	 */
	literal = PQescapeLiteral(primary, wal, strlen(wal));
	if (!literal || asprintf(&sql,
				 "SELECT * FROM (SELECT pg_tablespace_location(oid) l, oid "
				 "FROM pg_tablespace UNION SELECT %s, 0) t WHERE l LIKE '/%%'",
				 literal) < 0)
		sql = NULL;
	PQfreemem(literal);
	return sql ? pg_query_rows(primary, sql, NULL) : NULL;
}

/* Returns the last symbolic link in `links` that leads to `directory`, or NULL. */
static const char *find_link_to(const glob_t *links, const char *directory)
{
	struct stat wanted, st;

	if (stat(directory, &wanted) < 0)
		return NULL;
	for (size_t i = links->gl_pathc; i-- > 0;)
		if (stat(links->gl_pathv[i], &st) == 0 && st.st_dev == wanted.st_dev &&
		    st.st_ino == wanted.st_ino)
			return links->gl_pathv[i];
	return NULL;
}

static void list_own_links(const struct pgdata *data, glob_t *ret)
{
	pg_files_list(ret, data->path, "/pg_wal");
	pg_files_list(ret, data->path, "/pg_tblspc/*");
	pg_files_list(ret, data->path, ".rebuild/*");
}

static void list_kept_links(const struct pgdata *data, glob_t *ret)
{
	pg_files_list(ret, data->path, ".kept-*/pg_wal");
	pg_files_list(ret, data->path, ".kept-*/pg_tblspc/*");
}

/* ---- checks ---- */

static char found_mount[PATH_MAX];
static bool allow_wal_mount;

static int stop_at_mount(const char *path, const struct stat *, int type, struct FTW *where)
{
	if (!where->level || (type != FTW_D && type != FTW_DNR) || !pg_files_is_mount_point(path) ||
	    (allow_wal_mount && where->level == 1 && strcmp(path + where->base, "pg_wal") == 0))
		return 0;
	(void)snprintf(found_mount, sizeof found_mount, "%s", path + where->base);
	return 1;
}

static bool contains_mount(const char *directory)
{
	return nftw(PG_PATH("%s/.", directory), stop_at_mount, 16, FTW_PHYS) > 0;
}

static size_t count_entries(const char *directory, const char *pattern)
{
	_cleanup_glob_ glob_t entries = {0};

	pg_files_list(&entries, directory, pattern);
	return entries.gl_pathc;
}

/* Returns whether the directory is writable, or can be created. */
static bool is_writable(const char *directory)
{
	char *path = PG_PATH("%s", directory);

	while (access(path, W_OK) < 0) {
		char *slash = strrchr(path, '/');

		if (errno != ENOENT || !slash)
			return false;
		*slash = '\0';
	}
	return true;
}

/* Returns why an external directory cannot be emptied and filled, or NULL. */
static const char *find_obstacle(const struct pgdata *data, const PGresult *directories, int row)
{
	const char *directory = PQgetvalue(directories, row, 0);
	bool tablespace = *PQgetvalue(directories, row, 1) != '0';
	size_t n = count_entries(directory, "/*") + count_entries(directory, "/.[!.]*");
	_cleanup_glob_ glob_t links = {0};

	list_own_links(data, &links);
	list_kept_links(data, &links);
	if (!is_writable(directory))
		return "is missing or not writable";
	if (contains_mount(directory))
		return "contains a mount point";
	if (n && (!find_link_to(&links, directory) ||
		  (tablespace && (n > 1 || !count_entries(directory, "/PG_*")))))
		return "contains unrelated files. Move them";
	return NULL;
}

bool pg_rebuild_check(const struct pgdata *data, PGconn *primary, bool base_backup,
		      char errmsg[static POSTGRES_TEXT_SIZE])
{
	_cleanup_rows_ PGresult *directories = NULL;

	allow_wal_mount = !base_backup;
	if (contains_mount(data->path)) {
		(void)snprintf(
			errmsg, POSTGRES_TEXT_SIZE,
			"cannot rebuild: %.24s in the data directory is a mount point. Unmount it",
			found_mount);
		return false;
	}
	if (!base_backup)
		return true;
	pg_rebuild_remember_wal_directory(data);
	directories = list_external_directories(data, primary);
	for (int i = 0; i < PQntuples(directories); i++) {
		const char *obstacle = find_obstacle(data, directories, i);

		if (!obstacle)
			continue;
		(void)snprintf(errmsg, POSTGRES_TEXT_SIZE, "cannot rebuild: %s %s",
			       PQgetvalue(directories, i, 0), obstacle);
		return false;
	}
	if (!directories)
		(void)snprintf(errmsg, POSTGRES_TEXT_SIZE, "cannot list the primary's tablespaces");
	return directories;
}

/* ---- emptying ---- */

/* Replaces `link` with a copy of the directory to which it points. */
static int copy_over_link(const char *link)
{
	char *copy = PG_PATH("%s.copy", link);
	char *argv[] = {(char *)"cp", (char *)"-aT", PG_PATH("%s/.", link), copy, NULL};
	_cleanup_close_ int fd = -1;

	if (proc_run_command(&(struct proc_program){.argv = argv}, NULL) != 0) {
		(void)pg_files_empty_directory(copy);
		return -EIO;
	}
	fd = open(copy, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || syncfs(fd) < 0 || unlink(link) < 0 || rename(copy, link) < 0)
		return -errno;
	return file_sync_parent_dir(link);
}

/*
 * Preserves an external directory (a tablespace or the WAL directory) before it is emptied, if an
 * old data directory (DATA.kept-*) still links to it. The directory is renamed and the link
 * updated. If the rename fails, the link is replaced by a copy.
 */
static int detach_kept_data(const struct pgdata *data, const char *directory)
{
	_cleanup_glob_ glob_t links = {0};
	const char *link, *suffix;
	char real[PATH_MAX], kept[PATH_MAX];

	list_kept_links(data, &links);
	link = find_link_to(&links, directory);
	if (!link)
		return 0;
	if (!realpath(directory, real))
		return -errno;
	suffix = link + strlen(data->path);
	(void)pg_files_format(kept, "%s%.*s", real, (int)strcspn(suffix, "/"), suffix);
	if (renameat2(AT_FDCWD, real, AT_FDCWD, kept, RENAME_NOREPLACE) < 0)
		return copy_over_link(link);
	(void)pg_files_make_directory(real);
	return replace_link(kept, link);
}

int pg_rebuild_empty_directories(const struct pgdata *data, PGconn *primary)
{
	_cleanup_rows_ PGresult *directories = list_external_directories(data, primary);
	int r = directories ? 0 : -ENOTCONN;

	for (int i = 0; r >= 0 && i < PQntuples(directories); i++) {
		const char *directory = PQgetvalue(directories, i, 0);

		r = find_obstacle(data, directories, i) ? -ENOTEMPTY
							: pg_files_make_directory(CLAIMS(data));
		if (r >= 0)
			r = replace_link(directory, PG_PATH("%s/%s", CLAIMS(data),
							    PQgetvalue(directories, i, 1)));
		if (r >= 0)
			r = detach_kept_data(data, directory);
		if (r >= 0)
			r = pg_files_empty_directory(directory);
	}
	return r < 0 ? r : pgdata_remove_contents(data);
}

void pg_rebuild_finish(const struct pgdata *data)
{
	(void)pg_files_empty_directory(CLAIMS(data));
	(void)rmdir(CLAIMS(data));
}

/* ---- diverged WAL ---- */

/*
 * Returns whether the segment file contains WAL beyond `lsn`. The file name alone does not show
 * this: a recycled segment has a future name, but its first page still has the old LSN.
 */
static bool has_wal_after(const char *path, uint64_t lsn)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct wal_segment segment;
	uint64_t address;
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0 ||
	    !pg_files_parse_segment(basename(path), (uint64_t)st.st_size, &segment))
		return false;
	if (segment.lsn <= lsn)
		return segment.lsn + (uint64_t)st.st_size > lsn;
	return pread(fd, &address, sizeof address, PAGE_ADDRESS_OFFSET) == sizeof address &&
	       address == segment.lsn;
}

static void prune_diverged_wal(const struct pgdata *data, const char *newest)
{
	_cleanup_glob_ glob_t directories = {0};

	pg_files_list(&directories, data->path, ".diverged-*");
	for (size_t i = 0; i + DIVERGED_KEPT < directories.gl_pathc; i++)
		if (strcmp(directories.gl_pathv[i], newest) != 0 &&
		    pg_files_empty_directory(directories.gl_pathv[i]) >= 0)
			(void)rmdir(directories.gl_pathv[i]);
}

int pg_rebuild_keep_diverged_wal(const struct pgdata *data, uint32_t timeline, uint64_t fork_lsn)
{
	const char *directory =
		PG_PATH("%s.diverged-%08" PRIX32 "-%" PRIX64, data->path, timeline, fork_lsn);
	_cleanup_glob_ glob_t files = {0};
	int r = pg_files_make_directory(directory);

	prune_diverged_wal(data, directory);
	pg_files_list(&files, data->path, PG_PATH("/pg_wal/%08" PRIX32 "*", timeline));
	for (size_t i = 0; r >= 0 && i < files.gl_pathc; i++) {
		const char *from = files.gl_pathv[i],
			   *to = PG_PATH("%s/%s", directory, basename(from));

		if (!pg_files_exist(to) &&
		    (strstr(basename(from), ".history") || has_wal_after(from, fork_lsn)))
			r = pg_files_copy(from, to);
	}
	if (r >= 0)
		pg_log_action("saved the diverged WAL of this node in %s", basename(directory));
	return r;
}
