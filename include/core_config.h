/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_CONFIG_H
#define HF_CORE_CONFIG_H

/*
 * The part of the configuration that the core needs; it is passed in when the core is created. This
 * file and include/config.h embed structs as unnamed members, whose fields are accessed as fields
 * of the outer struct. Fields that end in _us are microseconds.
 */

#include "include/cluster.h"

#define FENCE_LEVELS_MAX	8
#define FENCE_LEVEL_DEVICES_MAX 8

struct core_node_config {
	char name[NAME_SIZE];
	uint32_t votes;
	bool hosts; /* False for a witness, which votes and grants leases but never runs a group. */
	/* The node is a witness that lacks the cluster key (docs/design/witness.md). */
	bool keyless;
	bool removed; /* The node was removed, and its entry only reserves its number (J8). */
	uint8_t n_fence_levels;
	/* one bit for each fencing level that cuts off storage instead of power (X13) */
	uint8_t storage_levels;
	/*
	 * A bit mask of the fencing levels that are initially unverified (X16).
	 * CORE_EVENT_FENCE_CHECK updates it.
	 */
	uint8_t unverified_levels;
	/* time limit for one attempt at each fencing level */
	uint64_t fence_timeout_us[FENCE_LEVELS_MAX];
	uint64_t fence_delay_us; /* delay before this node is fenced in an even split (X10) */
};

#define GROUP_WAITS_MAX 8
#define EXCLUSIONS_MAX	32
/* The highest priority of a node, and the highest stickiness of a group (M10). */
#define PRIORITY_MAX 1000000U
/* A special failover limit that allows as many failovers as the group has nodes. */
#define FAILOVERS_NODES UINT8_MAX

/*
 * Selects when stop ordering between groups applies: when the cluster, a node or a single group is
 * stopped.
 */
enum stop_wait { STOP_WAIT_CLUSTER = 1, STOP_WAIT_NODE = 2, STOP_WAIT_GROUP = 4 };

struct core_group_config {
	char name[NAME_SIZE];
	bool site; /* The group runs only at the active site. */
	bool autostart;
	/*
	 * After a node loss or failure, the group stays down until an administrator starts it (G8).
	 */
	bool failover_manual;
	bool failback; /* The group moves back automatically to a more preferred node (G9). */
	uint64_t failback_delay_us; /* how long a failback must be possible before it begins */
	/* How long the group may stay parked; 0: it is stopped when the lease ends (L30). */
	uint64_t park_timeout_us;
	/* The objects hash shows that the group can be parked, even to version 0.10.0 (L35). */
	bool parking_hashed;
	uint64_t failover_delay_us; /* how long a failover waits for an absent owner (L34) */
	/*
	 * If `limits_restarts` is set, `restarts` is the number of restarts in place after failures
	 * of any kind, and replaces the limits of the group's resources and monitors (G18a).
	 */
	bool limits_restarts;
	uint8_t restarts;
	/* maximum number of failovers caused by failures within failover_window_us; 0: no limit */
	uint8_t failover_limit;
	uint64_t failover_window_us;
	uint8_t n_nodes;
	uint8_t nodes[NODES_MAX]; /* the nodes that may run the group, most preferred first */
	/*
	 * If `has_priorities` is set, a node's score is its entry in `priorities`, which is indexed
	 * by node, minus the weights of its failed preference monitors. A running group moves only
	 * to a node whose score exceeds that of its owner by more than `stickiness` (M10).
	 */
	bool has_priorities;
	uint32_t priorities[NODES_MAX], stickiness;
	/*
	 * Ordering constraints: the groups in `start_after` must be online before this group
	 * starts, and the groups in `stop_after` must be offline before this group stops (G13).
	 */
	uint8_t n_start_after, n_stop_after;
	uint16_t start_after[GROUP_WAITS_MAX], stop_after[GROUP_WAITS_MAX];
	/* The groups in `start_after` must be online on the node where this group starts. */
	bool start_same_node;
	/* When start_wait_us has passed, start anyway instead of giving up. */
	bool start_wait_continue;
	uint8_t stop_wait_when; /* bit mask of enum stop_wait */
	uint64_t start_wait_us, stop_wait_us;
	/*
	 * Restricts the group to nodes that host a standby of a given database (U34). The value is
	 * that database's volume index plus 1, or 0 for no restriction.
	 */
	uint8_t standby_of;
	/* Every node in `nodes` has a watchdog, without which it may not run the group (W1, W3). */
	bool needs_watchdog;
	/* An expired lease does not prove that the group has stopped, so a takeover fences (Q8). */
	bool needs_fencing;
	/*
	 * For a group that cannot stop because of a disk (U15c, G100a). `lease_suffices`: the group
	 * may start elsewhere once its node has no lease. `reset_action` is the enum final_action
	 * with which the node ends the group otherwise, or FINAL_NONE.
	 */
	bool lease_suffices;
	uint8_t reset_action;
};

