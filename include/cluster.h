/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLUSTER_H
#define HF_CLUSTER_H

/*
 * Types that all modules share: limits, the heartbeat that each node broadcasts, and its records.
 * The coordinator writes the records of desired state, and each node writes the records of its own
 * observed state. Fields that end in _us are microseconds. Rule numbers refer to
 * docs/design/protocol.md and the other design documents.
 */

#include "include/log_position.h"
#include "lib/util/mac_list.h"
#include "lib/util/mask.h"
#include "lib/util/time.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NODES_MAX 32
/* Maximum number of heartbeat links per node. Link k of a node talks to link k of its peers. */
#define LINKS_MAX	  8
#define GROUPS_MAX	  128
#define RESOURCES_MAX	  512
#define DEPS_MAX	  8 /* maximum number of direct dependencies of a resource */
#define MONITORS_MAX	  512
#define VOLUMES_MAX	  64
#define RATIO_MAX	  10000 /* largest timeout multiplier */
#define RATIO_TIME_MAX_US (30ULL * 24 * 3600 * 1000000)
#define NAME_SIZE	  32 /* buffer size of a name, including the NUL */

#define NODE_NONE 0xff
#define EPOCH_MAX (UINT64_MAX / 4) /* Larger epochs are rejected on the wire and on disk. */

/* The state of a node's daemon, as that node reports it. */
enum node_mode {
	NODE_MODE_UNKNOWN, /* No heartbeat has been received. */
	/*
	 * The node is stopping orphaned resources. It takes part in views, but hosts no group yet.
	 */
	NODE_MODE_STARTING,
	NODE_MODE_ONLINE,
	NODE_MODE_STOPPING, /* The node is giving up its groups, but is still a member. */
	/*
	 * The node will run no resources until its daemon restarts, so peers treat the node as
	 * safely down (DOWN_LEFT).
	 */
	NODE_MODE_STOPPED,
	NODE_MODE_COUNT_
};

/* An agreed membership (docs/design/protocol.md, "Views"). Epoch 0 means no view. */
struct view {
	uint64_t epoch;
	node_mask members;
	uint8_t coordinator;
};

/*
 * The version of a desired-state record. Versions are compared by view epoch first and then by
 * counter. They are unique, because only one coordinator writes records in each epoch.
 */
struct record_version {
	uint64_t epoch;
	uint32_t counter;
};

/*
 * Identifies an administrator's request by the node that received it, that node's incarnation and a
 * sequence number.
 */
struct request_id {
	uint64_t incarnation;
	uint32_t number; /* 0: no request */
	uint8_t node;
};

enum target_state { TARGET_OFFLINE, TARGET_ONLINE, TARGET_STATE_COUNT_ };

/* Why the coordinator last changed the owner of a group. Appears in CLP_EVENT and in events. */
enum placement_cause {
	CAUSE_NONE,
	CAUSE_START,	  /* The cluster started, or the group starts automatically. */
	CAUSE_ADMIN,	  /* An administrator started, stopped or moved the group. */
	CAUSE_FAILOVER,	  /* The owner was lost and is confirmed down. */
	CAUSE_FAILURE,	  /* The group failed on its owner. */
	CAUSE_LEAVE,	  /* The owner is leaving gracefully. */
	CAUSE_CONFLICT,	  /* The group was running on more than one node. */
	CAUSE_MONITOR,	  /* A monitor reported an error on the owner. */
	CAUSE_FAILBACK,	  /* A more preferred node is eligible again. */
	CAUSE_RESTART,	  /* A monitor's recovery restarts the group in place. */
	CAUSE_GATE,	  /* A location constraint bans the group from its node (M8). */
	CAUSE_COLOCATION, /* The group follows a group that it is colocated with (G21). */
	/* Clients cannot reach the owner (G16), or the owner has lost its disk (E23). */
	CAUSE_LINK,
	CAUSE_SITE,	      /* Another site is active (docs/design/sites.md). */
	CAUSE_CONFIG_CHANGE,  /* The group's configuration has changed (C7). */
	CAUSE_FOLLOW_STANDBY, /* The group moves to a usable database standby (U34). */
	CAUSE_COUNT_
};

/* A way around the lease filter of an isolated resource, in order of increasing severity (K23). */
enum leak_kind {
	LEAK_NONE,
	LEAK_TEMPORARY, /* It counts while it exists, like a writable shared mount. */
	LEAK_PROVEN,	/* It counts until an administrator clears it. */
	LEAK_KIND_COUNT_
};

/*
 * The desired state of one group. A node may start the group only if the node has a valid lease,
 * the record names the node as owner, and the record was written in the node's current view (G1).
 */
struct group_desired {
	struct record_version version;
	struct request_id request; /* the request that last changed the record, if any */
	uint8_t target_state;	   /* enum target_state */
	/* The group should run, but is stopped until a configuration change is complete (C7). */
	bool paused;
	bool maintenance; /* The group is in maintenance mode (O8). */
	uint8_t owner;	  /* the only node that may run the group, or NODE_NONE */
	uint8_t target;	  /* the preferred next owner; NODE_NONE: chosen by policy */
	uint8_t cause;	  /* enum placement_cause */
	/*
	 * The number of the current start attempt. Each start or move request increments it, which
	 * clears the record of the nodes on which the group has failed.
	 */
	uint8_t attempt;
	/*
	 * The number of failovers caused by failures. It is reset by a new start attempt, and also
	 * expires after some time (G10).
	 */
	uint8_t failovers;
	/* Bit i is set if resource i of the group must stay stopped while the group runs (G12). */
	uint8_t stopped[RESOURCES_MAX / 8];
	/* Those of the first 64 bits of `stopped` that a restart has set. They expire (G49). */
	uint64_t restarting;
	uint8_t leak; /* enum leak_kind */
	/*
	 * With a leak: 1 plus the owner, or else the former owner until it is known to have stopped
	 * the group (Q7). Otherwise 0.
	 */
	uint8_t leak_on;
};

