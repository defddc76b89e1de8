/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_WHY_H
#define HF_UTIL_WHY_H

/* Why something failed: a sentence for people, beside the -errno for the program. */

#include <stdio.h>

/* Writes the sentence (a format and what belongs to it) to `to`; its value is `r`. */
#define set_errmsg(to, size, r, ...)                          \
	({                                                 \
		int _r = (r);                              \
		(void)snprintf((to), (size), __VA_ARGS__); \
		_r;                                        \
	})

#endif
