/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_COPY_LINKS_H
#define HF_AGENT_PEERS_COPY_LINKS_H

/* The link between the copies of each volume that has a copy here: what copy_link.h decides by, and
 * what it decided. */

#include "agent/host.h"
#include "agent/peers/copy_link.h"
#include "include/volume.h"

struct replica_links {
	struct {
		uint32_t id; /* 0: free */
		bool may_connect;    /* it may be connected (struct copy_clearance) */
		struct link_selection choice;
	} volume[VOLUMES_MAX];
	ha_time checked_at;
};

/* The link that is chosen for volume `id`, from 0. */
uint8_t replica_links_get(struct replica_links *links, const struct daemon_context *ctx, uint32_t id);
void replica_links_allow_connect(struct replica_links *links, const struct daemon_context *ctx, uint32_t id, bool may_connect);
/* `report`: of the copy here; NULL: none. True: it is another link than before. */
bool replica_links_select(struct replica_links *links, const struct daemon_context *ctx, uint8_t index,
		       const struct volume_report *report);

#endif