/* Returns the node on which the group may run with a leak, or NODE_NONE. */
static inline uint8_t record_get_leak_node(const struct group_desired *record)
{
	return record->leak_on ? (uint8_t)(record->leak_on - 1) : (uint8_t)NODE_NONE;
}

static inline void record_set_leak_node(struct group_desired *record, uint8_t node)
{
	record->leak_on = node == NODE_NONE ? 0 : (uint8_t)(node + 1);
}

enum cluster_mode {
	CLUSTER_RUN,
	/*
	 * Maintenance mode: no automatic actions, but heartbeats, leases and monitors continue
	 * (O1).
	 */
	CLUSTER_SUSPENDED,
	CLUSTER_MODE_COUNT_
};

/* The role of this cluster in a pair of sites (docs/design/sites.md). */
enum site_role {
	SITE_PASSIVE,
	SITE_TAKING, /* The site is becoming active without a handover from the other site. */
	SITE_ACTIVE, /* The site runs the groups that may run at only one site. */
	/* The site is stopping its single-site groups to hand the active role to the other site. */
	SITE_LEAVING,
	SITE_ROLE_COUNT_
};
/* The unit of heartbeat_header.site_lease_left, in microseconds. */
#define SITE_LEASE_UNIT_US 10000

/* The desired state of the cluster as a whole. There is a single such record. */
struct cluster_desired {
	struct record_version version;
	struct request_id request;
	uint8_t mode; /* enum cluster_mode */
	/* The timeout multiplier; 0 and 1 both mean the configured timeouts (R1 to R5). */
	uint16_t ratio;
	/* Generation of the newest applied configuration; 0 if none was ever applied (C1). */
	uint64_t config_generation;
	uint64_t config_hash; /* hash of the agreed configuration; 0: none, or replaced (C6) */
	/* The newest configuration changes nodes or votes, and not all voters use it yet (J4). */
	bool changes_members;
	/*
	 * The newest configuration changes the `takeover` setting. Until all nodes have applied the
	 * change, the cluster takes over from an absent node only after that node is confirmed to
	 * be powered off (J9).
	 */
	bool changes_takeover;
	uint8_t site;	    /* enum site_role */
	uint32_t site_term; /* number of the site switchover that assigned this role; 0: none */
	/*
	 * The nodes whose votes count; 0: all. The two sets differ while the voters change, and a
	 * quorum then needs a majority of each (docs/design/voters.md, V10 and V11).
	 */
	node_mask voters, next_voters;
	/* Quorum was forced, and an absent node may have newer records of volumes (V17). */
	bool may_lack_records;
	/*
	 * A node that has just started cannot continue without the others, even if it is the only
	 * voter (V19). Set only while the voters are reduced.
	 */
	bool start_needs_all;
};

static inline bool cluster_has_reduced_voters(const struct cluster_desired *record)
{
	return record->voters || record->next_voters;
}

/* The desired state of one monitor. */
struct monitor_desired {
	struct record_version version;
	struct request_id request;
	node_mask suspended; /* nodes on which the monitor is suspended */
	node_mask failing;   /* nodes on which every check counts as failed (dummy failure) */
};

enum monitor_status {
	/* The monitor is not checking, because its target is inactive or it has not started yet. */
	MONITOR_OFFLINE,
	MONITOR_NORMAL,
	MONITOR_CAUTION, /* A check has failed and is being retried. */
	MONITOR_ERROR,	 /* All retries have failed. */
	MONITOR_SUSPENDED,
	MONITOR_UNUSED, /* not configured for this node */
	MONITOR_STATUS_COUNT_
};

/* The observed state of one monitor on one node. Only that node writes it. */
struct monitor_observed {
	uint8_t status; /* enum monitor_status */
	/* The number of recovery restarts. It is reset after a long enough healthy period (M4). */
	uint8_t restarts;
	uint8_t failovers; /* failovers since the counters were last reset */
	/* Recovery has reached its last step: the final action was either taken or suppressed. */
	bool final;
};

/*
 * The cluster's record of which replicas of a volume hold the current data (docs/design/volumes.md,
 * U3).
 */
struct volume_desired {
	struct record_version version;
	/* the REQUEST_VOLUME_PROMOTE that wrote the record, if any (U12) */
	struct request_id request;
	/*
	 * The nodes whose replicas have every acknowledged write. A replica counts only if its own
	 * metadata also marks it as consistent.
	 */
	node_mask up_to_date;
	/*
	 * The node to which the volume was last assigned, or NODE_NONE. Only that node is trusted
	 * to report which replicas are in sync.
	 */
	uint8_t last_owner;
	/* The sequence number of the last report from `last_owner` that was applied, or 0. */
	uint64_t report_seq;
	uint64_t lost_s; /* Unix time at which a replica was last dropped, for display; 0: never */
	bool force; /* An administrator has allowed the use of an inconsistent replica (U12). */
	/*
	 * Identifies the line of history of a database. WAL positions are comparable only within
	 * one history. A new history starts when an administrator forces the promotion of a replica
	 * (U30).
	 */
	uint64_t history;
	/*
	 * For a database, a recent WAL position that a write quorum has stored (U30). The position
	 * advances without a new `version`; each node keeps the highest value for this `history`.
	 */
	struct log_position acknowledged;
	/*
	 * For a DRBD volume, the highest stamp that each replica is known to have stored, in the
	 * order of the volume's `nodes` setting (U18a). Stamps advance without a new `version`.
	 */
	uint64_t stamps[2];
};

/* The steps by which a replica's stamp grows while the replica is written (U18). */
#define STAMP_STEP_STANDALONE 1ULL
#define STAMP_STEP_CONNECTED  (1ULL << 24)
/* A jump that exceeds any stamp which only an absent node remembers (U18c). */
#define STAMP_MARGIN (1ULL << 40)

