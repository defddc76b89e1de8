/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_RESOURCE_ROLE_NOTIFY_H
#define HF_AGENT_DAEMON_RESOURCE_ROLE_NOTIFY_H

/*
 * Tracks this node's role for each group, and runs the group's `notify` program when it changes
 * (G23).
 */

#include "agent/daemon/context.h"

enum role {
	ROLE_UNKNOWN, /* no role has been reported yet */
	ROLE_STANDBY, /* the group does not run here, but could */
	ROLE_ONLINE,
	ROLE_UNAVAILABLE, /* the group cannot run here */
	ROLE_COUNT_
};

struct role_change {
	uint8_t from, to;   /* enum role */
	uint8_t owner;	    /* the group's owner at that time, or NODE_NONE */
	const char *reason; /* static string */
};

#define ROLE_CHANGES_MAX 8 /* maximum number of queued changes per group */

struct group_role {
	uint8_t role; /* enum role: the most recently queued or reported role */
	uint8_t n;
	/* queued changes, oldest first; the notify program runs for changes[0] */
	struct role_change changes[ROLE_CHANGES_MAX];
	uint32_t job; /* process job of the running notify program; 0: none */
};

struct roles {
	struct daemon_context *ctx;
	bool exiting; /* the node has left the cluster, and the daemon is about to exit */
	bool dirty;   /* a role may have changed */
	struct group_role groups[GROUPS_MAX];
};

/* Starts the notify programs of groups whose role has changed. Does not block. */
void roles_notify_changes(struct roles *roles);
/*
 * Reports the role "unavailable" for all groups, because the daemon is about to exit. Returns true
 * once all notify programs have finished. For each group, the daemon waits at most for the
 * notification in progress and for this final one.
 */
bool roles_notify_exit(struct roles *roles);
/*
 * Carries each group's role and queued changes over to the new configuration, which has just
 * replaced `old`.
 */
void roles_reload(struct roles *roles, const struct config *old);

#endif
