/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_FS_BIND_H
#define HF_DISK_FS_BIND_H

/*
 * Bind mounts of the directories of a mounted disk (docs/design/applications.md, "Several
 * directories on one file system"). `errmsg` is as in mount.h.
 */

#include "disk/fs/mount.h"

struct bind_spec {
	const char *disk;   /* the mount point of the file system */
	const char *source; /* the directory below `disk`, with a leading slash */
	const char *mount_point;
};

/* Never creates the source, because a service would then start without its data. */
enum mount_result bind_start(const struct bind_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/* Succeeds even if the mount is busy, and then leaves it to the stop of the disk. */
enum mount_result bind_stop(const struct bind_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);
/* Returns MOUNT_DONE if the mount point shows the source, and MOUNT_GONE if it does not. */
enum mount_result bind_probe(const struct bind_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE]);

#endif
