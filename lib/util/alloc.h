/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_ALLOC_H
#define HF_LIB_UTIL_ALLOC_H

#include <err.h>
#include <sysexits.h>

/*
 * Returns `memory`, or exits if it is NULL because an allocation has failed. This is only for
 * short-lived processes, which have nothing to clean up.
 */
static inline void *check_alloc(void *memory)
{
	if (!memory)
		err(EX_OSERR, "cannot allocate memory");
	return memory;
}

#endif
