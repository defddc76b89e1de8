/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_EVENT_H
#define HF_EVENT_H

/*
 * Events. Every automatic action and every change of state produces one (invariant I6). Ids never
 * change: a new event gets a new number, and a retired number is not reused. event_lookup_info()
 * looks them up in the catalogue, and docs/man/holdfast-events.7 explains each one.
 */

#include "include/cluster.h"

enum event_id {
	EVENT_NONE = 0,
	/* 1xx: this daemon */
	EVENT_AGENT_STARTED = 100,
	EVENT_AGENT_STOPPED = 101,
	EVENT_AGENT_STALLED = 102, /* The daemon got no CPU time for a while. */
	EVENT_STORE_FAILED = 103,
	EVENT_STORE_RECOVERED = 104,
	EVENT_NO_REALTIME = 105,
	EVENT_NO_MEMLOCK = 106,
	EVENT_ORPHAN_STOPPED = 107,
	EVENT_UNSAFE_CONFIG = 108, /* The configuration explicitly accepts a risk. */
	EVENT_MONITORS_DIED = 109, /* The monitor process has ended and is restarted. */
	/* The proxy for connections between nodes has ended and is restarted. */
	EVENT_PROXY_EXITED = 110,
	EVENT_EBPF_ATTACHED = 111,    /* The BPF datapath is attached. */
	EVENT_EBPF_UNAVAILABLE = 112, /* The BPF datapath could not be set up. */
	/* The lease filter could not be attached to an interface. */
	EVENT_EBPF_ATTACH_FAILED = 113,
	EVENT_EBPF_REATTACHED = 114,
	/* Holdfast's BPF filter was moved ahead of other programs' filters again. */
	EVENT_EBPF_ORDER_RESTORED = 115,
	EVENT_AGENT_RESUMED = 116,     /* A hot restart has succeeded. */
	EVENT_AGENT_NOT_RESUMED = 117, /* A hot restart was not possible. */
	/*
	 * This node has lost its saved state: its incarnation number is lower than the number that
	 * peers have seen.
	 */
	EVENT_STATE_LOST = 118,
	EVENT_NO_CGROUPS = 119,		/* Without cgroups, processes can escape their resource. */
	EVENT_CLOCK_SET = 120,		/* An administrator or a program has set the wall clock. */
	EVENT_MANAGER_EXITED = 121,	/* holdfast-manager has ended and is restarted. */
	EVENT_INVARIANT_VIOLATED = 122, /* The core has found its own state inconsistent. */
	EVENT_NODE_SUPERSEDED = 123,	/* Another machine has taken the place of this one (P11). */
	EVENT_RESTART_BLOCKED = 128,	/* The daemon would not come up again (P10). */
	EVENT_RESTART_POSSIBLE = 129,
	EVENT_PORT_IN_USE = 130, /* Another process uses the heartbeat port. */
	EVENT_PORT_FREE = 131,
	EVENT_ARBITER_UNREACHABLE = 132, /* The arbiter has not answered this node for a while. */
	EVENT_ARBITER_REACHABLE = 133,
	EVENT_SYSTEM_DISK_FAILED = 134,
	EVENT_SYSTEM_DISK_RECOVERED = 135,
	EVENT_SYSTEM_DISK_MOVE = 136,	  /* A group leaves a node with a failed disk (G100). */
	EVENT_SYSTEM_DISK_HANDOVER = 137, /* The group cannot stop, so its node makes way. */
	EVENT_SYSTEM_DISK_WAIT = 138,	  /* The group cannot stop, and has to wait (G100a). */
	EVENT_QUORUM_DISK_LOST = 140,	  /* The quorum disk does not respond. */
	EVENT_QUORUM_DISK_RECOVERED = 141,
	/* This node has acquired the disk lock and counts the disk's vote. */
	EVENT_DISK_LOCK_ACQUIRED = 142,
	EVENT_DISK_LOCK_LOST = 143,	/* This node has lost the disk lock. */
	EVENT_DISK_LOCK_RELEASED = 144, /* The disk lock was released because it is not needed. */
	/* A node is unreachable on the network, but writes to the disk. */
	EVENT_DISK_HEARTBEAT_ONLY = 145,
	EVENT_DISK_HEARTBEAT_LOST = 146,
	EVENT_DUPLICATE_NODE = 147,	  /* Another machine writes to this node's slot. */
	EVENT_POISON_PILL_SENT = 148,	  /* A poison pill was written for another node. */
	EVENT_POISON_PILL_RECEIVED = 149, /* This node has read a poison pill. */
	EVENT_QUORUM_DISK_MISMATCH = 150, /* A node uses a different quorum disk than this one. */
	/* The quorum disk has lost data that was written to it. */
	EVENT_QUORUM_DISK_REVERTED = 151,
	/* 17x: the network of this node (docs/floating-ips.md) */
	EVENT_FIPS_REANNOUNCED = 170,
	EVENT_GATEWAY_RECOVERED = 171,
	/* in this event and the next, arg[0] is an enum network_problem */
	EVENT_NETWORK_PROBLEM = 172,
	EVENT_NETWORK_RESTORED = 173,
	EVENT_REALTIME_SUSPENDED = 174,
	/* 2xx: nodes and heartbeats */
	EVENT_NODE_REACHABLE = 200,
	/* A node is declared failed because its heartbeats have stopped. */
	EVENT_NODE_UNREACHABLE = 201,
	EVENT_NODE_LATE = 202,
	EVENT_NODE_RESTARTED = 203, /* A node's daemon has started a new incarnation. */
	EVENT_LINK_DOWN = 204,
	EVENT_LINK_UP = 205,
	/* A node is reachable, but cannot reach enough members to join the view. */
	EVENT_NODE_ISOLATED = 206,
	EVENT_NODE_QUARANTINED = 207,
	EVENT_NODE_RELEASED = 208,
	EVENT_CONFIG_MISMATCH = 209,
	EVENT_CONFIG_MATCH = 210,
	EVENT_NODE_LEAVING = 211,
	EVENT_NODE_LEFT = 212,
	EVENT_NODE_POWER = 213,	  /* A node powers off or reboots after leaving gracefully. */
	EVENT_NODE_STALLED = 214, /* A node's BPF responder replies, but its daemon does not run. */
	EVENT_NODE_RESUMED = 215,
	/* A node was unresponsive for too long and counts as failed. */
	EVENT_NODE_STALL_EXPIRED = 216,
	EVENT_RESPONDER_UP = 217, /* A node's BPF responder replies on a link. */
	EVENT_RESPONDER_DOWN = 218,
	/* A node's stop was cancelled by a start request. */
	EVENT_NODE_STOP_CANCELLED = 219,
	EVENT_WITNESS_LEFT_OUT = 220, /* The data nodes continue without the witness (WT13). */
	/* 3xx: views, leases and down confirmations */
	EVENT_VIEW_PROPOSED = 300,
	EVENT_VIEW_ACCEPTED = 301,
	EVENT_VIEW_INSTALLED = 302,
	EVENT_VIEW_LOST = 303, /* The lease has expired or was revoked. */
	EVENT_LEASE_VALID = 304,
	EVENT_LEASE_EXPIRED = 305,
	EVENT_LEASE_REFUSED = 306,
	EVENT_TAKEOVER_SAFE = 307, /* An absent node is confirmed down. */
	EVENT_TAKEOVER_WAITING = 308,
	EVENT_STARTUP_WAIT = 309,
	EVENT_STARTUP_DONE = 310,
	/* The BPF datapath kept renewing the lease while the daemon was not running. */
	EVENT_LEASE_KEPT = 311,
	/* The peer is absent, but another machine answers for a floating IP (A5, A8). */
	EVENT_ADDRESS_ANSWERED = 312,
	EVENT_AWAITING_PEER = 320, /* After a clean stop, this node waits for its peer (A12). */
	/* Address probes went unanswered, which allows a takeover (A5). */
	EVENT_PROBES_UNANSWERED = 321,
	EVENT_LEASE_STARVED = 330, /* Grants arrive too late to sustain a lease (L21). */
	EVENT_LEASE_STARVED_END = 331,
	EVENT_LEASE_UNSTABLE = 332, /* The lease is repeatedly lost for a short time (L22). */
	/* 34x: voters (docs/design/voters.md) */
	EVENT_VOTERS_REDUCED = 340,
	EVENT_VOTERS_RESTORED = 341,
	EVENT_QUORUM_FORCED = 342,
	EVENT_VOTE_MOVED = 343,
	/* 35x: fencing (docs/design/fencing.md) */
	EVENT_FENCE_REQUESTED = 350, /* A node was chosen to carry out the fencing. */
	EVENT_FENCE_DELAYED = 351,
	EVENT_FENCE_STARTED = 352, /* An attempt at one fencing level has begun. */
	EVENT_FENCE_CONFIRMED = 353,
	EVENT_FENCE_FAILED = 354,    /* An attempt at one fencing level has failed. */
	EVENT_FENCE_EXHAUSTED = 355, /* Every fencing level has failed. */
	/* The target is reachable again, or the request was withdrawn. */
	EVENT_FENCE_CANCELLED = 356,
	EVENT_FENCE_ON = 357, /* progress of powering the target on again */
	/* An administrator has confirmed that a node is off (X11). */
	EVENT_FENCE_MANUAL_CONFIRM = 358,
	EVENT_FENCE_CHECK = 359, /* The state of a target's fence devices has changed. */
	EVENT_VOTES_WAIVED = 360,
	/*
	 * This node has started or stopped relying on the tie-breaker for its lease. The
	 * tie-breaker is needed when a partition has exactly half of the votes (L9).
	 */
	EVENT_QUORUM_BY_TIE_BREAKER = 361,
	/* The result of an administrator's command to power a node off or on, reset or cycle it. */
	EVENT_FENCE_COMMAND = 362,
	EVENT_QUORUM_LOSS = 363, /* The configured action was taken on the loss of the lease. */
	EVENT_WATCHDOG_ARMED = 364,
	EVENT_WATCHDOG_UNAVAILABLE = 365,
	EVENT_WATCHDOG_EXPIRING = 366, /* The watchdog is no longer fed. */
	EVENT_WATCHDOG_CLOSED = 367,
	/*
	 * An absent node is being powered on, if it is off, because a group cannot run without it
	 * (X15).
	 */
	EVENT_NODE_NEEDED = 368,
	EVENT_FENCE_VERIFICATION = 369, /* The verification state of a fence level has changed. */
	/* Quorum was lost during a node's reboot. The node is powered on if it is off (X7c). */
	EVENT_FENCE_INTERRUPTED = 370,
	/* 4xx: groups and resources */
	EVENT_GROUP_PLACED = 400, /* The coordinator has chosen an owner. */
	EVENT_GROUP_STARTING = 401,
	EVENT_GROUP_ONLINE = 402,
	EVENT_GROUP_STOPPING = 403,
	EVENT_GROUP_OFFLINE = 404,
	EVENT_GROUP_FAILED = 405,
	EVENT_GROUP_NO_TARGET = 406,
	EVENT_GROUP_CONFLICT = 407,
	EVENT_GROUP_BLOCKED = 408, /* The group should run but is not placed (enum group_block). */
	EVENT_GROUP_WAITING = 409, /* The group waits for another group to start or stop. */
	EVENT_RESOURCE_STARTING = 410,
	EVENT_RESOURCE_ONLINE = 411,
	EVENT_RESOURCE_START_FAILED = 412,
	EVENT_RESOURCE_STOPPING = 413,
	EVENT_RESOURCE_OFFLINE = 414,
	EVENT_RESOURCE_STOP_FAILED = 415,
	EVENT_RESOURCE_LOST = 416,
	EVENT_RESOURCE_TIMEOUT = 417,
	EVENT_RESOURCE_RETRY = 418,
	EVENT_RESOURCE_RESTARTING = 419, /* The resource is restarted on the same node. */
	EVENT_FIP_ANNOUNCED = 420,
	EVENT_FIP_CONFLICT = 421,
	EVENT_FIP_REPAIRED = 422,
	EVENT_GROUP_RESTARTING = 423, /* The group is restarted on the same node. */
	EVENT_GROUP_WAIT_TIMEOUT = 424,
	EVENT_GROUP_FAILOVER_LIMIT = 425,
	EVENT_PREREQUISITE_UNMET = 426, /* The group cannot run on a node, or not safely. */
	EVENT_PREREQUISITE_MET = 427,	/* The group's prerequisites are met again. */
	EVENT_GROUP_RETRY_WAIT = 428,	/* The group has failed and will be retried later. */
	EVENT_GROUP_RETRY = 429,	/* A failed group is being retried. */
	EVENT_FINAL_ACTION = 430,	/* A final action was taken. */
	/* A final action was skipped because no other node is healthy. */
	EVENT_FINAL_SUPPRESSED = 431,
	EVENT_FINAL_IMPOSSIBLE = 432, /* The final action needs something that is not configured. */
	EVENT_POWER_ACTION = 433,     /* A power action was passed to the system. */
	EVENT_RESOURCE_CHECK = 434,   /* It is unknown whether the resource is running. */
	EVENT_RESOURCE_FOUND = 435,   /* The resource is running although no daemon started it. */
	EVENT_NOTIFY_FAILED = 436,    /* The group's `notify` program has failed. */
	EVENT_ROUTE_RESTORED = 437,   /* A route or rule of a floating IP was restored. */
	/* A route or rule of a floating IP cannot be restored at present. */
	EVENT_ROUTE_MISSING = 438,
	EVENT_POWER_FAILED = 439, /* A power action has failed and will be retried. */
	/* A disk is in use outside the cluster on a node where its group does not run. */
	EVENT_DISK_IN_USE = 440,
	EVENT_DISK_FREE = 441,	      /* The use of the disk outside the cluster has ended. */
	EVENT_INSTANCE_STARTED = 442, /* A clone instance has started (G40). */
	EVENT_INSTANCE_STOPPED = 443,
	/* A clone instance failed to start or stop, or has exited unexpectedly. */
	EVENT_INSTANCE_FAILED = 444,
	/*
	 * A multipath map has lost all paths, and its I/O queueing was turned off so that the
	 * resource can stop (E14).
	 */
	EVENT_QUEUEING_DISABLED = 445,
	EVENT_QUEUEING_RESTORED = 446,
	EVENT_QUEUEING_FAILED = 447,  /* Queueing could not be turned off or restored. */
	EVENT_RESOURCE_UNKNOWN = 448, /* A probe has failed, so the group is held back. */
	/* A resource agent reports "running" after a successful stop. */
	EVENT_MONITOR_UNRELIABLE = 449,
	/* TCP connections of floating IPs (docs/design/tcp.md) */
	EVENT_STANDBY_UNCHECKED = 466, /* Its comparison has no result (G16c). */
	EVENT_STANDBY_CHECKED = 467,
	EVENT_REHEARSAL_FAILED = 468, /* A start on a standby would fail (G16c). */
	EVENT_REHEARSAL_PASSED = 469,
	EVENT_TCP_RESET = 470,	 /* Connections were reset before their address was removed. */
	EVENT_TCP_TICKLED = 471, /* The clients of a previous owner were sent tickle ACKs. */
	EVENT_TCP_PROBLEM = 472, /* Connections cannot be listed, shared or reset. */
	EVENT_TCP_HELPER_EXITED = 473,
	EVENT_GROUP_PARKED = 474,
	EVENT_GROUP_UNPARKED = 475,
	EVENT_PARKING_ENDED = 476, /* A parked group is stopped (enum park_end). */
	EVENT_FAILOVER_DELAYED = 477,
	EVENT_STOP_FORCED = 478,  /* The stop of a blocked or hung service was cut short. */
	EVENT_UPGRADE_WAIT = 479, /* Recovery waits for a package upgrade. */
	EVENT_LEAK_FOUND = 480,	  /* An isolated resource can bypass the lease filter (K23). */
	EVENT_LEAK_ENDED = 481,
	EVENT_STANDBY_DIFFERS = 482, /* A service's files differ from the owner's (G16c). */
	EVENT_STANDBY_MATCHES = 483,
	EVENT_NODE_FILES_COPIED = 484,
	EVENT_NODE_FILES_DIFFER = 485,
	EVENT_NODE_FILES_MATCH = 486,
	EVENT_DATA_UNPROTECTED = 487, /* A service stores data outside its disks (G16d). */
	EVENT_DATA_UNPROTECTED_ENDED = 488,
	EVENT_CACHE_ASSUMED = 489,  /* It writes files that only look like a cache or a log. */
	EVENT_WRITES_AT_RISK = 490, /* Settings lose acknowledged writes (G16e). */
	EVENT_WRITES_AT_RISK_ENDED = 491,
	EVENT_FILES_PENDING = 492, /* Standbys follow the files of the owner (G16f). */
	EVENT_FILES_COPIED = 493,
	EVENT_FILES_IN_STEP = 494,
	EVENT_FILES_BEHIND = 495,
	EVENT_FILES_CONFLICT = 496,
	EVENT_UNIT_STOP_REQUESTED = 497, /* A unit was stopped with systemctl (G98a). */
	EVENT_UNIT_STOP_ENDED = 498,
	EVENT_UNIT_START_REFUSED = 499, /* The start barrier has refused a start (G39c). */
	/* 5xx: commands and configuration */
	EVENT_REQUEST_RECEIVED = 500,
	EVENT_REQUEST_ANSWERED = 501,
	EVENT_MAINTENANCE_STARTED = 502,
	EVENT_MAINTENANCE_ENDED = 503,
	EVENT_RATIO_SET = 504,
	EVENT_RATIO_ENDED = 505,
	EVENT_CONFIG_READY = 506,
	EVENT_CONFIG_AGREED = 507,
	EVENT_CONFIG_APPLIED = 508,
	EVENT_CONFIG_FAILED = 509,
	EVENT_SCRIPT_STARTED = 510, /* A script was started by `script run`. */
	EVENT_SCRIPT_ENDED = 511,
	/* The configuration is in force, but was not written to its file. */
	EVENT_CONFIG_UNWRITTEN = 512,
	EVENT_GROUP_MAINTENANCE = 513,
	/* The group may have been started by hand in maintenance mode. */
	EVENT_GROUP_RECHECK = 514,
	EVENT_RESTART_RESUMED = 515, /* The coordinator completes an abandoned `group restart`. */
	EVENT_RESOURCE_RESTART_RESUMED = 516, /* The same for `resource restart`. */
	EVENT_REQUESTED_BY = 517,	      /* Names the requester of a job or script. */
	EVENT_FAILURES_CLEARED = 519, /* `group start` has cleared the failed starts (G16b). */
	EVENT_ALERT_SENT = 520,	      /* holdfast-notify has delivered an alert. */
	EVENT_ALERT_FAILED = 521,
	EVENT_USER_MESSAGE = 522, /* written by clplogcmd; arg[0] is its enum event_severity */
	EVENT_DRILL_PASSED = 523, /* `holdfast drill` has ended; arg[0] is the outage */
	EVENT_DRILL_FAILED = 524,
	EVENT_ALERT_TEST = 529,
	/* The runner of an operation has died. Another one takes over, and reports the end. */
	EVENT_OPERATION_RESUMED = 540,
	EVENT_OPERATION_FINISHED = 541,
	EVENT_OPERATION_UNDONE = 542,
	EVENT_OPERATION_FAILED = 543,
	/* 6xx: monitors; arg[0] is the monitor's index */
	EVENT_MONITOR_NORMAL = 600,
	EVENT_MONITOR_CAUTION = 601,
	EVENT_MONITOR_ERROR = 602,
	EVENT_MONITOR_STARTED = 603,
	EVENT_MONITOR_STOPPED = 604,
	EVENT_MONITOR_SUSPENDED = 605,
	EVENT_MONITOR_RESUMED = 606,
	EVENT_MONITOR_FAILING = 607, /* A simulated (dummy) failure was switched on. */
	EVENT_MONITOR_FAILING_ENDED = 608,
	EVENT_MONITOR_RESTART = 610, /* The monitor's recovery restarts its target. */
	EVENT_MONITOR_FAILOVER = 611,
	EVENT_MONITOR_SCRIPT = 612,  /* A pre-recovery hook has started or ended. */
	EVENT_MONITOR_SKIPPED = 613, /* An error caused no recovery (enum monitor_skip). */
	/* The monitor was healthy for long enough, and its counters are reset. */
	EVENT_FAIL_COUNT_EXPIRED = 614,
	/* 7xx: volumes. For IDs below 730, arg[0] is the volume's index. */
	EVENT_VOLUME_DEGRADED = 700, /* Writes continue without a replica. */
	EVENT_VOLUME_IN_SYNC = 701,
	EVENT_VOLUME_STALE_PROMOTED = 702, /* An administrator has promoted a stale replica. */
	EVENT_VOLUME_BLOCKED = 703,	   /* Writes have been suspended for a long time. */
	EVENT_VOLUME_DISK_ROLLBACK = 704,  /* A replica's disk went back in time (U18b). */
	/* The disk of the owner's replica has failed or hangs. arg[1] is the next owner (U15a). */
	EVENT_VOLUME_DISK_DEAD = 705,
	EVENT_VOLUME_DISK_HUNG = 706,
	EVENT_VOLUME_DISK_WAIT = 707, /* The disk hangs, but the group has to stay. */
	EVENT_VOLUME_VERIFIED = 710,  /* A verification has found the replicas identical (U19). */
	EVENT_VOLUME_PROBLEM = 720,   /* A node's replica does not work. */
	EVENT_VOLUME_RECOVERED = 721,
	EVENT_VOLUME_SPLIT = 722, /* Both replicas were written independently. */
	EVENT_VOLUME_HEALED = 723,
	EVENT_VOLUME_GROWN = 724,
	EVENT_VOLUME_LINK = 725,	/* Replication has moved to another link. */
	EVENT_VOLUME_ROLLED_BACK = 726, /* The volume was restored from a snapshot. */
	EVENT_FILL_LEVEL = 730,		/* A file system has enough free space (E36). */
	EVENT_SPACE_LOW = 731,
	EVENT_INODES_LOW = 732,
	EVENT_VOLUME_HELPER_EXITED = 740, /* The volume helper has ended and is restarted. */
	/* Events of background jobs, which continue after the client has disconnected. */
	EVENT_JOB_STARTED = 750,
	EVENT_JOB_DONE = 751,
	EVENT_JOB_FAILED = 752,
	/* connections to other sites */
	EVENT_SITE_PROXY_EXITED = 760, /* The proxy for connections to other sites has ended. */
	EVENT_SITE_CONNECTED = 761,
	EVENT_SITE_LOST = 762,
	/*
	 * Volumes that are replicated to another site. arg[0] is the volume's index; in the first
	 * five events, arg[1] is an enum pair_state.
	 */
	EVENT_PAIR_ACTIVE = 770,
	EVENT_PAIR_COPYING = 771,
	EVENT_PAIR_BEHIND = 772, /* Replication has stopped. */
	EVENT_PAIR_SWITCHING = 773,
	EVENT_PAIR_SPLIT = 774,	   /* The volume was written at both sites. */
	EVENT_PAIR_PROMOTED = 780, /* This site now uses the volume. */
	EVENT_PAIR_DEMOTED = 781,
	/* like EVENT_PAIR_PROMOTED, but without the other site's consent */
	EVENT_PAIR_FORCED = 782,
	/* The active and passive roles of two sites. */
	EVENT_SITE_ACTIVE = 790,
	EVENT_SITE_PASSIVE = 791,
	EVENT_SITE_LEAVING = 792,
	EVENT_SITE_TAKEOVER = 793,
	EVENT_SITE_SWITCH_ABORTED = 794, /* A site switchover was rolled back (enum site_undo). */
	/* This node stops the groups that only the active site may run. */
	EVENT_SITE_LEASE_LOST = 795,
	EVENT_ETCD_LOST = 796,
	EVENT_ETCD_RECOVERED = 797,
	EVENT_ETCD_HELPER_EXITED = 798, /* The etcd helper has ended and is restarted. */
	/*
	 * etcd is unavailable, but this site stays active because the other site grants it a lease.
	 */
	EVENT_SITE_PEER_LEASE = 799,
	/*
	 * 85x: databases. The event's resource identifies the database. The first four events
	 * mirror the volume events.
	 */
	EVENT_DATABASE_DEGRADED = 850,
	EVENT_DATABASE_IN_SYNC = 851,
	EVENT_DATABASE_CHOSEN = 852,
	EVENT_DATABASE_BLOCKED = 853,
	EVENT_DATABASE_BEHIND = 854,
	EVENT_DATABASE_PROBLEM = 860,
	EVENT_DATABASE_RECOVERED = 861,
	EVENT_DATABASE_WARNING = 862,
	EVENT_DATABASE_WARNING_CLEARED = 863,
	EVENT_DATABASE_ACTION = 864,
	EVENT_WRITES_DISCARDED = 865, /* by the failover of a promotable clone */
	/* paths to shared disks (docs/design/disk-paths.md) */
	EVENT_DISK_PATHS = 870,
	EVENT_DISK_PATHS_FAILED = 871,
	EVENT_STORAGE_PROBLEM = 872,
	EVENT_STORAGE_RESTORED = 873,
	EVENT_STORAGE_HANDOVER = 874,
	EVENT_STORAGE_WAIT = 875,
	EVENT_MACHINE_PAUSABLE = 876,
	/* The first argument of these three is an enum hardware_condition (P20). */
	EVENT_HARDWARE_WARNING = 880,
	EVENT_HARDWARE_CRITICAL = 881,
	EVENT_HARDWARE_RECOVERED = 882,
	EVENT_HARDWARE_MOVE = 883, /* A group leaves a node that is about to stop (G110). */
};

