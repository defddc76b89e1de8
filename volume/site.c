/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The resource between two sites (rules Y3 to Y9), on the node where the volume is promoted:
 *
 *   /dev/drbd7207 <- holdfast-+7 <- /dev/drbd7463 <- holdfast-db
 *   the copies                      the sites        what people use
 *
 * The second one is there since DRBD wants a device for itself, which others of the device mapper
 * share. It is as large as the volume and the metadata need: so these stay where they are when
 * the copies grow.
 */
#include "volume/plan.h"
#include "volume/volume.h"

#include "util/log.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#define MAPPER	   "/dev/mapper/"
#define SECTOR	   512
#define RESTORE_US (7 * 24 * 3600 * USEC_PER_SEC)

static bool is(const char *flag)
{
	return *flag == '1';
}

/* Does something with the resource between the sites. */
static bool on(struct work *w, const struct volume *between, bool (*act)(struct work *w))
{
	const struct volume *v = w->v;
	bool done;

	w->v = between;
	done = act(w);
	w->v = v;
	return done;
}

static bool look(struct work *w, const struct volume *between, struct drbd *ret)
{
	const struct volume *v = w->v;
	bool known;

	w->v = between;
	known = drbd_look(w, ret);
	w->v = v;
	return known;
}

/* False: there is none here. */
static bool find(const struct volume *v, struct volume *ret)
{
	volume_between(v, ret);
	return access(ret->lower, F_OK) == 0;
}

static bool look_who_is_ahead(struct work *w, const struct volume *between, struct drbd *ret,
			      bool *ret_ahead)
{
	const struct volume *v = w->v;
	bool known;

	w->v = between;
	known = drbd_look(w, ret) && drbd_is_ahead(w, ret, ret_ahead);
	w->v = v;
	return known;
}

bool site_query_drbd(struct work *w, struct drbd *ret, bool *ret_ahead)
{
	struct volume between;

	*ret = (struct drbd){0};
	*ret_ahead = false;
	return !find(w->v, &between) || look_who_is_ahead(w, &between, ret, ret_ahead);
}

/* ---- its disk ---- */

/* For a volume of so many bytes. Only a device that is new has to get its name from udev. */
static bool put_lower(struct work *w, const struct volume *between, uint64_t bytes)
{
	static const char what[] = "cannot prepare the copy for another site";
	const char *name = between->lower + strlen(MAPPER);
	char table[80];

	(void)snprintf(table, sizeof table, "0 %" PRIu64 " linear %s 0",
		       volume_room(bytes) / SECTOR, w->v->device);
	if (access(between->lower, F_OK) < 0)
		return DO(w, what, "dmsetup", "create", name, "--table", table);
	return DO(w, what, "dmsetup", "load", name, "--table", table) &&
	       DO(w, what, "dmsetup", "resume", "--noudevsync", name);
}

static int find_metadata(struct work *w, const struct volume *between)
{
	const struct volume *v = w->v;
	int found;

	w->v = between;
	found = drbd_find_metadata(w);
	w->v = v;
	return found;
}

/* The metadata are at the end of what the volume needed when they were written: then it may have
 * been smaller. `room`: of the copies. The result is that of drbd_find_metadata(). */
static int search(struct work *w, const struct volume *between, uint64_t room)
{
	uint64_t sizes[LVM_SIZES + 1] = {w->v->size};
	size_t n = 1, more = 0;

	for (size_t i = 0; i < n; i++) {
		int found = 0;

		if (volume_room(sizes[i]) <= room)
			found = put_lower(w, between, sizes[i]) ? find_metadata(w, between) : -1;
		if (found != 0)
			return found;
		if (i == 0 && !lvm_sizes(w, sizes + 1, &more))
			return -1;
		n = 1 + more;
	}
	return 0;
}

/* Another pair, or the first one: all data have to be copied. */
static bool begin(struct work *w, const struct volume *between)
{
	return put_lower(w, between, w->v->size) && on(w, between, drbd_write_metadata) &&
	       on(w, between, drbd_mark_metadata);
}

int site_lock(struct work *w)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = -1;

	(void)snprintf(path, sizeof path, "%s/%s.restore", w->v->folder, w->v->id);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
		return TAKE_FD(fd);
	(void)work_fail(w, "older data are being written into it");
	return -1;
}

static bool bring_up(struct work *w, const struct volume *between, uint64_t room)
{
	_cleanup_close_ int lock = site_lock(w);
	int found = lock < 0 ? -1 : search(w, between, room), r = volume_note_pair(w->v);

	if (r < 0)
		return work_fail(w, "cannot write to %.40s: %.32s", w->v->folder, strerror(-r));
	return found >= 0 && (found > 0 || begin(w, between)) && on(w, between, drbd_up);
}