/* What holdfast-volume does about a replica's stamp. */
enum stamp_action {
	STAMP_ADVANCE,	    /* The stamp is not behind, and grows while the replica is written. */
	STAMP_HOLD,	    /* The stamp is behind, and stays as it is. */
	STAMP_REINITIALIZE, /* Recreate DRBD's metadata, then raise the stamp (U18c). */
	STAMP_ACCEPT,	    /* Keep the replica's data, and raise the stamp (U18d). */
};

/* The state of a replica according to its own metadata. */
enum replica_state {
	REPLICA_UNKNOWN, /* not examined yet */
	REPLICA_NONE,	 /* This node has no replica, or not yet. */
	REPLICA_CONSISTENT,
	REPLICA_OUTDATED, /* marked stale, because another replica has accepted writes without it */
	REPLICA_PARTIAL,  /* partly overwritten by an unfinished resync */
	REPLICA_FAILED,	  /* The replica's disk has failed. */
	REPLICA_SPLIT_BRAIN, /* This replica and another one were written independently (U13). */
	/* The replica's stamp is behind (U18b). Only the core derives this state. */
	REPLICA_ROLLED_BACK,
	REPLICA_STATE_COUNT_
};

/* Whether a node may be missing the newest record of a volume (docs/design/volumes.md, U11). */
enum record_staleness {
	MAYBE_STALE_NO,
	MAYBE_STALE_LOCAL, /* The node has lost its state or never had the record. */
	/* The node is the coordinator, and no member is known to have the newest record. */
	MAYBE_STALE_VIEW,
	MAYBE_STALE_COUNT_
};

/* The additional state that a database replica reports (docs/design/postgres.md). */
struct database_observed {
	/* The end of the replica's WAL. It is zero while the replica follows a primary (U28). */
	struct log_position position;
	bool verified; /* The server has kept running since it caught up with a primary. */
	bool primary;
	bool diverged; /* The replica needs a rewind or a fresh copy to follow the primary. */
	bool readable; /* The server answers queries, and WAL replay is not paused. */
	/* Strict mode blocks this primary's commits until it has a standby (U33). */
	bool lacks_standby;
	/*
	 * On a primary, logical failover slots may exist. On a standby, they do, and it has a
	 * usable copy of each (U43).
	 */
	bool has_slots;
	bool has_space; /* The server runs, and its disks were found to have space (U45a). */
};

static inline unsigned int database_observed_flags(const struct database_observed *d)
{
	return (d->verified ? 1U : 0) | (d->primary ? 2U : 0) | (d->diverged ? 4U : 0) |
	       (d->readable ? 8U : 0) | (d->lacks_standby ? 16U : 0) | (d->has_slots ? 32U : 0) |
	       (d->has_space ? 64U : 0);
}

static inline bool database_observed_equal(const struct database_observed *a,
					   const struct database_observed *b)
{
	return log_position_equal(a->position, b->position) &&
	       database_observed_flags(a) == database_observed_flags(b);
}

/* The observed state of one volume on one node. Only that node writes it. */
struct volume_observed {
	uint64_t report_seq; /* Increases with each change of `in_sync`, also across restarts. */
	/* Unix time at which a replica was last missing from `in_sync`; 0: never */
	uint64_t lost_s;
	/* The replicas that have every write, as reported by the volume's owner; 0: no report. */
	node_mask in_sync;
	uint8_t replica_state;		   /* enum replica_state of this node's replica */
	uint8_t percent;		   /* resync progress of this node's replica */
	uint8_t maybe_stale;		   /* enum record_staleness */
	struct database_observed database; /* zeros for a volume */
};

/* What happens to the machine after its daemon has stopped gracefully. */
enum power_action { POWER_NONE, POWER_SHUTDOWN, POWER_REBOOT, POWER_ACTION_COUNT_ };

/*
 * The desired state of one node. `target_state` and `power` apply only to `incarnation`, so a
 * restarted daemon is not bound by these two fields.
 */
struct node_desired {
	struct record_version version;
	struct request_id request;
	uint64_t incarnation;
	uint8_t target_state; /* enum target_state; TARGET_OFFLINE: leave gracefully */
	uint8_t power;	      /* enum power_action, taken after the node has left */
	/* The node is in standby (O7) or in maintenance mode (O8). Both survive restarts. */
	bool standby, maintenance;
};

enum resource_state {
	/*
	 * The resource may be running: a previous daemon left it behind, and it has not been
	 * stopped yet.
	 */
	RESOURCE_UNKNOWN,
	RESOURCE_OFFLINE,
	RESOURCE_STARTING,
	RESOURCE_ONLINE,
	RESOURCE_STOPPING,
	RESOURCE_START_FAILED, /* The start failed; a stop is needed to clean up. */
	RESOURCE_STOP_FAILED,  /* May be running. Blocks every takeover until the node is fenced. */
	/* Reported instead of OFFLINE for a clone whose instance runs here unpromoted (G40). */
	RESOURCE_STANDBY,
	RESOURCE_STATE_COUNT_
};

enum group_state {
	GROUP_UNKNOWN,
	GROUP_OFFLINE, /* Every resource is confirmed stopped. Only this state allows a takeover. */
	GROUP_STARTING,
	GROUP_ONLINE,
	GROUP_STOPPING,
	GROUP_STOP_FAILED,
	/* The resources run, but the kernel blocks them because the node has no lease (L30). */
	GROUP_PARKED,
	GROUP_STATE_COUNT_
};

