/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-volume does all that may wait for a replicated volume, one action in each process:
 *
 *   watch                    lasts, and chooses steps (watch.c)
 *   make, connect, ...       one such step: this file
 *   hold                     holds writes for a snapshot (top.c)
 *   start, stop, find, look  for resources of type volume (start.c)
 *   keep, keep-site          for holdfast-drbd, before a copy is overwritten
 *
 * What steps print is for `watch`: lines "state AHEAD LEFT" and "site AHEAD LEFT", one for each
 * snapshot, one "room BYTES FREE", one "sizes KIB SITE_KIB".
 */
#include "volume/plan.h"
#include "volume/volume.h"

#include "util/log.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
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

/* ---- steps for the copy, from its beginning to its end ---- */

static bool ask(struct work *w)
{
	struct drbd d, site;
	bool ahead, site_ahead;

	top_end_hold(w);
	return drbd_look(w, &d) && drbd_is_ahead(w, &d, &ahead) &&
	       printf("state %d %" PRIu64 "\n", ahead, d.behind_kib) > 0 &&
	       site_query_drbd(w, &site, &site_ahead) &&
	       printf("site %d %" PRIu64 "\n", site_ahead, site.behind_kib) > 0;
}

static bool list(struct work *w)
{
	uint64_t bytes, left;

	if (lvm_room(w, &bytes, &left))
		(void)printf("room %" PRIu64 " %" PRIu64 "\n", bytes, left);
	else if (w->hung)
		return work_fail(w, "LVM does not answer");
	return lvm_list(w);
}

/* DRBD lets go of what is left of a former copy before that begins anew. */
static bool begin_anew(struct work *w)
{
	struct drbd d;
	bool anew;

	if (strcmp(w->v->moved, "0") == 0)
		return true;
	if (!lvm_begin_anew(w, &anew) || !drbd_look(w, &d))
		return false;
	if (anew && d.promoted)
		return work_fail(w, "its former copy is in use here");
	return !anew || !d.up || drbd_down(w);
}

static bool make(struct work *w)
{
	return begin_anew(w) && lvm_make(w) && drbd_up(w);
}

static bool connect_it(struct work *w)
{
	return drbd_connect(w, false);
}

static bool cut(struct work *w)
{
	return drbd_cut(w, true);
}

static bool leave(struct work *w)
{
	return drbd_cut(w, false);
}

/* DRBD has marked blocks as written here alone, or would write the next one alone. */
static bool writes_alone(const struct drbd *d)
{
	return d->disk == DISK_NEWEST && !d->there &&
	       (d->behind_kib || (d->promoted && d->other_disk == DISK_PARTIAL));
}

/*
 * Rule U11c. Connected, the other copy gets everything. Else this one gets a new generation: then
 * DRBD copies the marked blocks at the next meeting. The step looks for itself, since events tell
 * of the two disks one after the other.
 */
static bool resync(struct work *w)
{
	struct drbd d;
	bool ahead;

	if (!drbd_is_84())
		return true;
	if (!drbd_look(w, &d))
		return false;
	if (!plan_is_stuck(&d) && !writes_alone(&d))
		return true;
	if (d.link == LINK_UP && d.resync != RESYNC_OFF)
		return d.resync != RESYNC_SAME || drbd_overwrite_other(w);
	return drbd_is_ahead(w, &d, &ahead) && (ahead || (drbd_cut(w, true) && drbd_go_ahead(w)));
}

static bool enlarge(struct work *w)
{
	uint64_t room = volume_room(w->v->size);
	struct drbd d;

	if (!lvm_make(w) || !drbd_look(w, &d))
		return false;
	if (!d.promoted)
		return true; /* whoever has it makes DRBD larger */
	if (d.size_kib * 1024 < room && d.link != LINK_UP)
		return work_fail(w, "it is enlarged when the other copy is connected");
	if (d.size_kib * 1024 < room && (!drbd_grow(w) || !drbd_look(w, &d)))
		return false;
	return d.size_kib * 1024 >= room ? site_grow(w)
					 : work_fail(w, "the other copy is not enlarged yet");
}

/* DRBD 8.4 has no event for a new size. */
static bool grow(struct work *w)
{
	struct drbd d, site;
	bool ahead;

	return enlarge(w) && drbd_look(w, &d) && site_query_drbd(w, &site, &ahead) &&
	       printf("sizes %" PRIu64 " %" PRIu64 "\n", d.size_kib, site.size_kib) > 0;
}

static bool remove_all(struct work *w)
{
	if (!lvm_remove(w))
		return false;
	volume_forget(w->v);
	return true;
}

/* ---- steps for its pair at another site ---- */

static bool arrange(struct work *w)
{
	struct drbd d;

	return drbd_look(w, &d) && (!d.promoted || site_arrange(w, &d));
}

static bool unkeep(struct work *w)
{
	return lvm_remove_snapshot(w, SITE_SNAPSHOT);
}

/* ---- steps by order ---- */

static bool fit(struct work *w, const char *name)
{
	uint64_t bytes;

	return parse_u64(name, 1, UINT64_MAX / 2, &bytes) < 0 ? work_fail(w, "no such size")
							      : lvm_fits(w, bytes);
}

static bool check(struct work *w, const char *name)
{
	uint64_t bytes;

	return lvm_snapshot_size(w, name, &bytes) &&
	       (bytes ||
		work_fail(w, "it is not known how large the volume was at snapshot %s", name));
}

