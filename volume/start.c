/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A volume is put in use on this node, given up, and looked at (rules U6, U7). */
#include "volume/helper.h"
#include "volume/plan.h"
#include "volume/volume.h"

#include <string.h>

/* ---- start ---- */

/* What the row of the cluster was written for is still so. */
static bool may_promote(struct work *w, const struct drbd *d, const struct start *how)
{
	if (!d->up)
		return work_fail(w, "its copy here is not ready");
	if (how->alone)
		return d->link == LINK_NONE || work_fail(w, "the other copy may be connected");
	if (d->link != LINK_UP || d->resync == RESYNC_OFF || d->disk != DISK_NEWEST)
		return work_fail(w, "the other copy has gone, or this one is not complete");
	return !d->there || work_fail(w, "it is still in use on the other node");
}

/* Rule U11c: no write may be kept from a copy that takes itself for complete. */
static bool unstick(struct work *w, const struct drbd *d)
{
	return !plan_is_stuck(d) || !drbd_is_84() || drbd_overwrite_other(w);
}

static bool promote(struct work *w, const struct start *how)
{
	_cleanup_close_ int alone = how->alone ? helper_lock(w->v->folder, w->v->id) : -1;

	if (how->alone && alone < 0)
		return work_fail(w, "cannot tell the kernel about the other copy: %.32s",
				 strerror(-alone));
	return drbd_promote(w, how->force);
}

int volume_start(struct work *w, const struct start *how)
{
	struct drbd d;

	volume_mark_stop(w->v, false);
	if (*w->v->told != '1')
		(void)work_fail(w, "it is not known whether another site has it in use");
	if (*w->v->told != '1' || !drbd_glance(w, &d))
		return DISK_FAILED;
	if (!d.promoted && (!may_promote(w, &d, how) || !unstick(w, &d) || !promote(w, how)))
		return DISK_FAILED;
	/* it has failed also if only its device cannot be made, and is stopped before anybody else
	 * may have it; but a half copy gets its device when it is whole again */
	return site_arrange(w, &d) || site_is_half(w) ? 0 : DISK_FAILED;
}

/* ---- stop ---- */

/* Frozen writes succeed at the end of this, though only this disk has them. So their processes are
 * killed first, and the other site must be cut off (rules U7, Y3c). */
bool volume_let_go(struct work *w)
{
	struct drbd d;

	return drbd_look(w, &d) &&
	       (!d.frozen || (users_end(w) && site_await_cut(w) && drbd_let_go(w)));
}

void volume_clear_way(struct work *w)
{
	struct drbd d;

	w->thaws_site = true;
	/* frozen copies come first, by VOLUME_LET_GO; what fails here fails in the stop again */
	if (work_begin(w, WORK_LONG_US) && w->io_lock < 0 && drbd_look(w, &d) && !d.frozen)
		(void)site_let_go(w);
	work_end(w);
	w->thaws_site = false;
	w->why[0] = '\0';
}

static int stop(struct work *w, const struct start *how)
{
	bool urgent = how->urgent;
	struct drbd d;

	if (!drbd_look(w, &d))
		return DISK_FAILED;
	urgent |= d.frozen;
	if ((d.frozen && !volume_let_go(w)) || !site_let_go(w) || !top_remove(w, urgent) ||
	    !site_remove(w, urgent) ||
	    (d.promoted && !top_free(w, w->v->device, urgent, drbd_demote)))
		return DISK_FAILED;
	if (!drbd_look(w, &d))
		return DISK_FAILED;
	if (d.promoted || top_exists(w->v))
		(void)work_fail(w, "it is still in use");
	return d.promoted || top_exists(w->v) ? DISK_FAILED : 0;
}

int volume_stop(struct work *w, const struct start *how)
{
	int r;

	volume_mark_stop(w->v, true);
	r = stop(w, how);
	if (r == 0)
		volume_mark_stop(w->v, false);
	return r;
}

bool volume_give_up(struct work *w)
{
	return !volume_stops(w->v) || volume_stop(w, &(struct start){.urgent = true}) == 0;
}

/* ---- look ---- */

int volume_find(struct work *w)
{
	struct drbd d;

	if (!drbd_look(w, &d))
		return DISK_FAILED;
	return d.promoted || top_exists(w->v) ? 0 : DISK_GONE;
}

/* The top device should be there, and is not. A volume that another site has in use needs none, nor
 * does one that gets older data back. */
static bool lacks_device(const struct volume *v)
{
	bool rests = *v->pair || (*v->told == '1' && *v->serves == '0');

	return !top_exists(v) && (!rests || top_is_meant(v));
}

int volume_look(struct work *w)
{
	struct drbd d;

	top_end_hold(w);
	if (!drbd_glance(w, &d))
		return DISK_FAILED;
	if (!d.promoted)
		(void)work_fail(w, "somebody has given it up");
	else if (lacks_device(w->v))
		(void)work_fail(w, "somebody has removed its device");
	else if (d.disk < DISK_ALONE && (d.link != LINK_UP || d.other_disk != DISK_NEWEST))
		(void)work_fail(w, "this copy is not whole, and the other one is not connected");
	else
		return 0;
	return DISK_GONE;
}
