/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postgres/data.h"

#include "util/file.h"
#include "util/hash.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define NOTE	  "%s.holdfast"
#define NOTE_SIZE 128 /* within a sector: written whole, or not at all */
#define CONTROL	  "global/pg_control"
#define SIGNAL	  "standby.signal"
#define BACKUP	  "backup_label"
#define OF_INITDB 3 /* template0, template1 and postgres */

static const char *const words[DATA_STATE_COUNT_] = {"foreign", "copying", "rewound", "copied",
						     "whole",	"forked",  "ahead"};

static char *inside(const struct data *data, const char *name, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/%s", data->path, name);
	return ret;
}

/* With a NUL behind it; empty if it cannot be read. */
static void read_start(const char *path, char *ret, size_t size)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);

	memset(ret, 0, size);
	if (fd >= 0 && file_read(fd, ret, size - 1) < 0)
		memset(ret, 0, size);
}

/* ---- the note ---- */

int data_note_parse(const char *text, struct data_note *ret)
{
	struct data_note note = {0};
	char word[16];

	/* NOLINTNEXTLINE(cert-err34-c): a wrong number names other data */
	if (sscanf(text,
		   "%15s id=%" SCNu32 " other=%" SCNu32 " chosen=%" SCNu32 " inode=%" SCNu64
		   " born=%" SCNu64,
		   word, &note.id, &note.other, &note.chosen, &note.inode, &note.born_s) != 6)
		return -EINVAL;
	while (note.state < DATA_STATE_COUNT_ && strcmp(words[note.state], word) != 0)
		note.state++;
	if (note.state == DATA_STATE_COUNT_)
		return -EINVAL;
	*ret = note;
	return 0;
}

static void identify(const struct data *data, struct data_note *ret)
{
	char path[PATH_MAX];
	struct statx st = {0};

	(void)statx(AT_FDCWD, inside(data, CONTROL, path), 0, STATX_INO | STATX_BTIME, &st);
	ret->id = data->id;
	ret->other = data->other;
	ret->inode = st.stx_ino;
	ret->born_s = st.stx_mask & STATX_BTIME ? (uint64_t)st.stx_btime.tv_sec : 0;
}

static void check_other(struct data *data)
{
	if (data->other && data->note.other != data->other && data->note.state >= DATA_WHOLE)
		data->note.state = DATA_AHEAD;
}

/* pg_basebackup writes the label first, and the control file last. pg_rewind keeps that file. */
static bool is_our_copy(const struct data *data)
{
	char path[PATH_MAX], text[512];

	read_start(inside(data, BACKUP, path), text, sizeof text);
	return strstr(text, "\nLABEL: " DATA_LABEL "\n");
}

void data_look(struct data *data)
{
	char path[PATH_MAX], text[NOTE_SIZE + 1];
	struct data_note *note = &data->note, real;

	(void)snprintf(path, sizeof path, NOTE, data->path);
	read_start(path, text, sizeof text);
	identify(data, &real);
	if (data_note_parse(text, note) < 0 || note->id != data->id)
		*note = (struct data_note){0};
	if (note->state == DATA_COPYING && (!real.inode || is_our_copy(data)))
		return;
	if (note->inode != real.inode || note->born_s != real.born_s)
		note->state = DATA_FOREIGN;
	/* it was promoted, and not by us */
	if (note->state == DATA_WHOLE && access(inside(data, SIGNAL, path), F_OK) < 0)
		note->state = DATA_FOREIGN;
	/* a backup was written over it, file by file; one that a person has chosen is ahead */
	if ((note->state == DATA_WHOLE || note->state == DATA_FORKED) &&
	    access(inside(data, BACKUP, path), F_OK) == 0)
		note->state = DATA_FOREIGN;
	check_other(data);
}

bool data_is_replaced(const struct data *data)
{
	char path[PATH_MAX];
	struct stat st;

	if (data->note.state < DATA_WHOLE)
		return false;
	return stat(inside(data, CONTROL, path), &st) < 0 ? errno == ENOENT
							  : st.st_ino != data->note.inode;
}

void data_meet(struct data *data, const char *other)
{
	data->other = crc32c(0, other, strlen(other));
	check_other(data);
}

