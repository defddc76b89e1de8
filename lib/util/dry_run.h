/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_DRY_RUN_H
#define HF_UTIL_DRY_RUN_H

/*
 * Marks a process as a dry run (C11). The Varlink client and the functions that replace files then
 * fail with EROFS instead of changing anything. Helper programs inherit the mark.
 */

#include <stdbool.h>
#include <stdlib.h>

#define DRY_RUN_VARIABLE "HOLDFAST_IN_DRY_RUN"

/* Returns false if out of memory. */
static inline bool dry_run_enter(void)
{
	return setenv(DRY_RUN_VARIABLE, "1", 1) == 0;
}

static inline bool dry_run_is_active(void)
{
	return getenv(DRY_RUN_VARIABLE);
}

#endif
