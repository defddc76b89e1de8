/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_PROXY_H
#define HF_IPC_PROXY_H

/*
 * Interface of `holdfast-channel`, the node proxy that the daemon starts as a separate process. It
 * forwards Varlink connections to the daemons of other nodes over TLS 1.3, with keys derived from
 * the cluster key. See docs/design/channel.md.
 */

#include "include/cluster.h"
#include "include/varlink.h"
#include "lib/util/cleanup.h"

#include <sys/socket.h>

#define PROXY_PROGRAM	   "holdfast-channel"
#define PROXY_SECRET_BYTES 32
#define PROXY_SECRETS_MAX  2
#define PROXY_PATH_SIZE	   108 /* Size of a Unix socket path. */
#define PROXY_GROUP_SIZE   64

/*
 * A secret derived from a cluster key. The proxy never gets the cluster key itself, and cannot
 * compute it from this secret.
 */
struct proxy_secret {
	uint32_t id; /* ID of the cluster key. */
	uint8_t bytes[PROXY_SECRET_BYTES];
};

void proxy_derive_secret(const uint8_t key[PROXY_SECRET_BYTES], uint32_t id, const char *cluster,
			 struct proxy_secret *ret);
/*
 * Derives the key for connections from `client` to `server`. Each pair of nodes, and each
 * direction, has a different key.
 */
void proxy_derive_psk(const struct proxy_secret *secret, const char *client, const char *server,
		      uint8_t ret[PROXY_SECRET_BYTES]);
#define PROXY_IDENTITY_SIZE (16 + 2 * NAME_SIZE)
void proxy_format_psk_identity(const struct proxy_secret *secret, const char *client,
			       const char *server, char ret[PROXY_IDENTITY_SIZE]);

struct proxy_node {
	char name[NAME_SIZE];
	struct sockaddr_storage link[LINKS_MAX];
};

/*
 * The daemon sends these settings as one message on the proxy's standard input, at startup and
 * whenever one of them changes. Both programs must come from the same build.
 */
struct proxy_settings {
	uint32_t size; /* Size of this struct, used to reject another build. */
	char cluster[NAME_SIZE];
	uint8_t self, n_nodes, n_links;
	uint8_t n_secrets; /* The first secret is the current one; all are accepted. */
	uint16_t port;
	/* The daemon's socket. The proxy listens on VARLINK_PEER_SOCKET in the same directory. */
	char agent_socket[PROXY_PATH_SIZE];
	/* System group for each access level, as on the daemon's socket. */
	char group[VARLINK_ACCESS_COUNT_][PROXY_GROUP_SIZE];
	struct proxy_secret secret[PROXY_SECRETS_MAX];
	struct proxy_node node[NODES_MAX];
	uint8_t dead_links[NODES_MAX]; /* For each node, the set of links to try last. */
};

/*
 * Runs the proxy until the other end of `settings_fd` is closed, and returns the exit code. The
 * caller must have dropped privileges.
 */
int node_proxy_run(int settings_fd);

#endif
