/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_PATHS_H
#define HF_DISK_SCSI_PATHS_H

/*
 * `holdfast-disk paths` periodically checks the paths to shared disks, and the other prerequisites
 * of a takeover (docs/design/disk-paths.md, E20 and E24). include/ipc/disk.h describes the
 * protocol.
 */

#include "include/scsi_pr.h"
#include "lib/util/time.h"

/*
 * Periodically reports the state of the devices in `targets`, a NULL-terminated array, on the
 * socket `fd`, until the daemon closes it. Returns an exit status, or -1 if an element of `targets`
 * is malformed.
 */
int paths_run_monitor(char **targets, int fd);

/* ---- path_probe.c ---- */

struct path_count {
	unsigned int total;   /* number of paths that the kernel knows */
	unsigned int working; /* number of paths that can carry I/O */
	bool prompt;	      /* a working path has answered a recent probe */
	/* some path has answered a recent probe, even if multipath does not use it */
	bool answering;
	ha_time answered; /* when the disk last answered */
};

/*
 * Counts the paths of the multipath map or SCSI disk with the kernel name `disk`, and starts the
 * next probe on each. Never waits for a device. Returns false for any other device, such as a
 * virtio disk, and for one that does not exist.
 */
bool paths_probe_and_count(const char *disk, ha_time now, struct path_count *ret);
/* Drops the paths that paths_probe_and_count() did not see in the pass with the timestamp `now`. */
void paths_prune_unseen(ha_time now);
/* Returns whether the reply to TEST UNIT READY shows that the path leads to a usable disk. */
bool path_reply_is_good(unsigned int status, const uint8_t *sense, size_t n);

/* ---- takeover.c ---- */

struct takeover_needs {
	struct disk_list group; /* the disks of the volume group; none without LVM */
	/* why the list in `group` is incomplete, or "" if it is complete */
	char lvm_problem[DISK_ERRMSG_SIZE];
	char problem[DISK_ERRMSG_SIZE]; /* why the disks cannot be reserved, or "" if they can */
};

/*
 * Checks whether this node could take over the device. The volume group must be complete, and its
 * disks must be reservable. The check changes nothing, but runs LVM and multipath-tools, so it can
 * block for as long as a disk hangs.
 */
void takeover_check_prerequisites(const char *device, bool lvm, bool reservation,
				  struct takeover_needs *ret);
/*
 * Returns whether multipathd is running. The function does not connect to multipathd's socket,
 * because systemd would then start multipathd.
 */
bool multipathd_is_running(void);

#endif
