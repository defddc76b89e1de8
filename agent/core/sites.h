/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_SITES_H
#define HF_AGENT_CORE_SITES_H

/* The active and passive roles of two sites. */

#include "agent/core/state.h"

/* ---- agent/core/site/site_lease.c: the site lease, which allows the active site to run its groups
 * ---- */
bool site_role_is_active(uint8_t role);
/* Returns the time before which no other site can be active, or ZERO if this site is not active. */
ha_time site_lease_end(const struct core *c);
bool site_lease_is_valid(const struct core *c); /* Whether site_lease_end() is in the future. */
void site_lease_extend(struct core *c, ha_time until, uint32_t term);
/* how long the other site must wait after the last renewal */
uint64_t site_lease_expiry_wait_us(const struct core *c);
/*
 * Whether the group may keep running, may start, may be assigned to a node, and may run all its
 * resources. A group whose volumes are replicated between sites also runs at the passive site, but
 * only its volumes do.
 */
bool site_group_may_run(const struct core *c, uint16_t group);
bool site_group_may_start(const struct core *c, uint16_t group);
bool site_group_may_be_placed(const struct core *c, uint16_t group);
bool site_group_may_serve(const struct core *c, uint16_t group);
/*
 * Call this after a placement pass. `all_confirmed` says that all absent nodes are confirmed down
 * and all members have the same records.
 */
void site_update_drained_state(struct core *c, bool all_confirmed);
/* Encode and decode the heartbeat field `site_lease_left`. */
uint16_t site_lease_encode_remaining(const struct core *c, ha_time now);
void site_lease_on_heartbeat(struct core *c, const struct heartbeat_header *h);
/* Whether the record in etcd has been read recently, and whether it is also valid. */
bool site_record_is_recent(const struct core *c, ha_time now);
bool site_record_is_valid(const struct core *c, ha_time now);

/* ---- agent/core/site/site_peer_lease.h, then agent/core/site/site_role.c: which of two sites is
 * active ---- */
void site_dispatch_event(struct core *c, const struct core_event *event);
/* Call this after the cluster record has changed. */
void site_on_cluster_record_change(struct core *c, const struct cluster_desired *previous);
void site_after_hot_restart(struct core *c);
void site_after_reconfigure(struct core *c, const struct core_config *previous);
void site_update_role(struct core *c);
ha_time site_next_deadline(const struct core *c);
uint64_t site_request_revision(const struct core *c);
/*
 * Site requests are decided on a recent read of etcd. Returns false while that read is outstanding.
 */
bool site_ready_for_request(struct core *c);
uint8_t site_handle_promote_request(struct core *c, const struct request *r);
uint8_t site_handle_demote_request(struct core *c, const struct request *r);

#endif
