/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_PEER_PROXY_CLIENT_H
#define HF_AGENT_DAEMON_PEER_PROXY_CLIENT_H

/*
 * Supervises the TLS proxy between nodes (include/ipc/proxy.h). This module starts the proxy, sends
 * the settings, and restarts the proxy after an exit.
 */

#include "agent/daemon/context.h"
#include "include/hb.h"

struct proxy_client;

/*
 * Derives the proxy's secrets from `keys`. If the proxy is not installed, the daemon runs without
 * it. Returns 0 or -ENOMEM.
 */
_must_check_ int proxy_client_new(struct daemon_context *ctx, const struct hb_keys *keys,
				  struct proxy_client **ret);
struct proxy_client *proxy_client_free(struct proxy_client *process);
/* Call this after the key file was reloaded. */
void proxy_client_set_keys(struct proxy_client *process, const struct hb_keys *keys);
/* Call this after a configuration change. */
void proxy_client_reload(struct proxy_client *process);

ha_time proxy_client_deadline(const struct proxy_client *process);
/* Starts the proxy if that is due, and tells it about dead links. Call this in each iteration. */
void proxy_client_update(struct proxy_client *process, ha_time now);

#endif