/* The contents of EVENT_DISK_PATHS and EVENT_DISK_PATHS_FAILED. */
#define DISK_PATHS_NAME_SIZE 40
struct disk_paths {
	uint32_t id; /* a hash of the WWID, and therefore the same on all nodes */
	uint8_t working;
	uint8_t total; /* number of paths to the disk; 0: the entry is unused */
	char name[DISK_PATHS_NAME_SIZE];
};

/*
 * The problems that a node can detect in its own network. The numeric values are stored in events.
 */
enum network_problem {
	NETWORK_INTERFACE_DOWN, /* a heartbeat interface was deconfigured on the node itself */
	NETWORK_GATEWAY_SILENT, /* the gateway has not answered since floating IPs were announced */
	/* a port has failed in a bond that carries a heartbeat link or a floating IP */
	NETWORK_BOND_PORT_FAILED,
	NETWORK_BOND_SINGLE_PORT,
	NETWORK_SHARED_DEVICE, /* two heartbeat links depend on one device */
	NETWORK_PROBLEM_COUNT_
};

/* First argument of EVENT_FENCE_ON. */
enum fence_on_outcome {
	FENCE_ON_STARTED,
	FENCE_ON_SUCCEEDED,
	FENCE_ON_FAILED,
	FENCE_ON_STORAGE_RESTORED,
	FENCE_ON_STORAGE_FAILED, /* Access to storage could not be restored (X14). */
};

