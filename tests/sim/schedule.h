/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_SCHEDULE_H
#define HF_SIM_SCHEDULE_H

/*
 * A schedule is data: one cluster and a list of faults with their times, all drawn from a seed.
 * What is dropped from the list while shrinking leaves the rest as it was.
 */

#include "include/core.h"
#include "tests/sim/rng.h"

#define FAULTS_MAX 64

enum fault_type {
	FAULT_CRASH_NODE,  /* power cut: nothing is left running; boots after for_us */
	FAULT_CRASH_DAEMON, /* the agent only: its resources run on */
	FAULT_FREEZE,	   /* the agent is not scheduled, its clock goes on */
	FAULT_PAUSE,	   /* a paused virtual machine: its clock stands still too */
	FAULT_CUT,	   /* node to peer, one way, `link` or all links */
	FAULT_PARTITION,   /* between the nodes of `mask` and the others */
	FAULT_CUT_INBOUND,	   /* nothing reaches the node */
	FAULT_CUT_OUTBOUND,	   /* nothing leaves the node */
	FAULT_FLAP,	   /* the node is cut off and joined every `value` us */
	FAULT_LINK,	   /* one link of all nodes is dead */
	FAULT_LOSS,	   /* `value` permille everywhere */
	FAULT_DELAY,	   /* up to `value` us more, everywhere: also reorders */
	FAULT_DUPLICATE,   /* `value` permille everywhere */
	FAULT_DISK_SLOW,   /* state writes are answered `value` us late */
	FAULT_DISK_FAIL,   /* state writes end with an error */
	FAULT_START_SLOW,  /* of resources on the node: up to `value` us */
	FAULT_STOP_SLOW,
	FAULT_START_FAIL,
	FAULT_STOP_FAIL,
	FAULT_HANG,	     /* starts and stops end only when killed */
	FAULT_RESOURCE_LOST, /* resource `value` stops by itself on the node */
	FAULT_LEAVE,	     /* SIGTERM; the agent is started again after for_us */
	FAULT_REQUEST,	     /* an admin command at the node */
	FAULT_FENCE,	     /* the device turns the node off; `peer` is told `value` us later */
	FAULT_REPLAY,	     /* recorded datagrams from peer to node are sent again */
	FAULT_BLACKOUT,	     /* all nodes of `mask` crash at once; for_us later they boot */
	FAULT_MONITOR,	     /* what monitor `value` looks at is broken on the node */
	FAULT_CONFIG,	     /* another configuration is applied, from the node */
	FAULT_FREEZE_IN_STEP,	/* the agent freezes before action `value` of a step; `kind`: see step.c */
	FAULT_OVERLOAD, /* the agent is frozen and let go every `value` us */
	FAULT_CUT_PROBES,  /* the kernel path only; `kind` is enum cut_shape */
	FAULT_CUT_HEARTBEATS, /* all but the kernel path */
	FAULT_FENCE_DEVICE,	   /* the devices of `node` cannot be reached from `peer` */
	FAULT_CONFIRM,	   /* a person at `peer` says that `node` is off, if it is (rule X11) */
	FAULT_REPLACE_DISK,	   /* as CRASH_NODE, and its disk is new, or an old copy (`value`) */
	FAULT_KILL,   /* the agent, whose successor goes on after for_us; `kind`, `value`: kill.c */
	FAULT_FRAMES, /* node to peer, one way, on the segment: all but heartbeats (two.c) */
	FAULT_ARBITER, /* the node does not reach the arbiter */
	FAULT_CLIENT_LINK,   /* clients do not reach the floating IPs of the nodes of `mask` */
	/* the quorum disk, for the nodes of `mask` (quorum.c) */
	FAULT_QDISK_HANG, /* rounds stand still, and go on when it ends */
	FAULT_QDISK_SLOW, /* each step of a round takes up to `value` us longer */
	FAULT_QDISK_FAIL, /* steps fail now and then, some after their effect */
	FAULT_QDISK_CUT,  /* nothing reaches it */
	/* replicated volumes (volume.c) */
	FAULT_REPLICA_CUT,	 /* no copy reaches the other one */
	FAULT_REPLICA_SLOW, /* agents hear of them up to `value` us late, and they of agents */
	/* two nodes with an arbiter (two_net.c); `kind`: enum two_direction, as bits */
	FAULT_LOSSY, /* `value` permille are lost; in bursts, if `object` gives their cycle in ms */
	FAULT_LAG,   /* each packet takes between half of `value` us and all of it longer */
	FAULT_QUEUE, /* of `object` packets, each of which takes `value` us */
	FAULT_STORM, /* the switch passes `value` broadcasts a second */
	FAULT_TYPE_COUNT_
};

/* Of FAULT_CUT_PROBES and FAULT_CUT_VECTORS. */
enum cut_shape { CUT_ONE_WAY, CUT_INTO, CUT_OUT_OF, CUT_AROUND, CUT_PARTITION, CUT_SHAPE_COUNT_ };