/* ---- in use, or not ---- */

/* `primary --force` is safe here: the agents know that this site's data are those that count. */
static bool promote(struct work *w, const struct drbd *d)
{
	bool fresh = d->disk == DISK_PARTIAL && drbd_is_new(w);

	if (d->disk == DISK_PARTIAL && !fresh)
		return work_fail(w, "only a part of the other site's data is here");
	return drbd_promote(w, fresh || d->disk == DISK_OLD);
}

/* Where writes are to wait for the other site (rule Y9), it is connected before the promotion. */
static bool meet(struct work *w, const struct drbd *d)
{
	return !is(w->v->wait) || d->promoted || d->link == LINK_UP ||
	       ((d->link != LINK_NONE || drbd_connect(w, false)) && drbd_await_link(w));
}

static bool serve(struct work *w)
{
	struct drbd d;

	if (!drbd_look(w, &d) || !meet(w, &d) || (!d.promoted && !promote(w, &d)) ||
	    !drbd_set_waiting(w) || !drbd_look(w, &d) || !top_make(w, d.size_kib))
		return false;
	return (!d.frozen || is(w->v->wait) || drbd_go_on(w)) &&
	       (d.link == LINK_NONE || drbd_set_protocol(w, false));
}

/* Demotes this end once the other site has all writes; if cut off, DRBD notes what that lacks. */
static bool rest(struct work *w)
{
	struct drbd d;

	return drbd_look(w, &d) && (!d.promoted || ((d.link != LINK_UP || drbd_settle(w)) &&
						    top_free(w, w->v->device, false, drbd_demote)));
}

/* Demotes this end without waiting for the other site: what that lacks is copied when somebody has
 * the volume in use again. */
static bool rest_at_once(struct work *w)
{
	struct drbd d;

	return drbd_look(w, &d) && (!d.promoted || top_free(w, w->v->device, true, drbd_demote));
}

/* The top device is first put on the copies directly, so that its users go on. */
static bool end_pair(struct work *w, const struct drbd *lower, bool serves)
{
	return (!serves || top_make(w, lower->size_kib)) && site_remove(w, false);
}

bool site_arrange(struct work *w, const struct drbd *lower)
{
	bool serves = is(w->v->serves) || !is(w->v->told);
	struct volume between;
	struct drbd d;

	volume_between(w->v, &between);
	if (!serves && !top_remove(w, false))
		return false;
	if (!*w->v->pair)
		return end_pair(w, lower, serves);
	/* one pair has ended and the next begun, and the resource is still that of the first */
	if (find(w->v, &between) && !volume_is_of_pair(w->v) && !end_pair(w, lower, serves))
		return false;
	if (!look(w, &between, &d) ||
	    ((!d.up || d.disk == DISK_NONE) && !bring_up(w, &between, lower->size_kib * 1024)))
		return false;
	return on(w, &between, serves ? serve : rest);
}

bool site_is_arranged(const struct volume *v)
{
	struct volume between;

	return !*v->pair && is(v->serves) && top_exists(v) && top_is_meant(v) && !find(v, &between);
}

static bool remove_lower(struct work *w)
{
	return DO(w, "cannot stop its copying to another site", "dmsetup", "remove",
		  w->v->lower + strlen(MAPPER));
}

static bool take_down(struct work *w)
{
	struct drbd d;

	return drbd_look(w, &d) && (!d.up || drbd_down(w)) &&
	       top_free(w, w->v->lower, false, remove_lower); /* udev may look at it */
}

bool site_remove(struct work *w, bool urgent)
{
	struct volume between;

	return !find(w->v, &between) ||
	       (((!urgent && on(w, &between, rest)) || on(w, &between, rest_at_once)) &&
		on(w, &between, take_down));
}

/* ---- the connection ---- */

static bool join(struct work *w)
{
	return drbd_connect(w, false);
}

static bool give_way(struct work *w)
{
	return drbd_connect(w, true);
}

/* Keeps as a snapshot what the other site never had and will overwrite. Only once, though that may
 * be tried several times: so the name has the first digits of DRBD's number for the data. */
static void keep(struct work *w, const char *numbers)
{
	time_t now = time(NULL);
	char day[16], name[NAME_SIZE];
	struct tm tm;

	(void)strftime(day, sizeof day, "%Y%m%d", localtime_r(&now, &tm));
	(void)snprintf(name, sizeof name, "lost-%s-%.6s", day, numbers);
	if (*w->v->pool && !lvm_snapshot(w, name))
		log_warning("volume %s: %s", w->v->name, w->why);
}

