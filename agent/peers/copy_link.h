/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_COPY_LINK_H
#define HF_AGENT_PEERS_COPY_LINK_H

/*
 * By which link the two copies of a volume are connected (docs/volumes.md, U9b). Both nodes choose
 * for themselves, and nothing depends on it but how soon they meet: each sees the same heartbeats,
 * and if they disagree all the same, one stays where it is while the other one goes through all
 * links. Pure.
 */

#include "include/cluster.h"

struct link_selection {
	bool chosen;
	bool inherited;	      /* `link` is that of the last agent, and not the best one */
	uint8_t link, preferred; /* from 0; `wished` was the best one by the configuration */
	uint8_t working;
	ha_time working_since[LINKS_MAX];
	uint8_t avoided; /* bit k: no connection came about there, though heartbeats pass */
	ha_time avoided_at, tried_at;
};

struct link_select_input {
	uint8_t links[LINKS_MAX], n; /* config_copy_links() */
	uint8_t working;		     /* bit k: each node hears the other one by link k */
	uint8_t receiving;		     /* this one does; the other one may not have said so yet */
	uint64_t silence_us;	     /* since it has said anything */
	bool late;	/* on all links: they go down one after the other, and none has failed */
	uint8_t previous; /* the link that the last agent had chosen, from 1; 0: not known */
	bool connected;
	bool disconnected; /* known not to be connected */
	bool should_connect; /* it may be connected, and the other copy is there */
	bool is_leader; /* of the two nodes this one stays where it is */
};

/* Sets `l->link`. True: to another one than before. */
bool link_select_update(struct link_selection *l, const struct link_select_input *f, ha_time now);

#endif
