/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds out which copy of a file is newer, so that `service sync` undoes no edit. After a failover,
 * the edited copy is the standby's. The times are not in the manifests, which would then never be
 * equal.
 */
#include "cli/service/node/standby.h"
#include "lib/util/clock.h"

#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

#define PATHS_MAX 64 /* in one call */
/* A smaller difference between the clocks cannot be told from the duration of the call. */
#define CLOCK_OFFSET_MIN_US (2 * (json_int_t)USEC_PER_SEC)

static json_int_t timespec_to_us(struct timespec t)
{
	return (json_int_t)t.tv_sec * (json_int_t)USEC_PER_SEC + t.tv_nsec / 1000;
}

/* Reads the status of a name, or else that of the nearest directory above it that exists. */
static bool read_nearest_status(const struct standby *s, const char *path, struct stat *ret)
{
	_cleanup_free_ char *name = check_alloc(strdup(path));

	for (char *slash; (slash = strrchr(name, '/')); *slash = '\0') {
		_cleanup_(place_close) struct place p = {.directory = -1};

		if (place_open(s->mounts, name, &p) >= 0 &&
		    fstatat(p.directory, p.name, ret, AT_SYMLINK_NOFOLLOW) == 0)
			return true;
	}
	return false;
}

json_t *newer_read_times(const struct standby *s, const json_t *input)
{
	json_t *times = check_alloc(json_object());
	const json_t *path;
	struct stat st;

	field_each (path, input, "paths") {
		if (!json_is_string(path) || !read_nearest_status(s, json_string_value(path), &st))
			continue;
		(void)json_object_set_new(times, json_string_value(path),
					  json_pack("{s:I, s:I}", "mtime_us",
						    timespec_to_us(st.st_mtim), "ctime_us",
						    timespec_to_us(st.st_ctim)));
	}
	return json_pack("{s:o, s:I}", "times", times, "now_wall_us", (json_int_t)clock_wall_us());
}

/* ---- the last time at which both nodes had the same files ---- */

static const char *get_match_path(const struct standby *s, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/matched-%s-%s",
		       field_get_string(s->context, "run_directory"),
		       s->source ?: field_get_string(s->context, "owner"), s->unit);
	return ret;
}

struct timespec newer_read_file_clock(void)
{
	struct timespec now = {0};

	(void)clock_gettime(CLOCK_REALTIME_COARSE, &now);
	return now;
}

void newer_record_match(const struct standby *s, struct timespec at)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd =
		open(get_match_path(s, path), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd >= 0)
		(void)futimens(fd, (const struct timespec[]){at, at});
}

static bool is_unchanged_since_match(const struct standby *s, const struct stat *st)
{
	char path[PATH_MAX];
	struct stat match;

	if (stat(get_match_path(s, path), &match) < 0)
		return false;
	/* A match in the future means that the clock was set back. */
	return timespec_to_us(st->st_ctim) < timespec_to_us(match.st_mtim) &&
	       timespec_to_us(match.st_mtim) <= (json_int_t)clock_wall_us();
}

/* ---- the verdict ---- */

/* Of a file, or of the directory in which it is missing; by this node's clock. */
struct file_times {
	json_int_t mtime_us, ctime_us;
};

enum later_edit { EDIT_UNKNOWN, EDIT_HERE, EDIT_ON_SOURCE };

static enum later_edit compare_times(const json_t *finding, bool is_directory,
				     struct file_times here, struct file_times there)
{
	/* A directory changes with any entry, so it shows only that a name was not removed. */
	if (field_equals(finding, "action", "add"))
		return here.ctime_us < there.ctime_us ? EDIT_ON_SOURCE : EDIT_UNKNOWN;
	if (field_equals(finding, "action", "remove"))
		return here.ctime_us > there.ctime_us ? EDIT_HERE : EDIT_UNKNOWN;
	if (is_directory)
		return EDIT_UNKNOWN;
	if (field_get_bool(finding, "same_content"))
		return here.ctime_us > there.ctime_us ? EDIT_HERE : EDIT_ON_SOURCE;
	/* A restored backup and a newly installed package have an old mtime and a new ctime. */
	if (here.mtime_us > there.mtime_us && here.ctime_us > there.ctime_us)
		return EDIT_HERE;
	if (here.mtime_us < there.mtime_us && here.ctime_us < there.ctime_us)
		return EDIT_ON_SOURCE;
	return EDIT_UNKNOWN;
}

/* `offset_us` is how far the clock of the source is ahead. */
static void mark_finding(const struct standby *s, json_t *finding, const json_t *theirs,
			 json_int_t offset_us)
{
	const struct file_times there = {field_get_int(theirs, "mtime_us") - offset_us,
					 field_get_int(theirs, "ctime_us") - offset_us};
	struct file_times here;
	enum later_edit edit;
	bool only_restricts;
	struct stat st;

	if (!theirs || !read_nearest_status(s, field_get_string(finding, "path"), &st))
		return;
	here = (struct file_times){timespec_to_us(st.st_mtim), timespec_to_us(st.st_ctim)};
	edit = compare_times(finding, S_ISDIR(st.st_mode), here, there);
	only_restricts = json_object_get(finding, "exposes") && !field_get_bool(finding, "opens");
	if (edit != EDIT_UNKNOWN)
		(void)json_object_set_new(finding, "edited_wall_us",
					  json_integer(MAX(here.ctime_us, there.ctime_us)));
	if (edit != EDIT_UNKNOWN || only_restricts || is_unchanged_since_match(s, &st))
		(void)json_object_set_new(finding, "newer", json_boolean(edit == EDIT_HERE));
}

static void mark_batch(const struct standby *s, const json_t *batch)
{
	json_t *paths = check_alloc(json_array()), *finding;
	json_auto_t *reply = NULL;
	json_int_t offset_us;
	size_t i;

	json_array_foreach (batch, i, finding) {
		(void)json_array_append(paths, json_object_get(finding, "path"));
	}
	reply = owner_run_step(s, "describe-times", json_pack("{s:o}", "paths", paths));
	offset_us = field_get_int(reply, "now_wall_us") - (json_int_t)clock_wall_us();
	if (llabs(offset_us) < CLOCK_OFFSET_MIN_US)
		offset_us = 0;
	json_array_foreach (batch, i, finding) {
		mark_finding(s, finding,
			     json_object_get(field_get_object(reply, "times"),
					     field_get_string(finding, "path")),
			     offset_us);
	}
}

void newer_mark_findings(const struct standby *s, const json_t *findings)
{
	json_auto_t *batch = check_alloc(json_array());
	json_t *finding;
	size_t i;

	json_array_foreach (findings, i, finding) {
		if (json_object_get(finding, "path"))
			(void)json_array_append(batch, finding);
		if (json_array_size(batch) < PATHS_MAX)
			continue;
		mark_batch(s, batch);
		(void)json_array_clear(batch);
	}
	if (json_array_size(batch))
		mark_batch(s, batch);
}
