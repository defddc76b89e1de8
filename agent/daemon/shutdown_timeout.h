/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_SHUTDOWN_TIMEOUT_H
#define HF_AGENT_DAEMON_SHUTDOWN_TIMEOUT_H

/*
 * Computes how long a node that shuts down may take to stop its groups. The computation has no side
 * effects.
 */

#include "include/config.h"

struct shutdown_group {
	/* a resource of the group is running, starting or stopping on this node */
	bool active_here;
	bool active_anywhere; /* a resource of the group is active on any node */
};

/*
 * Returns the longest time that stopping the local groups may take, in microseconds, including the
 * configured retries. Returns 0 if nothing runs here. Groups stop in parallel, but a group that
 * must stop after other groups first waits for them, up to its configured wait time. `groups` has
 * config->n_groups entries.
 */
uint64_t shutdown_timeout_us(const struct config *config, const struct shutdown_group *groups);

#endif