/* Why a site switchover was rolled back (EVENT_SITE_SWITCH_ABORTED). */
enum site_undo {
	SITE_UNDO_NOT,
	SITE_UNDO_ORDER,
	SITE_UNDO_AWAY,	  /* The other site is unreachable. */
	SITE_UNDO_GROUP,  /* a group did not stop */
	SITE_UNDO_DATA,	  /* The data could not be replicated to the other site. */
	SITE_UNDO_ACTIVE, /* The other site is active and still renews its lease in etcd. */
	SITE_UNDO_ETCD,	  /* etcd does not respond. */
};

enum event_severity { EVENT_INFO, EVENT_NOTICE, EVENT_WARNING, EVENT_ERROR, EVENT_SEVERITY_COUNT_ };

/*
 * The evidence that an absent node runs nothing, which allows a takeover (docs/design/protocol.md,
 * Q1 to Q6).
 */
enum down_confirmation {
	/* There is no evidence. This is the zero value, so that the default is safe. */
	DOWN_UNCONFIRMED,
	DOWN_LEASE_EXPIRED,
	DOWN_FENCED,
	DOWN_LEFT,
	DOWN_RELEASED,	  /* The node is reachable and reports that it runs nothing. */
	DOWN_NEVER_HOSTS, /* The node cannot host groups. */
	/*
	 * The node has been unreachable for longer than its lease, and this node reaches an arbiter
	 * (A5).
	 */
	DOWN_BY_ARBITER,
	/* The node was fenced, perhaps only from its storage, and its lease has expired (X13). */
	DOWN_STORAGE_FENCED,
	/*
	 * The node's BPF filter blocks its floating IPs. This confirms nothing about other
	 * resources (Q6).
	 */
	DOWN_FIPS_BLOCKED,
	DOWN_COUNT_
};

