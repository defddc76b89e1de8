/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds out which copy of a file is newer, so that `service sync` undoes no edit. After a failover,
 * the edited copy is the standby's. The times are not in the manifests, which would then never be
 * equal.
 */
#include "agent/operations/steps/standby.h"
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
	(void)snprintf(ret, PATH_MAX, "%s/matched-%s-%s", s->run_directory, s->source ?: s->owner,
		       s->unit);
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

static enum edit compare_times(const struct finding *finding, bool is_directory,
			       struct file_times here, struct file_times there)
{
	/* A directory changes with any entry, so it shows only that a name was not removed. */
	if (finding->action == ACTION_ADD)
		return here.ctime_us < there.ctime_us ? EDIT_NOT_HERE : EDIT_UNKNOWN;
	if (finding->action == ACTION_REMOVE)
		return here.ctime_us > there.ctime_us ? EDIT_HERE : EDIT_UNKNOWN;
	if (is_directory)
		return EDIT_UNKNOWN;
	if (finding->same_content)
		return here.ctime_us > there.ctime_us ? EDIT_HERE : EDIT_NOT_HERE;
	/* A restored backup and a newly installed package have an old mtime and a new ctime. */
	if (here.mtime_us > there.mtime_us && here.ctime_us > there.ctime_us)
		return EDIT_HERE;
	if (here.mtime_us < there.mtime_us && here.ctime_us < there.ctime_us)
		return EDIT_NOT_HERE;
	return EDIT_UNKNOWN;
}

/* `reply` is that of newer_read_times(), and `offset_us` is how far its node's clock is ahead. */
static void mark_finding(const struct standby *s, struct finding *finding, const json_t *reply,
			 json_int_t offset_us)
{
	const json_t *theirs =
		field_get_object(field_get_object(reply, "times"), finding->file->path);
	const struct file_times there = {field_get_int(theirs, "mtime_us") - offset_us,
					 field_get_int(theirs, "ctime_us") - offset_us};
	bool only_restricts = finding->exposes && !finding->opens;
	struct file_times here;
	struct stat st;

	if (finding->has_versions || !theirs || !read_nearest_status(s, finding->file->path, &st))
		return;
	here = (struct file_times){timespec_to_us(st.st_mtim), timespec_to_us(st.st_ctim)};
	finding->edit = compare_times(finding, S_ISDIR(st.st_mode), here, there);
	if (finding->edit != EDIT_UNKNOWN)
		finding->edited_wall_us = MAX(here.ctime_us, there.ctime_us);
	else if (only_restricts || is_unchanged_since_match(s, &st))
		finding->edit = EDIT_NOT_HERE;
}

void newer_mark_findings(const struct standby *s, struct finding *const *findings, size_t n)
{
	for (size_t first = 0; first < n; first += PATHS_MAX) {
		json_auto_t *paths = check_alloc(json_array()), *reply = NULL;
		const size_t end = MIN(first + PATHS_MAX, n);
		json_int_t offset_us;

		for (size_t i = first; i < end; i++)
			if (findings[i]->action != ACTION_NONE)
				(void)json_array_append_new(paths,
							    json_string(findings[i]->file->path));
		if (!json_array_size(paths))
			continue;
		reply = owner_run_step(s, "describe-times", json_pack("{s:O}", "paths", paths));
		offset_us = field_get_int(reply, "now_wall_us") - (json_int_t)clock_wall_us();
		if (llabs(offset_us) < CLOCK_OFFSET_MIN_US)
			offset_us = 0;
		for (size_t i = first; i < end; i++)
			if (findings[i]->action != ACTION_NONE)
				mark_finding(s, findings[i], reply, offset_us);
	}
}
