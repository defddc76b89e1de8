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
/* large enough for the heartbeat slots of all nodes, or both banks of one saved state */
#define QDISK_BUFFER_SIZE (2 * NODES_MAX * QDISK_BLOCK)

struct qdisk_device {
	const char *device;
	int fd; /* -1: not open */
	struct qdisk_label label;
	/* message for the last failure, which names the device and the operation */
	char errmsg[QDISK_ERRMSG_SIZE];
	/* the data of the last read */
	uint8_t data[QDISK_BUFFER_SIZE] __attribute__((aligned(QDISK_BLOCK)));
};

#define qdisk_fail(m, r, ...) set_errmsg((m)->errmsg, sizeof((m)->errmsg), r, __VA_ARGS__)

/*
 * Opens the quorum disk with the open(2) flags `flags`. Returns 0 or -errno, like all functions in
 * this header.
 */
_must_check_ int qdisk_open(struct qdisk_device *disk, int flags);
void qdisk_close(struct qdisk_device *disk);
/* Reads the label, which must be valid and fit the size of the device. */
_must_check_ int qdisk_read_label(struct qdisk_device *disk);
/*
 * Reads `n` bytes at offset `at`. Returns -ENODATA if the disk itself reports an unreadable sector.
 * Any other error says nothing about the disk's contents.
 */
_must_check_ int qdisk_read(struct qdisk_device *disk, uint64_t at, void *data, size_t n);
/* Writes `n` bytes at offset `at`. If the result is 0, the data are on stable storage. */
_must_check_ int qdisk_write(struct qdisk_device *disk, uint64_t at, const void *data, size_t n);

/*
 * The result of reading a record. Each record has two copies (banks) on the disk. This struct
 * describes the newest valid copy.
 */
struct qdisk_newest {
	enum qdisk_record_status status; /* EMPTY: never written; DAMAGED: both banks are damaged */
	unsigned int bank;
	const uint8_t *bytes; /* contents of the newest bank, valid until the next read */
	/* serial number in the other bank; 0: it is empty; UINT64_MAX: it is damaged */
	uint64_t other_serial;
	struct qdisk_record record; /* all zeros unless `status` is QDISK_RECORD_VALID */
};
_must_check_ int qdisk_read_newest_record(struct qdisk_device *disk, enum qdisk_record_kind kind,
					  unsigned int node, struct qdisk_newest *ret);
/* Reads the heartbeat slots of the nodes 0 to n - 1. */
_must_check_ int qdisk_read_slots(struct qdisk_device *disk, unsigned int n,
				  struct qdisk_newest ret[NODES_MAX]);

/* ---- I/O cycles for holdfastd ---- */

struct qdisk_settings {
	const char *device, *cluster;
	const char *name; /* name of this node, written to the disk for administrators to see */
	const char *lock; /* path of the lock file that a writer must hold */
	uint64_t id;
	uint8_t node, n_nodes;
};

/* Checks that the label that was read last belongs to this cluster's quorum disk (B3). */
_must_check_ int qdisk_verify_identity(struct qdisk_device *disk,
				       const struct qdisk_settings *quorum);

/*
 * Receives tasks (struct qdisk_task, include/ipc/qdisk.h) from holdfastd on a SOCK_SEQPACKET
 * socket, executes them and replies, until holdfastd closes the socket. Returns 0, -EBADMSG if a
 * task has the wrong size (a version mismatch), or another -errno.
 */
_must_check_ int qdisk_serve_daemon(const struct qdisk_settings *quorum, int socket);

/* ---- Commands for administrators (B14, B15). `disk->device` is set, but not open yet. ---- */

/*
 * Formats the device as a quorum disk. The caller fills in the cluster and name of `label`; the
 * rest is set here. With `force`, existing data are overwritten unless the device is in use.
 */
_must_check_ int qdisk_format(struct qdisk_device *disk, struct qdisk_label *label, bool force);
/* Erases the label, so that the device is no longer a quorum disk. */
_must_check_ int qdisk_wipe_label(struct qdisk_device *disk);

/*
 * UDEV_LINKS is the directory in which udev(7) creates links to quorum disks. The two functions
 * make udev process one block device, or all block devices, again.
 */
#define UDEV_LINKS "/dev/holdfast/"
void udev_trigger_device(dev_t device);
void udev_trigger_all_devices(void);

/*
 * Stores in *ret a new JSON object with the newest heartbeat of each node. If `all` is set, the
 * object contains both copies of every record instead.
 */
_must_check_ int qdisk_dump_json(struct qdisk_device *disk, bool all, json_t **ret);

#endif