/* Groups that must not run on the same node (rule G11). */
struct core_exclusion_config {
	bool absolute; /* If false, the groups may share a node when no other node is available. */
	uint8_t groups[GROUPS_MAX / 8];
};

/*
 * The action of last resort, after all other recovery has failed. The values correspond to the
 * final actions of CLUSTERPRO.
 */
enum final_action {
	FINAL_NONE,	/* leave the group as it is and start nothing more (CLUSTERPRO code 1) */
	FINAL_CONTINUE, /* continue with the next resource (CLUSTERPRO code 0) */
	FINAL_STOP_GROUP,
	FINAL_STOP_SERVICE,
	FINAL_SHUTDOWN,
	FINAL_REBOOT,
	FINAL_STOP_RESOURCE, /* for monitors only (CLUSTERPRO code 16) */
	FINAL_PANIC,
	FINAL_WATCHDOG_RESET,
	FINAL_WATCHDOG_PANIC,
	FINAL_BMC_RESET,
	FINAL_BMC_OFF,
	FINAL_BMC_CYCLE,
	FINAL_BMC_NMI,
	FINAL_IO_FENCE,
	FINAL_ACTION_COUNT_
};
/* Returns the action's name in the configuration, as a static string. */
const char *final_action_to_string(enum final_action action);

/* Whether the instances of a promotable clone hold replicas, and how the replicas are verified
 * (G80). */
enum clone_replication {
	/* The clone holds no replicas, or is a database that the core handles as a volume. */
	REPLICATION_NONE,
	REPLICATION_CHECKED,
	REPLICATION_UNVERIFIED /* There is no replication check for the clone's agent. */
};

/* How a node finds out whether an administrator has started a resource during maintenance (G37). */
enum resource_recheck {
	RECHECK_NONE,  /* The node notices at once, or the resource may run everywhere. */
	RECHECK_PROBE, /* The daemon probes the resource, and reports CORE_EVENT_UNMANAGED. */
	RECHECK_STOP,  /* There is no probe, so only a stop makes the state known. */
};

/* What a resource is for. A retry of a failed start spares the services that are sound (G20a). */
enum resource_purpose {
	PURPOSE_AUXILIARY, /* It is of no use to clients by itself, like an address. */
	PURPOSE_STORAGE,   /* a disk or file system, or a layer below one */
	PURPOSE_SERVICE,
};

struct core_resource_config {
	char name[NAME_SIZE];
	uint16_t group;
	/*
	 * The resource is a floating IP, which is removed first and immediately when the lease is
	 * lost.
	 */
	bool address;
	/*
	 * The resource is a clone, which runs on all nodes of its group (G40). The core's decisions
	 * do not depend on this flag. It keeps its old name, by which a hot restart finds it.
	 */
	bool everywhere;
	uint8_t replication; /* enum clone_replication */
	uint8_t start_retries;
	/*
	 * The number of immediate retries before a stop counts as failed. After that, the stop is
	 * retried every 30 s.
	 */
	uint8_t stop_retries;
	/* The number of failovers that failed starts may cause before `start_final` is taken. */
	uint8_t failovers;
	uint8_t start_final; /* enum final_action */
	uint8_t stop_final;
	bool final_alone; /* Take final actions even if no other node is healthy. */
	/*
	 * Reset the node by watchdog if a failed stop keeps the group from starting on another node
	 * (E13).
	 */
	bool reset_if_blocking;
	/* The service needs its watchdog until its isolation has been checked (K26). */
	bool parks_only_checked;
	bool reserved; /* The resource is a shared disk with a SCSI reservation (L43). */
	/* Only a start by Holdfast isolates the resource, so it is never adopted (G22, K18). */
	bool restart_if_found;
	uint8_t recheck; /* enum resource_recheck */
	uint8_t purpose; /* enum resource_purpose */
	uint8_t n_deps;
	/* Indexes of the resources that this resource depends on. The dependencies precede this
	 * resource in the same group. */
	uint16_t deps[DEPS_MAX];
	uint64_t start_timeout_us;
	uint64_t stop_timeout_us;
};

