/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_PLEDGE_H
#define HF_CORE_PLEDGE_H

/* The other site's word in the place of etcd (docs/sites.md, Z12). Stands between core/right.c and
 * core/site.c in the list of core/calls.h. */
#include "core/internal.h"

/* ---- at the passive site ---- */
void pledge_begin(struct core *c);	 /* the active site asks for a pledge */
bool pledge_binds(const struct core *c); /* this site may not begin to be active yet */
/* For so long at least this site will not begin to be active; 0: that cannot be said. */
uint64_t pledge_left_us(const struct core *c, ha_time now);
/* What members tell of the pledge in `site_left`, and hear. */
uint16_t pledge_told(const struct core *c, ha_time now);
void pledge_heard(struct core *c, const struct vector_head *h);

/* ---- at the active site ---- */
bool pledge_is_needed(const struct core *c, ha_time now);
void pledge_taken(struct core *c, const struct site_word *word);

#endif
