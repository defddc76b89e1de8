/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_EVENT_H
#define HF_EVENT_H

/*
 * Events: every automatic action and every change of state leaves one (invariant I6). Ids are
 * stable for ever: a new event gets a new number, a retired number is never used again. The
 * table behind event_info() is the catalogue; docs/man/holdfast-events.7 explains each row.
 */

#include "include/cluster.h"

enum event_id {
	EVENT_NONE = 0,
	/* 1xx: this agent */
	EVENT_AGENT_STARTED = 100,
	EVENT_AGENT_STOPPED = 101,
	EVENT_AGENT_STALLED = 102, /* was not scheduled for a while */
	EVENT_STORE_FAILED = 103,
	EVENT_STORE_RECOVERED = 104,
	EVENT_NO_REALTIME = 105,
	EVENT_NO_MEMLOCK = 106,
	EVENT_CLEANED_LEFTOVER = 107,
	EVENT_UNSAFE_CONFIG = 108,	/* a risk that the configuration accepts by name */
	EVENT_MONITORS_DIED = 109,	/* the process of the monitors; another one is started */
	EVENT_CHANNEL_ENDED = 110,	/* the process between agents; another one is started */
	EVENT_KERNEL_PATH = 111,	/* attached */
	EVENT_KERNEL_UNAVAILABLE = 112, /* refused: why */
	EVENT_KERNEL_INTERFACE = 113,	/* an interface could not be served */
	EVENT_KERNEL_INTERFACE_OK = 114,
	EVENT_KERNEL_FIRST = 115,      /* put before the filters of others again */
	EVENT_AGENT_RESUMED = 116,     /* goes on where a killed agent was */
	EVENT_AGENT_NOT_RESUMED = 117, /* could not go on where a killed agent was: why */
	EVENT_STATE_LOST = 118,	       /* others know a later life of this node */
	EVENT_NO_CGROUPS = 119,	       /* processes can escape their resource: why */
	EVENT_CLOCK_SET = 120,	       /* the time of day, by an administrator or a program */
	EVENT_MANAGER_ENDED = 121,     /* holdfast-manager; another one is started */
	EVENT_PORT_HELD = 130,	       /* by another process: heartbeats need it */
	EVENT_PORT_FREE = 131,
	EVENT_ARBITER_SILENT = 132, /* it has not answered this node for a while */
	EVENT_ARBITER_ANSWERS = 133,
	EVENT_DISK_LOST = 140, /* the quorum disk does not answer */
	EVENT_DISK_BACK = 141,
	EVENT_DISK_HELD = 142,	    /* this node counts its vote */
	EVENT_DISK_HOLD_LOST = 143, /* this node does not count its vote any more: why */
	EVENT_DISK_LET_GO = 144,    /* its vote is given up, since it is not needed */
	EVENT_DISK_SEEN = 145,	    /* a node is silent on the LAN, and writes to the disk */
	EVENT_DISK_UNSEEN = 146,
	EVENT_DISK_NAME_TAKEN = 147, /* somebody else writes to this node's slot */
	EVENT_DISK_ORDERED = 148,    /* a node was told through the disk to end itself */
	EVENT_DISK_ORDER = 149,	     /* this node was told so */
	EVENT_DISK_OTHER = 150,	     /* a node has another quorum disk than this one */
	EVENT_DISK_OLDER = 151,	     /* the quorum disk has lost what was written to it */
	/* 17x: the network of this node (docs/networks.md) */
	EVENT_FIPS_REANNOUNCED = 170,
	EVENT_GATEWAY_RECOVERED = 171,
	EVENT_NETWORK_PROBLEM = 172, /* arg[0] of both is an enum network_problem */
	EVENT_NETWORK_RESTORED = 173,
	/* 2xx: nodes and heartbeats */
	EVENT_NODE_HEARD = 200,
	EVENT_NODE_SILENT = 201, /* declared failed: evidence is the last beat */
	EVENT_NODE_LATE = 202,
	EVENT_NODE_RESTARTED = 203, /* a new incarnation */
	EVENT_LINK_DOWN = 204,
	EVENT_LINK_UP = 205,
	EVENT_NODE_ISOLATED = 206, /* heard, but outside the clique */
	EVENT_NODE_QUARANTINED = 207,
	EVENT_NODE_RELEASED = 208,
	EVENT_CONFIG_MISMATCH = 209,
	EVENT_CONFIG_MATCH = 210,
	EVENT_NODE_LEAVING = 211,
	EVENT_NODE_LEFT = 212,
	EVENT_NODE_POWER = 213,	  /* power off or reboot after leaving in good order */
	EVENT_NODE_STALLED = 214, /* its kernel answers, its agent does not run */
	EVENT_NODE_RESUMED = 215,
	EVENT_NODE_STALL_EXPIRED = 216, /* for too long: it counts as failed */
	EVENT_KERNEL_UP = 217,		/* its kernel answers, on a link */
	EVENT_KERNEL_DOWN = 218,
	EVENT_NODE_STAYS = 219, /* told to start before it had left */
	/* 3xx: views, leases, proofs */
	EVENT_VIEW_PROPOSED = 300,
	EVENT_VIEW_ACCEPTED = 301,
	EVENT_VIEW_INSTALLED = 302,
	EVENT_VIEW_LOST = 303, /* the lease ran out or was refused */
	EVENT_LEASE_VALID = 304,
	EVENT_LEASE_EXPIRED = 305,
	EVENT_LEASE_REFUSED = 306,
	EVENT_PROOF = 307, /* why an absent node no longer counts as a holder */
	EVENT_WAITING_FOR_PROOF = 308,
	EVENT_STARTUP_WAIT = 309,
	EVENT_STARTUP_DONE = 310,
	EVENT_LEASE_KEPT = 311, /* by what the kernel was granted while the agent did not run */
	EVENT_ADDRESS_ANSWERED = 312,  /* by another machine, while this node is alone (A5, A8) */
	EVENT_AWAITING_PEER = 320,     /* after a clean stop (A12) */
	EVENT_PROBES_UNANSWERED = 321, /* the evidence for a takeover (A5) */
	EVENT_LEASE_STARVED = 330,     /* grants arrive too late for a lease (rule L21) */
	EVENT_LEASE_STARVED_END = 331,
	/* 35x: fencing (docs/fencing.md) */
	EVENT_FENCE_ORDERED = 350, /* an executor was told, or chosen: why */
	EVENT_FENCE_DELAYED = 351,
	EVENT_FENCE_STARTED = 352, /* one try of a level */
	EVENT_FENCE_CONFIRMED = 353,
	EVENT_FENCE_FAILED = 354,    /* one try of a level */
	EVENT_FENCE_EXHAUSTED = 355, /* every level has failed */
	EVENT_FENCE_CANCELLED = 356, /* its target is heard, or the order is gone */
	EVENT_FENCE_ON = 357,	     /* switched on again, or not */
	EVENT_FENCE_BY_PERSON = 358, /* rule X11 */
	EVENT_FENCE_CHECK = 359,     /* the state of a target's devices has changed */
	EVENT_VOTES_WAIVED = 360,
	EVENT_LEASE_BY_HALF = 361, /* begins to go on by rule L9 only, or ends to */
	EVENT_FENCE_COMMAND = 362, /* an administrator's off, on, reset or cycle: how it ended */
	EVENT_QUORUM_LOSS = 363,   /* the action on the loss of the lease */
	EVENT_WATCHDOG_ARMED = 364,
	EVENT_WATCHDOG_REFUSED = 365,
	EVENT_WATCHDOG_SILENT = 366, /* no more pets: why */
	EVENT_WATCHDOG_CLOSED = 367,
	EVENT_NODE_NEEDED = 368, /* a group cannot run without it: switched on if it is off (X15) */
	EVENT_FENCE_VERIFICATION = 369, /* how far a level of devices is verified has changed */
	/* 4xx: groups and resources */
	EVENT_GROUP_PLACED = 400, /* the coordinator chose an owner: why, where */
	EVENT_GROUP_STARTING = 401,
	EVENT_GROUP_ONLINE = 402,
	EVENT_GROUP_STOPPING = 403,
	EVENT_GROUP_OFFLINE = 404,
	EVENT_GROUP_FAILED = 405,
	EVENT_GROUP_NO_TARGET = 406,
	EVENT_GROUP_CONFLICT = 407,
	EVENT_GROUP_BLOCKED = 408, /* wanted, and not placed: why (enum group_block) */
	EVENT_GROUP_WAITING = 409, /* for another group to start or stop */
	EVENT_RESOURCE_STARTING = 410,
	EVENT_RESOURCE_ONLINE = 411,
	EVENT_RESOURCE_START_FAILED = 412,
	EVENT_RESOURCE_STOPPING = 413,
	EVENT_RESOURCE_OFFLINE = 414,
	EVENT_RESOURCE_STOP_FAILED = 415,
	EVENT_RESOURCE_LOST = 416,
	EVENT_RESOURCE_TIMEOUT = 417,
	EVENT_RESOURCE_RETRY = 418,
	EVENT_RESOURCE_RESTARTING = 419, /* in place */
	EVENT_FIP_ANNOUNCED = 420,
	EVENT_FIP_CONFLICT = 421,
	EVENT_FIP_REPAIRED = 422,
	EVENT_GROUP_RESTARTING = 423, /* in place */
	EVENT_GROUP_WAIT_TIMEOUT = 424,
	EVENT_GROUP_FAILOVER_LIMIT = 425,
	EVENT_GROUP_OBSTACLE = 426,   /* it cannot run on a node, or not safely: why */
	EVENT_GROUP_CLEAR = 427,      /* that is over */
	EVENT_GROUP_RETRY_WAIT = 428, /* it has failed, and is tried again later */
	EVENT_GROUP_RETRY = 429,      /* now */
	EVENT_FINAL_ACTION = 430,     /* taken: whose, which */
	EVENT_FINAL_SUPPRESSED = 431, /* no other node is healthy */
	EVENT_FINAL_IMPOSSIBLE = 432, /* what it needs is not configured */
	EVENT_POWER_ACTION = 433,     /* given to the system */
	EVENT_RESOURCE_CHECK = 434,   /* it is not known whether it runs: why */
	EVENT_RESOURCE_FOUND = 435,   /* it runs, and no agent has started it */
	EVENT_NOTIFY_FAILED = 436,    /* the program that is told of changes of a group */
	EVENT_ROUTE_RESTORED = 437,   /* of a floating IP; or a rule */
	EVENT_ROUTE_MISSING = 438,    /* it cannot be put back for now: why */
	EVENT_POWER_FAILED = 439,     /* tried again: why, when */
	EVENT_DISK_IN_USE = 440,      /* by somebody else, where its group does not run: how */
	EVENT_DISK_FREE = 441,	      /* that is over */
	EVENT_INSTANCE_STARTED = 442, /* of a resource that runs on all nodes (rule G40) */
	EVENT_INSTANCE_STOPPED = 443,
	EVENT_INSTANCE_FAILED = 444,   /* it did not start or stop, or has ended by itself: why */
	EVENT_QUEUEING_DISABLED = 445, /* on a multipath map without paths, for a stop (rule E14) */
	EVENT_QUEUEING_RESTORED = 446,
	EVENT_QUEUEING_FAILED = 447, /* it could not be turned off, or not restored: why */
	EVENT_MONITOR_BLIND = 449,   /* a resource agent says "running" after a successful stop */
	/* 5xx: commands and configuration */
	EVENT_REQUEST_RECEIVED = 500,
	EVENT_REQUEST_ANSWERED = 501,
	EVENT_CLUSTER_SUSPENDED = 502,
	EVENT_CLUSTER_RESUMED = 503,
	EVENT_RATIO_SET = 504,
	EVENT_RATIO_ENDED = 505,
	EVENT_CONFIG_READY = 506,
	EVENT_CONFIG_AGREED = 507,
	EVENT_CONFIG_APPLIED = 508,
	EVENT_CONFIG_FAILED = 509,
	EVENT_SCRIPT_STARTED = 510, /* of `script run` */
	EVENT_SCRIPT_ENDED = 511,
	EVENT_CONFIG_UNWRITTEN = 512, /* it is in force, and not in its file */
	/* 6xx: monitors; arg[0] is the monitor's index */
	EVENT_MONITOR_NORMAL = 600,
	EVENT_MONITOR_CAUTION = 601,
	EVENT_MONITOR_ERROR = 602,
	EVENT_MONITOR_STARTED = 603,
	EVENT_MONITOR_STOPPED = 604,
	EVENT_MONITOR_SUSPENDED = 605,
	EVENT_MONITOR_RESUMED = 606,
	EVENT_MONITOR_FAILING = 607, /* dummy failure on */
	EVENT_MONITOR_FAILING_ENDED = 608,
	EVENT_MONITOR_RESTART = 610, /* recovery: restart of its target */
	EVENT_MONITOR_FAILOVER = 611,
	EVENT_MONITOR_SCRIPT = 612,  /* run before a step, and how it ended */
	EVENT_MONITOR_SKIPPED = 613, /* no recovery: why */
	EVENT_MONITOR_FORGOT = 614,  /* was well for long enough: counters are clear */
	/* 7xx: volumes; below 740 arg[0] is the volume's index */
	EVENT_VOLUME_COPY_LOST = 700, /* writes go on without it */
	EVENT_VOLUME_COMPLETE = 701,
	EVENT_VOLUME_OLD_COPY = 702, /* is to be used, by command */
	EVENT_VOLUME_WAITS = 703,    /* writes have waited for long: why */
	EVENT_VOLUME_PROBLEM = 720,  /* a node's copy does not work: why */
	EVENT_VOLUME_WORKS = 721,
	EVENT_VOLUME_SPLIT = 722, /* both copies were written without each other */
	EVENT_VOLUME_HEALED = 723,
	EVENT_VOLUME_GROWN = 724,
	EVENT_VOLUME_LINK = 725,   /* its copies use another link */
	EVENT_VOLUME_BACK = 726,   /* it has the data of a snapshot */
	EVENT_VOLUMES_ENDED = 740, /* the process that looks after them; another one is started */
	/* orders that go on without who gave them */
	EVENT_JOB_BEGUN = 750,
	EVENT_JOB_DONE = 751,
	EVENT_JOB_FAILED = 752,
	/* other clusters */
	EVENT_SITES_ENDED = 760, /* the process that connects this one with them */
	EVENT_SITE_CONNECTED = 761,
	EVENT_SITE_LOST = 762,
	/* volumes that are paired with one of another site; arg[0] is the volume's index, arg[1] of
	 * the first ones an enum pair_state */
	EVENT_PAIR_ACTIVE = 770,
	EVENT_PAIR_COPYING = 771,
	EVENT_PAIR_BEHIND = 772, /* nothing is copied: why */
	EVENT_PAIR_SWITCHING = 773,
	EVENT_PAIR_SPLIT = 774, /* written at both sites */
	EVENT_PAIR_HERE = 780,	/* this site has it in use now */
	EVENT_PAIR_THERE = 781,
	EVENT_PAIR_FORCED = 782, /* the same as HERE, but without the other site */
	/* of two sites one is active */
	EVENT_SITE_ACTIVE = 790,
	EVENT_SITE_PASSIVE = 791,
	EVENT_SITE_LEAVING = 792,
	EVENT_SITE_TAKING = 793,
	EVENT_SITE_UNDONE = 794,     /* a switch: why (enum site_undo) */
	EVENT_SITE_LEASE_LOST = 795, /* this node stops what only the active site runs */
	EVENT_ETCD_LOST = 796,
	EVENT_ETCD_BACK = 797,
	EVENT_ETCD_ENDED = 798,	  /* the process that asks it; another one is started */
	EVENT_SITE_BY_WORD = 799, /* this site stays active without etcd */
	/* 85x: databases, by their resource; the first four as those of volumes */
	EVENT_DATABASE_ALONE = 850,
	EVENT_DATABASE_COMPLETE = 851,
	EVENT_DATABASE_CHOSEN = 852,
	EVENT_DATABASE_WAITS = 853,
	EVENT_DATABASE_PROBLEM = 860,
	EVENT_DATABASE_WORKS = 861,
	/* paths to shared disks (docs/storage-paths.md) */
	EVENT_DISK_PATHS = 870,
	EVENT_DISK_PATHS_FAILED = 871,
	EVENT_STORAGE_PROBLEM = 872,
	EVENT_STORAGE_RESTORED = 873,
	EVENT_STORAGE_HANDOVER = 874,
	EVENT_STORAGE_WAIT = 875,
};