enum recovery_target { RECOVER_NOTHING, RECOVER_RESOURCE, RECOVER_GROUP, RECOVER_NODE };

/*
 * The steps of a monitor's recovery. The values are also bit positions in the monitor's `scripts`
 * mask, which selects the steps that have a pre-recovery hook (M5).
 */
enum recovery_step { RECOVERY_RESTART, RECOVERY_FAILOVER, RECOVERY_FINAL, RECOVERY_STEP_COUNT_ };

/*
 * How a monitor affects the placement of its group. With LOCATION_REQUIRED, the group must not run
 * on a node where the monitor fails (M8). With LOCATION_PREFERRED, other nodes are preferred (M9).
 */
enum location_constraint { LOCATION_NONE, LOCATION_REQUIRED, LOCATION_PREFERRED };

struct core_monitor_config {
	char name[NAME_SIZE];
	node_mask nodes; /* the nodes on which the monitor runs */
	/*
	 * The monitor checks only while this group is online locally; UINT16_MAX: no such
	 * condition.
	 */
	uint16_t active_group;
	/*
	 * The monitor checks only while this resource is online locally. If this field and
	 * `active_group` are both UINT16_MAX, the monitor always checks.
	 */
	uint16_t active_resource;
	uint8_t recovery; /* enum recovery_target */
	uint16_t target;  /* index of the resource or group to recover */
	uint8_t restarts; /* maximum number of restarts of the target in place */
	/* maximum number of failovers of its group, after the restarts; may be FAILOVERS_NODES */
	uint8_t failovers;
	uint8_t final; /* enum final_action, taken after the failovers */
	bool final_alone;
	bool critical;	/* A node on which the monitor fails is assigned no group (G5). */
	uint8_t gate;	/* enum location_constraint, applied to `gated_group` */
	uint8_t weight; /* The cost of a failure with LOCATION_PREFERRED; 0 counts as 1 (M9). */
	/* the group that the monitor constrains, or UINT16_MAX for all groups */
	uint16_t gated_group;
	/*
	 * The maximum difference between the times at which two nodes' monitors detect the same
	 * fault.
	 */
	uint64_t lag_us;
	uint8_t scripts; /* one bit per enum recovery_step that has a pre-recovery hook */
	uint64_t script_timeout_us;
};

/* A replicated volume (docs/design/volumes.md). */
struct core_volume_config {
	char name[NAME_SIZE];
	node_mask replica_nodes; /* the nodes that have a replica */
	/* the resource that promotes the volume, or UINT16_MAX if there is none */
	uint16_t resource;
	/* The volume is replicated between two sites, and may be in use at the other site (Y5). */
	bool paired;
	/*
	 * The volume is a database, whose replicas connect only after one replica has been promoted
	 * (U23).
	 */
	bool database;
	bool strict; /* The database never commits without a standby (U33). */
	/*
	 * The `nodes` setting of a DRBD volume lists the node with the higher index first. A
	 * replica keeps its place in that list when the other replica is moved (U17).
	 */
	bool descending;
	uint32_t id; /* never reused for another volume */
};

enum takeover { TAKEOVER_FENCE, TAKEOVER_LEASE };

struct core_timing {
	uint64_t interval_us; /* time between heartbeats */
	uint64_t timeout_us; /* silence after which a peer counts as failed; at least 3 intervals */
	/* time after which an unresponsive daemon counts as failed; at least timeout_us */
	uint64_t stall_timeout_us;
	uint64_t lease_us;	  /* lease duration; at least timeout_us */
	uint64_t lease_margin_us; /* added to every wait for a lease to expire */
	uint32_t drift_ppm;	  /* bound on the relative rate error of two clocks */
	/* Warn when a heartbeat is later than this percentage of timeout_us. */
	uint32_t late_percent;
	uint64_t startup_wait_us;    /* how long a cold start waits for absent nodes */
	uint64_t request_timeout_us; /* time after which a request fails with REPLY_TIMEOUT */
	/* number of ungraceful departures within flap_window_us that lead to quarantine */
	uint32_t flap_limit;
	uint64_t flap_window_us;
	uint64_t quarantine_us; /* length of the first quarantine; doubles each time */
	uint64_t quarantine_max_us;
	/* A group's failures expire after it has been online for this long; 0: never. */
	uint64_t failure_expiry_us;
};

