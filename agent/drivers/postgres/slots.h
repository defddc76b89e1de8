/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_SLOTS_H
#define HF_AGENT_DRIVERS_POSTGRES_SLOTS_H

/*
 * Replication slots: one for each standby (U42), and the slots that belong to applications (U43).
 */

#include "agent/drivers/postgres/maintenance.h"

#define SLOT_NAME_SIZE	       64
#define FAILOVER_SLOTS_VERSION 17 /* the first major version that synchronizes slots */

/* Formats the name of the physical slot through which `node` streams. */
void pg_slots_format_name(const char *node, char ret[static SLOT_NAME_SIZE]);
/*
 * Makes sure that the primary has a valid, unused slot for `node`, which must not be streaming.
 * Returns false if that is impossible, for example because all slots are taken.
 */
bool pg_slots_reserve(PGconn *primary, const char *node);
/* Returns the PID of the primary's WAL sender that uses the slot of `node`, or 0. */
pid_t pg_slots_find_sender(PGconn *primary, const char *node);
/* Returns whether the data directory has a slot that could be a failover slot. */
bool pg_slots_may_need_copies(const struct pgdata *data);
void pg_slots_maintain_primary(const struct maintenance_pass *pass);
void pg_slots_maintain_standby(const struct maintenance_pass *pass);

#endif