/* Bits of FAULT_SPLIT's kind. */
enum interrupt_flag { INTERRUPT_MID_ACTION = 1, INTERRUPT_KEY_ACTIONS = 2, INTERRUPT_AT_DELEGATE = 4 };

/* FAULT_KILL, beside SPLIT_CHOOSY: between two actions of a step. */
#define KILL_IN_STEP 8

#define SIM_MONITORS_MAX 4
#define SIM_RATIO_MAX     4

/* Nodes that are only known when the fault happens. */
#define ROLE_OWNER	 0x40 /* | group: where that group runs */
#define ROLE_COORDINATOR 0x80

struct fault {
	uint64_t at_us;
	uint64_t duration_us;
	uint8_t type; /* enum fault_type */
	uint8_t node; /* id or role */
	uint8_t peer;
	uint8_t link;	/* LINKS_MAX: all */
	uint8_t target; /* FAULT_REQUEST */
	uint8_t kind;	/* FAULT_REQUEST: enum request_kind */
	uint8_t retries;
	uint16_t group, object;
	node_mask mask;
	uint32_t value;
	bool dropped; /* by shrinking */
};

enum theme {
	THEME_STORM,
	THEME_NETWORK,
	THEME_CRASH,
	THEME_STALL,
	THEME_DISK,
	THEME_COMMAND,
	THEME_RESOURCE,
	THEME_LEAVE,
	THEME_FENCE,
	THEME_REPLAY,
	THEME_CALM, /* few faults, long runs */
	THEME_COUNT_
};

enum absence {
	ABSENCE_OFF,	/* no power */
	ABSENCE_FROZEN, /* its agent is not scheduled any more; its kernel answers */
	ABSENCE_PROBES_ONLY,	/* it runs, and only probes and answers pass */
	ABSENCE_COUNT_
};

/* How a device behaves until the faults end; then those that `heals` work. */
enum device_kind {
	DEVICE_OK,
	DEVICE_SLOW,  /* later than the level's time limit, or never; it may act all the same */
	DEVICE_FAILS, /* nothing happens, and it says so */
	DEVICE_ACTS_FAILS,   /* it switches, and says that it has failed */
	DEVICE_STAYS_ON,     /* says ok, and is then read on: what the driver makes of that */
	DEVICE_FLIPS_ON,     /* is read off, and the machine is on again by itself */
	DEVICE_SHARES_POWER, /* has no power when its host has none */
	DEVICE_KIND_COUNT_
};
const char *sim_fence_device_kind_name(enum device_kind kind);

#define SIM_LEVELS_MAX  3
#define SIM_LEVEL_DEVICES 2
#define SIM_FENCED_NODES  8 /* larger clusters have no devices */

/* How a device is connected to something other than its node (rules X16 to X18). */
enum device_miswiring {
	MISWIRED_NONE,
	MISWIRED_READS_OFF,	   /* an unused outlet, or the BMC of a spare machine */
	MISWIRED_OTHER_MACHINE, /* a BMC that reads on, obeys, and reports another identity */
};

struct sim_device {
	uint8_t kind; /* enum device_kind */
	uint8_t miswiring;  /* enum device_lie; it never heals */
	bool recovers;
	uint32_t action_us;  /* from the order to its effect */
	uint32_t readback_us; /* from there to the answer */
};

/* Devices that together take a node off. */
struct sim_level {
	uint8_t n_devices;
	struct sim_device device[SIM_LEVEL_DEVICES];
};

struct schedule {
	uint64_t seed;
	uint8_t theme;
	struct core_config config; /* self is set per node */
	bool group_rules;		   /* groups have rules of rules.c */
	bool operations;		   /* monitors and commands of operate.c */
	node_mask bpf_nodes;	   /* nodes with the kernel path */
	bool probes;		   /* agents send probes; else none has it */
	bool watchdog;		   /* resets a node that keeps processes without a lease */
	bool partitions;		   /* of cuts.c */
	bool arbiter;		   /* two nodes with an arbiter: two.c */
	bool exchange_macs;		   /* they tell each other their hardware addresses */
	bool impaired_ports;	   /* with the faults of two_net.c */
	bool qdisk_checks;		   /* a quorum disk, and only what quorum_rules.c is about */
	bool started_at_boot;		   /* programs run since a node's boot (rule G22) */
	bool isolated;		   /* the kernel ends what programs do with the lease (rule K18) */
	bool clones;	   /* programs run on all nodes, and are promoted (rule G40) */
	bool fencing;		   /* nodes have the devices of fence.c */
	bool miswired;		   /* some of them lie, and all begin unverified */
	bool client_links;		   /* of reach.c */
	bool member_changes;		   /* of regroup.c */
	bool has_spare;		   /* the last node is brought in later */
	bool removes_node;		   /* `leaver` is removed when it is away */
	uint8_t leaving_node;
	bool takeover_changes;		       /* takeover changes */
	bool sites;		       /* one of two clusters: sites.c */
	bool replicas_share_link;	       /* copies of volumes go by the first link of heartbeats */
	bool state_lost;		       /* all state directories are new, and the data are not */
	node_mask client_link_down;	       /* by clients, never again once the faults have ended */
	node_mask always_failing[SIM_MONITORS_MAX]; /* where that check never works (rule M9) */
	struct sim_level level[SIM_FENCED_NODES][SIM_LEVELS_MAX];
	uint64_t fence_check_us;	/* between checks of all devices */
	uint64_t max_lease_us; /* over the cluster's lease: each boot draws its own (P4) */
	/* the background, always there */
	uint64_t delay_us, delay_jitter_us, step_jitter_us, disk_us;
	uint32_t loss_permille, duplicate_permille;
	uint64_t qdisk_io_us;	    /* a step of a round on the quorum disk, about */
	uint64_t start_us, stop_us; /* upper bounds of a healthy resource */
	uint16_t fragment_bytes;	    /* room for rows in one datagram; 0: all there is */
	uint16_t inbox_size;		    /* datagrams that wait per peer and link */
	int32_t rate_ppm[NODES_MAX];
	uint64_t boot_us[NODES_MAX]; /* first start */
	node_mask absent;	     /* never back again once the faults have ended */
	uint8_t absence;	     /* enum absence */
	/* two.c: between these times, what this node serves stays there and only there */
	uint8_t healthy_node;
	uint64_t healthy_from_us, healthy_until_us;
	/* what happens */
	uint64_t faults_end_us;
	uint64_t quiet_us; /* after recovery: nothing may happen */
	size_t n_faults;
	struct fault faults[FAULTS_MAX]; /* by time */
};

