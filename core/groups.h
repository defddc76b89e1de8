/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_GROUPS_H
#define HF_CORE_GROUPS_H

/* Groups, resources and monitors on the local node, and their recovery. */

#include "core/internal.h"

/* ---- found.c: what runs here although no agent has started it (rule G22) ---- */
void found_note(struct core *c, const struct core_event *event);
/* Of the group, as this node tells it: enum found_state. */
uint8_t found_of(const struct core *c, uint16_t group);
bool found_in_use(const struct core *c, uint16_t group); /* here, by others (rule G30) */
/* This resource was found, and is to be stopped. */
bool found_astray(const struct core *c, uint16_t index);
/* A resource of the group is astray, or still looked for: the group does not start here yet. */
bool found_in_the_way(const struct core *c, uint16_t group);

/* ---- final.c: takes a final action, with its event. `alone`: also if no other node is healthy;
 * else false (F2). Of those that end no service there is only the event: see group_final(). */
bool final_take(struct core *c, enum final_action action, bool alone,
		const struct final_origin *origin);
/* Does `action` to this machine, at once. The driver says what became of it. */
void final_give_power(struct core *c, enum final_action action, const struct final_origin *origin);
/* Rule W5, before a lease ends: on_quorum_loss, if it was valid and this node does not leave. */
void final_quorum_lost(struct core *c);

/* ---- group.c: this node's groups and their resources ---- */
void group_init(struct core *c, const bool *leftovers);
void group_step(struct core *c);
void resource_done(struct core *c, const struct core_event *event);
void resource_lost(struct core *c, const struct core_event *event);
void resource_expire(struct core *c);
/* The group failed here: all of it is stopped, and the coordinator places it elsewhere (G6).
 * `resource`: which one; UINT16_MAX. `cause`: FAILURE or MONITOR. */
void group_fail(struct core *c, uint16_t group, uint16_t resource, enum intent_cause cause);
/* final_take(), also of the actions that stop a group or a resource. */
bool group_final(struct core *c, enum final_action action, bool alone,
		 const struct final_origin *origin);
/* Restarted in place (rule M2): `resource` and what depends on it; UINT16_MAX: all of the group. */
void group_restart(struct core *c, uint16_t group, uint16_t resource);
/* A resource of the group is being started or stopped. */
bool group_busy(const struct core *c, uint16_t group);
/* Rule G16, of this node. */
void group_obstacle(struct core *c, const struct core_event *event);

/* ---- storage.c: an owner without a path to its disk (rules E21 to E23) ---- */
void storage_report(struct core *c, const struct core_event *event);
void storage_step(struct core *c);

/* ---- recover.c: what follows a monitor's error ---- */
void recover_step(struct core *c);
/* The monitor does not check for a while, since its target is being recovered (rules M1, M3). */
bool recover_pauses(const struct core *c, uint16_t monitor);
void recover_script_done(struct core *c, const struct core_event *event);

/* ---- monitor.c ---- */
void monitor_step(struct core *c);
void monitor_verdict(struct core *c, const struct core_event *event);
uint8_t monitor_request(struct core *c, const struct request *r);
bool monitor_written(const struct core *c, const struct request *r);
bool monitor_merge(struct core *c, const struct vector *v);
void monitor_reaffirm(struct core *c);

#endif
