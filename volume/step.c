/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `holdfast-volume watch` has done by other processes, since it may hang. What they print is
 * for it: lines "state AHEAD LEFT" and "site AHEAD LEFT", one for each snapshot, one "room BYTES
 * FREE", one "sizes KIB SITE_KIB". */
#include "volume/plan.h"
#include "volume/volume.h"

#include "util/parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool ask(struct work *w, const char *)
{
	struct drbd d, site;
	bool ahead, site_ahead;

	top_end_hold(w);
	return drbd_look(w, &d) && drbd_is_ahead(w, &d, &ahead) &&
	       printf("state %d %" PRIu64 "\n", ahead, d.behind_kib) > 0 &&
	       site_look(w, &site, &site_ahead) &&
	       printf("site %d %" PRIu64 "\n", site_ahead, site.behind_kib) > 0;
}

static bool list(struct work *w, const char *)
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

static bool make(struct work *w, const char *)
{
	return begin_anew(w) && lvm_make(w) && drbd_up(w);
}

static bool give_up(struct work *w, const char *)
{
	return volume_give_up(w);
}

static bool down(struct work *w, const char *)
{
	return drbd_down(w);
}

static bool remove_all(struct work *w, const char *)
{
	if (!lvm_remove(w))
		return false;
	volume_forget(w->v);
	return true;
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
static bool grow(struct work *w, const char *)
{
	struct drbd d, site;
	bool ahead;

	return enlarge(w) && drbd_look(w, &d) && site_look(w, &site, &ahead) &&
	       printf("sizes %" PRIu64 " %" PRIu64 "\n", d.size_kib, site.size_kib) > 0;
}

static bool declare(struct work *w, const char *)
{
	return drbd_declare_empty(w);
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
static bool resync(struct work *w, const char *)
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

static bool connect_it(struct work *w, const char *)
{
	return drbd_connect(w, false);
}

static bool cut(struct work *w, const char *)
{
	return drbd_cut(w, true);
}

static bool renew(struct work *w, const char *)
{
	return drbd_renew(w);
}

static bool leave(struct work *w, const char *)
{
	return drbd_cut(w, false);
}

static bool go_on(struct work *w, const char *)
{
	return drbd_go_on(w);
}

static bool let_go(struct work *w, const char *)
{
	return volume_let_go(w);
}

static bool arrange(struct work *w, const char *)
{
	struct drbd d;

	return drbd_look(w, &d) && (!d.promoted || site_arrange(w, &d));
}

static bool join(struct work *w, const char *)
{
	return site_connect(w);
}

static bool part(struct work *w, const char *)
{
	return site_cut(w);
}

static bool unkeep(struct work *w, const char *)
{
	return lvm_remove_snapshot(w, SITE_SNAPSHOT);
}

static bool restore(struct work *w, const char *)
{
	return site_restore(w);
}

static bool fit(struct work *w, const char *name)
{
	uint64_t bytes;

	return parse_u64(name, 1, UINT64_MAX / 2, &bytes) < 0 ? work_fail(w, "no such size")
							      : lvm_fits(w, bytes);
}

static bool back(struct work *w, const char *name)
{
	return snapshot_write_back(w, name);
}

static bool check(struct work *w, const char *name)
{
	uint64_t bytes;

	return lvm_snapshot_size(w, name, &bytes) &&
	       (bytes ||
		work_fail(w, "it is not known how large the volume was at snapshot %s", name));
}

static bool mount_snapshot(struct work *w, const char *name)
{
	return snapshot_mount(w, name);
}

static bool snapshot(struct work *w, const char *name)
{
	return lvm_snapshot(w, name);
}

static bool remove_snapshot(struct work *w, const char *name)
{
	return lvm_remove_snapshot(w, name);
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

int volume_step(struct work *w, const char *step, const char *name)
{
	static bool (*const steps[STEP_COUNT_])(struct work * w, const char *name) = {
		[STEP_ASK] = ask,
		[STEP_LIST] = list,
		[STEP_UP] = make,
		[STEP_DOWN] = down,
		[STEP_REMOVE] = remove_all,
		[STEP_GROW] = grow,
		[STEP_DECLARE] = declare,
		[STEP_RESYNC] = resync,
		[STEP_CONNECT] = connect_it,
		[STEP_CUT] = cut,
		[STEP_LEAVE] = leave,
		[STEP_GO_ON] = go_on,
		[STEP_LET_GO] = let_go,
		[STEP_SNAPSHOT] = snapshot,
		[STEP_UNSNAP] = remove_snapshot,
		[STEP_DISCARD] = discard,
		[STEP_ARRANGE] = arrange,
		[STEP_JOIN] = join,
		[STEP_PART] = part,
		[STEP_UNKEEP] = unkeep,
		[STEP_RESTORE] = restore,
		[STEP_GIVE_UP] = give_up,
		[STEP_RENEW] = renew,
		[STEP_FIT] = fit,
		[STEP_BACK] = back,
		[STEP_MOUNT] = mount_snapshot,
		[STEP_CHECK] = check,
	};

	for (enum step i = STEP_ASK; i < STEP_COUNT_; i++)
		if (strcmp(step, step_to_string(i)) == 0)
			return steps[i](w, name) ? 0 : DISK_FAILED;
	return -1;
}
