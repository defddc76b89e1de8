/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_POSTGRES_ADOPT_H
#define HF_AGENT_RESOURCE_POSTGRES_ADOPT_H

/* The permission to use an existing standby without a new base backup (U53). */

#include "agent/resource/postgres/server.h"

/* Grants the permission for the server that is running now, or revokes it. Returns 0 or -errno. */
_must_check_ int pg_adopt_set_permitted(const struct pg_instance *instance, bool permitted);
/* Returns true if that very server process is still running, and is still a standby. */
bool pg_adopt_is_permitted(const struct pg_instance *instance);

#endif