/* The contents of EVENT_DISK_PATHS and EVENT_DISK_PATHS_FAILED. */
#define DISK_PATHS_NAME_SIZE 40
struct disk_paths {
	uint32_t id; /* a hash of the WWID, so the same on all nodes */
	uint8_t working;
	uint8_t total; /* 0: the entry is unused */
	char name[DISK_PATHS_NAME_SIZE];
};

/* What a node can find wrong with its own network. The numbers are stored in events. */
enum network_problem {
	NETWORK_INTERFACE_DOWN,	  /* a heartbeat interface was deconfigured on the node itself */
	NETWORK_GATEWAY_SILENT,	  /* since floating IPs were announced */
	NETWORK_BOND_PORT_FAILED, /* below a heartbeat link or a floating IP */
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
	FENCE_ON_STORAGE_FAILED, /* rule X14 */
};

/* Why a switch between sites does not take place (EVENT_SITE_UNDONE). */
enum site_undo {
	SITE_UNDO_NOT,
	SITE_UNDO_ORDER,
	SITE_UNDO_AWAY,	  /* the other site is away */
	SITE_UNDO_GROUP,  /* a group did not stop */
	SITE_UNDO_DATA,	  /* the data do not arrive at the other site */
	SITE_UNDO_ACTIVE, /* the other site is active, and renews the record */
	SITE_UNDO_ETCD,	  /* does not answer */
};

