/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_QUORUM_QUORUM_H
#define HF_DISK_QUORUM_QUORUM_H

/* Operations on a quorum disk (docs/design/disk.md). Each call may block as long as the disk
 * does. */

#include "disk/quorum/layout.h"

#include <jansson.h>
#include <sys/types.h>

/* ---- Block I/O, which bypasses the page cache ---- */

#define QDISK_ERRMSG_SIZE 512
#define QDISK_BUFFER_SIZE (2 * NODES_MAX * QDISK_BLOCK) /* all slots, or both banks of a state */

struct qdisk_device {
	const char *device;
	int fd; /* -1: not open */
	struct qdisk_label label;
	char errmsg[QDISK_ERRMSG_SIZE]; /* the last failure: names the device and the operation */
	uint8_t data[QDISK_BUFFER_SIZE] __attribute__((aligned(QDISK_BLOCK))); /* as last read */
};

#define qdisk_fail(m, r, ...) set_errmsg((m)->errmsg, sizeof((m)->errmsg), r, __VA_ARGS__)

/* `flags` are those of open(2). Returns 0 or -errno, like all functions here. */
_must_check_ int qdisk_open(struct qdisk_device *disk, int flags);
void qdisk_close(struct qdisk_device *disk);
/* Reads the label, which must be valid and fit the size of the device. */
_must_check_ int qdisk_read_label(struct qdisk_device *disk);
/*
 * Returns -ENODATA if the disk itself reports a lost sector. Any other failure says nothing about
 * the contents.
 */
_must_check_ int qdisk_read(struct qdisk_device *disk, uint64_t at, void *data, size_t n);
/* If this returns 0, the data are on stable storage. */
_must_check_ int qdisk_write(struct qdisk_device *disk, uint64_t at, const void *data, size_t n);

/* The last completed write to a pair of banks. */
struct qdisk_newest {
	enum qdisk_record_status status; /* EMPTY: never written; DAMAGED: both banks are */
	unsigned int bank;
	const uint8_t *bytes;	    /* contents of that bank, valid until the next read */
	uint64_t other_serial;	    /* serial of the other bank; 0: empty; UINT64_MAX: damaged */
	struct qdisk_record record; /* all zeros unless it is valid */
};
_must_check_ int qdisk_read_newest_record(struct qdisk_device *disk, enum qdisk_record_kind kind,
					  unsigned int node, struct qdisk_newest *ret);
/* Reads the slots of nodes 0 to n - 1. */
_must_check_ int qdisk_read_slots(struct qdisk_device *disk, unsigned int n,
				  struct qdisk_newest ret[NODES_MAX]);

/* ---- I/O cycles for holdfastd ---- */

struct qdisk_settings {
	const char *device, *cluster;
	const char *name; /* of this node, for administrators */
	const char *lock; /* path of the lock file that a writer must hold */
	uint64_t id;
	uint8_t node, n_nodes;
};

/* Checks that the label last read is that of this cluster's disk (B3). */
_must_check_ int qdisk_verify_identity(struct qdisk_device *disk,
				       const struct qdisk_settings *quorum);

/*
 * Executes each struct qdisk_task from a SOCK_SEQPACKET and replies (include/ipc/qdisk.h), until
 * the peer closes it. Returns -errno if the peer is not a holdfastd of this build.
 */
_must_check_ int qdisk_serve_daemon(const struct qdisk_settings *quorum, int socket);

/* ---- Commands for administrators (B14, B15). The device is set, but not open. ---- */

/*
 * Formats the device as a quorum disk. The caller fills in the cluster and name of `label`; the
 * rest is set here. With `force`, existing data are overwritten unless the device is in use.
 */
_must_check_ int qdisk_format(struct qdisk_device *disk, struct qdisk_label *label, bool force);
/* Removes the label. */
_must_check_ int qdisk_wipe_label(struct qdisk_device *disk);

/*
 * The directory in which udev(7) names quorum disks. The functions make udev process one device, or
 * all, again.
 */
#define UDEV_LINKS "/dev/holdfast/"
void udev_trigger_device(dev_t device);
void udev_trigger_all_devices(void);

/* Returns the newest slot of each node as a new JSON object. With `all`, it contains every bank. */
_must_check_ int qdisk_dump_json(struct qdisk_device *disk, bool all, json_t **ret);

#endif
