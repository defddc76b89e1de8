/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-volume: all that waits for replicated volumes. */
#include "volume/plan.h"
#include "volume/volume.h"

#include "util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define EXIT_USAGE 64
/* until holdfastd has said what another site has to do with a volume */
#define TOLD_NS	   20000000L
#define TOLD_TRIES 1000

static const char usage[] =
	"Usage: holdfast-volume start|stop|find|look id=ID name=NAME folder=FOLDER NAME=VALUE...\n"
	"Puts a replicated volume in use on this node, gives it up with all that uses it, or\n"
	"tells whether it is in use here (exit status 0) or not (7).\n"
	"Names: alone, force (start without the other copy), urgent (stop at once).\n"
	"holdfastd runs it for resources of type volume: see holdfast.conf(5).\n"
	"\n"
	"       holdfast-volume watch folder=FOLDER\n"
	"Works on all volumes for holdfastd, which is at its standard input.\n";

struct arguments {
	const char *id, *name, *folder, *snapshot, *path;
	struct start how;
};

static bool take(const char *given, struct arguments *a)
{
	const struct {
		const char *name;
		const char **text;
		bool *flag;
	} all[] = {
		{"id=", &a->id, NULL},		 {"name=", &a->name, NULL},
		{"folder=", &a->folder, NULL},	 {"snapshot=", &a->snapshot, NULL},
		{"path=", &a->path, NULL},	 {"alone=", NULL, &a->how.alone},
		{"force=", NULL, &a->how.force}, {"urgent=", NULL, &a->how.urgent},
	};

	for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
		size_t n = strlen(all[i].name);

		if (strncmp(given, all[i].name, n) != 0)
			continue;
		if (all[i].text)
			*all[i].text = given + n;
		else
			*all[i].flag = strcmp(given + n, "true") == 0;
		return true;
	}
	(void)fprintf(stderr, "holdfast-volume: unknown argument \"%s\"\n", given);
	return false;
}

/* What only looks, or works on the logical volume alone, waits for nobody. */
static bool needs_lock(const char *action)
{
	static const char *const free[] = {"find",	"look",	   "hold",     "keep",
					   "keep-site", "restore", "snapshot", "unsnap",
					   "list",	"back",	   "mount",    "check"};

	for (size_t i = 0; i < sizeof free / sizeof *free; i++)
		if (strcmp(action, free[i]) == 0)
			return false;
	return true;
}

/* The action lets frozen writes go on, or ends them (rule U9c). */
static bool thaws(const char *action)
{
	return strcmp(action, "cut") == 0 || strcmp(action, "go-on") == 0 ||
	       strcmp(action, "let-go") == 0;
}

/* The same for writes that wait for the other site. */
static bool thaws_site(const char *action)
{
	return strcmp(action, "part") == 0 || strcmp(action, "join") == 0;
}

static int act(struct work *w, const char *action, const struct arguments *a)
{
	if (strcmp(action, "start") == 0)
		return volume_start(w, &a->how);
	if (strcmp(action, "stop") == 0)
		return volume_stop(w, &a->how);
	if (strcmp(action, "find") == 0)
		return volume_find(w);
	if (strcmp(action, "look") == 0)
		return volume_look(w);
	if (strcmp(action, "hold") == 0)
		return top_hold(w);
	if (strcmp(action, "keep") == 0)
		return lvm_snapshot(w, WHOLE_SNAPSHOT) ? 0
						       : DISK_FAILED; /* an older one is better */
	if (strcmp(action, "keep-site") == 0)
		return site_keep(w) ? 0 : DISK_FAILED;
	return volume_step(w, action, a->snapshot);
}

/* Nobody begins to use a volume before it is known that no other site does (rule Y5). */
static int read_volume(const char *action, const struct arguments *a, struct volume *ret)
{
	const struct timespec pause = {.tv_nsec = TOLD_NS};
	int r = volume_read(a->folder, a->id, a->name, ret);

	for (int i = 0;
	     i < TOLD_TRIES && r == 0 && *ret->told != '1' && strcmp(action, "start") == 0; i++) {
		(void)nanosleep(&pause, NULL);
		r = volume_read(a->folder, a->id, a->name, ret);
	}
	return r;
}

/* /lib/drbd has programs of drbd-utils that are meant to be run by its others: drbdsetup-84. */
static void extend_path(void)
{
	const char *path = getenv("PATH");
	char more[PATH_MAX];

	if (path && snprintf(more, sizeof more, "%s:/lib/drbd", path) < (int)sizeof more)
		(void)setenv("PATH", more, 1); /* ENOMEM: then they take longer */
}

static int work_on(const char *action, const struct arguments *a)
{
	struct volume volume;
	struct work w = {.v = &volume,
			 .lock = -1,
			 .io_lock = -1,
			 .thaws = thaws(action),
			 .thaws_site = thaws_site(action),
			 .force = a->how.force,
			 .path = a->path};
	int r = read_volume(action, a, &volume);

	extend_path();
	if (r < 0 && r != -ENOENT) {
		(void)fprintf(stderr, DISK_REASON "cannot read %.40s: %s\n", a->folder,
			      strerror(-r));
		return DISK_FAILED;
	}
	if (strcmp(action, "stop") == 0)
		volume_clear_way(&w);
	r = needs_lock(action) && !work_begin(&w, WORK_LONG_US) ? DISK_FAILED : act(&w, action, a);
	if (r == 0 ? *w.ended : *w.why)
		(void)fprintf(stderr, DISK_REASON "%s\n", r == 0 ? w.ended : w.why);
	work_end(&w);
	return r;
}

int main(int argc, char **argv)
{
	struct arguments a = {.name = "", .snapshot = ""};
	int r = -1;

	log_set_name("holdfast-volume");
	if (argc > 1 && strcmp(argv[1], "--help") == 0) {
		(void)fputs(usage, stdout);
		return fflush(stdout) == 0 ? 0 : 1;
	}
	for (int i = 2; i < argc; i++)
		if (!take(argv[i], &a))
			return EXIT_USAGE;
	if (argc > 1 && a.folder) {
		(void)mkdir(a.folder, 0700); /* -EEXIST; what else fails shows when it is used */
		if (strcmp(argv[1], "watch") == 0)
			r = volume_watch(a.folder, STDIN_FILENO) < 0 ? DISK_FAILED : 0;
		else if (a.id)
			r = work_on(argv[1], &a);
	}
	if (r < 0)
		(void)fputs(usage, stderr);
	return r < 0 ? EXIT_USAGE : r;
}