enum event_severity { EVENT_INFO, EVENT_NOTICE, EVENT_WARNING, EVENT_ERROR, EVENT_SEVERITY_COUNT_ };

/* Why an absent node may be taken over (docs/protocol.md, Takeover proofs). */
enum down_confirmation {
	DOWN_UNCONFIRMED, /* the zero value never means safe */
	DOWN_LEASE_EXPIRED,
	DOWN_FENCED,
	DOWN_LEFT,
	DOWN_RELEASED,	  /* it is heard, and says itself that it holds nothing */
	DOWN_NEVER_HOSTS, /* cannot host groups */
	DOWN_BY_ARBITER,	  /* for longer than its lease, and this node reaches an arbiter (A5) */
	DOWN_STORAGE_FENCED,	  /* fenced, perhaps from its storage alone, and its lease is over (X13) */
	DOWN_FIPS_BLOCKED, /* its kernel has cut off its floating IPs; of other things no proof (Q6) */
	DOWN_COUNT_
};

/* The proof says more than that a lease is over: the node runs nothing at all (rules Q4, J9). */
static inline bool down_implies_stopped(enum down_confirmation confirmation)
{
	return confirmation == DOWN_FENCED || confirmation == DOWN_LEFT || confirmation == DOWN_RELEASED ||
	       confirmation == DOWN_NEVER_HOSTS || confirmation == DOWN_STORAGE_FENCED;
}

