/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_CAPABILITY_H
#define HF_LIB_UTIL_CAPABILITY_H

/* Drops root's capabilities (capabilities(7)) in processes that untrusted peers can reach. */

#include "lib/util/cleanup.h"

#include <stdint.h>

/* The bit of capability `n` in a capability set. */
#define CAPABILITY(n) (1ULL << (n))

/*
 * Reduces the bounding set to `kept`, so that no later execve() can regain other capabilities. If
 * the system does not permit this, the caller must rely on PR_SET_NO_NEW_PRIVS. Returns 0 or
 * -errno.
 */
_must_check_ int capability_limit_bounding_set(uint64_t kept);
/* Drops all capabilities of this process except those in `kept`. Returns 0 or -errno. */
_must_check_ int capability_drop_except(uint64_t kept);

#endif
