/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLUSTER_H
#define HF_CLUSTER_H

/*
 * The vocabulary that all modules share: limits, the vector a node broadcasts, and the rows in
 * it. No code. docs/protocol.md explains each field; rule numbers in comments refer to it.
 */

#include "util/mac_list.h"
#include "util/mask.h"
#include "util/time.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NODES_MAX	  32
#define LINKS_MAX	  8 /* links of one node; link k of a node talks to link k of its peers */
#define GROUPS_MAX	  128
#define RESOURCES_MAX	  512
#define DEPS_MAX	  8 /* resources that one resource directly depends on */
#define MONITORS_MAX	  512
#define VOLUMES_MAX	  64
#define RATIO_MAX	  10000 /* of timeouts */
#define RATIO_TIME_MAX_US (30ULL * 24 * 3600 * 1000000)
#define NAME_SIZE	  32 /* with the terminating NUL */

#define NODE_NONE 0xff
#define EPOCH_MAX (UINT64_MAX / 4) /* larger ones are rejected on the wire and on disk */

/* What a node's agent is doing, by its own word. */
enum node_mode {
	NODE_MODE_UNKNOWN,  /* never heard */
	NODE_MODE_STARTING, /* cleans leftovers; takes part in views but hosts nothing yet */
	NODE_MODE_ONLINE,
	NODE_MODE_STOPPING, /* giving up its groups; still a member */
	NODE_MODE_STOPPED,  /* holds nothing and will not until a new incarnation: proof 'left' */
	NODE_MODE_COUNT_
};

/* An agreed membership (protocol.md, Views). epoch 0: none. */
struct view {
	uint64_t epoch;
	node_mask members;
	uint8_t coordinator;
};

/* Versions are ordered by epoch, then counter. Only the coordinator of `epoch` makes them. */
struct record_version {
	uint64_t epoch;
	uint32_t counter;
};

/* Names one admin command: the node it entered at, that agent's incarnation, a running number. */
struct request_id {
	uint64_t incarnation;
	uint32_t number; /* 0: none */
	uint8_t node;
};

enum target_state { TARGET_OFFLINE, TARGET_ONLINE, TARGET_STATE_COUNT_ };

/* Why the coordinator last changed the owner of a group. Ends up in CLP_EVENT and in events. */
enum placement_cause {
	CAUSE_NONE,
	CAUSE_START,	/* cluster start, or the group's automatic start */
	CAUSE_ADMIN,	/* group start, stop or move by command */
	CAUSE_FAILOVER, /* the owner was lost; a takeover proof held */
	CAUSE_FAILURE,	/* the group failed on its owner */
	CAUSE_LEAVE,	/* the owner leaves in good order */
	CAUSE_CONFLICT, /* it was running on more than one node */
	CAUSE_MONITOR,	/* a monitor found it broken on its owner */
	CAUSE_FAILBACK, /* a better node of its list is fit again */
	CAUSE_RESTART,	/* stopped and started in place, by the recovery of a monitor */
	CAUSE_GATE,	/* a monitor forbids the group on that node (rule M8) */
	CAUSE_COLOCATION, /* groups that share their node go or stop with each other (rule G21) */
	CAUSE_LINK,	/* clients do not reach it there (G16), or it has lost its disk (E23) */
	CAUSE_SITE,	/* another site is active (docs/sites.md) */
	CAUSE_CONFIG_CHANGE,	/* what it consists of has changed (rule C7) */
	CAUSE_COUNT_
};

/*
 * What should be, one row a group. A node may start the group only on a row of the epoch that
 * it has installed, with itself as owner, and with a valid lease (rule G1).
 */
struct group_desired {
	struct record_version version;
	struct request_id request; /* the admin command that last changed it, if any */
	uint8_t target_state;		   /* enum wanted */
	bool paused;	   /* wanted, but down until a change of the configuration is over (C7) */
	uint8_t owner;	   /* may start and hold it; NODE_NONE: nobody may */
	uint8_t target;	   /* where the next owner should be; NODE_NONE: by policy */
	uint8_t cause;	   /* enum intent_cause */
	uint8_t attempt;   /* grows by each start or move command; clears failure marks */
	uint8_t failovers; /* by failures, since the attempt or the last quiet time (G10) */
	/* bit i: resource i of the group is to be stopped although the group runs (rule G12) */
	uint8_t stopped[RESOURCES_MAX / 8];
};

