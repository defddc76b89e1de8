/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How a pass or a step makes the follower (follower.c) start the next pass. */
#include "agent/operations/steps/watch.h"

#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>

#define WAKE_WAIT_US (2 * SLOW_US)
#define POLL_US	     (20 * USEC_PER_MSEC)

#define WATCH_MASK                                                                                 \
	(IN_ATTRIB | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVE | IN_DELETE_SELF | IN_MOVE_SELF | \
	 IN_EXCL_UNLINK | IN_ONLYDIR)

static int inotify = -1;
static json_t *added; /* NULL outside a pass */
static bool lacks_watches;

void watch_begin(int descriptor)
{
	inotify = descriptor;
	added = check_alloc(json_object());
}

void watch_describe(json_t *result)
{
	(void)json_object_set(result, "watches", added);
	if (lacks_watches)
		(void)json_object_set_new(result, "needs_polling", json_true());
}

void watch_directory(int directory, const char *name)
{
	char path[32], key[16];
	json_t *names;
	int watch;

	if (!added)
		return;
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", directory);
	watch = inotify_add_watch(inotify, path, WATCH_MASK);
	lacks_watches |= watch < 0;
	(void)snprintf(key, sizeof key, "%d", watch);
	names = json_object_get(added, key);
	if (!name) {
		(void)json_object_set_new(added, key, json_true());
		return;
	}
	if (!names)
		(void)json_object_set_new(added, key, names = json_object());
	(void)json_object_set_new(names, name, json_true());
}

void watch_pattern(const struct standby *s, const char *pattern)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	const int r = added ? place_open(s->mounts, pattern, &p) : -EINVAL;

	/* After an error, the place is that of the first missing name. */
	if (r >= 0 || r == -ENOENT)
		watch_directory(p.directory, strpbrk(p.name, "*?[") ? NULL : p.name);
}

json_t *watch_wake(const struct standby *s, const json_t *input)
{
	const uint64_t woken_us = clock_boottime().us;
	const char *prefix =
		message_format("%s/" FOLLOW_DIRECTORY "/%s", s->run_directory, s->unit);
	const char *done = message_format("%s.done", prefix);
	char line[32] = "";

	(void)close(open(message_format("%s.wake", prefix), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
	while (!field_get_bool(input, "returns_at_once") &&
	       clock_boottime().us < woken_us + WAKE_WAIT_US &&
	       (!file_read_line(done, line, sizeof line) || strtoull(line, NULL, 10) < woken_us))
		(void)usleep(POLL_US);
	return json_object();
}
