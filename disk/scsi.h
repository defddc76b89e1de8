/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_H
#define HF_DISK_SCSI_H

/* The commands PERSISTENT RESERVE IN and OUT of SPC-4, for one disk or multipath device. */

#include "include/reserve.h"

#define SCSI_KEYS_MAX 1000

struct scsi_disk {
	int fd;
	bool multipath;
	char path[DISK_NAME_SIZE + sizeof "/dev/"];
};
/* -errno, with `why`. `name`: as in struct reserve_disks. */
_must_check_ int scsi_open(const char *name, struct scsi_disk *ret,
			   char errmsg[static DISK_ERRMSG_SIZE]);
void scsi_close(const struct scsi_disk *disk);

enum scsi_pr_type {
	SCSI_FREE,		    /* there is no reservation */
	SCSI_WRITE_REGISTRANTS = 5, /* only those who are registered can write */
};

/* Who may write to a disk, by its own word. */
struct scsi_pr_state {
	uint8_t type;	 /* of the reservation: an enum scsi_type, or another one */
	uint64_t holder; /* the key of who has it */
	size_t n;
	uint64_t key[SCSI_KEYS_MAX]; /* registered: each once for each path */
};
/* Without `keys` the disk is asked for the reservation alone. -errno, with `why`. */
_must_check_ int scsi_read_pr_state(const struct scsi_disk *disk, bool keys, struct scsi_pr_state *ret,
			  char errmsg[static DISK_ERRMSG_SIZE]);

enum scsi_pr_action {
	SCSI_RESERVE = 1,
	SCSI_PREEMPT = 5,  /* `other`, and what is on its way from there */
	SCSI_REGISTER = 6, /* `other` in the place of whatever we have registered; 0: nothing */
};
struct scsi_pr_command {
	enum scsi_pr_action action;
	uint64_t key; /* ours */
	uint64_t action_key;
	bool aptpl; /* a registration: asked to outlast a loss of power */
};
/* The answer of the disk proves nothing (rule E3): scsi_ask() does. -EIO, with `why`. */
int scsi_send_pr_command(const struct scsi_disk *disk, const struct scsi_pr_command *cmd,
	       char errmsg[static DISK_ERRMSG_SIZE]);
/* The same for a multipath device. */
#define MULTIPATH_PROGRAM "mpathpersist"
int multipath_send_pr_command(const struct scsi_disk *disk, const struct scsi_pr_command *cmd,
		    char errmsg[static DISK_ERRMSG_SIZE]);
/* The file in which multipathd remembers keys. 1: it was damaged; -errno. */
int multipath_repair_prkeys_file(const char *path);

/* Whether the disk knows SCSI_PREEMPT, which only a failover needs. -EOPNOTSUPP, with `why`. */
_must_check_ int scsi_test_preempt_abort(const struct scsi_disk *disk, uint64_t key,
			   char errmsg[static DISK_ERRMSG_SIZE]);

/* The size that the disk itself reports, in units of 512 bytes; 0 if it does not. */
uint64_t scsi_read_capacity(const char *name);
/* Rule E33: asks each running path of a disk whether it would accept a write, without writing.
 * Returns -EBADE for a reservation conflict or -EROFS for write protection, with `why`; else 0. */
_must_check_ int scsi_check_writable(const char *name, char errmsg[static DISK_ERRMSG_SIZE]);

#endif
