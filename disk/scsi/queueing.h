/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_QUEUEING_H
#define HF_DISK_SCSI_QUEUEING_H

/*
 * Fails all I/O that dm-multipath has queued on a map without a working path, and restores the
 * administrator's queueing setting afterwards (docs/design/disk-paths.md, E14 and E15).
 *
 * A journal in the run directory lists the maps whose queueing is off, one kernel name per line.
 * The journal's path is the path of the resource's mount record plus DISK_QUEUEING_SUFFIX. The
 * journal exists from the resource's first start on this node. A lock on the journal serializes
 * these functions across processes. With an empty `record_path` the functions do nothing.
 */

#include "include/scsi_pr.h"

/* Creates the resource's journal of queueing changes if it is missing. Returns 0 or -errno. */
_must_check_ int queueing_create_journal(const char *record_path);

/*
 * Turns queueing off on each multipath map in `disks` that has no working path. Does nothing if the
 * resource has no journal. On success, returns the number of maps that this call added to the
 * journal, and `text` names the last map. On failure, returns -errno, and `text` has the reason.
 */
_must_check_ int queueing_disable(const char *record_path, const struct disk_list *disks,
				  char text[static DISK_ERRMSG_SIZE]);

/*
 * Restores the configured queueing setting of the maps that queueing_disable() has changed. The
 * journal that lists the maps is then emptied. On success, returns the number of maps, and `text`
 * names the last map. On failure, returns -errno, `text` has the reason, and the journal stays for
 * another attempt.
 */
int queueing_restore(const char *record_path, char text[static DISK_ERRMSG_SIZE]);

/*
 * Returns whether an LVM command would fail or hang. This is the case if a multipath map in `disks`
 * has no working path. Because LVM scans all devices, it is also the case if any other map on this
 * node has lost its paths and is queueing I/O.
 */
bool queueing_would_block_lvm(const struct disk_list *disks);

/* ---- dm_map.c: the kernel's view, which needs neither multipathd nor a working path ---- */

struct dm_map {
	char alias[128]; /* the map's name in /dev/mapper */
	unsigned int working_paths;
	bool queueing; /* queue_if_no_path is in force */
};

/*
 * Reads the map with the kernel name `name`. Returns -ENXIO if that is not, or no longer, a
 * multipath map, or another -errno.
 */
_must_check_ int dm_map_read(const char *name, struct dm_map *ret);
/*
 * Calls `each` with the kernel name of every multipath map on this node. Stops at the first nonzero
 * result of `each`, and returns it.
 */
int dm_map_for_each(int (*each)(const char *name));
/* Returns the number of paths that the status line of a multipath target shows as active. */
unsigned int dm_map_count_working_paths(const char *status);

/*
 * Removes the logical volume `device` from the device mapper without reading LVM metadata. Its
 * unused internal volumes are removed too. Returns -errno if any of these mappings remains.
 */
_must_check_ int dm_volume_remove(const char *device);

#endif
