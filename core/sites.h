/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_SITES_H
#define HF_CORE_SITES_H

/* The active and passive roles of two sites. */

#include "core/internal.h"

/* ---- right.c: what only the active one of two sites may run ---- */
bool site_is_active(uint8_t role);
/* No other site can be active before that; ZERO: this one is not. */
ha_time site_until(const struct core *c);
bool site_holds(const struct core *c); /* site_until() is still ahead */
void site_take_right(struct core *c, ha_time until, uint32_t term);
uint64_t site_wait_us(const struct core *c); /* for others, when it is not renewed any more */
/* What runs of the group may go on; it may start; it may be given to a node. One whose volumes are
 * copied between the sites runs at the passive one, too, but nothing of it but volumes. */
bool site_may_run(const struct core *c, uint16_t group);
bool site_may_start(const struct core *c, uint16_t group);
bool site_lets_place(const struct core *c, uint16_t group);
bool site_lets_serve(const struct core *c, uint16_t group);
/* After a look at all groups. `proven`: nobody outside holds anything, and all members know all. */
void site_look(struct core *c, bool proven);
/* What vectors tell of the right to be active (`site_left`): ours, and a peer's. */
uint16_t site_told(const struct core *c, ha_time now);
void site_right_heard(struct core *c, const struct vector_head *h);
/* The record in etcd is read again and again; and makes sense. */
bool site_reads(const struct core *c, ha_time now);
bool site_knows(const struct core *c, ha_time now);

/* ---- core/pledge.h, then site.c: which of two sites is active ---- */
void site_event(struct core *c, const struct core_event *event);
/* The cluster row is another one. */
void site_changed(struct core *c, const struct cluster_intent *former);
void site_resume(struct core *c);
void site_reconfigured(struct core *c, const struct core_config *former);
void site_step(struct core *c);
ha_time site_deadline(const struct core *c);
uint64_t site_order(const struct core *c);
/* Orders are decided by what stands in etcd now. False: that is being asked. */
bool site_may_decide(struct core *c);
uint8_t site_promote(struct core *c, const struct request *r);
uint8_t site_demote(struct core *c, const struct request *r);

#endif
