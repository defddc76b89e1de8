/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_VOLUME_H
#define HF_SIM_VOLUME_H

/*
 * Replicated volumes (--volumes): DRBD on two nodes per volume, and the volume helper between DRBD
 * and the daemon. tests/sim/volume.c has the model and the invariants, and tests/sim/volume_gen.c
 * generates the schedules.
 */

#include "include/core.h"
#include "tests/sim/database.h"

#define SIM_VOLUMES_MAX 2

struct world;
struct node;
struct schedule;
struct sim_event;
struct fault;
struct cluster_survey;

/* What a snapshot of a replica's disk preserves. */
struct sim_replica_image {
	uint64_t stamp; /* 0: there is no snapshot */
	bool consistent, ahead, last_primary;
};

/* One node's replica of a volume. */
struct sim_replica {
	uint8_t node;
	/* State of DRBD in the kernel. */
	bool primary;
	bool standalone; /* acknowledges writes without the peer, instead of suspending I/O */
	bool consistent; /* consistent according to its own metadata */
	/* the generation IDs show that this replica has writes that the peer lacks */
	bool ahead;
	/*
	 * This replica was the last to be promoted, and has not connected to its peer since then.
	 */
	bool last_primary;
	bool reattached; /* the replica was reattached after its last connection to the peer */
	bool split_brain;
	uint8_t hung;	  /* number of faults that make the disk hang */
	bool may_connect; /* the replica is allowed to connect, and tries to */
	/* Ground truth. */
	bool has_all_writes; /* the replica has every acknowledged write */
	/* The replica differs from its peer in blocks that DRBD does not know of (U18). */
	bool diverged;
	bool blank;		 /* The replica has new metadata, and has not connected since. */
	uint64_t rolled_back_at; /* when the disk was last rolled back */
	struct sim_replica_image snapshot;
	/* State of the volume helper. */
	uint64_t stamp, reported_stamp;
	/*
	 * The number of kernel state changes so far, and that number at the time of the last
	 * report.
	 */
	uint32_t change, reported;
	/* numbers of the last applied and reported replica directives */
	uint32_t applied_directive, reported_directive;
	struct replica_directive directive; /* the newest replica directive from the daemon */
};

enum sim_drbd_link { SIM_DISCONNECTED, SIM_RESYNC, SIM_IN_SYNC };

struct sim_volume {
	uint8_t link;	     /* enum sim_drbd_link */
	uint8_t source;	     /* index of the resync source, during SIM_RESYNC */
	uint8_t forced_node; /* the node whose data an admin forced into use, or NODE_NONE */
	bool rolled_back;    /* a disk was rolled back since the replicas were last in sync */
	uint64_t n_connects;
	struct sim_replica replica[2];
};

struct sim_volumes {
	uint8_t cut;  /* number of faults that cut the replication network */
	uint8_t slow; /* number of faults that delay the volume helper */
	uint32_t slow_us;
	struct sim_volume volume[SIM_VOLUMES_MAX];
	struct sim_database database;
};

/* Call whenever a node or a network link may have failed or recovered. */
void sim_volume_on_topology_change(struct world *w);
void sim_volume_apply_fault(struct world *w, const struct fault *f, int delta);
void sim_volume_handle_event(struct world *w, const struct sim_event *e);
/* May roll the node's replicas back, together with the stamps in its state file. */
void sim_volume_on_power_off(struct world *w, const struct node *n);
/* Call when a daemon has started, cold or hot. */
void sim_volume_on_daemon_start(struct world *w, const struct node *n);
/* Passes a replica directive from the core to the volume helper. The directive is copied. */
void sim_volume_queue_directive(struct world *w, const struct node *n,
				const struct replica_directive *directive);
/*
 * Call sim_volume_promote() when a resource has started, and sim_volume_demote() when it has
 * stopped. sim_volume_promote() returns false if the promotion failed.
 */
bool sim_volume_promote(struct world *w, const struct node *n, unsigned int resource);
void sim_volume_demote(struct world *w, const struct node *n, unsigned int resource);
/* Returns whether the resource's replica is still primary, even if its device has been removed. */
bool sim_volume_is_promoted(struct world *w, const struct node *n, unsigned int resource);
/* Checks that the node, which is about to fence another, has the data of some group (X1). */
void sim_volume_check_fencing(struct world *w, const struct node *n);
/*
 * Returns whether `n` refrains from fencing `dead`. Fencing is pointless if the half of the cluster
 * that contains `n` lacks the data for every group that should run.
 */
bool sim_volume_prevents_fencing(const struct world *w, const struct node *n,
				 const struct node *dead);
/*
 * Returns whether the group is legitimately unplaced because one of its replicas is not on a node
 * in `present`.
 */
bool sim_volume_blocks_group(const struct world *w, unsigned int group,
			     const struct core_group_info *info, node_mask present);
/*
 * Returns whether the group is blocked and its data is in fact on none of the nodes in `present`.
 * Only an administrator can then start the group.
 */
bool sim_volume_is_data_absent(const struct world *w, unsigned int group,
			       const struct core_group_info *info, node_mask present);
/* Performs a repair that needs an administrator. Returns true if there was one to do. */
bool sim_volume_admin_repair(struct world *w, unsigned int group,
			     const struct core_group_info *info);
/* Records that an administrator has forced the use of a stale replica. */
void sim_volume_on_forced_promote(struct world *w, const struct event *e);
/* Returns the time, in microseconds, that volumes add to a recovery. */
uint64_t sim_volume_recovery_bound(const struct schedule *s);

/* ---- tests/sim/volume_gen.c ---- */
void schedule_add_volumes(struct schedule *s, bool database);
void sim_volume_init(struct world *w);

#endif
