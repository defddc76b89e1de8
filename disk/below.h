/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_BELOW_H
#define HF_DISK_BELOW_H

/* What lies below a file system, and what else stands there: see also include/reserve.h. */

#include "include/reserve.h"

/* Something on this disk is in use on this node: mounted, or open for one program alone. */
bool disk_is_used(const char *name);
bool disk_is_multipath(const char *name);
/* The paths of a multipath device, also those that do not work. */
unsigned int disk_count_paths(const char *name);
/* A disk that both have; NULL: there is none. */
const char *disks_find_same(const struct reserve_disks *a, const struct reserve_disks *b);

#endif