enum cluster_mode {
	CLUSTER_RUN,
	CLUSTER_SUSPENDED, /* no automatic action; beats, leases and monitors go on (rule O1) */
	CLUSTER_MODE_COUNT_
};

/* What this cluster is beside another one, its site (docs/sites.md). */
enum site_role {
	SITE_PASSIVE,
	SITE_TAKING,  /* is to become active, without a handover by the other site */
	SITE_ACTIVE, /* runs the groups that only one of the sites is to run */
	SITE_LEAVING, /* stops them, and then the other site is active */
	SITE_ROLE_COUNT_
};
#define SITE_LEASE_UNIT_US 10000

/* What holds for the whole cluster: one row. */
struct cluster_desired {
	struct record_version version;
	struct request_id request;
	uint8_t mode;		    /* enum cluster_mode */
	uint16_t ratio;		    /* of timeouts; 0 and 1: as configured (rules R1 to R5) */
	uint64_t config_generation; /* of the newest applied configuration; 0: never (rule C1) */
	uint64_t config_hash;	    /* of it */
	bool changes_members; /* its nodes or votes are others, and not all voters have it yet (rule J4) */
	bool changes_takeover; /* `takeover` changes too: until all have it, who is absent must be off (J9) */
	uint8_t site;	    /* enum site_role, */
	uint32_t site_term; /* and which switch between the sites made it so; 0: none */
};

/* What should be, one row a monitor. */
struct monitor_desired {
	struct record_version version;
	struct request_id request;
	node_mask suspended; /* nodes on which it does not check */
	node_mask failing;   /* nodes on which every check counts as failed: a dummy failure */
};

enum monitor_status {
	MONITOR_OFFLINE, /* does not check now: its target is not active, or not yet started */
	MONITOR_NORMAL,
	MONITOR_CAUTION, /* a check failed; retries go on */
	MONITOR_ERROR,	 /* failed after all retries */
	MONITOR_SUSPENDED,
	MONITOR_UNUSED, /* not configured for this node */
	MONITOR_STATUS_COUNT_
};

/* What is, one row a monitor; written only by the node itself. */
struct monitor_observed {
	uint8_t status;	   /* enum monitor_status */
	uint8_t restarts;  /* recoveries since it was last well for long enough (rule M4) */
	uint8_t failovers; /* likewise */
	bool final;	   /* its final action was taken or suppressed */
};

/* What is known of the data of a volume, one row a volume (docs/volumes.md, rule U3). */
struct volume_desired {
	struct record_version version;
	struct request_id request; /* of the VOLUME_PROMOTE that wrote it, if one did (U12) */
	node_mask up_to_date; /* whose copies, if they are whole, have every acknowledged write */
	uint8_t last_owner;	   /* whom the volume was given last: only its word counts; NODE_NONE */
	uint64_t report_seq;	   /* the newest word of `by` that is in here; 0: none yet */
	uint64_t lost_s;   /* calendar, for people: when a copy was last taken out; 0: never */
	bool force;	   /* by command, that copy may be used though it is not whole (U12) */
};

/* What the metadata of a copy say of it. */
enum replica_state {
	REPLICA_UNKNOWN, /* nobody has looked yet */
	REPLICA_NONE,    /* this node has none, or not yet */
	REPLICA_CONSISTENT,
	REPLICA_OUTDATED,     /* it was told that another one went on without it */
	REPLICA_PARTIAL, /* half written, by a resync that is not over */
	REPLICA_FAILED,  /* its disk has failed */
	REPLICA_SPLIT_BRAIN,   /* written without the others, as they were without it (U13) */
	REPLICA_STATE_COUNT_
};

/* Whether a node may lack the newest row of a volume (docs/volumes.md, rule U11). */
enum record_staleness {
	MAYBE_STALE_NO,
	MAYBE_STALE_LOCAL, /* it may have forgotten the row: its state was lost, or it never had one */
	MAYBE_STALE_VIEW, /* it is the coordinator, and no member is known to have that row */
	MAYBE_STALE_COUNT_
};

