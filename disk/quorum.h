/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_QUORUM_H
#define HF_DISK_QUORUM_H

/* Work on a quorum disk (docs/disk.md). Each call may wait as long as the disk does. */

#include "disk/area.h"

#include <jansson.h>
#include <sys/types.h>

/* ---- medium.c: an open one. It is read and written past the page cache ---- */

#define QDISK_ERRMSG_SIZE  512
#define QDISK_BUFFER_SIZE (2 * NODES_MAX * QDISK_BLOCK) /* all slots, or both places of a state */

struct qdisk_device {
	const char *device;
	int fd; /* -1: none is open */
	struct qdisk_label label;
	char errmsg[QDISK_ERRMSG_SIZE]; /* of the last failure: names the device, and what failed */
	uint8_t data[QDISK_BUFFER_SIZE] __attribute__((aligned(QDISK_BLOCK))); /* as last read */
};

#define qdisk_fail(m, r, ...) set_errmsg((m)->errmsg, sizeof((m)->errmsg), r, __VA_ARGS__)

/* `how`: flags of open(2). It returns 0 or -errno, as all functions here do. */
_must_check_ int qdisk_open(struct qdisk_device *disk, int flags);
void qdisk_close(struct qdisk_device *disk);
/* Reads its label, which must be whole and fit its size. */
_must_check_ int qdisk_read_label(struct qdisk_device *disk);
/* -ENODATA: the disk itself says that a sector is lost. Any other failure says nothing of what is
 * there. */
_must_check_ int qdisk_read(struct qdisk_device *disk, uint64_t at, void *data, size_t n);
/* 0: it is on the medium. */
_must_check_ int qdisk_write(struct qdisk_device *disk, uint64_t at, const void *data, size_t n);

/* The last finished write to two places. */
struct qdisk_newest {
	enum qdisk_record_status status; /* EMPTY: there was none; DAMAGED: both are */
	unsigned int bank;
	const uint8_t *bytes;	   /* of that place, until something else is read */
	uint64_t other_serial;	   /* serial of the other place; 0: empty; UINT64_MAX: damaged */
	struct qdisk_record record; /* all zeros unless it is WHOLE */
};
_must_check_ int qdisk_read_newest_record(struct qdisk_device *disk, enum qdisk_record_kind kind, unsigned int node,
			       struct qdisk_newest *ret);
/* The slots of nodes 0 to n - 1. */
_must_check_ int qdisk_read_slots(struct qdisk_device *disk, unsigned int n, struct qdisk_newest ret[NODES_MAX]);

/* ---- quorum.c: round after round for the agent ---- */

struct qdisk_settings {
	const char *device, *cluster;
	const char *name; /* of this node, for people */
	const char *lock; /* a file: whoever has it may write */
	uint64_t id;
	uint8_t node, n_nodes;
};

/* Whether the label that was read is that of this cluster's disk (rule B3). */
_must_check_ int qdisk_verify_identity(struct qdisk_device *disk, const struct qdisk_settings *quorum);

/* Takes struct disk_task from a SOCK_SEQPACKET, and answers (include/quorum_disk.h), until the
 * other end is closed. -errno: that is no agent of this build. */
_must_check_ int qdisk_serve_daemon(const struct qdisk_settings *quorum, int socket);

/* ---- by hand (rules B14 and B15). `medium` has a device, and is not open ---- */

/* prepare.c: makes a quorum disk of it. `label` has cluster and name, and gets the rest. `force`:
 * also of one that has data, unless somebody uses it. */
_must_check_ int qdisk_format(struct qdisk_device *disk, struct qdisk_label *label, bool force);
/* Removes the label. */
_must_check_ int qdisk_wipe_label(struct qdisk_device *disk);

/* Where udev(7) names quorum disks. The functions make it look at one device, or all, again. */
#define UDEV_LINKS "/dev/holdfast/"
void udev_trigger_device(dev_t device);
void udev_trigger_all_devices(void);

/* show.c: what nodes have written there, as an object; `all`: everything. */
_must_check_ int qdisk_dump_json(struct qdisk_device *disk, bool all, json_t **ret);

#endif
