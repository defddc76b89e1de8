/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_ERRMSG_H
#define HF_LIB_UTIL_ERRMSG_H

/* Human-readable error messages that accompany an -errno return value. */

#include <stdio.h>

/* Formats a message into the buffer `to` and evaluates to `r`. */
#define set_errmsg(to, size, r, ...)                       \
	({                                                 \
		int _r = (r);                              \
		(void)snprintf((to), (size), __VA_ARGS__); \
		_r;                                        \
	})

#endif
