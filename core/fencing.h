/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_FENCING_H
#define HF_CORE_FENCING_H

/* The planning and execution of fence actions. */

#include "core/internal.h"

/* ---- execute.c: this node as executor of orders to fence ---- */
void execute_order(struct core *c, uint8_t target, enum fence_told told);
void execute_done(struct core *c, const struct core_event *event);
ha_time execute_deadline(const struct core *c);
void fence_say_ordered(struct core *c, uint8_t target, uint8_t by, enum fence_why why);

/* ---- rouse.c: `nodes` go on, and have switched on whom they cannot do without (X15) ---- */
void rouse_step(struct core *c, node_mask nodes);

/* ---- fence.c: who is to be fenced, and by whom ---- */
void fence_step(struct core *c);
/* A group that starts anew would wait for a proof that no device can give, as far as is known. */
bool fence_is_stuck(const struct core *c);
/* Rule X16: whether this node trusts a level (from 0) of the devices of `target`. */
bool fence_is_verified(const struct core *c, unsigned int target, unsigned int level);
/* For a new daemon or configuration, whose levels may mean other devices. */
void fence_reset_verification(struct core *c);
/* `levels`: bit by level, those of `target` that are not verified from now on. */
void execute_set_unverified(struct core *c, uint8_t target, uint8_t levels);
void fence_checked(struct core *c, const struct core_event *event);
/* From when on `n`, which no installed view has, may be fenced though it is heard (rule X3a). */
ha_time fence_patience(const struct core *c, unsigned int n);
void fence_heard(struct core *c, uint8_t node, const struct vector *v);

#endif
