/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/pgdata.h"

#include "agent/drivers/postgres/files.h"
#include "lib/util/file.h"
#include "lib/util/hash.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define STATE_FILE_FORMAT "%s.holdfast"
#define STATE_FILE_SIZE	  160 /* fits into one sector, so writes are atomic */
#define CONTROL_FILE	  "global/pg_control"
#define STANDBY_SIGNAL	  "standby.signal"
#define BACKUP_LABEL	  "backup_label"
#define INITDB_DATABASES  3 /* template0, template1 and postgres */

static const char *const state_names[DATA_STATE_COUNT_] = {
	"foreign", "copying", "rewound", "copied", "whole", "forked", "ahead"};

static char *format_data_path(const struct pgdata *data, const char *name,
			      char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/%s", data->path, name);
	return ret;
}

/*
 * Reads the beginning of a file into `ret` as a string, which is empty if the file cannot be read.
 */
static void read_file_prefix(const char *path, char *ret, size_t size)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);

	memset(ret, 0, size);
	if (fd >= 0 && file_read(fd, ret, size - 1) < 0)
		memset(ret, 0, size);
}

/* ---- the state file ---- */

int pgdata_parse_record(const char *text, struct pgdata_record *ret)
{
	struct pgdata_record record = {.primary_timeline = UINT32_MAX};
	char state_name[16];

	/* NOLINTNEXTLINE(cert-err34-c): a wrong number names other data */
	if (sscanf(text,
		   "%15s id=%" SCNu32 " other=%" SCNu32 " chosen=%" SCNu32 " inode=%" SCNu64
		   " born=%" SCNu64 " primary=%" SCNu32,
		   state_name, &record.id, &record.peer, &record.chosen, &record.inode,
		   &record.birth_time_s, &record.primary_timeline) < 6)
		return -EINVAL;
	while (record.state < DATA_STATE_COUNT_ &&
	       strcmp(state_names[record.state], state_name) != 0)
		record.state++;
	if (record.state == DATA_STATE_COUNT_)
		return -EINVAL;
	*ret = record;
	return 0;
}

static void fill_record_identity(const struct pgdata *data, struct pgdata_record *ret)
{
	char path[PATH_MAX];
	struct statx st = {0};

	(void)statx(AT_FDCWD, format_data_path(data, CONTROL_FILE, path), 0,
		    STATX_INO | STATX_BTIME, &st);
	ret->id = data->id;
	ret->peer = data->peer;
	ret->inode = st.stx_ino;
	ret->birth_time_s = st.stx_mask & STATX_BTIME ? (uint64_t)st.stx_btime.tv_sec : 0;
}

static void mark_ahead_if_peer_changed(struct pgdata *data)
{
	if (data->peer && data->record.peer && data->record.peer != data->peer &&
	    data->record.state >= DATA_CONSISTENT)
		data->record.state = DATA_AHEAD;
}

/*
 * Returns whether the data come from a base backup that Holdfast has started. pg_basebackup writes
 * the backup label first and the control file last, whereas pg_rewind keeps the control file.
 */
static bool has_our_backup_label(const struct pgdata *data)
{
	char path[PATH_MAX], text[512];

	read_file_prefix(format_data_path(data, BACKUP_LABEL, path), text, sizeof text);
	return strstr(text, "\nLABEL: " DATA_LABEL "\n");
}

void pgdata_load_state(struct pgdata *data)
{
	char path[PATH_MAX], text[STATE_FILE_SIZE + 1];
	struct pgdata_record *record = &data->record, real;

	(void)snprintf(path, sizeof path, STATE_FILE_FORMAT, data->path);
	read_file_prefix(path, text, sizeof text);
	fill_record_identity(data, &real);
	if (pgdata_parse_record(text, record) < 0 || record->id != data->id)
		*record = (struct pgdata_record){0};
	if (record->state == DATA_COPYING && (!real.inode || has_our_backup_label(data)))
		return;
	if (record->inode != real.inode || record->birth_time_s != real.birth_time_s)
		record->state = DATA_FOREIGN;
	/* Detect a standby that was promoted outside Holdfast. */
	if (record->state == DATA_CONSISTENT &&
	    access(format_data_path(data, STANDBY_SIGNAL, path), F_OK) < 0)
		record->state = DATA_FOREIGN;
	/*
	 * A backup_label means that a backup was restored over the data directory. DATA_AHEAD is
	 * exempt, because it includes restored data that an administrator has deliberately
	 * promoted.
	 */
	if ((record->state == DATA_CONSISTENT || record->state == DATA_FORKED) &&
	    pgdata_has_backup_label(data))
		record->state = DATA_FOREIGN;
	mark_ahead_if_peer_changed(data);
}

