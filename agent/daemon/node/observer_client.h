/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_OBSERVER_CLIENT_H
#define HF_AGENT_DAEMON_NODE_OBSERVER_CLIENT_H

/*
 * Supervises the observer of this node's services (agent/helpers/observer), turns its findings into
 * events, and derives the unprotected data of all nodes from such events (G16d).
 */

#include "agent/daemon/context.h"
#include "include/ipc/status_shm.h"

/* All fields but `ctx` start as zero. */
struct observer_client {
	struct daemon_context *ctx;
	struct unprotected_data directories[UNPROTECTED_DATA_MAX];
	char limitation[EVENT_TEXT_SIZE]; /* why this node may not see writes, or "" */
	uint32_t job;			  /* 0 if the observer does not run */
	int socket;			  /* valid while it runs */
	bool knows_config;		  /* The observer has the present configuration. */
	bool is_idle;			  /* That configuration has nothing to observe. */
	bool must_repeat; /* A node has started, and may not have this node's earlier events. */
	bool has_failed;  /* The observer has given the reason for its exit. */
	ha_time heard_at, restart_at;
};

/* Starts, informs or ends the observer, and reads its reports. Call this about once a second. */
void observer_client_update(struct observer_client *client, ha_time now);
void observer_client_reload(struct observer_client *client);
/* Call this with the events of all nodes, in order. */
void observer_client_apply_event(struct observer_client *client, const struct event *event);

#endif
