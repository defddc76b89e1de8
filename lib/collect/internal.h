/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_COLLECT_INTERNAL_H
#define HF_LIB_COLLECT_INTERNAL_H

#include "include/collect.h"

#include <err.h>
#include <sysexits.h>

static inline void *require_memory(void *memory)
{
	if (!memory)
		err(EX_OSERR, "cannot allocate memory");
	return memory;
}

#endif