bool pgdata_is_replaced(const struct pgdata *data)
{
	char path[PATH_MAX];
	struct stat st;

	if (data->record.state < DATA_CONSISTENT)
		return false;
	return stat(format_data_path(data, CONTROL_FILE, path), &st) < 0
		       ? errno == ENOENT
		       : st.st_ino != data->record.inode;
}

void pgdata_set_peer(struct pgdata *data, const char *peer)
{
	data->peer = peer ? crc32c(0, peer, strlen(peer)) : 0;
	mark_ahead_if_peer_changed(data);
}

int pgdata_save_state(struct pgdata *data, enum pgdata_state state)
{
	char path[PATH_MAX], text[STATE_FILE_SIZE];
	struct pgdata_record record = {
		.state = state,
		.chosen = data->record.chosen,
		.primary_timeline = state >= DATA_CONSISTENT ? data->record.primary_timeline : 0};
	_cleanup_close_ int fd = -1;
	int n, r;

	fill_record_identity(data, &record);
	n = snprintf(text, sizeof text,
		     "%s id=%" PRIu32 " other=%" PRIu32 " chosen=%" PRIu32 " inode=%" PRIu64
		     " born=%" PRIu64 " primary=%" PRIu32,
		     state_names[state], record.id, record.peer, record.chosen, record.inode,
		     record.birth_time_s, record.primary_timeline);
	memset(text + n, ' ', sizeof text - (size_t)n);
	text[sizeof text - 1] = '\n';
	(void)snprintf(path, sizeof path, STATE_FILE_FORMAT, data->path);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	r = fd < 0 ? -errno : file_write_all(fd, text, sizeof text);
	if (r >= 0 && fdatasync(fd) < 0)
		r = -errno;
	if (r >= 0 && data->record.state == DATA_FOREIGN) /* the file may be new */
		r = file_sync_parent_dir(path);
	if (r >= 0)
		data->record = record;
	return r;
}

/* ---- queries ---- */

unsigned int pgdata_major_version(const struct pgdata *data)
{
	char path[PATH_MAX], text[8];

	read_file_prefix(format_data_path(data, "PG_VERSION", path), text, sizeof text);
	return (unsigned int)strtoul(text, NULL, 10);
}

/* The control file begins with the system identifier, in the byte order of the machine. */
uint64_t pgdata_system_identifier(const struct pgdata *data)
{
	char path[PATH_MAX], start[sizeof(uint64_t) + 1];
	uint64_t identity;

	read_file_prefix(format_data_path(data, CONTROL_FILE, path), start, sizeof start);
	memcpy(&identity, start, sizeof identity);
	return identity;
}

/*
 * Counts the files whose name is a number followed by `suffix`, and raises *ret_max to the greatest
 * number.
 */
static unsigned int count_numbered_files(const struct pgdata *data, const char *directory,
					 const char *suffix, uint32_t *ret_max)
{
	char path[PATH_MAX], *end;
	DIR *dir = opendir(format_data_path(data, directory, path));
	const struct dirent *entry;
	unsigned int n = 0;

	while (dir && (entry = readdir(dir))) {
		uint32_t number = (uint32_t)strtoul(entry->d_name, &end, 16);

		if (end == entry->d_name || strcmp(end, suffix) != 0)
			continue;
		n++;
		*ret_max = number > *ret_max ? number : *ret_max;
	}
	if (dir)
		(void)closedir(dir);
	return n;
}

