/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_LINK_SELECT_H
#define HF_AGENT_DAEMON_STORAGE_LINK_SELECT_H

/*
 * Selects the network link that connects the two replicas of a volume (docs/design/volumes.md,
 * U9b). Each node chooses independently from the heartbeats that it sees, so the nodes normally
 * agree. A disagreement only delays the connection: one node stays on its link while the other
 * tries all links in turn. This module does no I/O.
 */

#include "include/cluster.h"

struct link_selection {
	bool chosen;
	/* `link` was taken over from the previous daemon and may not be the best link */
	bool inherited;
	/*
	 * 0-based link numbers: the selected link, and the best one according to the configuration
	 */
	uint8_t link, preferred;
	uint8_t working;
	ha_time working_since[LINKS_MAX];
	uint8_t avoided; /* bit k: connecting failed on link k although heartbeats pass */
	ha_time avoided_at, tried_at;
};

struct link_select_input {
	/* the `n` usable links, best first; see config_rank_replica_links() */
	uint8_t links[LINKS_MAX], n;
	uint8_t working;     /* bit k: heartbeats pass in both directions on link k */
	uint8_t receiving;   /* bit k: this node receives heartbeats on link k */
	uint64_t silence_us; /* time since the peer's last heartbeat */
	/* heartbeats are late on all links, so changing the link would not help */
	bool late;
	uint8_t previous; /* the previous daemon's link, 1-based; 0: unknown */
	bool connected;
	bool disconnected;   /* the replicas are known not to be connected */
	bool should_connect; /* connecting is allowed, and the other replica is present */
	bool is_leader;	     /* if the nodes disagree, this one stays on its link */
};

/* Selects the link and stores it in `l->link`. Returns true if the selection has changed. */
bool link_select_update(struct link_selection *l, const struct link_select_input *f, ha_time now);

#endif