struct schedule_options {
	uint64_t seed;
	int theme;	   /* -1: drawn */
	bool calm;	   /* no loss, duplicates and jitter in the background */
	uint64_t until_us; /* faults end here, if earlier; 0: as drawn */
	uint64_t keep;	   /* bit i: fault i is kept */
	bool kernel;	   /* only what the kernel path is about */
	bool no_kernel;	   /* without the kernel path and its faults */
	bool cuts;	   /* sets of directed cuts: cuts.c */
	bool arbiter;	   /* two nodes with an arbiter: two_draw.c */
	bool disk;	   /* two or four nodes with a quorum disk: quorum_draw.c */
	bool enabled;	   /* programs run since a node's boot */
	bool isolated;	   /* the kernel ends what programs do with the lease, no watchdog */
	bool clones;   /* programs run on all nodes, and are promoted on one: instance.c */
	bool client_links;	   /* links of clients come and go: reach.c */
	bool offload;	   /* agents sleep while nothing happens: stall.c */
	bool member_changes;	   /* votes and nodes change: regroup.c */
	bool fence;	   /* only clusters with devices, and what these are about */
	bool miswired;	   /* with `fence`: some devices lie */
	bool volumes;	   /* replicated volumes: volume_draw.c */
	bool sites;	   /* two clusters of three nodes, one active: sites.c */
};

void schedule_add_group_rules(struct schedule *s);
void schedule_add_operations(struct schedule *s);
/* stall.c: the kernel path, and what is done to it. */
void schedule_add_bpf_faults(struct schedule *s, bool focused);
void schedule_add_offload(struct schedule *s);
/* reach.c: links of clients. */
void schedule_add_client_link_faults(struct schedule *s);
void schedule_add_clones(struct schedule *s);
/* regroup.c: other nodes and votes, again and again. */
void schedule_add_member_changes(struct schedule *s);
/* When all else is drawn. */
void schedule_limit_takeover_changes(struct schedule *s);
/* replace.c: disks that are lost. */
void schedule_add_disk_replacements(struct schedule *s);
/* kill.c: agents that are killed, and go on. */
void schedule_add_daemon_kills(struct schedule *s);
/* fence_draw.c: devices, and what they are needed for. */
/* If `wanted`, makes some of the devices lie, and all of them unverified. */
void schedule_add_miswired_devices(struct schedule *s, bool enabled);
void schedule_add_fencing(struct schedule *s, bool focused);
/* One of its patterns, behind all other faults: halves, and what they accept alone. */
void schedule_add_fence_pattern(struct schedule *s, struct rng *rng);
void schedule_generate(const struct schedule_options *options, struct schedule *ret);

/* cuts.c */
void partitions_gen_schedule(const struct schedule_options *options, struct schedule *ret);
/* Times and nodes, then groups of a resource each, of small clusters: `owner` takes the first. */
void schedule_init_small_cluster(struct schedule *s, struct rng *rng);
void schedule_init_small_groups(struct schedule *s, unsigned int owner, struct rng *rng);

/* Three nodes; one of them leaves and joins the view `flaps` times. For judging memory. */
void schedule_gen_flap_test(uint64_t flaps, struct schedule *ret);
/* So many nodes and 50 groups, at defaults, started together. */
void schedule_gen_startup_test(uint8_t nodes, struct schedule *ret);

const char *fault_to_string(enum fault_type type);
const char *theme_to_string(enum theme theme);
/* -1 if there is no such theme. */
int theme_from_string(const char *name);
/* One line that a person understands. Returns buf. */
char *fault_format(const struct fault *fault, char *buf, size_t size);

#endif