/* Why a parked group is stopped instead of resumed (L30). */
enum park_end {
	PARK_END_NONE,
	PARK_END_UNASSIGNED,
	PARK_END_TIMEOUT,
	PARK_END_REQUESTED, /* The group or its node is to be stopped. */
	PARK_END_RESOURCE,  /* A resource is to be stopped, or is not under control. */
	PARK_END_UNFILTERED,
	PARK_END_CONFIG,
	PARK_END_DATA,	      /* A replica of the group may no longer be the current one. */
	PARK_END_COLOCATED,   /* Its suspended writes may hold up the stop of another group. */
	PARK_END_RESERVATION, /* A shared disk does not show that it is still reserved (L43). */
};

/*
 * The lifetime of a floating IP that no lease filter protects: the lease plus one to two seconds.
 * The kernel removes the address if the daemon stops renewing it.
 */
static inline uint32_t unfiltered_address_lifetime_s(uint64_t lease_us)
{
	return (uint32_t)(lease_us / USEC_PER_SEC) + 2;
}

/*
 * A condition that prevents or impairs a group on a node, in order of increasing severity. The node
 * reports only the most severe one (G16).
 */
enum unmet_prereq {
	PREREQ_OK,
	/*
	 * A resource has a problem that causes no recovery and does not affect placement. A route
	 * or rule of a floating IP cannot be added (G25), a built-in check warns, or a start on
	 * this standby may fail (G16a).
	 */
	PREREQ_WARNING,
	/*
	 * The group can run, but only the daemon can stop it when the lease expires. If the daemon
	 * hung, the group would keep running.
	 */
	PREREQ_LEASE_UNENFORCED,
	PREREQ_DISK_FULL, /* The group runs on the node, and its file system is full. */
	/* The group's floating IP is already in use, on this node or on the network. */
	PREREQ_ADDRESS_CONFLICT,
	PREREQ_NO_LINK, /* The network link for the group's floating IP is down. */
	PREREQ_MISSING, /* A required interface, program or unit is missing. */
	/*
	 * The group's disk is in use on this node outside the cluster, so no node may start the
	 * group (G30).
	 */
	PREREQ_DISK_IN_USE,
	PREREQ_COUNT_
};

/* Whether a resource runs on a node although its group is OFFLINE there (G22). */
enum unmanaged_state {
	UNMANAGED_NONE,
	UNMANAGED_PROBING,
	UNMANAGED_RUNNING,
	/*
	 * The resource's disk is in use outside the cluster, in a way that does not match the
	 * group's configuration. An administrator must release the disk (G30).
	 */
	UNMANAGED_DISK_IN_USE,
	UNMANAGED_COUNT_,
	/* An unpromoted clone instance is running (G47). Used only as input to the core. */
	UNMANAGED_STANDBY = UNMANAGED_COUNT_,
	/* The probe has failed and will be repeated (G22b). Used only as input to the core. */
	UNMANAGED_PROBE_FAILED
};

/* The observed state of one group on one node. Only that node writes it. */
struct group_observed {
	ha_time since; /* when `state` was entered, on the sender's clock */
	uint8_t state; /* enum group_state */
	/*
	 * number of the start attempt (group_desired.attempt) in which the group last failed here,
	 * or 0
	 */
	uint8_t failed_attempt;
	bool by_monitor; /* A monitor detected the group's last failure here (CAUSE_MONITOR). */
	/*
	 * The group was stopped on this node as the last step of failure recovery, and must not
	 * fail over (G14). If `failed_attempt` is 0, see group_last_start_failed() instead.
	 */
	bool halted;
	uint8_t unmet_prereq; /* enum unmet_prereq */
	uint8_t unmanaged;    /* enum unmanaged_state */
	uint8_t leak;	      /* enum leak_kind */
};

struct resource_observed {
	uint8_t state;	  /* enum resource_state */
	uint8_t failures; /* failures in the group's current start attempt, at most 255 */
};

/* A node's progress in fencing another node, the target (docs/design/fencing.md). */
enum fence_state {
	FENCE_IDLE,
	FENCE_DELAYED, /* This node is the executor and waits for the fence delay (X10). */
	FENCE_RUNNING,
	FENCE_FAILED, /* Every fencing level has failed; fencing is retried later (X7). */
	FENCE_CONFIRMED,
	FENCE_STATE_COUNT_
};

/* The result of this node's last check of the target's fence devices. */
enum fence_check {
	FENCE_CHECK_NONE, /* The target has no device. */
	FENCE_CHECK_UNKNOWN,
	FENCE_CHECK_NORMAL,
	FENCE_CHECK_DEGRADED, /* The first fencing level fails, but another one would work. */
	FENCE_CHECK_ERROR,
	FENCE_CHECK_COUNT_
};

/*
 * What a node reports about fencing one target. Only the reporting node writes it. An empty record
 * is all zeros, with `executor` set to NODE_NONE.
 */
struct fence_target_record {
	/* The epoch of the view in which `executor` was chosen, or 0 without a fencing request. */
	uint64_t executor_epoch;
	/* the target's newest incarnation that is known to be off; 0: none */
	uint64_t off_incarnation;
	/* the node that the coordinator has chosen to fence the target (X5), or NODE_NONE */
	uint8_t executor;
	/*
	 * The enum fence_state on the reporting node. FENCE_CONFIRMED without an `executor` means
	 * that an administrator has confirmed the target off.
	 */
	uint8_t state;
	uint8_t check; /* enum fence_check on this node */
};

/* What a node reports about one peer. */
struct peer_entry {
	/* the peer's newest incarnation that the sender has received; 0: none */
	uint64_t incarnation;
	/*
	 * The timestamp of the peer's newest heartbeat (on the peer's clock), echoed back to the
	 * peer.
	 */
	ha_time stamp;
	uint32_t age_us; /* time since the peer's newest heartbeat arrived, capped at UINT32_MAX */
	/* time until every lease that the sender has granted to the peer has expired (L4) */
	uint32_t grant_expiry_us;
	/*
	 * Bit k is set if link k has delivered a heartbeat within `timeout`. In the sender's own
	 * entry, the field has another meaning; see heartbeat_offload_probers().
	 */
	uint8_t paths;
	bool reachable;
	/* The sender grants a lease of heartbeat_header.lease_us, counted from `stamp` (L1). */
	bool grant;
};

