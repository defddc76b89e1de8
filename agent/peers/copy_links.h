/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_COPY_LINKS_H
#define HF_AGENT_PEERS_COPY_LINKS_H

/* The link between the copies of each volume that has a copy here: what copy_link.h decides by, and
 * what it decided. */

#include "agent/host.h"
#include "agent/peers/copy_link.h"
#include "include/volume.h"

struct copy_links {
	struct {
		uint32_t id; /* 0: free */
		bool may;    /* it may be connected (struct copy_clearance) */
		struct copy_link choice;
	} volume[VOLUMES_MAX];
	ha_time looked_at;
};

/* The link that is chosen for volume `id`, from 0. */
uint8_t copy_links_get(struct copy_links *links, const struct host *host, uint32_t id);
void copy_links_allow(struct copy_links *links, const struct host *host, uint32_t id, bool may);
/* `report`: of the copy here; NULL: none. True: it is another link than before. */
bool copy_links_choose(struct copy_links *links, const struct host *host, uint8_t index,
		       const struct volume_report *report);

#endif
