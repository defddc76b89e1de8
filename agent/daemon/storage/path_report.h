/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_PATH_REPORT_H
#define HF_AGENT_DAEMON_STORAGE_PATH_REPORT_H

/* One report of `holdfast-disk paths`. include/ipc/disk.h describes the format. */

#include "include/core.h"
#include "include/ipc/disk.h"
#include "include/event.h"

/*
 * The index of the quorum disk in storage_report.targets. All other entries have the index of their
 * resource.
 */
#define STORAGE_QUORUM_TARGET RESOURCES_MAX

struct storage_target {
	uint8_t access; /* enum storage_access */
	bool blocked;	/* `problem` keeps the resource from starting */
	/* how long the disk has not answered, unless `access` is STORAGE_AVAILABLE */
	uint64_t silent_us;
	char no_path[EVENT_TEXT_SIZE]; /* message about a disk without a working path, or "" */
	char problem[EVENT_TEXT_SIZE]; /* message about any other problem, or "" */
};

struct storage_report {
	struct disk_paths disks[DISK_PATHS_DISKS_MAX];
	struct storage_target targets[STORAGE_QUORUM_TARGET + 1];
	bool pausable;
};

/*
 * Parses a report into *ret, modifying `text` in the process. Unknown or malformed lines are
 * skipped.
 */
void path_report_parse(char *text, struct storage_report *ret);

#endif