enum request_kind {
	REQUEST_NONE,
	REQUEST_GROUP_START,
	REQUEST_GROUP_STOP,
	REQUEST_GROUP_MOVE,
	REQUEST_NODE_START, /* starts the cluster service on a node, and ends its quarantine */
	REQUEST_NODE_STOP,
	REQUEST_NODE_SHUTDOWN, /* stop gracefully, then power off */
	REQUEST_NODE_REBOOT,
	REQUEST_RESOURCE_START, /* starts a resource and its dependencies */
	REQUEST_RESOURCE_STOP,	/* stops a resource and its dependents */
	REQUEST_MONITOR_SUSPEND,
	REQUEST_MONITOR_RESUME,
	REQUEST_MONITOR_FAIL, /* makes every check of the monitor count as failed (dummy failure) */
	REQUEST_MONITOR_UNFAIL,
	REQUEST_CLUSTER_START,
	REQUEST_CLUSTER_STOP,
	REQUEST_CLUSTER_SUSPEND,
	REQUEST_CLUSTER_RESUME,
	REQUEST_CLUSTER_SHUTDOWN,
	REQUEST_CLUSTER_REBOOT,
	/* applies the timeout multiplier request.ratio for request.value microseconds */
	REQUEST_RATIO_SET,
	REQUEST_RATIO_RESET,
	/* Commits the configuration that every member has staged. request.value is its hash. */
	REQUEST_CONFIG,
	/*
	 * Promotes the stale replica on request.target. request.value is the Unix time in seconds.
	 */
	REQUEST_VOLUME_PROMOTE,
	/* Makes this site active; with `force`, without the other site's consent. */
	REQUEST_SITE_PROMOTE,
	REQUEST_SITE_DEMOTE, /* Makes the other site active. */
	REQUEST_GROUP_PAUSE, /* Stops the group for the configuration that is being applied (C7). */
	/*
	 * An administrator confirms that a node is off. The receiving node handles this itself and
	 * never forwards it (X11).
	 */
	REQUEST_FENCE_CONFIRM,
	REQUEST_NODE_STANDBY, /* moves the groups off a node and keeps them away (O7) */
	REQUEST_NODE_UNSTANDBY,
	REQUEST_NODE_SUSPEND, /* begins maintenance mode for one node (O8) */
	REQUEST_NODE_RESUME,
	REQUEST_GROUP_SUSPEND, /* begins maintenance mode for one group (O8) */
	REQUEST_GROUP_RESUME,
	REQUEST_GROUP_CLEAR_LEAK, /* K23 */
	/*
	 * Makes the receiving node the only voter, and is never forwarded (V17). request.value is
	 * the Unix time in seconds, and `force` accepts a loss of data.
	 */
	REQUEST_FORCE_QUORUM,
	REQUEST_KIND_COUNT_
};

struct request {
	struct request_id id;
	uint8_t kind;	 /* enum request_kind */
	uint8_t target;	 /* a node; NODE_NONE means chosen by policy, or all nodes for a monitor */
	uint16_t group;	 /* group index, for requests about a group */
	uint16_t object; /* resource, monitor or volume index, for requests about those */
	union {
		uint16_t ratio; /* for REQUEST_RATIO_SET */
		/*
		 * For NODE_STOP, NODE_SHUTDOWN and NODE_REBOOT: if set to 1, the node stops even if
		 * the other nodes then lose quorum.
		 */
		uint16_t force;
	};
	/*
	 * For most kinds of request, this is the object's revision as last seen by the sender,
	 * which is used to detect concurrent changes (core_get_request_revision()), or 0. NODE_STOP
	 * and NODE_START may pass VALUE_REBOOT_LOCK instead (O6). Other uses are described in enum
	 * request_kind.
	 */
	uint64_t value;
};
/* A value of request.value that asks to take or release the reboot lock. */
#define VALUE_REBOOT_LOCK UINT64_MAX
/* The same value makes the stop of a group or resource the first half of a restart (G49). */
#define VALUE_RESTART VALUE_REBOOT_LOCK

enum reply_code {
	REPLY_NONE,
	/* Every member has saved the requested change to disk, so it cannot be lost (I5). */
	REPLY_ACCEPTED,
	REPLY_NOTHING_TO_DO, /* The requested state already holds. */
	REPLY_NO_QUORUM,     /* This node has no installed view. */
	REPLY_BUSY,	     /* A concurrent request has changed the same object. */
	REPLY_BAD_TARGET,    /* The node is not in the group's list, or hosts no groups. */
	REPLY_TARGET_DOWN,   /* The node is not a member, or is leaving. */
	REPLY_NO_TARGET,     /* No other node can run the group. */
	REPLY_OFFLINE,	     /* The group is stopped; it must be started, not moved. */
	REPLY_STORE_FAILED,  /* A member cannot write its state file. */
	REPLY_TIMEOUT, /* No agreement within the time limit. The request may still take effect. */
	REPLY_SUSPENDED,	  /* The cluster is in maintenance mode. */
	REPLY_EXCLUDED,		  /* An exclusion rule forbids the group on the target node. */
	REPLY_MONITOR_ERROR,	  /* A critical monitor fails on the target node. */
	REPLY_BAD_VALUE,	  /* The multiplier or duration is out of range. */
	REPLY_NOT_READY,	  /* A member has not staged the configuration to be committed. */
	REPLY_TARGET_UP,	  /* The node is reachable or a member, so it is not off. */
	REPLY_NOT_CONFIRMED_DOWN, /* The group would have to wait until an absent node is fenced. */
	/* The group cannot run on the target node (PREREQ_NO_LINK, PREREQ_MISSING). */
	REPLY_UNMET_PREREQ,
	REPLY_COLOCATION, /* A colocated group runs elsewhere, or cannot run on the target node. */
	REPLY_RUNS_ELSEWHERE, /* The group runs on another node; it must be moved, not started. */
	/* Without the target node, the others would lose quorum and stop their groups. */
	REPLY_NEEDED_FOR_QUORUM,
	REPLY_STALE_REPLICA, /* A replica on the target node is not up to date (U5). */
	REPLY_OLD_VERSION,   /* A node's Holdfast version does not know the request (O9). */
	REPLY_HELD,	     /* A group would go to a node that is not ready (G120). Never sent. */
	REPLY_CODE_COUNT_
};

