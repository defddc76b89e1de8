/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_CHANGES_H
#define HF_AGENT_MANAGER_CHANGES_H

/* What a node stores for the runner of operations (docs/design/changes.md). */

#include "agent/manager/request.h"

/* ---- agent/manager/journals.c ---- */

manager_handler_fn handle_journal_put, handle_get_journal;
/* Starts the watchers that are missing, and deletes the journals that have ended long ago. */
void journals_look_after(const struct request_context *req);

/* ---- agent/manager/config_log.c, agent/manager/secrets.c ---- */

manager_handler_fn handle_get_config_log, handle_get_config_version, handle_secret_put;

#endif
