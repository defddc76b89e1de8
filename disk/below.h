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
bool disks_have(const struct reserve_disks *disks, const char *name);
/* Adds a name unless it is already there. Returns 0, or -E2BIG. */
int disks_add(struct reserve_disks *disks, const char *name);

#define LVM_GROUP_SIZE 128
/* The name of the volume group in the path of a logical volume. */
void lvm_group_of(const char *volume, char ret[static LVM_GROUP_SIZE]);
/* The argument of --config, in static memory. It hides replicated volumes, and turns off LVM's
 * hints: they record which disks were physical volumes, and another node may have changed that. */
const char *lvm_settings(void);
/* As reserve_add_group(), with a time limit in microseconds; 0 means none. */
_must_check_ int lvm_add_group_within(struct reserve_disks *disks, const char *volume,
				      uint64_t limit_us, char why[static RESERVE_WHY_SIZE]);

#endif
