/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_ROLE_H
#define HF_AGENT_ROLE_H

/* What this node is to each group, and the program that is told when that changes (rule G23). */

#include "agent/host.h"

enum role {
	ROLE_UNKNOWN, /* it was never told */
	ROLE_STANDBY, /* the group does not run here, and could */
	ROLE_ONLINE,
	ROLE_UNAVAILABLE, /* it cannot run here */
	ROLE_COUNT_
};

struct role_change {
	uint8_t from, to;   /* enum role */
	uint8_t owner;	    /* of the group then; NODE_NONE */
	const char *reason; /* static */
};

#define ROLE_CHANGES_MAX 8 /* that wait for the program of one group */

struct group_role {
	uint8_t role; /* enum role: the last one that was, or will be, told */
	uint8_t n;
	struct role_change changes[ROLE_CHANGES_MAX]; /* the oldest first: it is being told */
	uint32_t job;				      /* 0: none */
};

struct roles {
	struct daemon_context *ctx;
	bool dirty; /* something may have changed */
	struct group_role groups[GROUPS_MAX];
};

/* Tells what has changed, without waiting for anybody. */
void roles_notify_changes(struct roles *roles);
/* Another configuration than `old` is in force. */
void roles_reload(struct roles *roles, const struct config *old);

#endif
