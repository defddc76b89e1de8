/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CHANNEL_H
#define HF_CHANNEL_H

/*
 * The channel between agents: `holdfast-channel`, a process of its own that the agent starts. It
 * carries Varlink connections to the agents of other nodes through TLS 1.3 with keys derived from
 * the cluster key. docs/channel.md describes it.
 */

#include "include/cluster.h"
#include "include/ctl.h"
#include "util/cleanup.h"

#include <sys/socket.h>

#define PROXY_PROGRAM	     "holdfast-channel"
#define PROXY_SECRET_BYTES 32
#define PROXY_SECRETS_MAX  2
#define PROXY_PATH_SIZE    108 /* of a Unix socket */
#define PROXY_GROUP_SIZE   64

/* All that the channel knows of a cluster key: the key itself cannot be had from it. */
struct proxy_secret {
	uint32_t id; /* of the key */
	uint8_t bytes[PROXY_SECRET_BYTES];
};

void proxy_derive_secret(const uint8_t key[PROXY_SECRET_BYTES], uint32_t id,
			   const char *cluster, struct proxy_secret *ret);

struct proxy_node {
	char name[NAME_SIZE];
	struct sockaddr_storage link[LINKS_MAX];
};

/*
 * What the agent sends, whole, as one message on the socket that is the channel's standard input:
 * at the start, and again when keys, groups or paths change. Both are of one build.
 */
struct proxy_settings {
	uint32_t size; /* of this struct: another build is refused */
	char cluster[NAME_SIZE];
	uint8_t self, n_nodes, n_links;
	uint8_t n_secrets; /* the first one is ours, all are accepted */
	uint16_t port;
	char agent_socket[PROXY_PATH_SIZE]; /* the channel's own is CTL_PEER_SOCKET beside it */
	char group[VARLINK_ACCESS_COUNT_][PROXY_GROUP_SIZE]; /* by right, as on the agent's socket */
	struct proxy_secret secret[PROXY_SECRETS_MAX];
	struct proxy_node node[NODES_MAX];
};

/* The whole process but for its privileges: until the other end of `settings_fd` is closed. Returns
 * the exit code. */
int node_proxy_run(int settings_fd);

#endif
