/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_DELEGATION_H
#define HF_LIB_UTIL_DELEGATION_H

/*
 * Marks a command that holdfast-manager runs for a client that is not an administrator
 * (docs/design/delegation.md). Such a command prints no secrets and no output of other programs.
 * Helper programs inherit the mark.
 */

#include <stdbool.h>
#include <stdlib.h>

#define DELEGATION_VARIABLE "HOLDFAST_DELEGATED_FOR_CONFIG"

/* `config_hash` identifies the configuration that permits the command. False: out of memory. */
static inline bool delegation_enter(const char *config_hash)
{
	return setenv(DELEGATION_VARIABLE, config_hash, 1) == 0;
}

/* Returns the argument of delegation_enter(), or NULL if the command is not delegated. */
static inline const char *delegation_get_config_hash(void)
{
	return getenv(DELEGATION_VARIABLE);
}

static inline bool delegation_is_active(void)
{
	return delegation_get_config_hash();
}

#endif
