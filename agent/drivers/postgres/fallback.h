/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_FALLBACK_H
#define HF_AGENT_DRIVERS_POSTGRES_FALLBACK_H

/*
 * PostgreSQL ignores a whole reload if one line is invalid, including the settings with which
 * Holdfast releases waiting commits. While the administrator's files are invalid, the server
 * therefore uses a snapshot of their last valid settings (U44).
 */

#include "agent/drivers/postgres/maintenance.h"

/*
 * Updates the snapshots, creates or removes SERVER_FALLBACK_FILE, and replaces an invalid
 * postgresql.auto.conf.
 */
void pg_fallback_check_config(const struct maintenance_pass *pass);

#endif
