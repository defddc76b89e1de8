/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The history is a file with lines of the form "ID CREATED REMOVED PATH". The writer appends a line
 * for each change, so the last line for an ID counts. The kernel allows no newline in the name of a
 * cgroup, and no renaming.
 */
#include "lib/proc/cgroup_history.h"

#include "lib/proc/cgroup.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>

#define FILE_NAME   "cgroup-history"
#define TEXT_MAX    ((size_t)64 << 20)
#define LINE_FORMAT "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s\n"
/* Each existing cgroup takes one of root's inotify watches, of which there may be only 8192. */
#define WATCHES_MAX 4096
#define REMOVED_MAX 1024
/* The file is rewritten, without the oldest removed cgroups, after this many additions. */
#define APPENDED_MAX 1024
/* Limits the work of one update, so that a flood of cgroups cannot delay the helper's jobs. */
#define READS_MAX 16

/* ---- reading ---- */

void cgroup_history_free(const struct cgroup_history *history)
{
	for (size_t i = 0; i < history->n; i++)
		free(history->list[i].path);
	free(history->list);
}

struct cgroup_record *cgroup_history_find(const struct cgroup_history *history, uint64_t id)
{
	for (size_t i = 0; i < history->n; i++)
		if (history->list[i].id == id)
			return &history->list[i];
	return NULL;
}

/* Adds or replaces the record of a cgroup. Returns NULL if memory is short. */
static struct cgroup_record *put_record(struct cgroup_history *history, uint64_t id,
					const char *path, ha_time created)
{
	struct cgroup_record *record = cgroup_history_find(history, id), *more;
	_cleanup_free_ char *copy = strdup(path);

	if (!copy)
		return NULL;
	if (record) {
		free(record->path);
	} else {
		more = reallocarray(history->list, history->n + 1, sizeof *more);
		if (!more)
			return NULL;
		history->list = more;
		record = &more[history->n++];
	}
	*record = (struct cgroup_record){
		.id = id, .created = created, .path = TAKE_PTR(copy), .watch = -1};
	return record;
}

static int parse_line(char *line, struct cgroup_history *history)
{
	struct cgroup_record *record;
	uint64_t number[3];

	for (size_t i = 0; i < 3; i++)
		if (parse_u64(strsep(&line, " "), 0, UINT64_MAX, &number[i]) < 0 || !line)
			return 0;
	record = put_record(history, number[0], line, (ha_time){number[1]});
	if (!record)
		return -ENOMEM;
	record->removed = (ha_time){number[2]};
	return 0;
}

int cgroup_history_load(const char *run_directory, struct cgroup_history *ret)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], *rest;
	size_t size;
	int r;

	(void)snprintf(path, sizeof path, "%s/" FILE_NAME, run_directory);
	r = file_load(path, TEXT_MAX, &text, &size, NULL);
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	/* A line without its newline may have only a part of the path. */
	for (rest = text; r >= 0 && strchr(rest, '\n');)
		r = parse_line(strsep(&rest, "\n"), ret);
	return r;
}

/* ---- writing ---- */

static struct {
	struct cgroup_history history;
	char path[PATH_MAX];
	int root, inotify;
	int file; /* -1 if the file must be rewritten */
	size_t n_watches, n_appended;
} writer = {.file = -1};

static void append_record(const struct cgroup_record *record)
{
	if (writer.file < 0)
		return;
	if (++writer.n_appended > APPENDED_MAX ||
	    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): put_record() replaces the freed path */
	    dprintf(writer.file, LINE_FORMAT, record->id, record->created.us, record->removed.us,
		    record->path) < 0) {
		(void)close(writer.file);
		writer.file = -1;
	}
}

/* Puts the existing cgroups first, followed by the most recently removed ones. */
static int compare_removal(const void *left, const void *right)
{
	const struct cgroup_record *a = left, *b = right;
	uint64_t a_us = a->removed.us ?: UINT64_MAX, b_us = b->removed.us ?: UINT64_MAX;

	return (a_us < b_us) - (a_us > b_us);
}

/* After a failure, the old file remains, and the next update tries again. */
static void rewrite_file(void)
{
	struct cgroup_history *history = &writer.history;
	char temporary[PATH_MAX + 4];
	_cleanup_close_ int fd = -1;

	if (history->n)
		qsort(history->list, history->n, sizeof *history->list, compare_removal);
	while (history->n > writer.n_watches + REMOVED_MAX &&
	       history->list[history->n - 1].removed.us)
		free(history->list[--history->n].path);
	(void)snprintf(temporary, sizeof temporary, "%s.new", writer.path);
	/* The previous daemon's helper may still be writing, and the lines must not mix. */
	(void)unlink(temporary);
	fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	for (const struct cgroup_record *at = history->list; at < history->list + history->n; at++)
		if (dprintf(fd, LINE_FORMAT, at->id, at->created.us, at->removed.us, at->path) < 0)
			return;
	if (rename(temporary, writer.path) < 0)
		return;
	writer.file = TAKE_FD(fd);
	writer.n_appended = 0;
}

