/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_READINESS_H
#define HF_AGENT_DAEMON_NODE_READINESS_H

/*
 * Tells the core which standbys are not ready for a planned move (G120). All nodes derive this from
 * the same events, so heartbeats need not carry it.
 */

#include "agent/daemon/node/prereq.h"

/* `info` is what the core currently reports about the group. */
void readiness_update(struct prereqs *prereqs, uint16_t group, const struct core_group_info *info);
/* Call this last with each new event, so that the gate and the status agree at any moment. */
void readiness_apply_event(struct prereqs *prereqs, const struct event *event);

#endif
