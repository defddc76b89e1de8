/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_POSTGRES_KEEPER_H
#define HF_POSTGRES_KEEPER_H

/*
 * The process that runs the server of one copy, as its user. At its socket the agent gives leaves
 * and takes reports (include/postgres.h); `holdfast-postgres` gives one order, {"order": "promote",
 * "demote" or "stop", and the flags "alone", "force", "urgent"}, and is answered {"failed": why or
 * ""}.
 */

#include "postgres/server.h"

/* Returns its exit status when it was told to stop, or has lost a promoted server. */
int pg_supervisor_main(struct pg_instance *instance, int listener);

#endif