/* What is, one row a volume; written only by the node itself. */
struct volume_observed {
	uint64_t report_seq;	 /* grows with each change of `with`, also over restarts */
	uint64_t lost_s; /* calendar: when one was last missing in `with`; 0: never */
	/* the copies that have every write, said by the node that has the volume; 0: not said */
	node_mask in_sync;
	uint8_t replica_state;	 /* enum copy_state: its own */
	uint8_t percent; /* done of a resync of its own copy */
	uint8_t maybe_stale;	 /* enum volume_doubt */
};

/* What happens to the machine after its agent has stopped in good order. */
enum power_action { POWER_NONE, POWER_SHUTDOWN, POWER_REBOOT, POWER_ACTION_COUNT_ };

/* What should be, one row a node. Applies to `incarnation` only: a restarted agent starts anew. */
struct node_desired {
	struct record_version version;
	struct request_id request;
	uint64_t incarnation;
	uint8_t target_state; /* WANTED_OFFLINE: leave in good order */
	uint8_t power;	/* enum power_action, after it has left */
};

enum resource_state {
	RESOURCE_UNKNOWN, /* may be running: a leftover not yet cleaned */
	RESOURCE_OFFLINE,
	RESOURCE_STARTING,
	RESOURCE_ONLINE,
	RESOURCE_STOPPING,
	RESOURCE_START_FAILED, /* not usable, must be stopped before it counts as offline */
	RESOURCE_STOP_FAILED,  /* may be running: blocks every takeover but a fenced one */
	RESOURCE_STANDBY,      /* told of one that is OFFLINE: its instance is up (rule G40) */
	RESOURCE_STATE_COUNT_
};

enum group_state {
	GROUP_UNKNOWN,
	GROUP_OFFLINE, /* every resource is proven stopped: the only state that allows a takeover */
	GROUP_STARTING,
	GROUP_ONLINE,
	GROUP_STOPPING,
	GROUP_STOP_FAILED,
	GROUP_STATE_COUNT_
};

/* What stands in the way of a group on a node, by that node's word (rule G16). */
enum unmet_prereq {
	PREREQ_OK,
	PREREQ_LEASE_UNENFORCED, /* it can run there, but only the agent would end its lease in time */
	PREREQ_NO_ROUTE, /* a route or rule of a floating IP that is there cannot be added (G25) */
	PREREQ_DISK_FULL,	/* it runs there, and its file system has no room */
	PREREQ_ADDRESS_CONFLICT, /* somebody else has its floating IP, on this node or its network */
	PREREQ_NO_LINK,	   /* no link leads to its floating IP */
	PREREQ_MISSING,  /* an interface, program or unit that it needs */
	PREREQ_DISK_IN_USE,   /* somebody uses its disk there: it starts on no node (rule G30) */
	PREREQ_COUNT_
};

/* Whether something of a group that is OFFLINE on a node runs there all the same (rule G22). */
enum unmanaged_state {
	UNMANAGED_NONE,
	UNMANAGED_PROBING,
	UNMANAGED_RUNNING,
	UNMANAGED_DISK_IN_USE, /* used by others, not as the group would: only a person can end it (G30) */
	UNMANAGED_COUNT_,
	UNMANAGED_STANDBY = UNMANAGED_COUNT_ /* only told to the core: the instance is up (rule G47) */
};

/* What is, one row a group; written only by the node itself. */
struct group_observed {
	ha_time since;		/* on the sender's clock: when `state` was reached */
	uint8_t state;		/* enum group_state */
	uint8_t failed_attempt; /* intent.attempt of the last failure here; 0: none */
	bool by_monitor;	/* that failure was found by a monitor (cause MONITOR) */
	bool halted;		/* a final action stopped it here: nobody is to have it (G14) */
	uint8_t unmet_prereq;	/* enum group_obstacle */
	uint8_t unmanaged;		/* enum found_state */
};

struct resource_observed {
	uint8_t state;	  /* enum resource_state */
	uint8_t failures; /* since the group's attempt number changed; saturates */
};

/* What a node says about fencing one other node, the target (docs/fencing.md). */
enum fence_state {
	FENCE_IDLE,
	FENCE_DELAYED, /* ordered here, and waits (rule X10) */
	FENCE_RUNNING,
	FENCE_FAILED, /* every level has failed; it is tried again later (rule X7) */
	FENCE_CONFIRMED,
	FENCE_STATE_COUNT_
};

