/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_STANDBY_UNITS_H
#define HF_AGENT_DAEMON_NODE_STANDBY_UNITS_H

/*
 * Looks after the units of the groups that other nodes run: raises their start barriers (G39c), and
 * keeps the stamps of their timers up to date (G39d). The barriers are files in memory, so nothing
 * here blocks. Errors are only logged.
 */

#include "agent/daemon/context.h"

/* All fields start as zero. */
struct standby_units {
	bool is_current;	    /* `raised` describes the files, and has the present indexes */
	bool raised[RESOURCES_MAX]; /* indexed by resource */
	ha_time stamps_due;
};

void standby_units_update(struct standby_units *units, const struct daemon_context *ctx,
			  ha_time now);
/* Call this before the start of any resource, which may pull in other units of its group. */
void standby_units_lower_group(struct standby_units *units, const struct config *config,
			       uint16_t group);
/* Lowers all barriers until the next update. Call this after a reload, and before the exit. */
void standby_units_lower_all(struct standby_units *units, const struct config *config);
/* Removes the barriers that a dead daemon has left. */
void standby_units_remove_barriers(const char *run_directory);

#endif