/* The coordinator's reply to a node's newest request. */
struct request_reply {
	struct request_id id;
	uint8_t code; /* enum reply_code */
};

/*
 * What a node knows about the disks with its state directory and its programs (P12). The values are
 * part of the wire format.
 */
enum system_disk {
	SYSTEM_DISK_UNKNOWN, /* There is no recent result, or the node does not check. */
	SYSTEM_DISK_SOUND,
	SYSTEM_DISK_SUSPECT, /* A check has recently failed or taken long. */
	SYSTEM_DISK_FAILED,
	SYSTEM_DISK_COUNT_
};

/* A node's verdict about its own hardware (P20). The values are part of the wire format. */
enum hardware_state {
	HARDWARE_ABSENT, /* The node sends no verdict, as version 0.11.0 and witnesses do not. */
	HARDWARE_UNKNOWN,
	HARDWARE_SOUND,
	HARDWARE_RECOVERED, /* It is sound, but groups have left it and do not fail back. */
	HARDWARE_SUSPECT,
	HARDWARE_ALARMED, /* A critical reading is being confirmed. */
	HARDWARE_FAILING, /* The node is about to stop. */
	HARDWARE_COUNT_
};

/*
 * Identifies a snapshot of the records by the node that wrote it, that node's incarnation and a
 * sequence number (docs/design/witness.md, WT3).
 */
struct snapshot_id {
	uint64_t incarnation;
	uint32_t number; /* 0: no snapshot, and the other fields are 0 too */
	uint8_t node;
};

/* What a witness knows about the sealed snapshot that it keeps (WT5). */
struct snapshot_label {
	struct snapshot_id id;
	uint64_t digest;       /* the writer's `desired_digest` */
	uint64_t newest_epoch; /* of the group records and the cluster record */
	struct cluster_desired cluster;
	uint64_t ratio_left_us;
	node_mask removes; /* the nodes that the membership change in `cluster` removes (J8) */
	/* For each node, the number of groups that it owns and that are to run (V1). */
	uint8_t groups[NODES_MAX];
	/* For each node, the oldest epoch of a group record that names it, or 0 (L31). */
	uint64_t owned_since[NODES_MAX];
};

/* The fixed part of a heartbeat: the sender's membership, lease and configuration state. */
struct heartbeat_header {
	uint64_t incarnation;
	uint64_t sequence;
	ha_time stamp; /* send time on the sender's clock */
	/* Hash of the whole configuration. A mismatch is shown in the status. */
	uint64_t config_hash;
	/*
	 * Hash of the nodes, votes and takeover settings. A mismatch keeps the sender out of views.
	 */
	uint64_t safety_hash;
	/*
	 * Hash of the lists of groups, resources and monitors, which define what the indexes in
	 * records mean (C3).
	 */
	uint64_t objects_hash;
	uint64_t pending_hash; /* hash of the configuration that the sender has staged; 0: none */
	uint64_t promised;     /* The sender will accept no view with a lower epoch. */
	struct view accepted;
	struct view installed;
	/* The fully connected set of nodes that the sender proposes as the next view (V1). */
	node_mask proposed;
	node_mask quarantined; /* peers that the sender keeps out of views */
	node_mask released; /* peers that have reported to the sender that they run nothing (Q5) */
	/*
	 * How long the non-members of `accepted` have been excluded, in epochs. The count starts at
	 * the last view that the sender accepted with any of them as a member, and is capped at
	 * UINT16_MAX (Q5).
	 */
	uint16_t left_out_epochs;
	uint64_t lease_us; /* duration of the lease grants in the entries of `peer` */
	/*
	 * The epoch of the view in which the sender acquired its current lease, or 0 if the sender
	 * has no lease and runs no resources.
	 */
	uint64_t lease_epoch;
	uint64_t timeout_us;	/* the sender's failure detection timeout (R4) */
	uint64_t ratio_left_us; /* remaining duration of the timeout multiplier in `cluster` (R2) */
	/*
	 * The remaining time of the site lease as last renewed by the sender, in units of
	 * SITE_LEASE_UNIT_US. No other site can become active during this time
	 * (docs/design/sites.md, Z3). A node at the passive site instead reports how long it
	 * promises to stay passive (Z12).
	 */
	uint16_t site_lease_left;
	struct cluster_desired cluster;
	uint64_t desired_digest; /* digest of all desired records that the sender knows */
	/* digest of the desired records that the sender has saved to disk */
	uint64_t durable_digest;
	uint64_t observed_digest; /* digest of all the sender's observed records */
	uint8_t node;
	uint8_t mode; /* enum node_mode */
	/* All nodes in `proposed` have reported that they propose the same set (V2). */
	bool agreed;
	bool holds_nothing; /* The sender has no lease, and all its resources are OFFLINE (Q5). */
	bool startup_done;  /* The cluster has completed its start-up wait (S2). */
	bool store_failed;
	bool lost_state; /* The sender has lost its state and has not caught up yet (P7). */
	bool qdisk_ok;	 /* The sender can read and write the quorum disk. */
	bool etcd_ok;	 /* The sender knows the current site record in etcd. */
	/* The sender has never been in a view, and knew no peer when it started (P6). */
	bool never_joined;
	/*
	 * The MAC addresses that the sender uses for floating IPs. Sent only in a two-node cluster
	 * with an arbiter (A8).
	 */
	struct mac_list macs;
	/*
	 * The sender's `vouches` covers all groups, and as a coordinator it reads `may_continue`.
	 * Version 0.10.0 does neither (docs/design/parking.md, L35).
	 */
	bool knows_continuity;
	bool may_continue;   /* An instance on the sender may outlast a lease (L32). */
	uint8_t system_disk; /* enum system_disk */
	uint8_t hardware;    /* enum hardware_state */
	/* The snapshot that the sender has, if the sender is a witness without the key (WT3). */
	struct snapshot_id snapshot;
	uint8_t n_peers; /* entries in `peer`: all configured nodes, including the sender */
	struct peer_entry peer[NODES_MAX];
	struct request request; /* the request that the sender forwards to the coordinator */
	uint8_t n_replies;
	struct request_reply replies[NODES_MAX];
};

