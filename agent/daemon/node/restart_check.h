/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_RESTART_CHECK_H
#define HF_AGENT_DAEMON_NODE_RESTART_CHECK_H

/* Checks periodically that this node would rejoin after a restart, and tells all nodes (P10). */

#include "agent/daemon/context.h"

struct restart_check {
	struct daemon_context *ctx;
	struct worker_client *worker;
	const char *config_path;
	ha_time check_at; /* HA_TIME_NEVER while a check runs */
	bool failed;	  /* the previous check has failed */
	/* for each node, according to its events: why it would not rejoin, or "" */
	char problems[NODES_MAX][EVENT_TEXT_SIZE];
};

/* `check` keeps the pointers, but does not own them. */
void restart_check_init(struct restart_check *check, struct daemon_context *ctx,
			struct worker_client *worker, const char *config_path);
void restart_check_start_if_due(struct restart_check *check, ha_time now);
/* Call this with the events of all nodes, in order. */
void restart_check_apply_event(struct restart_check *check, const struct event *event);

#endif
