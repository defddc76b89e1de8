/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_ACCOUNT_H
#define HF_AGENT_DRIVERS_POSTGRES_ACCOUNT_H

/*
 * Drops privileges from root to the PostgreSQL server's user. None of that user's files are opened
 * as root (U50).
 */

#include "agent/drivers/postgres/server.h"

/*
 * Creates the runtime directory of `instance`, stores its path there, and irreversibly switches to
 * instance->user. Privileged accounts are refused, including the members of `admin_group` (which
 * may be NULL). Returns 0, or -errno with a message in `errmsg`.
 */
_must_check_ int pg_account_enter(struct pg_instance *instance, const char *run_directory,
				  const char *admin_group, char errmsg[static POSTGRES_TEXT_SIZE]);
/* Creates POSTGRES_DIRECTORY for root. Call this first. Returns 0 or -errno. */
_must_check_ int pg_account_create_socket_directory(const char *run_directory);

#endif
