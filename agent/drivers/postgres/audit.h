/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_AUDIT_H
#define HF_AGENT_DRIVERS_POSTGRES_AUDIT_H

/* The checks of the server's settings, which run in the maintenance process. */

#include "agent/drivers/postgres/maintenance.h"

/*
 * Warns about settings that differ from the primary's, need a restart, or weaken durability (U57).
 * Sets `limit_too_low` if the standby has paused recovery because a setting such as max_connections
 * is lower than on the primary (U55).
 */
void pg_audit_check_settings(const struct maintenance_pass *pass, bool is_primary);

#endif