/* Why the error of a monitor has no consequence (EVENT_MONITOR_SKIPPED). */
enum monitor_skip {
	SKIP_INACTIVE,	/* its target is not active here */
	SKIP_SUSPENDED, /* the cluster is suspended */
	SKIP_BUSY,	/* another recovery of the same group goes on */
	SKIP_LEAVING,	/* this node is not online */
	SKIP_DONE,	/* its final action was taken already */
	SKIP_NEW,	/* it was added while its target ran, and has not been well yet */
	MONITOR_SKIP_COUNT_
};

/* Orders that go on without who gave them (docs/volumes.md, H1): first argument of EVENT_JOB_*. */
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
	JOB_KIND_COUNT_
};

#define EVENT_TEXT_SIZE 96

/*
 * One event as it is decided. Unused fields are NODE_NONE, UINT16_MAX or 0. `arg` holds what
 * the id's catalogue row says, durations in microseconds.
 */
struct event {
	ha_time at; /* when it was decided, on the clock of `origin` */
	uint64_t epoch;
	uint64_t arg[4];
	uint16_t id;		    /* enum event_id */
	uint16_t group;		    /* index, UINT16_MAX: none */
	uint16_t resource;	    /* index, UINT16_MAX: none */
	uint8_t origin;		    /* the node whose agent decided it */
	uint8_t node;		    /* the node it is about; NODE_NONE: none */
	char text[EVENT_TEXT_SIZE]; /* detail from a driver or the system; "" for none */
};

