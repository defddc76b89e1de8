/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_SUPERVISOR_H
#define HF_AGENT_DRIVERS_POSTGRES_SUPERVISOR_H

/*
 * The supervisor runs the PostgreSQL server of one replica, as the server's user.
 *
 * Over its socket, holdfastd tells it what the replica may do (struct postgres_directive) and
 * receives the replica's state (struct postgres_report). `holdfast-postgres` sends one command,
 * {"order": "promote", "demote" or "stop"} with the flags "force" and "urgent". The reply is
 * {"failed": REASON}, where the reason is "" on success.
 */

#include "agent/drivers/postgres/server.h"

/*
 * Runs the supervisor. Returns its exit status after a stop command, or after a promoted server has
 * exited.
 */
int pg_supervisor_main(struct pg_instance *instance, int listener);

#endif
