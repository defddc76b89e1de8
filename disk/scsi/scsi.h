/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_SCSI_H
#define HF_DISK_SCSI_SCSI_H

/* The commands PERSISTENT RESERVE IN and OUT of SPC-4, for one disk or multipath device. */

#include "include/scsi_pr.h"

#define SCSI_KEYS_MAX 1000

struct scsi_disk {
	int fd;
	bool multipath;
	char path[DISK_NAME_SIZE + sizeof "/dev/"];
};
/* Opens the disk with the kernel name `name`, such as "sdb". Returns 0, or -errno and `errmsg`. */
_must_check_ int scsi_open(const char *name, struct scsi_disk *ret,
			   char errmsg[static DISK_ERRMSG_SIZE]);
void scsi_close(const struct scsi_disk *disk);

enum scsi_pr_type {
	SCSI_FREE,		    /* there is no reservation */
	SCSI_WRITE_REGISTRANTS = 5, /* only registered nodes can write */
};

/* The reservation and the registrations, as the disk reports them. */
struct scsi_pr_state {
	uint8_t type;	 /* type of the reservation: an enum scsi_pr_type, or another value */
	uint64_t holder; /* key of the reservation holder */
	size_t n;
	uint64_t key[SCSI_KEYS_MAX]; /* registered keys, one entry for each path */
};
/* Reads the reservation and, with `keys`, the registrations. Returns 0, or -errno and `errmsg`. */
_must_check_ int scsi_read_pr_state(const struct scsi_disk *disk, bool keys,
				    struct scsi_pr_state *ret,
				    char errmsg[static DISK_ERRMSG_SIZE]);

/* Whether registrations and the reservation persist through a power loss (APTPL). */
struct scsi_pr_persistence {
	bool capable; /* PTPL_C: the disk supports it */
	bool active;  /* PTPL_A: the last registration has asked for it */
};
/* A disk without REPORT CAPABILITIES is not capable. Returns 0, or -errno and `errmsg`. */
_must_check_ int scsi_read_pr_persistence(const struct scsi_disk *disk,
					  struct scsi_pr_persistence *ret,
					  char errmsg[static DISK_ERRMSG_SIZE]);

enum scsi_pr_action {
	SCSI_RESERVE = 1,
	/* PREEMPT AND ABORT: unregisters `action_key` and aborts its pending commands */
	SCSI_PREEMPT = 5,
	SCSI_REGISTER = 6, /* replaces our registration with `action_key`; 0 unregisters */
};
struct scsi_pr_command {
	enum scsi_pr_action action;
	uint64_t key; /* this node's reservation key */
	uint64_t action_key;
	bool aptpl; /* ask that a registration survives a power loss */
};
/*
 * Sends PERSISTENT RESERVE OUT. Returns 0, or -errno and `errmsg`. The result does not prove
 * whether the command took effect; only scsi_read_pr_state() does (E3).
 */
int scsi_send_pr_command(const struct scsi_disk *disk, const struct scsi_pr_command *cmd,
			 char errmsg[static DISK_ERRMSG_SIZE]);
/* Like scsi_send_pr_command(), but for all paths of a multipath device, using mpathpersist. */
#define MULTIPATH_PROGRAM "mpathpersist"
int multipath_send_pr_command(const struct scsi_disk *disk, const struct scsi_pr_command *cmd,
			      char errmsg[static DISK_ERRMSG_SIZE]);
/*
 * Repairs the file in which multipathd stores keys. Returns 1 if it was damaged, 0 if not, or
 * -errno.
 */
int multipath_repair_prkeys_file(const char *path);

/*
 * Tests whether the disk supports SCSI_PREEMPT, which only a failover needs. Returns -EOPNOTSUPP
 * and `errmsg` if not.
 */
_must_check_ int scsi_test_preempt_abort(const struct scsi_disk *disk, uint64_t key,
					 char errmsg[static DISK_ERRMSG_SIZE]);

/* Returns the size that the disk itself reports, in units of 512 bytes, or 0 if it reports none. */
uint64_t scsi_read_capacity(const char *name);
/*
 * Asks each running path of a disk whether it would accept a write, without writing (E33). Returns
 * -EBADE for a reservation conflict or -EROFS for write protection, with `errmsg`; otherwise 0.
 */
_must_check_ int scsi_check_writable(const char *name, char errmsg[static DISK_ERRMSG_SIZE]);

#endif
