/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_STORAGE_PATH_REPORT_H
#define HF_AGENT_STORAGE_PATH_REPORT_H

/* One report of `holdfast-disk paths`. include/ipc/disk.h describes the format. */

#include "include/core.h"
#include "include/ipc/disk.h"
#include "include/event.h"

/* Targets are numbered like their resources, and the quorum disk comes last. */
#define STORAGE_QUORUM_TARGET RESOURCES_MAX

struct storage_target {
	uint8_t access;		       /* enum storage_access */
	bool blocked;		       /* `problem` prevents a start */
	uint64_t silent_us;	       /* if `access` is not STORAGE_AVAILABLE */
	char no_path[EVENT_TEXT_SIZE]; /* which disk has no path, or none that answers; or "" */
	char problem[EVENT_TEXT_SIZE]; /* or "" */
};

struct storage_report {
	struct disk_paths disks[DISK_PATHS_DISKS_MAX];
	struct storage_target targets[STORAGE_QUORUM_TARGET + 1];
};

/* Modifies `text`. Lines that are unknown or malformed are skipped. */
void path_report_parse(char *text, struct storage_report *ret);

#endif
