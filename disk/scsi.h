/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_H
#define HF_DISK_SCSI_H

/* The commands PERSISTENT RESERVE IN and OUT of SPC-4, for one disk or multipath device. */

#include "include/reserve.h"

#define SCSI_KEYS_MAX 1000

struct scsi_disk {
	int fd;
	bool multipath;
	char path[RESERVE_NAME_SIZE + sizeof "/dev/"];
};
/* -errno, with `why`. `name`: as in struct reserve_disks. */
_must_check_ int scsi_open(const char *name, struct scsi_disk *ret,
			   char why[static RESERVE_WHY_SIZE]);
void scsi_close(const struct scsi_disk *disk);

enum scsi_type {
	SCSI_FREE,		    /* there is no reservation */
	SCSI_WRITE_REGISTRANTS = 5, /* only those who are registered can write */
};

/* Who may write to a disk, by its own word. */
struct scsi_holders {
	uint8_t type;	 /* of the reservation: an enum scsi_type, or another one */
	uint64_t holder; /* the key of who has it */
	size_t n;
	uint64_t key[SCSI_KEYS_MAX]; /* registered: each once for each path */
};
/* Without `keys` the disk is asked for the reservation alone. -errno, with `why`. */
_must_check_ int scsi_ask(const struct scsi_disk *disk, bool keys, struct scsi_holders *ret,
			  char why[static RESERVE_WHY_SIZE]);

enum scsi_action {
	SCSI_RESERVE = 1,
	SCSI_PREEMPT = 5,  /* `other`, and what is on its way from there */
	SCSI_REGISTER = 6, /* `other` in the place of whatever we have registered; 0: nothing */
};
struct scsi_order {
	enum scsi_action action;
	uint64_t key; /* ours */
	uint64_t other;
	bool lasts; /* a registration: asked to outlast a loss of power */
};
/* The answer of the disk proves nothing (rule E3): scsi_ask() does. -EIO, with `why`. */
int scsi_order(const struct scsi_disk *disk, const struct scsi_order *order,
	       char why[static RESERVE_WHY_SIZE]);
/* The same for a multipath device. */
#define MULTIPATH_PROGRAM "mpathpersist"
int multipath_order(const struct scsi_disk *disk, const struct scsi_order *order,
		    char why[static RESERVE_WHY_SIZE]);
/* The file in which multipathd remembers keys. 1: it was damaged; -errno. */
int multipath_mend_keys(const char *path);

/* Whether the disk knows SCSI_PREEMPT, which only a failover needs. -EOPNOTSUPP, with `why`. */
_must_check_ int scsi_test(const struct scsi_disk *disk, uint64_t key,
			   char why[static RESERVE_WHY_SIZE]);

/* The size that the disk itself reports, in units of 512 bytes; 0 if it does not. */
uint64_t scsi_capacity(const char *name);
/* Rule E33: asks each running path of a disk whether it would accept a write, without writing.
 * Returns -EBADE for a reservation conflict or -EROFS for write protection, with `why`; else 0. */
_must_check_ int scsi_check_writes(const char *name, char why[static RESERVE_WHY_SIZE]);

#endif