/*
 * Returns whether this evidence proves that all resources on the node have stopped. An expired
 * lease alone does not prove that (Q4, J9).
 */
static inline bool down_implies_stopped(enum down_confirmation confirmation)
{
	return confirmation == DOWN_FENCED || confirmation == DOWN_LEFT ||
	       confirmation == DOWN_RELEASED || confirmation == DOWN_NEVER_HOSTS ||
	       confirmation == DOWN_STORAGE_FENCED;
}

/* Why a monitor's error caused no recovery (EVENT_MONITOR_SKIPPED). */
enum monitor_skip {
	SKIP_INACTIVE,	/* the monitor's recovery target is not active here */
	SKIP_SUSPENDED, /* The cluster is in maintenance mode. */
	SKIP_BUSY,	/* Another recovery of the same group is in progress. */
	SKIP_LEAVING,	/* this node is not online */
	SKIP_DONE,	/* the monitor's final action has already been taken */
	/* The monitor was added while its target was running, and has not succeeded yet. */
	SKIP_NEW,
	MONITOR_SKIP_COUNT_
};

/*
 * The kinds of background job (docs/design/volumes.md, H1). The kind is the first argument of the
 * EVENT_JOB_* events.
 */
enum job_kind {
	JOB_NONE,
	JOB_VOLUME_CREATE,
	JOB_VOLUME_MODIFY,
	JOB_VOLUME_SNAPSHOT,
	JOB_VOLUME_DELETE,
	JOB_VOLUME_RESTORE,
	JOB_VOLUME_HEAL,
	JOB_SITE_COMPLETE,
	JOB_SITE_REMOVE,
	JOB_PAIR_COMPLETE,
	JOB_PAIR_MODIFY,
	JOB_PAIR_SWITCH,
	JOB_PAIR_REMOVE,
	JOB_VOLUME_MOVE,
	/* The remaining kinds are operations (docs/design/delegation.md). */
	JOB_SERVICE_ADD,
	JOB_SERVICE_REMOVE,
	JOB_SERVICE_SYNC,
	JOB_SERVICE_RESTART,
	JOB_SET,
	JOB_GROUP_START,
	JOB_DRILL,
	JOB_VOLUME_RESIZE,
	JOB_KIND_COUNT_
};

