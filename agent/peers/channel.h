/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_CHANNEL_H
#define HF_AGENT_PEERS_CHANNEL_H

/* The agent's hold on its channel process (include/channel.h): starts it, tells it its settings,
 * and starts it again when it has ended. */

#include "agent/host.h"
#include "include/hb.h"

struct proxy_client;

/* Derives from `keys` and starts the process. Without its program the agent runs on alone. */
_must_check_ int proxy_client_new(struct daemon_context *ctx, const struct hb_keys *keys,
			     struct proxy_client **ret);
struct proxy_client *proxy_client_free(struct proxy_client *process);
/* The key file was read again. */
void proxy_client_set_keys(struct proxy_client *process, const struct hb_keys *keys);
/* host->config is another one now. */
void proxy_client_reload(struct proxy_client *process);

ha_time proxy_client_deadline(const struct proxy_client *process);
void proxy_client_start_if_due(struct proxy_client *process, ha_time now);

#endif
