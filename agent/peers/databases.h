/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_DATABASES_H
#define HF_AGENT_PEERS_DATABASES_H

/*
 * This node's copies of databases (docs/postgres.md), seen from the agent: their keepers are told
 * what the core knows and allows, and what they report goes to the core. Nothing here waits.
 */

#include "agent/host.h"
#include "include/hb.h"
#include "include/postgres.h"

struct databases;
_must_check_ int databases_new(struct daemon_context *ctx, const struct hb_keys *keys,
			       struct databases **ret);
struct databases *databases_free(struct databases *databases);
/* The key file was read again. */
void databases_set_keys(struct databases *databases, const struct hb_keys *keys);
/* host->config is another one now. */
void databases_reload(struct databases *databases);

/* CORE_ACTION_VOLUME, of what is a database. */
void databases_apply_directive(struct databases *databases, const struct core_action *action);
/* After steps of the core: finds keepers that have begun, and tells them what has changed. */
void databases_update_supervisors(struct databases *databases, ha_time now);

/* What the keeper here has said last, by the id of the database; NULL: nothing. */
const struct postgres_report *databases_get_report(const struct databases *databases, uint32_t id);

#endif
