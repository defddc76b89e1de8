/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_SITE_SITE_PEER_LEASE_H
#define HF_AGENT_CORE_SITE_SITE_PEER_LEASE_H

/*
 * The peer-site lease: the passive site promises to stay passive, so that the active site can
 * continue without etcd (docs/design/sites.md, Z12). In the layering of agent/core/calls.h, this
 * lies between agent/core/site/site_lease.c and agent/core/site/site_role.c.
 */
#include "agent/core/state.h"

/* ---- at the passive site ---- */
/* Grants or renews the lease at the active site's request. */
void site_peer_lease_grant(struct core *c);
/* Whether a lease that this site has granted still keeps it from becoming active. */
bool site_peer_lease_is_binding(const struct core *c);
/* Returns how long this site is guaranteed not to become active, or 0 if there is no guarantee. */
uint64_t site_peer_lease_remaining_us(const struct core *c, ha_time now);
/* Encode and decode the remaining time in the heartbeat field `site_lease_left`. */
uint16_t site_peer_lease_encode(const struct core *c, ha_time now);
void site_peer_lease_on_heartbeat(struct core *c, const struct heartbeat_header *h);

/* ---- at the active site ---- */
bool site_peer_lease_is_needed(const struct core *c, ha_time now);
void site_peer_lease_accept(struct core *c, const struct peer_site_report *report);

#endif