bool site_connect(struct work *w)
{
	struct volume between;
	char numbers[8];
	struct drbd d;
	bool lost, yields;

	if (!site_query_drbd(w, &d, &lost))
		return false;
	(void)snprintf(numbers, sizeof numbers, "%.7s",
		       w->said); /* DRBD's, read by site_query_drbd() */
	if (!d.up || d.link != LINK_NONE)
		return true;
	volume_between(w->v, &between);
	/* also if nothing is ahead here any more, as after a try that was cut off: else the sites
	 * would find the same split again */
	yields = is(w->v->discard) && !d.promoted;
	if (yields && lost)
		keep(w, numbers);
	return on(w, &between, yields ? give_way : join);
}

/* Nothing waits for a site that is not to be connected. */
static bool cut(struct work *w)
{
	struct drbd d;

	return drbd_cut(w, false) && drbd_look(w, &d) && (!d.frozen || drbd_go_on(w));
}

bool site_cut(struct work *w)
{
	struct volume between;

	return !find(w->v, &between) || on(w, &between, cut);
}

bool site_settle(struct work *w)
{
	struct volume between;
	struct drbd d;

	return !find(w->v, &between) ||
	       (look(w, &between, &d) &&
		(!d.promoted || d.link != LINK_UP || on(w, &between, drbd_settle)));
}

bool site_await_cut(struct work *w)
{
	struct volume between;

	return !find(w->v, &between) || on(w, &between, drbd_await_cut);
}

bool site_let_go(struct work *w)
{
	struct volume between;
	struct drbd d;

	return !find(w->v, &between) ||
	       (look(w, &between, &d) &&
		(!d.frozen || (users_end(w) && on(w, &between, drbd_go_on))));
}

/* DRBD sees no split where the source of a resync was cut off before it had heard of the end, and
 * wrote on: that it is ahead here is then all that tells of it. */
bool site_keep(struct work *w)
{
	struct volume between;
	struct drbd d;
	bool lost;

	volume_between(w->v, &between);
	if (!*w->v->pool)
		return true;
	if (!look_who_is_ahead(w, &between, &d, &lost))
		return false;
	if (lost)
		keep(w, w->said);
	return d.disk < DISK_OLD || lvm_snapshot(w, SITE_SNAPSHOT);
}

bool site_is_half(struct work *w)
{
	struct volume between;
	struct drbd d;

	return find(w->v, &between) && look(w, &between, &d) && d.up && !d.promoted &&
	       d.disk == DISK_PARTIAL;
}

/* From the beginning to the end, where the metadata are: until these are restored, too, they say
 * that only a half is here, and it is begun again. */
bool site_restore(struct work *w)
{
	_cleanup_close_ int lock = -1;
	char from[LVM_PATH], in[LVM_PATH + 4], out[40], count[40];
	struct volume between;
	struct drbd d;

	if (!site_is_half(w))
		return true;
	volume_between(w->v, &between);
	if (!drbd_look(w, &d) || !lvm_open_snapshot(w, SITE_SNAPSHOT, from) ||
	    !on(w, &between, drbd_down))
		return false;
	lock = site_lock(w);
	(void)snprintf(in, sizeof in, "if=%s", from);
	(void)snprintf(out, sizeof out, "of=%s", w->v->device);
	(void)snprintf(count, sizeof count, "count=%" PRIu64, d.size_kib * 1024);
	return lock >= 0 &&
	       (work_run(w, RESTORE_US,
			 WORDS("dd", out, in, count, "bs=1M", "iflag=direct,count_bytes",
			       "oflag=direct", "conv=notrunc", "status=none")) == 0 ||
		work_fail(w, "cannot restore the last whole state: %.60s", w->said));
}

/* ---- size ---- */

bool site_grow(struct work *w)
{
	struct volume between;
	struct drbd d = {0};

	if (find(w->v, &between) && !look(w, &between, &d))
		return false;
	if (!d.up)
		return top_grow(w);
	if (d.size_kib * 1024 < w->v->size) {
		/* its metadata move, which DRBD does not do otherwise */
		if (d.link != LINK_UP || d.resync != RESYNC_SAME)
			return work_fail(w, "it is enlarged when its data are the same at both "
					    "sites");
		if (!put_lower(w, &between, w->v->size) || !on(w, &between, drbd_grow) ||
		    !look(w, &between, &d))
			return false;
	}
	if (d.size_kib * 1024 < w->v->size)
		return work_fail(w, "the volume of the other site is not enlarged yet");
	return !d.promoted || on(w, &between, top_grow);
}