#define OFFLOAD_NODES_MAX 8 /* Larger clusters do not use heartbeat offload. */

/*
 * Returns the nodes that would send probes if the sender's proposal for heartbeat offload is
 * accepted. Returns 0 if the sender does not propose offload (docs/design/kernel.md, K19).
 */
static inline node_mask heartbeat_offload_probers(const struct heartbeat_header *header)
{
	return header->node < header->n_peers ? header->peer[header->node].paths : 0;
}

/*
 * The quality of a node's connection to the arbiter (rule A22). The values are part of the wire
 * format.
 */
enum arbiter_reach {
	/* no arbiter, or no result yet */
	ARBITER_REACH_UNKNOWN,
	ARBITER_REACH_GOOD,
	/* the arbiter answers, but many pings are lost or it was recently unreachable */
	ARBITER_REACH_UNSTABLE,
	ARBITER_REACH_LOST, /* the arbiter has not replied within the timeout */
};

/* What a node reports about its own network. All zeros: nothing is known. */
struct connectivity {
	uint8_t arbiter; /* enum arbiter_reach */
	/* share of the node's recent pings to the best arbiter that were lost */
	uint8_t loss_percent;
	bool starved; /* Lease grants have recently arrived too late to renew the lease (L21). */
	/*
	 * The round-trip time that delayed the grants, capped at UINT16_MAX. Valid if `starved` is
	 * set.
	 */
	uint16_t delay_ms;
	/*
	 * checks_paths and knows_* are feature bits (O9), which every release sets. Version 0.10.0
	 * reads all four, so they must be sent even if this version does not read them.
	 */
	bool checks_paths;  /* reports lost paths to disks (E22) */
	bool knows_standby; /* supports node standby and per-object maintenance mode (O7, O8) */
	bool knows_restart; /* can read group_desired.restarting (G49) */
	bool slow_disk;	    /* The quorum disk is too slow for a reliable takeover (B7a). */
	bool vouches;	    /* The node has missed no change of a group's owner (L31). */
	bool knows_leaks;   /* can read leaks in group records (K23) */
};

/*
 * Packs a connectivity report into 32 bits. The result is sent in `age_us` of the sender's own peer
 * entry (docs/design/wire.md).
 */
static inline uint32_t connectivity_pack(struct connectivity report)
{
	return (uint32_t)report.delay_ms << 16 | (uint32_t)report.slow_disk << 15 |
	       (uint32_t)report.loss_percent << 8 | (uint32_t)report.knows_restart << 5 |
	       (uint32_t)report.knows_standby << 4 | (uint32_t)report.checks_paths << 3 |
	       (uint32_t)report.knows_leaks << 7 | (uint32_t)report.vouches << 6 |
	       (uint32_t)report.starved << 2 | report.arbiter;
}

static inline struct connectivity heartbeat_connectivity(const struct heartbeat_header *header)
{
	uint32_t bits = header->node < header->n_peers ? header->peer[header->node].age_us : 0;

	return (struct connectivity){.arbiter = bits & 3,
				     .starved = bits >> 2 & 1,
				     .checks_paths = bits >> 3 & 1,
				     .knows_standby = bits >> 4 & 1,
				     .knows_restart = bits >> 5 & 1,
				     .vouches = bits >> 6 & 1,
				     .knows_leaks = bits >> 7 & 1,
				     .loss_percent = bits >> 8 & 0x7f,
				     .slow_disk = bits >> 15 & 1,
				     .delay_ms = (uint16_t)(bits >> 16)};
}

/*
 * A heartbeat, or the part of it that one datagram carries. `header` is always complete, but each
 * range may cover only some records. The creator owns the records: core_build_heartbeat() points
 * into the core, and a decoder points into the scratch space that its caller provided.
 */
struct heartbeat {
	struct heartbeat_header header;
	uint16_t first_group, n_groups;
	uint16_t first_resource, n_resources;
	uint16_t first_node, n_nodes;
	uint16_t first_monitor, n_monitors;
	uint16_t first_fence, n_fences; /* indexed by target node */
	uint16_t first_volume, n_volumes;
	const struct group_desired *desired_groups; /* n_groups records, starting at first_group */
	/* the same range of groups as `desired_groups` */
	const struct group_observed *observed_groups;
	const struct resource_observed *observed_resources;
	const struct node_desired *desired_nodes;
	/* n_monitors records, starting at first_monitor */
	const struct monitor_desired *desired_monitors;
	const struct monitor_observed *observed_monitors;
	const struct fence_target_record *fences; /* n_fences records, starting at first_fence */
	/* n_volumes records, starting at first_volume */
	const struct volume_desired *desired_volumes;
	const struct volume_observed *observed_volumes;
};

