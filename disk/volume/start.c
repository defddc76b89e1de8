/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starts, stops and checks a volume on this node (U6, U7). */
#include "disk/volume/drbd_helper.h"
#include "disk/volume/plan.h"
#include "disk/volume/volume.h"

#include <string.h>

/* ---- start ---- */

/*
 * Checks that the replica can still be promoted safely. DRBD's state may have changed since the
 * cluster decided on the promotion.
 */
static bool check_promotion_preconditions(struct volume_op *op, const struct drbd_state *d,
					  const struct start_stop_options *options)
{
	if (!d->up)
		return volume_op_fail(op, "the local replica is not ready");
	if (options->standalone)
		return d->link == DRBD_STANDALONE ||
		       volume_op_fail(
			       op,
			       "cannot start the volume in standalone mode: the peer replica may "
			       "still be connected");
	if (d->link != DRBD_CONNECTED || d->resync == RESYNC_OFF || d->disk != DRBD_UP_TO_DATE)
		return volume_op_fail(
			op, "the peer replica disconnected, or the local replica is not in sync");
	return !d->peer_promoted ||
	       volume_op_fail(op, "the volume is still in use on the other node");
}

/*
 * Starts a full resync if the peer is connected and inconsistent but DRBD 8.4 has not begun to
 * resync. Without the resync, DRBD would not replicate new writes, although the peer considers
 * itself up to date (U11c).
 */
static bool restart_stuck_resync(struct volume_op *op, const struct drbd_state *d)
{
	return !plan_is_resync_stuck(d) || !drbd_is_version_84() || drbd_invalidate_peer(op);
}

static bool promote_replica(struct volume_op *op, const struct start_stop_options *options)
{
	_cleanup_close_ int standalone_lock =
		options->standalone ? drbd_helper_lock_standalone(op->v->directory, op->v->id) : -1;

	if (options->standalone && standalone_lock < 0)
		return volume_op_fail(op, "cannot pass the peer replica's state to DRBD: %.32s",
				      strerror(-standalone_lock));
	return drbd_promote(op, options->force);
}

/*
 * Sets up the layers above the promoted replica. If that fails while writes must wait for the other
 * site, an administrator may have lifted the requirement in the meantime (Y9).
 */
static bool apply_current_site_settings(struct volume_op *op, const struct drbd_state *d)
{
	const struct volume *v = op->v;
	struct volume now;
	bool ok = site_apply_replication_settings(op, d);

	if (ok || *v->wait != '1' || volume_read_settings(v->directory, v->id, v->name, &now) < 0 ||
	    *now.told != '1' || *now.wait == '1')
		return ok;
	op->v = &now;
	ok = site_apply_replication_settings(op, d);
	op->v = v;
	return ok;
}

int volume_start_resource(struct volume_op *op, const struct start_stop_options *options)
{
	struct drbd_state d;

	volume_set_stop_marker(op->v, false);
	if (*op->v->told != '1')
		(void)volume_op_fail(op,
				     "cannot determine whether another site is using the volume");
	if (*op->v->told != '1' || !drbd_query_state_fast(op, &d))
		return DISK_FAILED;
	if (!d.promoted && (!check_promotion_preconditions(op, &d, options) ||
			    !restart_stuck_resync(op, &d) || !promote_replica(op, options)))
		return DISK_FAILED;
	/*
	 * If the volume's device cannot be created, the whole start fails, and the volume is
	 * stopped before another node may use it. The exception is a volume that is inconsistent
	 * because a resync from another site is incomplete. Its device is created once the data are
	 * consistent.
	 */
	return apply_current_site_settings(op, &d) || site_is_inconsistent(op) ? 0 : DISK_FAILED;
}

/* ---- stop ---- */

/*
 * Discards the writes that DRBD has suspended after losing its peer. DRBD will report them as
 * successful although they are lost, so nothing may see that result: the writing processes are
 * killed first, and the other site must be disconnected (U7, Y3c).
 */
