/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_SITES_H
#define HF_AGENT_CORE_SITES_H

/* The active and passive roles of two sites. */

#include "agent/core/state.h"

/* ---- agent/core/site/site_lease.c: the site lease, which allows the active site to run its groups
 * ---- */
bool site_role_is_active(uint8_t role);
/*
 * Returns the end of the site lease, before which the other site cannot become active. Returns ZERO
 * if this site is not active.
 */
ha_time site_lease_end(const struct core *c);
bool site_lease_is_valid(const struct core *c); /* Whether site_lease_end() is in the future. */
void site_lease_extend(struct core *c, ha_time until, uint32_t term);
/*
 * Returns how long the other site must wait after the last renewal of the site lease before that
 * lease has certainly expired.
 */
uint64_t site_lease_expiry_wait_us(const struct core *c);
/*
 * In order, these return whether the site's role allows the group to keep running, to start, to be
 * assigned to a node, and to run all its resources. If a group's volumes are replicated between the
 * sites, the group also runs at the passive site, but only with its volume resources.
 */
bool site_group_may_run(const struct core *c, uint16_t group);
bool site_group_may_start(const struct core *c, uint16_t group);
bool site_group_may_be_placed(const struct core *c, uint16_t group);
bool site_group_may_serve(const struct core *c, uint16_t group);
/*
 * Records the time at which this site finished stopping the groups that may run only on the active
 * site. Call this after each placement pass. `all_confirmed` says that all absent nodes are
 * confirmed down and all members have the same records.
 */
void site_update_drained_state(struct core *c, bool all_confirmed);
/* Encode and decode the heartbeat field `site_lease_left`. */
uint16_t site_lease_encode_remaining(const struct core *c, ha_time now);
void site_lease_on_heartbeat(struct core *c, const struct heartbeat_header *h);
/*
 * The first function returns whether the site record in etcd has been read recently. The second
 * also requires that the record is valid.
 */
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
 * Returns whether etcd has been read recently enough to decide a request to promote or demote the
 * site. Returns false while that read is outstanding.
 */
bool site_ready_for_request(struct core *c);
uint8_t site_handle_promote_request(struct core *c, const struct request *r);
uint8_t site_handle_demote_request(struct core *c, const struct request *r);

#endif
