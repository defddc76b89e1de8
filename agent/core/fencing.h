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

/* ---- agent/core/fence/power_on.c: powering on absent nodes ---- */
/* Powers on the nodes that the surviving `nodes` need (X15). */
void power_on_needed_nodes(struct core *c, node_mask nodes);
/*
 * Powers `target` on if its reboot was interrupted and has left this node without quorum (X7c).
 * `requested` says whether the installed view has a fence request for `target` now.
 */
void power_on_after_interrupted_reboot(struct core *c, uint8_t target, bool requested);

/* ---- agent/core/fence/fence_plan.c: choosing fence targets and executors ---- */
void fence_plan_and_execute(struct core *c);
/* Whether `nodes` has a node that no member is known to be able to fence. */
bool fence_has_unfenceable_node(const struct core *c, node_mask nodes);
uint8_t fence_find_working_executor(const struct core *c, unsigned int target);
/*
 * Returns whether this node trusts the reports of the fence devices in fencing level `level` of
 * `target`. Levels are numbered from 0 (X16).
 */
bool fence_level_is_verified(const struct core *c, unsigned int target, unsigned int level);
/*
 * Resets which fencing levels are verified. Called after a daemon restart or a configuration
 * change, because a level may then consist of other devices.
 */
void fence_reset_verification(struct core *c);
/*
 * Sets which fencing levels of `target` are unverified from now on. `levels` has one bit for each
 * such level.
 */
void fence_exec_set_unverified(struct core *c, uint8_t target, uint8_t levels);
void fence_on_device_check(struct core *c, const struct core_event *event);
/* Returns the time from which the non-member `n` may be fenced although it is reachable (X3a). */
ha_time fence_grace_period_end(const struct core *c, unsigned int n);
void fence_merge_peer_records(struct core *c, uint8_t node, const struct heartbeat *v);

#endif