/* The last check of the target's devices by this node. */
enum fence_check {
	FENCE_CHECK_NONE, /* no device */
	FENCE_CHECK_UNKNOWN,
	FENCE_CHECK_NORMAL,
	FENCE_CHECK_DEGRADED, /* a level other than the first would work */
	FENCE_CHECK_ERROR,
	FENCE_CHECK_COUNT_
};

/* One row a target; written only by the node itself. All zeros but by NODE_NONE: nothing. */
struct fence_target_record {
	uint64_t executor_epoch; /* of the view in which `by` holds; 0: no order */
	uint64_t off_incarnation;	   /* newest incarnation of the target that is known to be off; 0: none */
	uint8_t executor;	   /* the coordinator's word: who is to fence it (rule X5); NODE_NONE */
	uint8_t state;	   /* enum fence_state, here; CONFIRMED without `by`: by a person */
	uint8_t check;	   /* enum fence_check, here */
};

/* What a node says about one peer. */
struct peer_entry {
	uint64_t incarnation; /* newest heard; 0: never */
	ha_time stamp;	      /* newest send time heard, on the peer's own clock: the echo */
	uint32_t age_us;      /* since the beat with that stamp was received; saturates */
	uint32_t grant_expiry_us;    /* until every grant to it has surely run out (rule L4) */
	uint8_t paths;	      /* bit k: link k delivered within `timeout`; own: vector_pacers() */
	bool reachable;
	bool grant; /* grants a lease for `stamp`, of vector.lease_us (rule L1) */
};

enum request_kind {
	REQUEST_NONE,
	REQUEST_GROUP_START,
	REQUEST_GROUP_STOP,
	REQUEST_GROUP_MOVE,
	REQUEST_NODE_START, /* also ends a quarantine */
	REQUEST_NODE_STOP,
	REQUEST_NODE_SHUTDOWN, /* stop in good order, then power off */
	REQUEST_NODE_REBOOT,
	REQUEST_RESOURCE_START, /* and what it depends on */
	REQUEST_RESOURCE_STOP,	/* and what depends on it */
	REQUEST_MONITOR_SUSPEND,
	REQUEST_MONITOR_RESUME,
	REQUEST_MONITOR_FAIL, /* dummy failure on */
	REQUEST_MONITOR_UNFAIL,
	REQUEST_CLUSTER_START,
	REQUEST_CLUSTER_STOP,
	REQUEST_CLUSTER_SUSPEND,
	REQUEST_CLUSTER_RESUME,
	REQUEST_CLUSTER_SHUTDOWN,
	REQUEST_CLUSTER_REBOOT,
	REQUEST_RATIO_SET, /* `ratio` for `value` microseconds */
	REQUEST_RATIO_RESET,
	REQUEST_CONFIG,		/* `value`: hash of the configuration that every member has ready */
	REQUEST_VOLUME_PROMOTE, /* the copy of `target`, though old; `value`: calendar, seconds */
	REQUEST_SITE_PROMOTE,	/* this site is to be active; `force`: without the other one */
	REQUEST_SITE_DEMOTE,	/* the other site is */
	REQUEST_GROUP_PAUSE,	/* stops for the configuration that is being applied (rule C7) */
	/* never travels: done where it was entered (rule X11) */
	REQUEST_FENCE_CONFIRM,
	REQUEST_KIND_COUNT_
};

struct request {
	struct request_id id;
	uint8_t kind;	 /* enum request_kind */
	uint8_t target;	 /* node; NODE_NONE: by policy, or for monitors: all nodes */
	uint16_t group;	 /* index, of group requests */
	uint16_t object; /* index of the resource, monitor or volume, of their requests */
	union {
		uint16_t ratio; /* of RATIO_SET */
		/* of NODE_STOP, SHUTDOWN and REBOOT: 1: even if others lose their quorum */
		uint16_t force;
	};
	/* of other kinds: core_newest() as the sender saw it, or 0; of NODE_STOP and START also
	 * VALUE_PERMIT (rule O6) */
	uint64_t value;
};
#define VALUE_REBOOT_LOCK UINT64_MAX /* never an order's number: older agents answer BUSY */