/* What is overwritten is kept as a snapshot. */
static bool discard(struct work *w, const char *name)
{
	struct drbd d;

	if ((!lvm_snapshot(w, name) && !w->force) || !drbd_look(w, &d))
		return false;
	if (d.promoted)
		return work_fail(w, "it is in use here");
	return (d.link == LINK_NONE || drbd_cut(w, true)) && drbd_connect(w, true);
}

/* ---- all steps ---- */

/* How a step keeps out of the way of other processes: see work_begin(). */
enum locks {
	LOCKS_BOTH,
	LOCKS_NONE,	 /* it only looks, or works on the logical volume alone */
	LOCKS_THAW,	 /* it lets frozen writes go on, or ends them (rule U9c) */
	LOCKS_THAW_SITE, /* the same for writes that wait for the other site */
};

static const struct {
	bool (*run)(struct work *w);
	bool (*run_named)(struct work *w,
			  const char *name); /* in its place: of a snapshot, mostly */
	enum locks locks;
} steps[STEP_COUNT_] = {
	[STEP_ASK] = {.run = ask},
	[STEP_LIST] = {.run = list, .locks = LOCKS_NONE},
	[STEP_UP] = {.run = make},
	[STEP_GIVE_UP] = {.run = volume_give_up},
	[STEP_DOWN] = {.run = drbd_down},
	[STEP_REMOVE] = {.run = remove_all},
	[STEP_GROW] = {.run = grow},
	[STEP_DECLARE] = {.run = drbd_declare_empty},
	[STEP_RESYNC] = {.run = resync},
	[STEP_CONNECT] = {.run = connect_it},
	[STEP_RENEW] = {.run = drbd_renew},
	[STEP_CUT] = {.run = cut, .locks = LOCKS_THAW},
	[STEP_LEAVE] = {.run = leave},
	[STEP_GO_ON] = {.run = drbd_go_on, .locks = LOCKS_THAW},
	[STEP_ARRANGE] = {.run = arrange},
	[STEP_JOIN] = {.run = site_connect, .locks = LOCKS_THAW_SITE},
	[STEP_PART] = {.run = site_cut, .locks = LOCKS_THAW_SITE},
	[STEP_UNKEEP] = {.run = unkeep},
	[STEP_RESTORE] = {.run = site_restore, .locks = LOCKS_NONE},
	[STEP_BACK] = {.run_named = snapshot_write_back, .locks = LOCKS_NONE},
	[STEP_SNAPSHOT] = {.run_named = lvm_snapshot, .locks = LOCKS_NONE},
	[STEP_UNSNAP] = {.run_named = lvm_remove_snapshot, .locks = LOCKS_NONE},
	[STEP_DISCARD] = {.run_named = discard},
	[STEP_LET_GO] = {.run = volume_let_go, .locks = LOCKS_THAW},
	[STEP_FIT] = {.run_named = fit},
	[STEP_MOUNT] = {.run_named = snapshot_mount, .locks = LOCKS_NONE},
	[STEP_CHECK] = {.run_named = check, .locks = LOCKS_NONE},
};

static bool do_step(struct work *w, enum step step, const char *name)
{
	w->thaws = steps[step].locks == LOCKS_THAW;
	w->thaws_site = steps[step].locks == LOCKS_THAW_SITE;
	if (steps[step].locks != LOCKS_NONE && !work_begin(w, WORK_LONG_US))
		return false;
	return steps[step].run ? steps[step].run(w) : steps[step].run_named(w, name);
}

/* ---- the command line ---- */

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

/* The exit status; -1: there is no such action. What takes no lock here waits for nobody. */
static int act(struct work *w, const char *action, const struct arguments *a)
{
	if (strcmp(action, "start") == 0)
		return work_begin(w, WORK_LONG_US) ? volume_start(w, &a->how) : DISK_FAILED;
	if (strcmp(action, "stop") == 0) {
		volume_clear_way(w);
		return work_begin(w, WORK_LONG_US) ? volume_stop(w, &a->how) : DISK_FAILED;
	}
	if (strcmp(action, "find") == 0)
		return volume_find(w);
	if (strcmp(action, "look") == 0)
		return volume_look(w);
	if (strcmp(action, "hold") == 0)
		return top_hold(w);
	if (strcmp(action, "keep") == 0) /* fails if there is an older one, which is better */
		return lvm_snapshot(w, WHOLE_SNAPSHOT) ? 0 : DISK_FAILED;
	if (strcmp(action, "keep-site") == 0)
		return site_keep(w) ? 0 : DISK_FAILED;
	for (enum step step = STEP_ASK; step < STEP_COUNT_; step++)
		if (strcmp(action, step_to_string(step)) == 0)
			return do_step(w, step, a->snapshot) ? 0 : DISK_FAILED;
	return -1;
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
	struct work w = {
		.v = &volume, .lock = -1, .io_lock = -1, .force = a->how.force, .path = a->path};
	int r = read_volume(action, a, &volume);

	extend_path();
	if (r < 0 && r != -ENOENT) {
		(void)fprintf(stderr, DISK_REASON "cannot read %.40s: %s\n", a->folder,
			      strerror(-r));
		return DISK_FAILED;
	}
	r = act(&w, action, a);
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
