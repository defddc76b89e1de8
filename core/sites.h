/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_SITES_H
#define HF_CORE_SITES_H

/* The active and passive roles of two sites. */

#include "core/internal.h"

/* ---- right.c: what only the active one of two sites may run ---- */
bool site_role_is_active(uint8_t role);
/* No other site can be active before that; ZERO: this one is not. */
ha_time site_lease_end(const struct core *c);
bool site_lease_is_valid(const struct core *c); /* site_until() is still ahead */
void site_lease_extend(struct core *c, ha_time until, uint32_t term);
uint64_t site_lease_expiry_wait_us(const struct core *c); /* for others, when it is not renewed any more */
/* What runs of the group may go on; it may start; it may be given to a node. One whose volumes are
 * copied between the sites runs at the passive one, too, but nothing of it but volumes. */
bool site_group_may_run(const struct core *c, uint16_t group);
bool site_group_may_start(const struct core *c, uint16_t group);
bool site_group_may_be_placed(const struct core *c, uint16_t group);
bool site_group_may_serve(const struct core *c, uint16_t group);
/* After a look at all groups. `proven`: nobody outside holds anything, and all members know all. */
void site_update_drained_state(struct core *c, bool all_confirmed);
/* What vectors tell of the right to be active (`site_left`): ours, and a peer's. */
uint16_t site_lease_encode_remaining(const struct core *c, ha_time now);
void site_lease_on_heartbeat(struct core *c, const struct heartbeat_header *h);
/* The record in etcd is read again and again; and makes sense. */
bool site_record_is_recent(const struct core *c, ha_time now);
bool site_record_is_valid(const struct core *c, ha_time now);

/* ---- core/pledge.h, then site.c: which of two sites is active ---- */
void site_dispatch_event(struct core *c, const struct core_event *event);
/* The cluster row is another one. */
void site_on_cluster_record_change(struct core *c, const struct cluster_desired *previous);
void site_after_hot_restart(struct core *c);
void site_after_reconfigure(struct core *c, const struct core_config *previous);
void site_update_role(struct core *c);
ha_time site_next_deadline(const struct core *c);
uint64_t site_request_revision(const struct core *c);
/* Orders are decided by what stands in etcd now. False: that is being asked. */
bool site_ready_for_request(struct core *c);
uint8_t site_handle_promote_request(struct core *c, const struct request *r);
uint8_t site_handle_demote_request(struct core *c, const struct request *r);

#endif
