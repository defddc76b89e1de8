/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_RESERVE_H
#define HF_INCLUDE_RESERVE_H

/*
 * Disks that refuse what other nodes write: SCSI-3 persistent reservations (docs/disk.md, rules E1
 * to E12). Each call may wait as long as a disk does.
 */

#include "util/cleanup.h"
#include "util/hash.h"

#include <stdbool.h>
#include <string.h>

#define RESERVE_WHY_SIZE  96
#define RESERVE_DISKS_MAX 64
#define RESERVE_NAME_SIZE 32

/* Whole disks and multipath devices, as the kernel calls them: "sdb", "dm-3". */
struct reserve_disks {
	size_t n;
	char name[RESERVE_DISKS_MAX][RESERVE_NAME_SIZE];
};
/* Adds the disks that a device stands on. -errno, with `why`. */
_must_check_ int reserve_add_disks(struct reserve_disks *disks, const char *device,
				   char why[static RESERVE_WHY_SIZE]);
/* Adds the disks of the whole volume group of a logical volume, which need not be active. */
_must_check_ int reserve_add_group(struct reserve_disks *disks, const char *volume,
				   char why[static RESERVE_WHY_SIZE]);

/* Who has a disk, or wants it. */
struct reserve_node {
	const char *cluster, *name;
	uint32_t epoch;	   /* of the decision that it may have the disk; 0: older than any */
	const char *nodes; /* all of the cluster, with commas: to name those who have a disk */
	const char *off;   /* those that are certainly off, with commas */
};

/* 16 bits of a name. */
static inline uint64_t reserve_name_bits(const char *name)
{
	uint64_t h = hash64(HASH64_INIT, name, strlen(name));

	h = (h ^ h >> 16 ^ h >> 32 ^ h >> 48) & 0xffff;
	return h ? h : 1;
}

/* Rule E2. */
static inline uint64_t reserve_key(const char *cluster, const char *node, uint32_t epoch)
{
	return reserve_name_bits(cluster) << 48 | reserve_name_bits(node) << 32 | epoch;
}

enum reserve_result {
	RESERVE_FAILED, /* zero: nothing is known to be so */
	RESERVE_DONE,
	RESERVE_TAKEN, /* it is not this node's, and `why` says whose */
};

/* Whether these disks can be kept for one node at all: nothing changes. */
_must_check_ enum reserve_result reserve_test(const struct reserve_disks *disks,
					      char why[static RESERVE_WHY_SIZE]);
/* Rules E3, E4: from now on only this node can write to them. */
_must_check_ enum reserve_result reserve_take(const struct reserve_disks *disks,
					      const struct reserve_node *node,
					      char why[static RESERVE_WHY_SIZE]);
/* Rules E6, E7: looks whether still only this node can write to them. */
_must_check_ enum reserve_result reserve_look(const struct reserve_disks *disks,
					      const struct reserve_node *node,
					      char why[static RESERVE_WHY_SIZE]);
/* Rule E34: reserves the disk `name` with the key under which this node holds one of `held`.
 * RESERVE_TAKEN if it holds none of them, or if another node has a key on the new disk. */
_must_check_ enum reserve_result reserve_extend(const struct reserve_disks *held, const char *name,
						const struct reserve_node *node,
						char why[static RESERVE_WHY_SIZE]);
/* Rule E8. What is left is the next owner's business. */
enum reserve_result reserve_leave(const struct reserve_disks *disks,
				  const struct reserve_node *node,
				  char why[static RESERVE_WHY_SIZE]);

/* ---- for fence agents ---- */

/* Rule E11: this node can write to them, as all others that have joined. */
_must_check_ enum reserve_result reserve_join(const struct reserve_disks *disks,
					      const struct reserve_node *node,
					      char why[static RESERVE_WHY_SIZE]);
/* Rule E12: `victim` can write to them no more. */
_must_check_ enum reserve_result reserve_expel(const struct reserve_disks *disks,
					       const struct reserve_node *node, const char *victim,
					       char why[static RESERVE_WHY_SIZE]);
/* DONE: `victim` can write to none of them; TAKEN: it can write to one at least. */
_must_check_ enum reserve_result reserve_see(const struct reserve_disks *disks,
					     const struct reserve_node *node, const char *victim,
					     char why[static RESERVE_WHY_SIZE]);

#endif
