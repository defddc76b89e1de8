/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_FOLLOWER_CLIENT_H
#define HF_AGENT_DAEMON_NODE_FOLLOWER_CLIENT_H

/*
 * Runs the helper with which standbys follow the files of the owner (G16f), and turns its reports
 * into events. Each node derives the states of all nodes from these events.
 */

#include "agent/daemon/context.h"
#include "include/ipc/status_shm.h"

struct followed_resource {
	/* What the follower was told; `members` is 0 if it knows nothing. */
	node_mask members;
	uint8_t owner;
	uint8_t state; /* enum files_state */
	char text[EVENT_TEXT_SIZE];
};

/* All fields but `ctx` start as zero. */
struct follower_client {
	struct daemon_context *ctx;
	struct followed_resource resources[RESOURCES_MAX];
	struct followed_resource node; /* the node's own files; `state` is unused */
	bool must_repeat_node;
	/* The last event of this node for each group. */
	struct {
		uint8_t state;
		uint32_t text_checksum;
	} logged[GROUPS_MAX];
	struct followed_files all; /* according to the events of all nodes */
	uint32_t job;		   /* 0 if the follower does not run */
	int socket;
	sd_event_source *source;
	unsigned int generation;
	ha_time restart_at;
};

/* Starts or ends the follower, and tells it about new owners and members. */
void follower_client_update(struct follower_client *client, ha_time now);
/* Call this after a reload, which changes the indexes. */
void follower_client_reload(struct follower_client *client);
/* Call this with the events of all nodes, in order. */
void follower_client_apply_event(struct follower_client *client, const struct event *event);
/* Returns an enum files_state for each node, or NULL if no node has reported on the group. */
const uint8_t *follower_client_get_states(struct follower_client *client, const char *group);
void follower_client_destroy(struct follower_client *client);

#endif
