/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SCSI_PR_H
#define HF_SCSI_PR_H

/*
 * SCSI-3 persistent reservations, which make a disk reject writes from other nodes
 * (docs/design/disk.md, E1 to E12). Each call may block for as long as a disk does. On failure,
 * `errmsg` describes the problem.
 */

#include "lib/util/cleanup.h"
#include "lib/util/hash.h"

#include <stdbool.h>
#include <string.h>

#define DISK_ERRMSG_SIZE 96
#define DISK_LIST_MAX	 64
#define DISK_NAME_SIZE	 32

/* Whole disks and multipath devices, by kernel name: "sdb", "dm-3". */
struct disk_list {
	size_t n;
	char name[DISK_LIST_MAX][DISK_NAME_SIZE];
};
/* Adds the disks that back `device`. Returns 0 or -errno. */
_must_check_ int disk_list_add_backing(struct disk_list *disks, const char *device,
				       char errmsg[static DISK_ERRMSG_SIZE]);
/*
 * Adds all disks in the volume group of a logical volume, which need not be active. Returns 0,
 * -ENODEV if a disk is missing (the others are added), -EACCES if the volume group has another
 * host's system ID, or another -errno.
 */
_must_check_ int disk_list_add_volume_group(struct disk_list *disks, const char *volume,
					    char errmsg[static DISK_ERRMSG_SIZE]);

/* The node that holds or requests a reservation. */
struct scsi_pr_node {
	const char *cluster, *name;
	/*
	 * Epoch in which the cluster assigned the disk to the node. 0 counts as older than any
	 * other epoch.
	 */
	uint32_t epoch;
	const char *nodes;  /* all node names, separated by commas; identifies the owners of keys */
	const char *fenced; /* nodes that are confirmed to be off, separated by commas */
};

/* Hashes a name to a nonzero value of 16 bits. */
static inline uint64_t scsi_pr_hash_name(const char *name)
{
	uint64_t h = hash64(HASH64_INIT, name, strlen(name));

	h = (h ^ h >> 16 ^ h >> 32 ^ h >> 48) & 0xffff;
	return h ? h : 1;
}

/*
 * Returns a reservation key, which consists of the hashes of the cluster and node names, and the
 * epoch (E2).
 */
static inline uint64_t scsi_pr_make_key(const char *cluster, const char *node, uint32_t epoch)
{
	return scsi_pr_hash_name(cluster) << 48 | scsi_pr_hash_name(node) << 32 | epoch;
}

enum scsi_pr_result {
	SCSI_PR_FAILED, /* the default: the state is unknown */
	SCSI_PR_OK,
	SCSI_PR_TAKEN, /* not reserved for this node; `errmsg` names the holder */
};

/* Tests whether these disks support the required reservations. Changes nothing. */
_must_check_ enum scsi_pr_result scsi_pr_test_support(const struct disk_list *disks,
						      char errmsg[static DISK_ERRMSG_SIZE]);
/* Reserves the disks, so that only this node can write to them (E3, E4). */
_must_check_ enum scsi_pr_result scsi_pr_acquire(const struct disk_list *disks,
						 const struct scsi_pr_node *node,
						 char errmsg[static DISK_ERRMSG_SIZE]);
/* Checks that this node is still the only one that can write to the disks (E6, E7). */
_must_check_ enum scsi_pr_result scsi_pr_check_held(const struct disk_list *disks,
						    const struct scsi_pr_node *node,
						    char errmsg[static DISK_ERRMSG_SIZE]);
/*
 * Whether the present reservations of these disks persist through a power loss, and whether the
 * disks support that at all (E7). Both change nothing, and return SCSI_PR_OK or SCSI_PR_FAILED.
 */
_must_check_ enum scsi_pr_result scsi_pr_check_persistent(const struct disk_list *disks,
							  char errmsg[static DISK_ERRMSG_SIZE]);
_must_check_ enum scsi_pr_result scsi_pr_test_persistence(const struct disk_list *disks,
							  char errmsg[static DISK_ERRMSG_SIZE]);
/*
 * Extends this node's reservation from the disks in `held` to the disk `name`, using the same key
 * (E34). Returns SCSI_PR_TAKEN if this node has reserved none of the disks in `held`, or if another
 * node has a key on the new disk.
 */
_must_check_ enum scsi_pr_result scsi_pr_extend_to_disk(const struct disk_list *held,
							const char *name,
							const struct scsi_pr_node *node,
							char errmsg[static DISK_ERRMSG_SIZE]);
/*
 * Releases this node's reservation of the disks (E8). The next owner removes any registration that
 * remains.
 */
enum scsi_pr_result scsi_pr_release(const struct disk_list *disks, const struct scsi_pr_node *node,
				    char errmsg[static DISK_ERRMSG_SIZE]);

/* ---- For fence agents ---- */

/* Registers this node, so that it can write to the disks like all other registered nodes (E11). */
_must_check_ enum scsi_pr_result scsi_pr_register_node(const struct disk_list *disks,
						       const struct scsi_pr_node *node,
						       char errmsg[static DISK_ERRMSG_SIZE]);
/* Preempts the key of `victim`, which can then no longer write to the disks (E12). */
_must_check_ enum scsi_pr_result scsi_pr_preempt_node(const struct disk_list *disks,
						      const struct scsi_pr_node *node,
						      const char *victim,
						      char errmsg[static DISK_ERRMSG_SIZE]);
/*
 * Returns SCSI_PR_OK if `victim` can write to none of the disks, and SCSI_PR_TAKEN if it can write
 * to at least one.
 */
_must_check_ enum scsi_pr_result scsi_pr_check_node_fenced(const struct disk_list *disks,
							   const struct scsi_pr_node *node,
							   const char *victim,
							   char errmsg[static DISK_ERRMSG_SIZE]);

#endif
