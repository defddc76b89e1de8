/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_STORAGE_LINK_SELECT_H
#define HF_AGENT_STORAGE_LINK_SELECT_H

/*
 * Selects the link that connects the two replicas of a volume (docs/design/volumes.md, U9b). Each
 * node chooses independently, which affects only how soon they connect. Both see the same
 * heartbeats; if they still disagree, one stays on its link while the other tries all links in
 * turn. Pure.
 */

#include "include/cluster.h"

struct link_selection {
	bool chosen;
	bool inherited; /* `link` is the previous daemon's choice, not the best link */
	/* 0-based; `preferred` is the best one according to the configuration */
	uint8_t link, preferred;
	uint8_t working;
	ha_time working_since[LINKS_MAX];
	uint8_t avoided; /* bit k: connecting failed on link k although heartbeats pass */
	ha_time avoided_at, tried_at;
};

struct link_select_input {
	uint8_t links[LINKS_MAX], n; /* config_rank_replica_links() */
	uint8_t working;	     /* bit k: heartbeats pass in both directions on link k */
	uint8_t receiving;	     /* bit k: this node receives heartbeats on link k */
	uint64_t silence_us;	     /* time since the peer's last heartbeat */
	bool late;	  /* heartbeats are late on all links, so no single link has failed */
	uint8_t previous; /* the previous daemon's link, 1-based; 0: unknown */
	bool connected;
	bool disconnected;   /* known not to be connected */
	bool should_connect; /* connecting is allowed, and the other replica is present */
	bool is_leader;	     /* this is the node that stays on its link */
};

/* Sets `l->link`. Returns true if it has changed. */
bool link_select_update(struct link_selection *l, const struct link_select_input *f, ha_time now);

#endif
