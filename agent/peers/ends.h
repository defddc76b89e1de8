/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_ENDS_H
#define HF_AGENT_PEERS_ENDS_H

/*
 * This site's ends of volumes that are paired with those of another one: what `holdfast-volume
 * watch` is told of them, and what it says. Part of volumes.c.
 */

#include "agent/host.h"
#include "include/volume.h"

struct end {
	uint32_t id;			  /* of the volume; 0: free */
	bool wanted;			  /* this site is to have it in use */
	bool said;			  /* so the core was told that it has */
	bool told;			  /* `pair` */
	struct volume_pair pair;	  /* as it is to be */
	struct volume_pair_report report; /* id 0: nothing was said */
};

struct ends {
	struct end end[VOLUMES_MAX];
};

/* The end of volume `id`; NULL: there is none. `add`: then a blank one is made. */
struct end *ends_find(struct ends *ends, uint32_t id, bool add);
/* The program was told just this last. */
bool ends_told(const struct end *end, const struct volume_pair *pair);
/* Forgets the ends of volumes that have no copy here any more. The program does so too, and has to
 * be told anew if one comes back. */
void ends_forget(struct ends *ends, const struct host *host);
/* The program begins anew: it is told again, and what the last one said is over. */
void ends_restart(struct ends *ends);
/* Programs of this site may use the volume, as far as the core is concerned (rule Y5). */
bool ends_serve(const struct host *host, struct ends *ends, uint8_t volume);

#endif
