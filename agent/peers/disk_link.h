/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_DISK_LINK_H
#define HF_AGENT_PEERS_DISK_LINK_H

/*
 * The link between nodes that is a quorum disk (docs/disk.md). `holdfast-disk quorum` does what the
 * core orders there, and may hang in it for as long as it likes: nothing here waits for it, and the
 * core is told what it read, or that it has ended.
 */

#include "agent/host.h"

/* Without a quorum disk there is none: NULL, with which all of the below do nothing. */
struct qdisk_client;
_must_check_ int qdisk_client_new(struct daemon_context *ctx, struct qdisk_client **ret);
struct qdisk_client *qdisk_client_free(struct qdisk_client *link);

/* What is on this node's own disk from now on. */
void qdisk_client_set_local_state(struct qdisk_client *link, const struct durable_state *state);
/* CORE_ACTION_DISK. */
void qdisk_client_start_cycle(struct qdisk_client *link, const struct core_action *action);

ha_time qdisk_client_deadline(const struct qdisk_client *link);
void qdisk_client_start_if_due(struct qdisk_client *link, ha_time now);

/* Why the last round failed; "": it did not. */
const char *qdisk_client_last_error(const struct qdisk_client *link);

#endif