enum reply_code {
	REPLY_NONE,
	REPLY_ACCEPTED,      /* every member of the view has it on disk: never forgotten (I5) */
	REPLY_NOTHING_TO_DO, /* already so */
	REPLY_NO_QUORUM,     /* no view is installed here */
	REPLY_BUSY,	      /* another order about the same object came first */
	REPLY_BAD_TARGET,    /* that node is not in the group's list or does not host */
	REPLY_TARGET_DOWN,   /* that node is not a member, or leaving */
	REPLY_NO_TARGET,     /* no other node can take it */
	REPLY_OFFLINE,	      /* the group is stopped: start it rather than move it */
	REPLY_STORE_FAILED,  /* a member cannot write its state file */
	REPLY_TIMEOUT,	      /* no agreement within the limit: the command may still take effect */
	REPLY_SUSPENDED,     /* the cluster is suspended: resume it first */
	REPLY_EXCLUDED,      /* an exclusion rule forbids the group there */
	REPLY_MONITOR_ERROR,	      /* a critical monitor fails on that node */
	REPLY_BAD_VALUE,     /* ratio or time out of range */
	REPLY_NOT_READY,     /* a member does not have that configuration ready */
	REPLY_TARGET_UP,     /* that node is heard, or a member: it is not off */
	REPLY_NOT_CONFIRMED_DOWN,      /* the group would have to wait for an absent node to be fenced */
	REPLY_UNMET_PREREQ,      /* it cannot run on that node (OBSTACLE_LINK, OBSTACLE_MISSING) */
	REPLY_COLOCATION,      /* a group that shares its node is elsewhere, or cannot be there */
	REPLY_RUNS_ELSEWHERE,     /* it runs on another node: move it rather than start it */
	REPLY_NEEDED_FOR_QUORUM,	      /* without that node the others would lose their quorum, and groups */
	REPLY_STALE_REPLICA,      /* the copy of a volume there is not complete (rule U5) */
	REPLY_CODE_COUNT_
};

/* The coordinator's answer to a node's newest request. */
struct request_reply {
	struct request_id id;
	uint8_t code; /* enum answer_code */
};

struct heartbeat_header {
	uint64_t incarnation;
	uint64_t sequence;
	ha_time stamp;	       /* send time on the sender's clock */
	uint64_t config_hash;  /* of the whole configuration: a difference is shown */
	uint64_t safety_hash;  /* of nodes and votes: a difference keeps it out of views */
	uint64_t objects_hash; /* of groups, resources and monitors: what indexes mean (rule C3) */
	uint64_t pending_hash; /* of the configuration that it has ready to apply; 0: none */
	uint64_t promised;     /* no lower epoch will be accepted */
	struct view accepted;
	struct view installed;
	node_mask proposed;      /* the clique it would like as a view (rule V1) */
	node_mask quarantined; /* peers it keeps out of views */
	node_mask released;    /* peers that told it that they hold nothing (rule Q5) */
	/* how many epochs before `accepted` it last accepted a view with a node that `accepted`
	 * leaves out; when it saturates: that many or more (rule Q5) */
	uint16_t left_out_epochs;
	uint64_t lease_us;	/* of the grants in `peer` */
	uint64_t lease_epoch;	/* its own valid lease dates from this view; 0: holds nothing */
	uint64_t timeout_us;	/* by which it judges its peers (rule R4) */
	uint64_t ratio_left_us; /* how long the ratio in `cluster` still runs (rule R2) */
	/* so long no other site can be active, by its own renewal (docs/sites.md, Z3) */
	uint16_t site_lease_left; /* in units of SITE_LEFT_US; at the passive site by rule Z12 */
	struct cluster_desired cluster;
	uint64_t desired_digest;	 /* of all intent rows it knows */
	uint64_t durable_digest; /* of those it has on disk */
	uint64_t observed_digest;	 /* of all its actual rows */
	uint8_t node;
	uint8_t mode; /* enum node_mode */
	bool agreed;  /* all of `wanted` have told it that they want exactly that (rule V2) */
	bool holds_nothing;   /* it has no lease, and every resource here is OFFLINE (rule Q5) */
	bool startup_done;    /* the cluster has completed its start-up (rule S2) */
	bool store_failed;
	bool lost_state; /* rule P7 */
	bool qdisk_ok;	/* its quorum disk answers it */
	bool etcd_ok; /* it knows what etcd says of the sites */
	bool never_joined;	/* never in a view, nor heard of anybody before its start (P6) */
	/* with which it answers for floating IPs; only two nodes with an arbiter tell (rule A8) */
	struct mac_list macs;
	uint8_t n_peers; /* entries in `peer`: the configured nodes, self included */
	struct peer_entry peer[NODES_MAX];
	struct request request; /* the admin command it forwards */
	uint8_t n_replies;
	struct request_reply replies[NODES_MAX];
};