/* Notes the removal of the cgroups that had this path before the cgroup `current`. */
static void retire_predecessors(const char *path, uint64_t current)
{
	for (size_t i = 0; i < writer.history.n; i++) {
		struct cgroup_record *record = &writer.history.list[i];

		if (record->removed.us || record->id == current || strcmp(record->path, path) != 0)
			continue;
		/* The kernel does not end the watch when it removes a cgroup. */
		if (record->watch >= 0) {
			(void)inotify_rm_watch(writer.inotify, record->watch);
			writer.n_watches--;
		}
		record->watch = -1;
		record->removed = clock_boottime();
		append_record(record);
	}
}

/* Returns true if the cgroup was not watched before, and is now. */
static bool watch_cgroup(int cgroup, uint64_t id, const char *path)
{
	struct cgroup_record *record = cgroup_history_find(&writer.history, id);
	char link[32];

	if ((record && record->watch >= 0) || writer.n_watches == WATCHES_MAX)
		return false;
	if (!record || record->removed.us || strcmp(record->path, path) != 0)
		record = put_record(&writer.history, id, path, clock_boottime());
	if (!record)
		return false;
	append_record(record);
	(void)snprintf(link, sizeof link, "/proc/self/fd/%d", cgroup);
	record->watch = inotify_add_watch(writer.inotify, link, IN_CREATE | IN_DELETE);
	writer.n_watches += record->watch >= 0;
	return record->watch >= 0;
}

/*
 * Compares one path with the kernel. An event is only the reason to look, because the path may have
 * been removed or reused since. The children are visited if the cgroup is new or `all` is set.
 */
static void refresh_path(const char *path, bool all) /* NOLINT(misc-no-recursion) */
{
	int fd = openat(writer.root, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	uint64_t id = fd < 0 ? 0 : cgroup_read_id(fd);
	const struct dirent *entry;
	DIR *children = NULL;

	if (id || (fd < 0 && errno == ENOENT))
		retire_predecessors(path, id);
	if (id && (watch_cgroup(fd, id, path) || all))
		children = fdopendir(fd);
	if (!children) {
		cleanup_closep(&fd);
		return;
	}
	while ((entry = readdir(children))) {
		char *child;

		if (entry->d_type != DT_DIR || strcmp(entry->d_name, ".") == 0 ||
		    strcmp(entry->d_name, "..") == 0 ||
		    asprintf(&child, "%s/%s", path, entry->d_name) < 0)
			continue;
		refresh_path(child, all);
		free(child);
	}
	(void)closedir(children);
}

static void refresh_all(void)
{
	char path[PATH_MAX];

	refresh_path(".", true);
	for (size_t i = 0; i < writer.history.n; i++) {
		if (writer.history.list[i].removed.us)
			continue;
		(void)snprintf(path, sizeof path, "%s", writer.history.list[i].path);
		refresh_path(path, false);
	}
}

static void handle_event(const struct inotify_event *event)
{
	char path[PATH_MAX];

	if (event->mask & IN_Q_OVERFLOW)
		refresh_all();
	for (size_t i = 0; event->mask & IN_ISDIR && event->len && i < writer.history.n; i++) {
		const struct cgroup_record *parent = &writer.history.list[i];

		if (parent->watch != event->wd)
			continue;
		if (snprintf(path, sizeof path, "%s/%s", parent->path, event->name) < PATH_MAX)
			refresh_path(path, false);
		return;
	}
}

void cgroup_history_update(void)
{
	_Alignas(struct inotify_event) char buffer[4096];
	ssize_t n;

	for (int i = 0; i < READS_MAX && (n = read(writer.inotify, buffer, sizeof buffer)) > 0; i++)
		for (const char *at = buffer; at < buffer + n;) {
			const struct inotify_event *event = (const void *)at;

			handle_event(event);
			at += sizeof *event + event->len;
		}
	if (writer.file < 0)
		rewrite_file();
}

int cgroup_history_follow(const char *run_directory)
{
	int r;

	writer.root = cgroup_open_root();
	if (writer.root < 0)
		return writer.root;
	(void)snprintf(writer.path, sizeof writer.path, "%s/" FILE_NAME, run_directory);
	r = cgroup_history_load(run_directory, &writer.history);
	if (r < 0)
		return r;
	writer.inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (writer.inotify < 0)
		return -errno;
	refresh_all();
	rewrite_file();
	return writer.inotify;
}
