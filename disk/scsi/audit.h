/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_AUDIT_H
#define HF_DISK_SCSI_AUDIT_H

/*
 * Checks the storage stack below a shared disk for `config check`, `config apply` and `disk init`
 * (docs/shared-disk.md). An audit changes nothing and opens no device. It reads sysfs, and runs the
 * reporting commands of multipath-tools and LVM, each with a time limit.
 */

#include "include/ipc/disk.h"

#include <stdbool.h>
#include <stdint.h>

struct audit {
	const char *device; /* a path below /dev */
	bool lvm, reservation;
	bool quorum; /* the device is the quorum disk */
	/* The timeout of the quorum disk, or the stop_timeout of a resource; 0: none is set yet. */
	uint64_t timeout_us;
	uint64_t tool_limit_us;
	/*
	 * Receives each finding as one line that names the object and the fix. `text` is valid only
	 * during the call.
	 */
	void (*report)(enum disk_finding kind, const char *text, void *userdata);
	void *userdata;
};

/*
 * Runs the audit. Returns the timeout in seconds with which a quorum disk on this device survives
 * the failure of one path.
 */
unsigned int audit_storage_stack(const struct audit *audit);

#endif