#define OFFLOAD_NODES_MAX 8 /* more have no lull */

/* With whom as pacers its sender offers a lull (docs/kernel.md, K19); 0: it does not. */
static inline node_mask heartbeat_offload_probers(const struct heartbeat_header *header)
{
	return header->node < header->n_peers ? header->peer[header->node].paths : 0;
}

/* How well the arbiter answers a node (rule A22). The values are part of the wire format. */
enum arbiter_reach {
	ARBITER_REACH_UNKNOWN, /* no arbiter, no result yet, or a version that does not report */
	ARBITER_REACH_GOOD,
	ARBITER_REACH_UNSTABLE, /* it answers, but many pings are lost, or it was LOST recently */
	ARBITER_REACH_LOST,	/* no reply for a timeout */
};

/* What a node reports about its own network. All zeros: nothing is known. */
struct connectivity {
	uint8_t arbiter;      /* enum arbiter_reach */
	uint8_t loss_percent; /* of its recent pings to the best arbiter */
	bool starved;	      /* grants arrive too late for a lease, or did recently (rule L21) */
	uint16_t delay_ms;    /* the round trip that starves it; saturates */
	bool checks_paths;    /* its version reports lost paths to disks (rule E22) */
};

/* The report travels in `age_us` of the sender's own entry, where older versions send 0 and which
 * they never read (docs/wire.md). Bits 4 to 7 and 15 are reserved, and ignored on receipt. */
static inline uint32_t connectivity_pack(struct connectivity report)
{
	return (uint32_t)report.delay_ms << 16 | (uint32_t)report.loss_percent << 8 |
	       (uint32_t)report.checks_paths << 3 | (uint32_t)report.starved << 2 | report.arbiter;
}

static inline struct connectivity heartbeat_connectivity(const struct heartbeat_header *header)
{
	uint32_t bits = header->node < header->n_peers ? header->peer[header->node].age_us : 0;

	return (struct connectivity){.arbiter = bits & 3,
				     .starved = bits >> 2 & 1,
				     .checks_paths = bits >> 3 & 1,
				     .loss_percent = bits >> 8 & 0x7f,
				     .delay_ms = (uint16_t)(bits >> 16)};
}

/*
 * A vector, or the part of one that a datagram carries: `head` is always whole, each row range
 * may cover some rows only. The row pointers belong to whoever made the vector: core_vector()
 * points into the core, a decoder points into the scratch space that its caller gave it.
 */
struct heartbeat {
	struct heartbeat_header header;
	uint16_t first_group, n_groups;
	uint16_t first_resource, n_resources;
	uint16_t first_node, n_nodes;
	uint16_t first_monitor, n_monitors;
	uint16_t first_fence, n_fences; /* by target node */
	uint16_t first_volume, n_volumes;
	const struct group_desired *desired_groups; /* n_groups rows from first_group */
	const struct group_observed *observed_groups; /* likewise */
	const struct resource_observed *observed_resources;
	const struct node_desired *desired_nodes;
	const struct monitor_desired *desired_monitors; /* n_monitors rows from first_monitor */
	const struct monitor_observed *observed_monitors;
	const struct fence_target_record *fences;		    /* n_fences rows from first_fence */
	const struct volume_desired *desired_volumes; /* n_volumes rows from first_volume */
	const struct volume_observed *observed_volumes;
};

/* Room for the rows of one vector. */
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

