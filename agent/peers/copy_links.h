/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_COPY_LINKS_H
#define HF_AGENT_PEERS_COPY_LINKS_H

/* What `holdfast-volume` is told of each volume that has a copy here, with the link between copies:
 * what copy_link.h decides by, and what it decided. */

#include "agent/host.h"
#include "agent/peers/copy_link.h"
#include "include/channel.h"
#include "include/volume.h"

struct copy_links {
	struct {
		uint32_t id; /* 0: free */
		bool may;    /* it may be connected (struct copy_clearance) */
		struct copy_link choice;
	} volume[VOLUMES_MAX];
	ha_time looked_at;
};

/* The place of this node's copy among the volume's copies; -1: there is none. */
int copy_links_own(const struct host *host, const struct volume_config *volume);
/* This node has a copy, or is to have one, or had one that is not removed yet. */
bool copy_links_here(const struct host *host, const struct volume_config *volume);
/* `index` and `n` are left to the caller. `secret`: of the links between copies. */
void copy_links_settings(struct copy_links *links, const struct host *host,
			 const struct channel_secret *secret, uint8_t index,
			 struct volume_settings *ret);
/* The link that is chosen for volume `id`, from 0. */
uint8_t copy_links_get(struct copy_links *links, const struct host *host, uint32_t id);
void copy_links_allow(struct copy_links *links, const struct host *host, uint32_t id, bool may);
/* `report`: of the copy here; NULL: none. True: it is another link than before. */
bool copy_links_choose(struct copy_links *links, const struct host *host, uint8_t index,
		       const struct volume_report *report);

#endif