bool volume_abort_blocked_writes(struct volume_op *op)
{
	struct drbd_state d;

	return drbd_query_state(op, &d) &&
	       (!d.frozen || (volume_kill_users(op) && site_wait_disconnected(op) &&
			      drbd_detach_and_resume_io(op)));
}

void volume_unblock_before_stop(struct volume_op *op)
{
	struct drbd_state d;

	op->unfreezes_site = true;
	/*
	 * Abort only the writes that wait for the other site. Writes that wait for the peer within
	 * the cluster are ended first, by VOLUME_ABORT_IO. Errors are ignored, because they recur
	 * in the stop itself.
	 */
	if (volume_op_lock(op, TOOL_LONG_TIMEOUT_US) && op->io_lock < 0 &&
	    drbd_query_state(op, &d) && !d.frozen)
		(void)site_abort_blocked_writes(op);
	volume_op_unlock(op);
	op->unfreezes_site = false;
	op->errmsg[0] = '\0';
}

static int remove_devices_and_demote(struct volume_op *op, const struct start_stop_options *options)
{
	bool urgent = options->urgent;
	struct drbd_state d;

	if (!drbd_query_state(op, &d))
		return DISK_FAILED;
	urgent |= d.frozen;
	if ((d.frozen && !volume_abort_blocked_writes(op)) || !site_abort_blocked_writes(op) ||
	    !dm_device_remove(op, urgent) || !site_remove_resource(op, urgent) ||
	    (d.promoted && !dm_device_retry_killing_users(op, op->v->device, urgent, drbd_demote)))
		return DISK_FAILED;
	if (!drbd_query_state(op, &d))
		return DISK_FAILED;
	if (d.promoted || dm_device_exists(op->v))
		(void)volume_op_fail(op, "the volume is still in use");
	return d.promoted || dm_device_exists(op->v) ? DISK_FAILED : 0;
}

int volume_stop_resource(struct volume_op *op, const struct start_stop_options *options)
{
	int r;

	volume_set_stop_marker(op->v, true);
	r = remove_devices_and_demote(op, options);
	if (r == 0)
		volume_set_stop_marker(op->v, false);
	return r;
}

bool volume_finish_abandoned_stop(struct volume_op *op)
{
	return !volume_has_stop_marker(op->v) ||
	       volume_stop_resource(op, &(struct start_stop_options){.urgent = true}) == 0;
}

/* ---- probe and health check ---- */

int volume_probe_in_use(struct volume_op *op)
{
	struct drbd_state d;

	if (!drbd_query_state(op, &d))
		return DISK_FAILED;
	return d.promoted || dm_device_exists(op->v) ? 0 : DISK_GONE;
}

/*
 * Returns whether the volume's public device is missing although it should exist. The device is not
 * expected while another site uses the volume, or during a rollback.
 */
static bool is_public_device_missing(const struct volume *v)
{
	bool passive = *v->pair || (*v->told == '1' && *v->serves == '0');

	return !dm_device_exists(v) && (!passive || dm_device_is_published(v));
}

int volume_check_health(struct volume_op *op)
{
	struct drbd_state d;

	dm_device_resume_if_left_suspended(op);
	if (!drbd_query_state_fast(op, &d))
		return DISK_FAILED;
	if (!d.promoted)
		(void)volume_op_fail(op, "the volume was demoted outside Holdfast");
	else if (is_public_device_missing(op->v))
		(void)volume_op_fail(op, "the volume's device was removed outside Holdfast");
	else if (d.disk < DRBD_CONSISTENT &&
		 (d.link != DRBD_CONNECTED || d.peer_disk != DRBD_UP_TO_DATE))
		(void)volume_op_fail(op, "the local replica is inconsistent, and the peer is not "
					 "connected");
	else
		return 0;
	return DISK_GONE;
}