/* What an agent asks a peer's kernel, on each link (docs/kernel.md). */
struct bpf_probe_request {
	uint64_t incarnation;	 /* of the prober */
	ha_time stamp;		 /* the prober's clock; it comes back in the answer */
	uint64_t lease_epoch;	 /* of the prober, as in vector_head */
	uint64_t installed;	 /* epoch of its installed view; 0: none */
	uint64_t to_incarnation; /* of the peer's agent, as far as it is known; 0: not */
	uint64_t token;		 /* of the peer's kernel, that is granted for lease_us */
	uint64_t lease_us;
	uint64_t token_age_us; /* the grant begins so much after the token was made (rule K22) */
	uint64_t wakeup_us;     /* wake the agent if no other one comes within this (K21); 0: no */
	bool grant;
	bool excluded; /* the installed view is without the peer: a refusal (rule K5) */
};

/* What a peer's kernel answers. */
struct bpf_probe_reply {
	uint64_t incarnation;	   /* of the prober, as in the probe */
	ha_time stamp;		   /* as in the probe */
	uint64_t from_incarnation; /* of the peer's agent */
	uint64_t token;		   /* opaque (rule K1) */
	uint64_t lease_us;	   /* of the grant of `stamp` */
	uint64_t lease_epoch;	   /* of the peer's agent, as it last wrote */
	uint64_t progress;	   /* sequence of its agent's last vector */
	uint64_t age_us;	   /* of that vector, when the answer was made */
	uint64_t fips_blocked_epoch; /* no lease of a view up to this one will be valid there; 0: not said (K5) */
	uint8_t from;
	bool grant;  /* it grants `stamp` in its agent's name (rule K8) */
	bool daemon_gone;   /* there is no agent */
	bool lease_valid; /* its lease is valid in its kernel: for the status */
};

/* What this node's kernel may grant in its agent's name (rule K8). */
struct delegation {
	uint64_t number;		 /* grows with each one */
	uint64_t lease_us;		 /* of such grants */
	uint64_t incarnation[NODES_MAX]; /* 0: not to this node */
	uint64_t excluded[NODES_MAX];	 /* only lease epochs from this one on */
};

/* What is known of a volume, and which one that is: another one may get its name, not its id. */
struct stored_volume_record {
	char name[NAME_SIZE];
	uint32_t id;
	struct volume_desired desired;
};

/*
 * What a node must not forget when it is restarted (rules P1 to P3). Written whole, before the
 * fact it promises is told to anybody.
 */
struct durable_state {
	uint64_t generation;  /* grows with each write */
	uint64_t incarnation; /* of the agent that wrote it */
	uint64_t
		epoch_reserve; /* promises up to here need no write; a restart counts as promised */
	uint64_t lease_max_us; /* longest lease ever granted since it was last known to be over */
	uint16_t n_groups;
	uint16_t n_nodes;
	uint16_t n_monitors;
	/* whose rows they are, and what node numbers in them mean (rule P5); filled with zeros */
	char group_names[GROUPS_MAX][NAME_SIZE];
	char node_names[NODES_MAX][NAME_SIZE];
	char monitor_names[MONITORS_MAX][NAME_SIZE];
	/* bits of group_intent.stopped mean these; "" behind the last */
	char resource_names[RESOURCES_MAX][NAME_SIZE];
	uint16_t resource_groups[RESOURCES_MAX];
	uint16_t n_resources;
	uint64_t ratio_left_us; /* of cluster.ratio, when this was written */
	struct cluster_desired cluster;
	struct group_desired desired_groups[GROUPS_MAX];
	struct node_desired desired_nodes[NODES_MAX];
	struct monitor_desired desired_monitors[MONITORS_MAX];
	/* also of some that are not configured; none of one that is in doubt (rule U11) */
	uint16_t n_volumes;
	struct stored_volume_record volumes[VOLUMES_MAX];
	/* rules P6, P7 */
	uint64_t last_seen[NODES_MAX]; /* newest incarnation of each node that was heard; 0: none */
	ha_time last_seen_stamp[NODES_MAX]; /* of its first vector that was heard */
	/* It had never been in a view. The node's own entry, which older versions ignore and
	 * preserve, is the stop mark of rule A12. */
	bool last_seen_never_joined[NODES_MAX];
	bool lost_state;
};

#endif