struct event_info {
	uint16_t id;
	uint8_t severity;    /* enum event_severity; see event_severity() */
	const char *name;    /* "node-silent": stable, for machines */
	const char *arg[4];  /* what each argument is, NULL for unused */
	const char *message; /* template, see event_format() */
};

/* The catalogue row of an id; NULL if there is none. The rows are static. */
const struct event_info *event_lookup_info(uint16_t id);
/* Row `i` of the catalogue in order of ids; NULL past its end. */
const struct event_info *event_info_by_index(size_t i);

/* Which argument is the index of a monitor; -1: none. */
int event_monitor_arg_position(const struct event *event);
/* The index of the monitor that it is about; UINT16_MAX: none. */
uint16_t event_monitor_index(const struct event *event);

/* Is the first argument the index of a volume? */
bool event_is_about_volume(const struct event *event);

/* What an index in an event stands for. On disk, too. */
enum event_name_kind { NAMED_NODE = 1, NAMED_GROUP, NAMED_RESOURCE, NAMED_MONITOR, NAMED_VOLUME };

/* Names for these indexes; the strings belong to the caller and may be NULL. */
struct event_names {
	const char *(*name)(void *userdata, enum event_name_kind kind, uint16_t index); /* may be NULL */
	void *userdata;
};
/* NULL: it has no name, or `names` is NULL. */
const char *event_resolve_object_name(const struct event_names *names, enum event_name_kind kind, uint64_t index);

