/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A file that people have changed by hand, and that is not in force (rule C9). */
#include "agent/apply/apply.h"

#include "agent/files/files.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>

#define CALM_US	 (500 * USEC_PER_MSEC) /* an editor writes more than once */
#define LIMIT_US (30 * USEC_PER_SEC)

/* ---- the file of this node ---- */

static void on_compared(void *userdata, bool ok, const char *answer, size_t)
{
	struct apply *a = userdata;

	if (!ok || files_parse_hash(answer, &a->file_hash) < 0)
		a->file_hash = 0;
	a->edited = a->file_hash != a->host->config->hash && !a->install_due && !a->installing;
}

/* Compares the file by what it says, not by its bytes: a changed comment changes nothing. */
void apply_look_at_file(struct apply *a, ha_time now)
{
	const struct files_job job = {
		.lane = FILES_DISK,
		.limit_us = LIMIT_US,
		.args = {"hash", a->path},
		.text = a->text,
		.n = strlen(a->text),
		.done = on_compared,
		.userdata = a,
	};

	if (!ha_time_reached(a->look_at, now))
		return;
	a->look_at = HA_TIME_NEVER;
	if (files_run(a->files, &job) < 0)
		a->look_at = ha_time_add(now, LIMIT_US);
}

static int on_change(sd_event_source *, const struct inotify_event *event, void *userdata)
{
	struct apply *a = userdata;

	if (event->len == 0 || strcmp(event->name, strrchr(a->path, '/') + 1) != 0)
		return 0;
	a->look_at = ha_time_add(clock_boot(), CALM_US);
	a->host->turn(a->host);
	return 0;
}

/* If the file cannot be watched, nobody is warned of changes by hand, and that is all. */
void apply_watch_file(struct apply *a)
{
	char folder[PATH_MAX];
	int r;

	(void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(a->path, '/') - a->path),
		       a->path);
	r = sd_event_add_inotify(a->host->event, &a->watch, *folder ? folder : "/",
				 IN_CLOSE_WRITE | IN_MOVED_TO, on_change, a);
	if (r < 0)
		log_warning("cannot watch %s: %s", a->path, strerror(-r));
}

/* ---- a file that is applied ---- */

void apply_check_edits(const struct apply *a, struct config_report *report)
{
	if (a->edited && a->file_hash != a->pending->hash)
		config_report_warning(report, 0,
				      "%s was changed by hand on this node. That is not in force, "
				      "and is replaced now",
				      a->path);
}
