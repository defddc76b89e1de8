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

#define DISK_ERRMSG_SIZE  96
#define DISK_LIST_MAX 64
#define DISK_NAME_SIZE 32

/* Whole disks and multipath devices, as the kernel calls them: "sdb", "dm-3". */
struct disk_list {
	size_t n;
	char name[DISK_LIST_MAX][DISK_NAME_SIZE];
};
/* Adds the disks that a device stands on. -errno, with `why`. */
_must_check_ int disk_list_add_backing(struct disk_list *disks, const char *device,
				   char errmsg[static DISK_ERRMSG_SIZE]);
/* Adds the disks of the whole volume group of a logical volume, which need not be active. */
_must_check_ int disk_list_add_volume_group(struct disk_list *disks, const char *volume,
				   char errmsg[static DISK_ERRMSG_SIZE]);

/* Who has a disk, or wants it. */
struct scsi_pr_node {
	const char *cluster, *name;
	uint32_t epoch;	   /* of the decision that it may have the disk; 0: older than any */
	const char *nodes; /* all of the cluster, with commas: to name those who have a disk */
	const char *fenced;   /* those that are certainly off, with commas */
};

/* 16 bits of a name. */
static inline uint64_t scsi_pr_hash_name(const char *name)
{
	uint64_t h = hash64(HASH64_INIT, name, strlen(name));

	h = (h ^ h >> 16 ^ h >> 32 ^ h >> 48) & 0xffff;
	return h ? h : 1;
}

/* Rule E2. */
static inline uint64_t scsi_pr_make_key(const char *cluster, const char *node, uint32_t epoch)
{
	return scsi_pr_hash_name(cluster) << 48 | scsi_pr_hash_name(node) << 32 | epoch;
}

enum scsi_pr_result {
	SCSI_PR_FAILED, /* zero: nothing is known to be so */
	SCSI_PR_OK,
	SCSI_PR_TAKEN, /* it is not this node's, and `why` says whose */
};

/* Whether these disks can be kept for one node at all: nothing changes. */
_must_check_ enum scsi_pr_result scsi_pr_test_support(const struct disk_list *disks,
					      char errmsg[static DISK_ERRMSG_SIZE]);
/* Rules E3, E4: from now on only this node can write to them. */
_must_check_ enum scsi_pr_result scsi_pr_acquire(const struct disk_list *disks,
					      const struct scsi_pr_node *node,
					      char errmsg[static DISK_ERRMSG_SIZE]);
/* Rules E6, E7: looks whether still only this node can write to them. */
_must_check_ enum scsi_pr_result scsi_pr_check_held(const struct disk_list *disks,
					      const struct scsi_pr_node *node,
					      char errmsg[static DISK_ERRMSG_SIZE]);
/* Rule E34: reserves the disk `name` with the key under which this node holds one of `held`.
 * RESERVE_TAKEN if it holds none of them, or if another node has a key on the new disk. */
_must_check_ enum scsi_pr_result scsi_pr_extend_to_disk(const struct disk_list *held, const char *name,
						const struct scsi_pr_node *node,
						char errmsg[static DISK_ERRMSG_SIZE]);
/* Rule E8. What is left is the next owner's business. */
enum scsi_pr_result scsi_pr_release(const struct disk_list *disks,
				  const struct scsi_pr_node *node,
				  char errmsg[static DISK_ERRMSG_SIZE]);

/* ---- for fence agents ---- */

/* Rule E11: this node can write to them, as all others that have joined. */
_must_check_ enum scsi_pr_result scsi_pr_register_node(const struct disk_list *disks,
					      const struct scsi_pr_node *node,
					      char errmsg[static DISK_ERRMSG_SIZE]);
/* Rule E12: `victim` can write to them no more. */
_must_check_ enum scsi_pr_result scsi_pr_preempt_node(const struct disk_list *disks,
					       const struct scsi_pr_node *node, const char *victim,
					       char errmsg[static DISK_ERRMSG_SIZE]);
/* DONE: `victim` can write to none of them; TAKEN: it can write to one at least. */
_must_check_ enum scsi_pr_result scsi_pr_check_node_fenced(const struct disk_list *disks,
					     const struct scsi_pr_node *node, const char *victim,
					     char errmsg[static DISK_ERRMSG_SIZE]);

#endif