/*
 * Fills the template: {node} {origin} {group} {resource}; {text} ": "  and the text, or nothing
 * if it is empty; {from} the same behind " from "; {0}..{3} an argument as a number, {0time} a
 * duration and {0bytes} a size as people say it, {0errno} an error of the system in words,
 * {0nodes} a list of node names, {0node} {0group} {0monitor} {0volume} the name of one,
 * {0proof} {0cause} {0answer} {0block} {0skip} {0obstacle} a reason in words, {0final} {0status}
 * a name of that enum, {0job} what a job does, {0command} the command whose kind is in the
 * first argument, with what it names; {0?a|b|c} one of these words, the last one for all larger
 * values; {target} what a recovery acts on: "resource R of group G", "group G" or "every
 * group". An index without a name becomes "#3", in a list of nodes with names "and 2 more".
 * Control characters and broken UTF-8 in names and text do not come through. Always terminates
 * `buf`, never within a character. An id without a row becomes "event 999" and its text.
 * Returns `buf`.
 */
char *event_format_message(const struct event *event, const struct event_names *names, char *buf,
		   size_t size);

/* Of this event: that of its row, unless an argument makes it less or more (docs: its meaning). */
enum event_severity event_get_severity(const struct event *event);
/* A kind of request as it is typed: "group move". */
const char *event_request_command_name(uint64_t kind);
const char *event_severity_to_string(enum event_severity severity);
const char *down_confirmation_to_string(enum down_confirmation proof);
const char *placement_cause_to_string(enum placement_cause cause);

#endif
