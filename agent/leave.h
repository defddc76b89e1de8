/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_LEAVE_H
#define HF_AGENT_LEAVE_H

/* How long it may take to stop what runs on a node that leaves. Pure. */

#include "include/config.h"

struct shutdown_group {
	bool active_here;    /* something of it runs on this node, or is being started or stopped */
	bool active_anywhere; /* the same of any node */
};

/* The limits of the groups here, each stop repeated as often as configured. Groups stop side by
 * side; one that stops after others waits for them first, as long as it may. `groups` is an array
 * of config->n_groups. In us; 0: nothing runs here. */
uint64_t shutdown_timeout_us(const struct config *config, const struct shutdown_group *groups);

#endif
