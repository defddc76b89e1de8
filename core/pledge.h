/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_PLEDGE_H
#define HF_CORE_PLEDGE_H

/* The other site's word in the place of etcd (docs/sites.md, Z12). Stands between core/right.c and
 * core/site.c in the list of core/calls.h. */
#include "core/internal.h"

/* ---- at the passive site ---- */
void site_peer_lease_grant(struct core *c);	 /* the active site asks for a pledge */
bool site_peer_lease_is_binding(const struct core *c); /* this site may not begin to be active yet */
/* For so long at least this site will not begin to be active; 0: that cannot be said. */
uint64_t site_peer_lease_remaining_us(const struct core *c, ha_time now);
/* What members tell of the pledge in `site_left`, and hear. */
uint16_t site_peer_lease_encode(const struct core *c, ha_time now);
void site_peer_lease_on_heartbeat(struct core *c, const struct heartbeat_header *h);

/* ---- at the active site ---- */
bool site_peer_lease_is_needed(const struct core *c, ha_time now);
void site_peer_lease_accept(struct core *c, const struct peer_site_report *report);

#endif
