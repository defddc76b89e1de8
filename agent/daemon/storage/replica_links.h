/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_REPLICA_LINKS_H
#define HF_AGENT_DAEMON_STORAGE_REPLICA_LINKS_H

/*
 * Keeps the selected replication link of each local volume, and collects the input for
 * agent/daemon/storage/link_select.h.
 */

#include "agent/daemon/context.h"
#include "agent/daemon/storage/link_select.h"
#include "include/ipc/volume.h"

struct replica_links {
	struct {
		uint32_t id; /* 0: the slot is free */
		/* the core allows this replica to connect to its peer */
		bool may_connect;
		struct link_selection choice;
	} volume[VOLUMES_MAX];
	ha_time checked_at;
};

/* Returns the selected link of volume `id`, 0-based. */
uint8_t replica_links_get(struct replica_links *links, const struct daemon_context *ctx,
			  uint32_t id);
void replica_links_allow_connect(struct replica_links *links, const struct daemon_context *ctx,
				 uint32_t id, bool may_connect);
/*
 * Selects the link for the volume with this `index` again, and returns true if the link has
 * changed. `report` is the last report on the local replica, or NULL.
 */
bool replica_links_select(struct replica_links *links, const struct daemon_context *ctx,
			  uint8_t index, const struct volume_report *report);

#endif
