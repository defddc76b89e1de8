/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_CLEANUP_H
#define HF_LIB_UTIL_CLEANUP_H

/* Macros that release memory and file descriptors when a variable goes out of scope. */

#include <stdlib.h>
#include <unistd.h>

#define _must_check_	__attribute__((warn_unused_result))
#define _cleanup_(f)	__attribute__((cleanup(f)))
#define _cleanup_free_	_cleanup_(cleanup_freep)
#define _cleanup_close_ _cleanup_(cleanup_closep)

/*
 * Moves a pointer or file descriptor out of a variable, so that the variable's cleanup handler does
 * not release it.
 */
#define TAKE_PTR(p)                        \
	({                                 \
		__typeof__(p) *_pp = &(p); \
		__typeof__(p) _p = *_pp;   \
		*_pp = NULL;               \
		_p;                        \
	})
#define TAKE_FD(fd)                \
	({                         \
		int *_pfd = &(fd); \
		int _fd = *_pfd;   \
		*_pfd = -1;        \
		_fd;               \
	})

static inline void cleanup_freep(void *p)
{
	free(*(void **)p);
}

static inline void cleanup_closep(const int *fd)
{
	if (*fd >= 0)
		(void)close(*fd); /* The descriptor is released even if close() fails. */
}

#endif