bool pgdata_is_empty(const struct pgdata *data)
{
	DIR *dir = opendir(data->path);
	const struct dirent *entry;
	bool empty = true;

	if (!dir)
		return errno == ENOENT;
	while (empty && (entry = readdir(dir)))
		empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
			strcmp(entry->d_name, "lost+found") == 0;
	(void)closedir(dir);
	return empty;
}

bool pgdata_has_user_databases(const struct pgdata *data)
{
	uint32_t most = 0;

	return count_numbered_files(data, "base", "", &most) > INITDB_DATABASES;
}

bool pgdata_has_backup_label(const struct pgdata *data)
{
	return pg_files_exist(PG_PATH("%s/" BACKUP_LABEL, data->path));
}

bool pgdata_is_placeholder(const struct pgdata *data, uint32_t timeline)
{
	char text[sizeof DATA_PLACEHOLDER + 1];

	read_file_prefix(PG_PATH("%s/pg_wal/%08" PRIX32 ".history", data->path, timeline), text,
			 sizeof text);
	return strcmp(text, DATA_PLACEHOLDER) == 0;
}

uint32_t pgdata_newest_timeline(const struct pgdata *data)
{
	uint32_t newest = 1; /* timeline 1 has no history file */

	(void)count_numbered_files(data, "pg_wal", ".history", &newest);
	while (newest > 1 && pgdata_is_placeholder(data, newest))
		newest--;
	return newest;
}

/* A history file has one line for each ancestor: its number, the switch point, and the reason. */
/* Reads the entry at or after *cursor in a history file, and advances. Returns false at the end. */
static bool read_history_entry(const char **cursor, struct log_position *ret)
{
	while (**cursor) {
		const char *line = *cursor + strspn(*cursor, "\n");
		uint32_t number, high, low;

		*cursor = line + strcspn(line, "\n");
		/* NOLINTNEXTLINE(cert-err34-c): the server has written it */
		if (sscanf(line, "%" SCNu32 " %" SCNx32 "/%" SCNx32, &number, &high, &low) == 3) {
			*ret = (struct log_position){(uint64_t)high << 32 | low, number};
			return true;
		}
	}
	return false;
}

uint64_t pgdata_find_timeline_end(const char *history, uint32_t timeline)
{
	struct log_position entry;
	uint64_t end = 0;

	while (read_history_entry(&history, &entry))
		if (entry.timeline == timeline || timeline == DATA_PARENT)
			end = entry.lsn;
	return end;
}

struct log_history pgdata_parse_history(const char *text)
{
	struct log_history history = {0};
	struct log_position entry;

	while (read_history_entry(&text, &entry)) {
		memmove(history.ends + 1, history.ends, sizeof history.ends - sizeof entry);
		history.ends[0] = entry;
	}
	return history;
}

/* ---- changes ---- */

int pgdata_remove_standby_signal(const struct pgdata *data)
{
	char path[PATH_MAX];

	return unlink(format_data_path(data, STANDBY_SIGNAL, path)) < 0 ? -errno : 0;
}

int pgdata_create_standby_signal(const struct pgdata *data)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = -1;

	if (access(format_data_path(data, STANDBY_SIGNAL, path), F_OK) == 0)
		return 0;
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	return fd < 0 ? -errno : file_sync_parent_dir(path);
}

int pgdata_rename_aside(const struct pgdata *data, char ret[static PATH_MAX])
{
	time_t now = time(NULL);
	char when[32] = "";
	struct tm tm;

	if (gmtime_r(&now, &tm))
		(void)strftime(when, sizeof when, "%Y%m%dT%H%M%SZ", &tm);
	(void)snprintf(ret, PATH_MAX, "%s.kept-%s", data->path, when);
	if (renameat2(AT_FDCWD, data->path, AT_FDCWD, ret, RENAME_NOREPLACE) < 0)
		return -errno;
	return file_sync_parent_dir(ret);
}

int pgdata_remove_contents(const struct pgdata *data)
{
	return pg_files_empty_directory(data->path);
}
