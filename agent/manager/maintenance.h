/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_MAINTENANCE_H
#define HF_AGENT_MANAGER_MAINTENANCE_H

/* The author, the reason and the end of a maintenance mode. */

#include "agent/manager/request.h"

/* Stores the note of req->command, which begins such a mode, on all members. */
void maintenance_note_command(const struct request_context *req);
/*
 * Returns a new reference to {author, reason, since_wall_us, until_wall_us}, or NULL. `kind` is
 * "cluster", "node" or "group".
 */
json_t *maintenance_find_note(const struct request_context *req, const char *kind,
			      const char *name);
/* Catches up on the notes, and ends a mode whose time is over before the next such call. */
void maintenance_look_after(struct request_context *req);
manager_handler_fn handle_maintenance_exchange;

#endif
