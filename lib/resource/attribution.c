/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/resource/attribution.h"

#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- the time of the start, which a file keeps for the next daemon ---- */

static const char *format_start_path(const struct attribution *a, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/started-%s.time", a->run_directory, a->resource);
	return ret;
}

static int save_start(const struct attribution *a, ha_time began, ha_time ended)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = open(format_start_path(a, path),
				      O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0 || dprintf(fd, "%" PRIu64 " %" PRIu64, began.us, ended.us) < 0)
		return -errno;
	return 0;
}

/*
 * A resource that was found running has no file, and both times stay as they are. If the writing
 * was interrupted, the start may have been at any time.
 */
static int load_start(const struct attribution *a, ha_time *ret_began, ha_time *ret_ended)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], *rest;
	size_t size;
	int r = file_load(format_start_path(a, path), 64, &text, &size, NULL);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	rest = text;
	if (parse_u64(strsep(&rest, " "), 0, UINT64_MAX, &ret_began->us) < 0 || !rest ||
	    parse_u64(rest, 0, UINT64_MAX, &ret_ended->us) < 0) {
		*ret_began = HA_TIME_ZERO;
		*ret_ended = HA_TIME_NEVER;
	}
	return 0;
}

int attribution_begin_start(const struct attribution *a, uint64_t limit_us)
{
	ha_time now = clock_boottime();

	return save_start(a, now, ha_time_add(now, limit_us));
}

int attribution_end_start(const struct attribution *a)
{
	ha_time began = HA_TIME_ZERO, ended = HA_TIME_ZERO;
	int r = load_start(a, &began, &ended);

	return r < 0 ? r : save_start(a, began, clock_boottime());
}

int attribution_forget(const struct attribution *a)
{
	char path[PATH_MAX];

	return unlink(format_start_path(a, path)) < 0 && errno != ENOENT ? -errno : 0;
}

/* ---- the decision ---- */

/* Returns whether `path` is a directory `name`, or is below one. `name` may contain slashes. */
static bool is_within(const char *path, const char *name)
{
	size_t n = strlen(name);

	for (const char *at = strchr(path, '/'); at; at = strchr(at + 1, '/'))
		if (strncmp(at + 1, name, n) == 0 && (at[n + 1] == '/' || at[n + 1] == '\0'))
			return true;
	return false;
}

static bool is_own(const struct attribution *a, const char *path)
{
	char name[PATH_MAX];

	(void)snprintf(name, sizeof name, "%s/%s", a->base, a->resource);
	return is_within(path, *a->unit ? a->unit : name);
}

static bool is_container(const char *path)
{
	return fnmatch("*/@(docker|libpod|nerdctl|crio|cri-containerd|lxc)[-./]*", path,
		       FNM_EXTMATCH) == 0 &&
	       fnmatch("*.@(service|socket)", path, FNM_EXTMATCH) != 0;
}

static bool has_ended_during_stop(const struct attribution *a, const struct cgroup_record *record,
				  bool exists)
{
	if (record->removed.us)
		return !ha_time_before(record->removed, a->stop_began);
	/* systemd removes an empty cgroup at once, whereas another one may be empty for long. */
	return !exists || !ha_time_before(record->created, a->stop_began) ||
	       fnmatch("*.@(service|scope)?(/*)", record->path, FNM_EXTMATCH) == 0;
}

int attribution_load(struct attribution *a)
{
	bool has_own = false;
	int r = cgroup_format_base_name(a->run_directory, a->base);

	if (r < 0)
		return r;
	r = cgroup_history_load(a->run_directory, &a->history);
	if (r < 0)
		return r;
	/* The configured name of a unit may be an alias, which no cgroup has. */
	for (size_t i = 0; !has_own && i < a->history.n; i++)
		has_own = is_own(a, a->history.list[i].path);
	a->contained &= has_own;
	return load_start(a, &a->start_began, &a->start_ended);
}

void attribution_free(const struct attribution *a)
{
	cgroup_history_free(&a->history);
}

/*
 * 1. A cgroup that the history lacks may have been the resource's.
 * 2. The resource's own cgroup counts, from any of its runs and with all children.
 * 3. An isolated resource uses no other cgroup, and no resource uses that of another's programs.
 * 4. Any other resource can hand work to a unit, a login session or a container. The kernel does
 *    not show that, so a cgroup counts if it appeared during the start or ended during the stop.
 *    A container always counts: it can appear after the start, and its exit can cause the stop.
 */
bool attribution_includes(const struct attribution *a, uint64_t cgroup, bool exists)
{
	const struct cgroup_record *record = cgroup_history_find(&a->history, cgroup);

	if (!record || is_own(a, record->path))
		return true;
	if (a->contained || is_within(record->path, a->base))
		return false;
	if (!ha_time_before(record->created, a->start_began) &&
	    !ha_time_before(a->start_ended, record->created))
		return true;
	return has_ended_during_stop(a, record, exists) || is_container(record->path);
}