int data_mark(struct data *data, enum data_state state)
{
	char path[PATH_MAX], text[NOTE_SIZE];
	struct data_note note = {.state = state, .chosen = data->note.chosen};
	_cleanup_close_ int fd = -1;
	int n, r;

	identify(data, &note);
	n = snprintf(text, sizeof text,
		     "%s id=%" PRIu32 " other=%" PRIu32 " chosen=%" PRIu32 " inode=%" PRIu64
		     " born=%" PRIu64,
		     words[state], note.id, note.other, note.chosen, note.inode, note.born_s);
	memset(text + n, ' ', sizeof text - (size_t)n);
	text[sizeof text - 1] = '\n';
	(void)snprintf(path, sizeof path, NOTE, data->path);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	r = fd < 0 ? -errno : file_write_all(fd, text, sizeof text);
	if (r >= 0 && fdatasync(fd) < 0)
		r = -errno;
	if (r >= 0 && data->note.state == DATA_FOREIGN) /* the file may be new */
		r = file_sync_folder(path);
	if (r >= 0)
		data->note = note;
	return r;
}

/* ---- what is there ---- */

unsigned int data_version(const struct data *data)
{
	char path[PATH_MAX], text[8];

	read_start(inside(data, "PG_VERSION", path), text, sizeof text);
	return (unsigned int)strtoul(text, NULL, 10);
}

/* The control file begins with the system identifier, in the byte order of the machine. */
uint64_t data_identity(const struct data *data)
{
	char path[PATH_MAX], start[sizeof(uint64_t) + 1];
	uint64_t identity;

	read_start(inside(data, CONTROL, path), start, sizeof start);
	memcpy(&identity, start, sizeof identity);
	return identity;
}

/* Of the files whose name is a number and `suffix`: how many there are, and the greatest. */
static unsigned int scan(const struct data *data, const char *folder, const char *suffix,
			 uint32_t *ret_most)
{
	char path[PATH_MAX], *end;
	DIR *dir = opendir(inside(data, folder, path));
	const struct dirent *entry;
	unsigned int n = 0;

	while (dir && (entry = readdir(dir))) {
		uint32_t number = (uint32_t)strtoul(entry->d_name, &end, 16);

		if (end == entry->d_name || strcmp(end, suffix) != 0)
			continue;
		n++;
		*ret_most = number > *ret_most ? number : *ret_most;
	}
	if (dir)
		(void)closedir(dir);
	return n;
}

bool data_is_empty(const struct data *data)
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

bool data_has_databases(const struct data *data)
{
	uint32_t most = 0;

	return scan(data, "base", "", &most) > OF_INITDB;
}

uint32_t data_timeline(const struct data *data)
{
	uint32_t newest = 1; /* which has no history */

	(void)scan(data, "pg_wal", ".history", &newest);
	return newest;
}

/* A line for each ancestor: its number, where it was left, and why. */
uint64_t data_history_end(const char *history, uint32_t timeline)
{
	uint64_t end = 0;

	for (const char *line = history; *line; line += strcspn(line, "\n")) {
		uint32_t number, high, low;

		line += strspn(line, "\n");
		/* NOLINTNEXTLINE(cert-err34-c): the server has written it */
		if (sscanf(line, "%" SCNu32 " %" SCNx32 "/%" SCNx32, &number, &high, &low) == 3 &&
		    (number == timeline || timeline == DATA_PARENT))
			end = (uint64_t)high << 32 | low;
	}
	return end;
}

/* ---- changes ---- */

int data_make_standby(const struct data *data)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = -1;

	if (access(inside(data, SIGNAL, path), F_OK) == 0)
		return 0;
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	return fd < 0 ? -errno : file_sync_folder(path);
}

int data_put_aside(const struct data *data, char ret[static PATH_MAX])
{
	time_t now = time(NULL);
	char when[32] = "";
	struct tm tm;

	if (gmtime_r(&now, &tm))
		(void)strftime(when, sizeof when, "%Y%m%dT%H%M%SZ", &tm);
	(void)snprintf(ret, PATH_MAX, "%s.kept-%s", data->path, when);
	if (renameat2(AT_FDCWD, data->path, AT_FDCWD, ret, RENAME_NOREPLACE) < 0)
		return -errno;
	return file_sync_folder(ret);
}

static int remove_one(const char *path, const struct stat *, int, struct FTW *where)
{
	return where->level == 0 || remove(path) == 0 ? 0 : errno;
}

int data_remove(const struct data *data)
{
	char path[PATH_MAX];
	int r = nftw(inside(data, ".", path), remove_one, 16, FTW_DEPTH | FTW_PHYS);

	return r >= 0 ? -r : errno == ENOENT ? 0 : -errno;
}
