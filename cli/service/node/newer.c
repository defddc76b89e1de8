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

/* `offset_us` is how far the clock of the source is ahead. */
static void mark_finding(const struct standby *s, json_t *finding, const json_t *theirs,
			 json_int_t offset_us)
{
	json_int_t here_us, there_us = field_get_int(theirs, "mtime_us");
	struct stat st;

	if (!theirs || !read_nearest_status(s, field_get_string(finding, "path"), &st))
		return;
	here_us = timespec_to_us(st.st_mtim);
	if (field_equals(finding, "action", "remove")) {
		/* A later removal on the source would have modified its directory. */
		here_us = MAX(here_us, timespec_to_us(st.st_ctim));
	} else if (field_get_bool(finding, "same_content")) {
		here_us = timespec_to_us(st.st_ctim);
		there_us = field_get_int(theirs, "ctime_us");
	}
	there_us -= offset_us;
	/* The times of a directory show when its entries have changed, and not its mode. */
	(void)json_object_update_new(finding, json_pack("{s:b, s:I, s:I}", "newer",
							!S_ISDIR(st.st_mode) && here_us > there_us,
							"changed_wall_us", here_us,
							"source_changed_wall_us", there_us));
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
		if (json_object_get(finding, "path") && !field_equals(finding, "action", "add"))
			(void)json_array_append(batch, finding);
		if (json_array_size(batch) < PATHS_MAX)
			continue;
		mark_batch(s, batch);
		(void)json_array_clear(batch);
	}
	if (json_array_size(batch))
		mark_batch(s, batch);
}
