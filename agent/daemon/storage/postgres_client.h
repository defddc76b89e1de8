/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_POSTGRES_CLIENT_H
#define HF_AGENT_DAEMON_STORAGE_POSTGRES_CLIENT_H

/*
 * The daemon's side of the local PostgreSQL replicas (docs/design/postgres.md). It tells each
 * replica's supervisor process what the core allows, such as which primary to follow, and passes
 * the supervisors' reports to the core. Nothing here blocks.
 */

#include "agent/daemon/context.h"
#include "include/hb.h"
#include "include/ipc/postgres.h"

struct databases;
_must_check_ int databases_new(struct daemon_context *ctx, const struct hb_keys *keys,
			       struct databases **ret);
struct databases *databases_free(struct databases *databases);
/* Call this after the key file was reloaded. */
void databases_set_keys(struct databases *databases, const struct hb_keys *keys);
/* Call this after a configuration change. */
void databases_reload(struct databases *databases);

/*
 * Connects to new supervisors and sends them any changes. Call this after the core has processed
 * events.
 */
void databases_update_supervisors(struct databases *databases, ha_time now);

/* Returns the last report of the local supervisor of database `id`, or NULL. */
const struct postgres_report *databases_get_report(const struct databases *databases, uint32_t id);

#endif
