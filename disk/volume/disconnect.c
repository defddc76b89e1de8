/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Ends a replica's connection on purpose. The owner disconnects first, on a quiet device (U9d). */
#include "disk/volume/volume.h"

#include <poll.h>

#define OWNER_FIRST_MS 2000 /* how long a standby waits for the owner to disconnect */
#define OWNER_POLL_MS  100

static bool force_disconnect(struct volume_op *op)
{
	return drbd_disconnect(op, true);
}

bool volume_disconnect(struct volume_op *op)
{
	struct volume_op query = *op;
	struct drbd_state d;

	if (!op->v->is_site_resource && dm_device_exists(op->v) &&
	    drbd_query_state_fast(&query, &d) && d.promoted && d.link == DRBD_CONNECTED &&
	    !d.frozen)
		return dm_device_run_quiesced(op, force_disconnect);
	return force_disconnect(op);
}

bool volume_disconnect_after_owner(struct volume_op *op)
{
	struct volume_op query = *op;
	struct drbd_state d;

	for (int ms = 0; ms < OWNER_FIRST_MS && drbd_query_state_fast(&query, &d) &&
			 d.link == DRBD_CONNECTED && d.peer_promoted && !d.promoted;
	     ms += OWNER_POLL_MS)
		(void)poll(NULL, 0, OWNER_POLL_MS);
	return volume_disconnect(op);
}

bool volume_disconnect_if_readdressed(struct volume_op *op)
{
	bool readdressed;

	return drbd_is_readdressed(op, &readdressed) &&
	       (!readdressed || volume_disconnect_after_owner(op));
}
