/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_BGP_CLIENT_H
#define HF_AGENT_DAEMON_NODE_BGP_CLIENT_H

/*
 * Runs holdfast-bgp while this node may hold a routed floating IP, and keeps the helper's last
 * report (docs/design/bgp.md).
 */

#include "agent/daemon/node/bpf.h"

struct bgp_client;

/*
 * Creates the client, which keeps the pointers but does not own them. When the report changes, the
 * client sets *check_at to the present time. Returns 0 or -ENOMEM.
 */
_must_check_ int bgp_client_new(struct daemon_context *ctx, struct bpf_datapath *bpf,
				ha_time *check_at, struct bgp_client **ret);
/* Frees `client`, which may be NULL. Returns NULL. */
struct bgp_client *bgp_client_free(struct bgp_client *client);

ha_time bgp_client_deadline(const struct bgp_client *client);
void bgp_client_run_timers(struct bgp_client *client, ha_time now);
void bgp_client_reload(struct bgp_client *client);

/*
 * Checks whether the route to a routed floating IP is announced, or would be if this node held the
 * address. `here` is true if its group runs on this node. Returns 0, -ENETDOWN if there is no
 * usable BGP session, or -EADDRNOTAVAIL if the routing daemon does not announce the address.
 * `ret_text` is set only on error.
 */
_must_check_ int bgp_client_check_address(const struct bgp_client *client,
					  const struct resource_config *resource, bool here,
					  char ret_text[static NET_TEXT_SIZE]);
/* Returns whether this node announces the address without holding it, and then sets `ret_text`. */
bool bgp_client_has_stale_route(const struct bgp_client *client, const struct net_fip_config *fip,
				char ret_text[static EVENT_TEXT_SIZE]);
/* Returns why a route would outlast the lease, or NULL. The client owns the text. */
const char *bgp_client_get_failure(const struct bgp_client *client);

#endif
