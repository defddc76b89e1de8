/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_PERCENT_H
#define HF_LIB_UTIL_PERCENT_H

#include <stdint.h>

/* Returns the used share of `total` in percent, rounded up as in df(1). */
static inline unsigned int percent_used(uint64_t total, uint64_t available)
{
	if (available >= total)
		return 0;
	return 100 - (unsigned int)((double)available * 100 / (double)total);
}

#endif
