/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_ADOPT_H
#define HF_AGENT_DRIVERS_POSTGRES_ADOPT_H

/* Records whether an existing standby may be adopted without a new base backup (U53). */

#include "agent/drivers/postgres/server.h"

/* Permits or forbids the adoption of the currently running server. Returns 0 or -errno. */
_must_check_ int pg_adopt_set_permitted(const struct pg_instance *instance, bool permitted);
/* Returns true if the server process whose adoption was permitted is still running as a standby. */
bool pg_adopt_is_permitted(const struct pg_instance *instance);

#endif
