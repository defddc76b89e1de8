/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_DISK_AUDIT_H
#define HF_INCLUDE_DISK_AUDIT_H

/* Checks a configuration against the storage of this machine (docs/design/disk-paths.md). */

#include "include/config.h"

/*
 * For `config check`: audits the quorum disk, and each shared disk that this node may mount. On a
 * machine that is not a cluster node, all findings are warnings. A missing disk can be an error
 * only if `needs_disks` is set. Waits for about 70 s at most.
 */
void disk_audit_all(const struct config *config, bool needs_disks, struct config_report *report);

#define DISK_AUDIT_LIST_SIZE (RESOURCES_MAX * 6 + 3)

/*
 * Lists the disks of `node` that the configuration `to` adds or changes. The result is "" or a list
 * such as ",q,0,7", where q is the quorum disk and the numbers are resource indexes. Unchanged
 * disks are omitted, so that broken storage does not block unrelated changes. Does no I/O.
 */
void disk_audit_list_changes(const struct config *from, const struct config *to, const char *node,
			     char ret[static DISK_AUDIT_LIST_SIZE]);

/*
 * For `config apply`: audits the disks in a list from disk_audit_list_changes(). Text before the
 * first comma is ignored. Any finding that would make a start fail is an error. Waits for about 30
 * s at most.
 */
void disk_audit_changes(const struct config *config, const char *list,
			struct config_report *report);

#endif
