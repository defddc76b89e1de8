/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_EXPOSURE_H
#define HF_DISK_SCSI_EXPOSURE_H

/*
 * Finds out whether this node could write to a shared disk after a pause, and whether a reservation
 * can prevent that (docs/design/disk.md, E38). Nothing is changed, but the disk is asked, so a call
 * can block.
 */

#include "disk/scsi/audit.h"
#include "include/scsi_pr.h"

/* Returns false only if this node is known to be a physical machine. */
bool exposure_detect_pausable(void);

enum reservability {
	RESERVABLE,
	UNRESERVABLE,	   /* The disk lacks the commands, or other nodes must write to it. */
	RESERVATION_FAILS, /* The disk did not answer, or needs a repair. */
	DISK_ABSENT,
};

struct exposure {
	const char *device;
	bool lvm;
	const char *cluster, *node;
	/* The devices that other nodes may use meanwhile, one on each line. */
	const char *others;
	const char *machine; /* the node's key of that name, or "" */
	bool foreign;	     /* An OCF agent mounts the device, and cannot reserve it. */
	bool exposed;	     /* config_is_disk_exposed() */
};

/* Unless the disk is RESERVABLE, `errmsg` has the reason. */
enum reservability exposure_test_disk(const struct exposure *e,
				      char errmsg[static DISK_ERRMSG_SIZE]);
/* Reports a reservation that would fail, and a missing one that this node needs. */
void exposure_audit(const struct exposure *e, const struct audit *audit);

#endif
