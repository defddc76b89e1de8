/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_BELOW_H
#define HF_DISK_BELOW_H

/* What lies below a file system, and what else stands there: see also include/reserve.h. */

#include "include/reserve.h"

/* Something on this disk is in use on this node: mounted, or open for one program alone. */
bool disk_is_in_use(const char *name);
bool disk_is_multipath(const char *name);
/* The paths of a multipath device, also those that do not work. */
unsigned int disk_count_paths(const char *name);
/* A disk that both have; NULL: there is none. */
const char *disk_list_find_common(const struct disk_list *a, const struct disk_list *b);
bool disk_list_contains(const struct disk_list *disks, const char *name);
/* Adds a name unless it is already there. Returns 0, or -E2BIG. */
int disk_list_add(struct disk_list *disks, const char *name);

#define LVM_GROUP_SIZE 128
/* The name of the volume group in the path of a logical volume. */
void lvm_volume_group_name(const char *volume, char ret[static LVM_GROUP_SIZE]);
/* The argument of --config, in static memory. It hides replicated volumes, and turns off LVM's
 * hints: they record which disks were physical volumes, and another node may have changed that. */
const char *lvm_config_argument(void);
/* As reserve_add_group(), with a time limit in microseconds; 0 means none. */
_must_check_ int disk_list_add_vg_with_timeout(struct disk_list *disks, const char *volume,
				      uint64_t limit_us, char errmsg[static DISK_ERRMSG_SIZE]);

#endif
