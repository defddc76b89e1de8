/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_CAPABILITY_H
#define HF_UTIL_CAPABILITY_H

/* For processes that strangers can reach: to give up what makes root strong (capabilities(7)). */

#include "util/cleanup.h"

#include <stdint.h>

/* In a set of them. */
#define CAPABILITY(n) (1ULL << (n))

/* No program that is executed from now on gives back any but those of `kept`. Where the system does
 * not let us say so, PR_SET_NO_NEW_PRIVS has to see to it. -errno. */
_must_check_ int capability_limit_bounding_set(uint64_t kept);
/* This process has none but those of `kept` that it had. -errno. */
_must_check_ int capability_drop_except(uint64_t kept);

#endif