#define EVENT_TEXT_SIZE 96

/*
 * One event. Unused fields are NODE_NONE, UINT16_MAX or 0. The catalogue entry for `id` defines the
 * meaning of `arg`; durations are in microseconds.
 */
struct event {
	ha_time at; /* when the event occurred, on the clock of node `origin` */
	uint64_t epoch;
	uint64_t arg[4];
	uint16_t id;		    /* enum event_id */
	uint16_t group;		    /* group index, or UINT16_MAX for none */
	uint16_t resource;	    /* resource index, or UINT16_MAX for none */
	uint8_t origin;		    /* the node whose daemon produced the event */
	uint8_t node;		    /* the node that the event is about, or NODE_NONE */
	char text[EVENT_TEXT_SIZE]; /* detail from a driver or the system; "" for none */
};

struct event_info {
	uint16_t id;
	uint8_t severity;    /* enum event_severity; see event_get_severity() */
	const char *name;    /* a stable machine-readable name, such as "node-unreachable" */
	const char *arg[4];  /* a description of each argument, or NULL if it is unused */
	const char *message; /* template, see event_format_message() */
};

/* Returns the static catalogue entry for `id`, or NULL if there is none. */
const struct event_info *event_lookup_info(uint16_t id);
/* Returns entry `i` of the catalogue, which is sorted by id, or NULL past its end. */
const struct event_info *event_info_by_index(size_t i);