/* Storage for all records of one heartbeat. */
struct heartbeat_records {
	struct group_desired desired_groups[GROUPS_MAX];
	struct group_observed observed_groups[GROUPS_MAX];
	struct resource_observed observed_resources[RESOURCES_MAX];
	struct node_desired desired_nodes[NODES_MAX];
	struct monitor_desired desired_monitors[MONITORS_MAX];
	struct monitor_observed observed_monitors[MONITORS_MAX];
	struct fence_target_record fences[NODES_MAX];
	struct volume_desired desired_volumes[VOLUMES_MAX];
	struct volume_observed observed_volumes[VOLUMES_MAX];
};

/* The probe that a daemon sends to a peer's BPF responder on each link (docs/design/kernel.md). */
struct bpf_probe_request {
	uint64_t incarnation;	 /* incarnation of the sending daemon */
	ha_time stamp;		 /* send time on the prober's clock; echoed in the reply */
	uint64_t lease_epoch;	 /* the sender's lease epoch, as in struct heartbeat_header */
	uint64_t installed;	 /* epoch of the prober's installed view; 0: none */
	uint64_t to_incarnation; /* incarnation of the peer's daemon; 0: unknown */
	/*
	 * A token from an earlier reply of the peer's kernel. It encodes the time from which the
	 * lease grant counts.
	 */
	uint64_t token;
	uint64_t lease_us;
	uint64_t token_age_us; /* The grant begins this long after the token was issued (K22). */
	/* Wake the peer's daemon if no further probe arrives within this time (K21); 0: never. */
	uint64_t wakeup_us;
	bool grant;
	/* The prober's installed view excludes the peer, which ends the peer's lease (K5). */
	bool excluded;
};

/* The reply of a peer's BPF responder. */
struct bpf_probe_reply {
	uint64_t incarnation;	   /* incarnation of the daemon that sent the probe, echoed */
	ha_time stamp;		   /* echoed from the probe */
	uint64_t from_incarnation; /* incarnation of the peer's daemon */
	/* opaque value that a later probe returns in order to grant the peer a lease (K1) */
	uint64_t token;
	uint64_t lease_us;    /* duration of the granted lease, counted from `stamp` */
	uint64_t lease_epoch; /* the peer's lease epoch, as last written by its daemon */
	uint64_t progress; /* sequence number of the last heartbeat that the peer's daemon sent */
	uint64_t age_us;   /* age of the peer's last heartbeat when the reply was made */
	/*
	 * If nonzero, the peer's kernel keeps its floating IPs blocked until the peer gets a lease
	 * from a view newer than this epoch (K5).
	 */
	uint64_t fips_blocked_epoch;
	uint8_t from;
	bool grant; /* The peer's kernel grants the prober a lease, counted from `stamp` (K8). */
	bool daemon_gone; /* No daemon is running on the peer. */
	/* The BPF datapath considers the peer's lease valid; used for the status. */
	bool lease_valid;
};

/* The leases that this node's BPF responder may grant on the daemon's behalf (K8). */
struct delegation {
	uint64_t number;   /* increases with each new delegation */
	uint64_t lease_us; /* duration of the leases that the kernel grants */
	/* For each node, the incarnation to which the kernel may grant a lease, or 0 for none. */
	uint64_t incarnation[NODES_MAX];
	/*
	 * For each node, a minimum epoch. The kernel renews the node's lease only if the node
	 * acquired the lease in this epoch or a later one.
	 */
	uint64_t excluded[NODES_MAX];
};

/*
 * A volume's record together with its identity. A later volume may reuse the name, but never the
 * id.
 */
struct stored_volume_record {
	char name[NAME_SIZE];
	uint32_t id;
	struct volume_desired desired;
};

/*
 * The state that must survive a restart (P1 to P3). It is always written as a whole. A node must
 * save an epoch promise here before it sends the promise to any peer.
 */
struct durable_state {
	uint64_t generation;  /* increases with each write */
	uint64_t incarnation; /* incarnation of the daemon that wrote the state */
	uint64_t
		/*
		 * The node may promise epochs up to this value without writing to disk again. After
		 * a restart, the node assumes that it has promised all these epochs.
		 */
		epoch_reserve;
	/*
	 * The longest duration of any lease that this node has granted and that may still be valid.
	 */
	uint64_t lease_max_us;
	uint16_t n_groups;
	uint16_t n_nodes;
	uint16_t n_monitors;
	/*
	 * Records refer to objects and nodes by index. These zero-padded names give the meaning of
	 * each index (P5).
	 */
	char group_names[GROUPS_MAX][NAME_SIZE];
	char node_names[NODES_MAX][NAME_SIZE];
	char monitor_names[MONITORS_MAX][NAME_SIZE];
	/*
	 * The resources that the bits of group_desired.stopped refer to. Unused entries are empty.
	 */
	char resource_names[RESOURCES_MAX][NAME_SIZE];
	uint16_t resource_groups[RESOURCES_MAX];
	uint16_t n_resources;
	uint64_t ratio_left_us; /* remaining duration of cluster.ratio at the time of the write */
	struct cluster_desired cluster;
	struct group_desired desired_groups[GROUPS_MAX];
	struct node_desired desired_nodes[NODES_MAX];
	struct monitor_desired desired_monitors[MONITORS_MAX];
	/*
	 * The number of volume records. Records of volumes that are no longer configured are kept.
	 * Records that may be stale are not saved (U11).
	 */
	uint16_t n_volumes;
	struct stored_volume_record volumes[VOLUMES_MAX];
	/* Used to detect that a node has lost its state (P6, P7). */
	uint64_t last_seen[NODES_MAX]; /* newest incarnation received from each node; 0: none */
	/*
	 * For each node, the timestamp of the first heartbeat from its incarnation in `last_seen`.
	 */
	ha_time last_seen_stamp[NODES_MAX];
	/*
	 * For each peer, whether the incarnation in `last_seen` had never joined a view. The local
	 * node's own entry has a different meaning: it is set if the daemon stopped cleanly (A12).
	 */
	bool last_seen_never_joined[NODES_MAX];
	bool lost_state;
};

#endif
