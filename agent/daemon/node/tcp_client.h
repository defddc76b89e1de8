/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_TCP_CLIENT_H
#define HF_AGENT_DAEMON_NODE_TCP_CLIENT_H

/*
 * The daemon's side of holdfast-tcp, the helper that ends the TCP connections of floating IPs that
 * move (docs/design/tcp.md). None of these functions blocks.
 */

#include "agent/daemon/context.h"

struct tcp_client;
struct resources;

/*
 * Both pointers must stay valid until tcp_client_free(). *lease_until is the current end of this
 * node's lease. Returns 0 or -ENOMEM.
 */
_must_check_ int tcp_client_new(struct daemon_context *ctx, struct resources *resources,
				const ha_time *lease_until, struct tcp_client **ret);
struct tcp_client *tcp_client_free(struct tcp_client *client);

/*
 * Call this function before executing an action on a resource. Returns true if the action is the
 * planned stop of a floating IP, and has been postponed until the connections are reset (TC1). The
 * module then passes the action to the resource layer itself.
 */
bool tcp_client_postpone_stop(struct tcp_client *client, const struct core_action *action);
/*
 * Executes all postponed stops now, and returns whether there were any. None may be left when the
 * configuration is replaced, because an action names its resource by index.
 */
bool tcp_client_execute_stops(struct tcp_client *client);

/* Sends the state of the floating IPs and of the cluster to the helper, if it has changed. */
void tcp_client_update(struct tcp_client *client);
ha_time tcp_client_deadline(const struct tcp_client *client);
void tcp_client_run_timers(struct tcp_client *client, ha_time now);

#endif