/* Returns which argument holds a monitor index, or -1 if none does. */
int event_monitor_arg_position(const struct event *event);
/* Returns the index of the monitor that the event is about, or UINT16_MAX. */
uint16_t event_monitor_index(const struct event *event);

/* The type of object that an index in an event refers to. These values are stored on disk. */
enum event_name_kind { NAMED_NODE = 1, NAMED_GROUP, NAMED_RESOURCE, NAMED_MONITOR, NAMED_VOLUME };

/*
 * Returns whether event->arg[position] is the index of an object of this kind. The placeholders in
 * the catalogue's message determine that.
 */
bool event_arg_is_index(const struct event *event, size_t position, enum event_name_kind kind);

/*
 * Resolves the object indexes in events to names. The strings belong to the provider of the
 * callback, which may return NULL.
 */
struct event_names {
	/* Returns the name of an object. The callback itself may be NULL. */
	const char *(*name)(void *userdata, enum event_name_kind kind, uint16_t index);
	void *userdata;
};
/* Returns the object's name, or NULL if it has none or `names` is NULL. */
const char *event_resolve_object_name(const struct event_names *names, enum event_name_kind kind,
				      uint64_t index);

/*
 * Formats the event's message into `buf` and returns `buf`. The result is always terminated, and
 * never cut within a character. Control characters and invalid UTF-8 in names and text are filtered
 * out. An index without a name becomes "#3", or "and 2 more" in a list of named nodes. An id that
 * is not in the catalogue becomes "event 999", followed by its text.
 *
 * The template may contain these placeholders, where 0 stands for any argument from 0 to 3:
 *   {node} {origin} {group} {resource}    the name of that field's object
 *   {text}, {from}                        the text after ": " or " from "; nothing if empty
 *   {target}                              "resource R of group G", "group G", "every group"
 *   {0}                                   the argument as a number
 *   {0time} {0bytes} {0errno}             a duration, size or system error, for humans
 *   {0node} {0group} {0monitor} {0volume} the name of that object
 *   {0nodes}                              a list of node names
 *   {0proof} {0cause} {0answer} {0block} {0skip} {0obstacle}
 *                                         a reason in words
 *   {0final} {0status}                    the name of that enum value
 *   {0job}                                what a job does
 *   {0command}                            the command of kind arg[0], with its operands
 *   {0?a|b|c}                             one alternative; the last for all larger values
 */
char *event_format_message(const struct event *event, const struct event_names *names, char *buf,
			   size_t size);

/*
 * Returns the event's severity. The default comes from the catalogue, but for some events the
 * severity depends on the arguments.
 */
enum event_severity event_get_severity(const struct event *event);
/* Returns the command line for an enum request_kind, such as "group move", as a static string. */
const char *event_request_command_name(uint64_t kind);
const char *event_severity_to_string(enum event_severity severity);
const char *down_confirmation_to_string(enum down_confirmation proof);
const char *placement_cause_to_string(enum placement_cause cause);

#endif
