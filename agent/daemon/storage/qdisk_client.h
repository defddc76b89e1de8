/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_QDISK_CLIENT_H
#define HF_AGENT_DAEMON_STORAGE_QDISK_CLIENT_H

/*
 * The daemon's side of the quorum disk (docs/design/disk.md). The helper `holdfast-disk quorum`
 * does the I/O that the core requests, and may hang in that I/O indefinitely. Nothing here waits
 * for the helper. The core is told what the helper has read, or that it has exited.
 */

#include "agent/daemon/context.h"

/* Without a quorum disk the client is NULL, and all functions below do nothing. */
struct qdisk_client;
_must_check_ int qdisk_client_new(struct daemon_context *ctx, struct qdisk_client **ret);
struct qdisk_client *qdisk_client_free(struct qdisk_client *client);

/*
 * Remembers the durable state that has just been written to this node's local disk, so that it can
 * be copied to the quorum disk.
 */
void qdisk_client_set_local_state(struct qdisk_client *client, const struct durable_state *state);
/* Asks the helper for one cycle of writing and reading the quorum disk (CORE_ACTION_DISK). */
void qdisk_client_start_cycle(struct qdisk_client *client, const struct core_action *action);

ha_time qdisk_client_deadline(const struct qdisk_client *client);
void qdisk_client_start_if_due(struct qdisk_client *client, ha_time now);

/* Returns why the last access to the quorum disk failed, or "". */
const char *qdisk_client_last_error(const struct qdisk_client *client);

#endif