/*
 * Returns how long a leaving node waits to give up its vote (V13). The absent nodes must be
 * confirmed down first, which takes up to the lease margin (V12).
 */
static inline uint64_t core_voter_wait_us(const struct core_timing *timing)
{
	return timing->request_timeout_us + timing->lease_margin_us;
}

/*
 * An arbiter that is not used as a tie-breaker counts as lost only after it has not answered pings
 * for at least this long (A22).
 */
#define ARBITER_NO_VOTE_TIMEOUT_US USEC_PER_SEC

struct core_config {
	struct core_timing;
	uint8_t n_nodes;
	uint8_t self; /* index of the local node in `nodes` */
	uint8_t n_links;
	uint16_t n_groups;
	uint16_t n_resources;
	uint16_t n_monitors;
	uint8_t n_exclusions;
	uint8_t n_volumes; /* must be 0 if an arbiter is the tie-breaker (U11) */
	uint8_t takeover;  /* enum takeover: how a lost owner must be confirmed down */
	/* Two nodes use an external address to find out which of them is cut off (A1). */
	bool arbiter;
	/*
	 * The arbiter is not a tie-breaker, but is pinged to show which nodes clients can reach
	 * (A23).
	 */
	bool pings_arbiter;
	/* Two nodes have no tie-breaker, and only the node that runs the groups votes (V18). */
	bool manual_mode;
	uint64_t disk_timeout_us; /* duration of the quorum disk lock (B5); 0: no quorum disk */
	/* ---- active and passive sites (docs/design/sites.md) ---- */
	bool site; /* This cluster is paired with another site. */
	/*
	 * This site uses odd term numbers for switchovers and the other site uses even ones, so
	 * that they never choose the same number.
	 */
	bool site_odd;
	uint64_t site_lease_us; /* duration of the site lease in etcd; 0: etcd is not used */
	/* time allowed for groups to stop after the site lease has expired */
	uint64_t site_margin_us;
	/*
	 * This site may take over automatically once the other site has been unreachable for this
	 * long.
	 */
	uint64_t site_failover_us;
	uint64_t site_wait_us; /* how long a cold start waits for the other site */
	uint64_t config_hash;
	uint64_t safety_hash;
	uint64_t objects_hash;
	uint64_t config_generation; /* generation of this configuration; 0: none was ever applied */
	uint64_t offload_interval_us; /* heartbeat interval during offload (K19); 0: no offload */
	bool kernel;		      /* This node has the BPF datapath (K1 to K12). */
	/*
	 * Set if the caller sends a probe with each heartbeat. The flag lets a trace replay make
	 * the same calls to core_build_probe().
	 */
	bool probes;
	/* ---- fencing (docs/design/fencing.md) ---- */
	bool fence_tie;	       /* In an even split, one half may fence the other (X8). */
	bool fence_reboot;     /* Power a node on again after it was confirmed off (X7b). */
	uint8_t fence_retries; /* number of immediate retries of one fencing level */
	uint8_t quorum_loss;   /* enum final_action, taken when the lease is lost (W5) */
	/* wait after all fencing levels have failed; grows up to tenfold (X7) */
	uint64_t fence_retry_wait_us;
	/* additional fence delay for the lower-priority half of an even split (X10) */
	uint64_t fence_priority_us;
	/* what version 0.11.0 makes of the same setting, if that differs; otherwise 0 (X43) */
	uint64_t fence_former_priority_us;
	uint64_t fence_power_on_us; /* the least time that a power-on gets (X40) */
	/* how long both halves of an even split wait for each other to return (X10) */
	uint64_t fence_grace_us;
	struct core_node_config nodes[NODES_MAX];
	struct core_group_config groups[GROUPS_MAX];
	struct core_resource_config resources[RESOURCES_MAX];
	struct core_monitor_config monitors[MONITORS_MAX];
	struct core_exclusion_config exclusions[EXCLUSIONS_MAX];
	struct core_volume_config volumes[VOLUMES_MAX];
};

#endif
