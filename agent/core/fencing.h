/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_FENCING_H
#define HF_AGENT_CORE_FENCING_H

/* The planning and execution of fence actions. */

#include "agent/core/state.h"

/* ---- agent/core/fence/fence_exec.c: this node as fence executor ---- */
void fence_exec_update_job(struct core *c, uint8_t target, enum fence_mandate mandate);
void fence_exec_on_result(struct core *c, const struct core_event *event);
ha_time fence_exec_next_deadline(const struct core *c);
void fence_exec_log_request(struct core *c, uint8_t target, uint8_t executor,
			    enum fence_reason reason);

/* ---- agent/core/fence/power_on.c: powering on absent nodes that the surviving `nodes` need (X15)
 * ---- */
void power_on_needed_nodes(struct core *c, node_mask nodes);

/* ---- agent/core/fence/fence_plan.c: choosing fence targets and executors ---- */
void fence_plan_and_execute(struct core *c);
/*
 * Whether a group that is started from scratch would wait for a confirmation that no fence device
 * is known to be able to give.
 */
bool fence_has_unfenceable_node(const struct core *c);
/* Rule X16: whether this node trusts a level (from 0) of the devices of `target`. */
bool fence_level_is_verified(const struct core *c, unsigned int target, unsigned int level);
/* For a new daemon or configuration, whose levels may mean other devices. */
void fence_reset_verification(struct core *c);
/* `levels` has one bit for each level of `target` that is unverified from now on. */
void fence_exec_set_unverified(struct core *c, uint8_t target, uint8_t levels);
void fence_on_device_check(struct core *c, const struct core_event *event);
/* Returns the time from which the non-member `n` may be fenced although it is reachable (X3a). */
ha_time fence_grace_period_end(const struct core *c, unsigned int n);
void fence_merge_peer_records(struct core *c, uint8_t node, const struct heartbeat *v);

#endif
