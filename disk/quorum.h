/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_QUORUM_H
#define HF_DISK_QUORUM_H

/* Work on a quorum disk (docs/disk.md). Each call may wait as long as the disk does. */

#include "disk/area.h"

#include <jansson.h>
#include <sys/types.h>

/* ---- medium.c: an open one. It is read and written past the page cache ---- */

#define MEDIUM_WHY  512
#define MEDIUM_DATA (2 * NODES_MAX * AREA_BLOCK) /* all slots, or both places of a state */

struct medium {
	const char *device;
	int fd; /* -1: none is open */
	struct area_label label;
	char why[MEDIUM_WHY]; /* of the last failure: names the device, and what failed */
	uint8_t data[MEDIUM_DATA] __attribute__((aligned(AREA_BLOCK))); /* as last read */
};

#define medium_fail(m, r, ...) say_why((m)->why, sizeof((m)->why), r, __VA_ARGS__)

/* `how`: flags of open(2). It returns 0 or -errno, as all functions here do. */
_must_check_ int medium_open(struct medium *medium, int how);
void medium_close(struct medium *medium);
/* Reads its label, which must be whole and fit its size. */
_must_check_ int medium_look(struct medium *medium);
/* -ENODATA: the disk itself says that a sector is lost. Any other failure says nothing of what is
 * there. */
_must_check_ int medium_read(struct medium *medium, uint64_t at, void *data, size_t n);
/* 0: it is on the medium. */
_must_check_ int medium_write(struct medium *medium, uint64_t at, const void *data, size_t n);

/* The last finished write to two places. */
struct newest {
	enum area_found found; /* EMPTY: there was none; DAMAGED: both are */
	unsigned int place;
	const uint8_t *bytes;	   /* of that place, until something else is read */
	uint64_t former;	   /* serial of the other place; 0: empty; UINT64_MAX: damaged */
	struct area_record record; /* all zeros unless it is WHOLE */
};
_must_check_ int medium_newest(struct medium *medium, enum area_kind kind, unsigned int node,
			       struct newest *ret);
/* The slots of nodes 0 to n - 1. */
_must_check_ int medium_slots(struct medium *medium, unsigned int n, struct newest ret[NODES_MAX]);

/* ---- quorum.c: round after round for the agent ---- */

struct quorum {
	const char *device, *cluster;
	const char *name; /* of this node, for people */
	const char *lock; /* a file: whoever has it may write */
	uint64_t id;
	uint8_t node, n_nodes;
};

/* Whether the label that was read is that of this cluster's disk (rule B3). */
_must_check_ int quorum_compare(struct medium *medium, const struct quorum *quorum);

/* Takes struct disk_task from a SOCK_SEQPACKET, and answers (include/quorum_disk.h), until the
 * other end is closed. -errno: that is no agent of this build. */
_must_check_ int quorum_serve(const struct quorum *quorum, int socket);

/* ---- by hand (rules B14 and B15). `medium` has a device, and is not open ---- */

/* prepare.c: makes a quorum disk of it. `label` has cluster and name, and gets the rest. `force`:
 * also of one that has data, unless somebody uses it. */
_must_check_ int prepare_init(struct medium *medium, struct area_label *label, bool force);
/* Removes the label. */
_must_check_ int prepare_wipe(struct medium *medium);

/* Where udev(7) names quorum disks. The functions make it look at one device, or all, again. */
#define UDEV_LINKS "/dev/holdfast/"
void udev_look_at(dev_t device);
void udev_look_at_all(void);

/* show.c: what nodes have written there, as an object; `all`: everything. */
_must_check_ int show(struct medium *medium, bool all, json_t **ret);

#endif
