/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_SCHEDULE_H
#define HF_SIM_SCHEDULE_H

/*
 * A schedule describes one simulation: a cluster and a list of timed faults, all generated from a
 * seed. Dropping a fault during shrinking leaves the rest of the schedule unchanged.
 */

#include "include/core.h"
#include "tests/sim/rng.h"

#define FAULTS_MAX 64

enum fault_type {
	FAULT_CRASH_NODE,   /* power cut; the node boots after duration_us */
	FAULT_CRASH_DAEMON, /* only the daemon dies; its resources keep running */
	FAULT_FREEZE,	    /* the daemon is not scheduled; its clock keeps running */
	FAULT_PAUSE,	    /* a paused virtual machine; its clock stops too */
	FAULT_CUT,	   /* cuts the direction from `node` to `peer`, on `link` or on all links */
	FAULT_PARTITION,   /* separates the nodes in `mask` from the others */
	FAULT_CUT_INBOUND, /* the node receives nothing */
	FAULT_CUT_OUTBOUND, /* nothing that the node sends arrives */
	FAULT_FLAP,	    /* the node is isolated and reconnected every fault.value us */
	FAULT_LINK,	    /* one link fails on all nodes */
	FAULT_LOSS,	    /* drops fault.value permille of all packets */
	FAULT_DELAY,	  /* delays all packets by up to fault.value us, which also reorders them */
	FAULT_DUPLICATE,  /* duplicates fault.value permille of all packets */
	FAULT_DISK_SLOW,  /* state writes complete up to fault.value us late */
	FAULT_DISK_FAIL,  /* state writes end with an error */
	FAULT_START_SLOW, /* starting a resource on the node takes up to fault.value us */
	FAULT_STOP_SLOW,
	FAULT_START_FAIL,
	FAULT_STOP_FAIL,
	FAULT_HANG,	     /* starts and stops end only when killed */
	FAULT_RESOURCE_LOST, /* the resource with index fault.value dies on the node */
	FAULT_LEAVE,	     /* SIGTERM; the daemon is started again later */
	FAULT_REQUEST,	     /* an admin command at the node */
	/* The node is powered off. `peer` receives the confirmation fault.value us later. */
	FAULT_FENCE,
	FAULT_REPLAY,	/* recorded datagrams from peer to node are sent again */
	FAULT_BLACKOUT, /* all nodes of `mask` crash at once and boot after duration_us */
	FAULT_MONITOR,	/* the checks of the monitor with index fault.value fail on the node */
	FAULT_CONFIG,	/* a new configuration is applied from the node */
	/* the daemon freezes before action number fault.value of a step; see enum interrupt_flag */
	FAULT_FREEZE_IN_STEP,
	FAULT_OVERLOAD,	  /* the daemon runs only briefly, every fault.value us */
	FAULT_CUT_PROBES, /* drops only BPF probes and replies; fault.kind is an enum cut_shape */
	FAULT_CUT_HEARTBEATS, /* drops everything except BPF probes and replies */
	FAULT_FENCE_DEVICE,   /* `peer` cannot reach the fence devices of `node` */
	/* If `node` is off, an administrator confirms this on node `peer` (X11). */
	FAULT_CONFIRM,
	/*
	 * The node crashes and returns with an empty disk, or with an old backup if fault.value is
	 * set.
	 */
	FAULT_REPLACE_DISK,
	/* The daemon is killed, and hot-restarted after duration_us (tests/sim/hot_restart.c). */
	FAULT_KILL,
	FAULT_FRAMES,	   /* drops all frames from `node` to `peer` except heartbeats */
	FAULT_ARBITER,	   /* the node cannot reach the arbiter */
	FAULT_CLIENT_LINK, /* clients cannot reach the floating IPs of the nodes in `mask` */
	/* Faults of the quorum disk, for the nodes in `mask` (tests/sim/qdisk.c). */
	FAULT_QDISK_HANG, /* I/O blocks until the fault ends */
	FAULT_QDISK_SLOW, /* each I/O takes up to fault.value us longer */
	FAULT_QDISK_FAIL, /* I/O fails intermittently, sometimes after taking effect */
	FAULT_QDISK_CUT,  /* the disk is unreachable */
	/* Faults of replicated volumes (tests/sim/volume.c). */
	FAULT_REPLICA_CUT, /* the replicas cannot reach each other */
	/* messages between daemon and volume helper take up to fault.value us */
	FAULT_REPLICA_SLOW,
	FAULT_REPLICA_HANG, /* the disk of the node's replicas hangs, and all its stops fail */
	/*
	 * Faults of the switch ports of two nodes with an arbiter (tests/sim/arbiter_net.c).
	 * fault.kind is a mask of enum port_direction.
	 */
	/*
	 * Drops fault.value permille of the packets. If fault.object is set, the loss occurs in
	 * bursts with that period, in ms.
	 */
	FAULT_LOSSY,
	FAULT_LAG,   /* delays each packet by between half and all of fault.value us */
	FAULT_QUEUE, /* a queue of fault.object packets, each of which takes fault.value us */
	FAULT_STORM, /* the network switch passes only fault.value broadcasts per second */
	/*
	 * The resource with index fault.value dies on the nodes in `mask`. All its starts then fail
	 * there, or all its stops if fault.kind is set.
	 */
	FAULT_BROKEN,
	FAULT_ROTATE_KEY, /* A cluster key is added, and the old one is removed at the end. */
	FAULT_TYPE_COUNT_
};

/* The paths that FAULT_CUT_PROBES and FAULT_CUT_HEARTBEATS cut. */
enum cut_shape { CUT_ONE_WAY, CUT_INTO, CUT_OUT_OF, CUT_AROUND, CUT_PARTITION, CUT_SHAPE_COUNT_ };

/* Flags in fault.kind for FAULT_FREEZE_IN_STEP. See struct step_interruption. */
enum interrupt_flag {
	INTERRUPT_MID_ACTION = 1,
	INTERRUPT_KEY_ACTIONS = 2,
	INTERRUPT_AT_DELEGATE = 4
};

/*
 * A flag in fault.kind for FAULT_KILL: kill the daemon between two actions of a step.
 * INTERRUPT_KEY_ACTIONS also applies.
 */
#define KILL_IN_STEP 8

#define SIM_MONITORS_MAX 4
#define SIM_RATIO_MAX	 4

/*
 * Roles that a fault can name instead of a node ID. They are resolved to nodes when the fault
 * begins.
 */
#define ROLE_OWNER	 0x40 /* ORed with a group index: the node that runs that group */
#define ROLE_COORDINATOR 0x80

struct fault {
	uint64_t at_us;
	uint64_t duration_us;
	uint8_t type; /* enum fault_type */
	uint8_t node; /* node ID or role */
	uint8_t peer;
	uint8_t link;	/* the affected link; LINKS_MAX means all links */
	uint8_t target; /* FAULT_REQUEST: the command's target node */
	uint8_t kind;	/* FAULT_REQUEST: enum request_kind */
	uint8_t retries;
	uint16_t group, object;
	node_mask mask;
	uint32_t value;
	bool dropped; /* removed by shrinking */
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
	ABSENCE_OFF,	/* powered off */
	ABSENCE_FROZEN, /* the node's daemon is frozen, but its kernel replies to probes */
	/* the daemon runs, but the network passes only BPF probes and replies */
	ABSENCE_PROBES_ONLY,
	ABSENCE_COUNT_
};

/* Behaviour of a fence device. A device with `recovers` set works normally once the faults end. */
enum device_kind {
	DEVICE_OK,
	DEVICE_SLOW,	     /* exceeds the timeout of its fence level, but may still act */
	DEVICE_FAILS,	     /* does nothing and reports failure */
	DEVICE_ACTS_FAILS,   /* switches the power, but reports failure */
	DEVICE_STAYS_ON,     /* reports success, but the driver then reads it as on */
	DEVICE_FLIPS_ON,     /* reads as off, but the machine powers on again by itself */
	DEVICE_SHARES_POWER, /* loses power together with its host */
	DEVICE_KIND_COUNT_
};
const char *sim_fence_device_kind_name(enum device_kind kind);

#define SIM_LEVELS_MAX	  3
#define SIM_LEVEL_DEVICES 2
#define SIM_FENCED_NODES  8 /* larger clusters have no fence devices */

/* Ways in which a device may be connected to something other than its node (X16 to X18). */
enum device_miswiring {
	MISWIRED_NONE,
	MISWIRED_READS_OFF,	/* an unused outlet, or the BMC of a spare machine */
	MISWIRED_OTHER_MACHINE, /* another running machine's BMC, which reports its own identity */
};

struct sim_device {
	uint8_t kind;	   /* enum device_kind */
	uint8_t miswiring; /* enum device_miswiring; it is never repaired */
	bool recovers;
	uint32_t action_us;   /* time from the command until the power switches */
	uint32_t readback_us; /* time from the power switch until the reply */
};

/* A fence level: a set of devices that must all be off for a node to be off. */
struct sim_level {
	uint8_t n_devices;
	struct sim_device device[SIM_LEVEL_DEVICES];
};

struct schedule {
	uint64_t seed;
	uint8_t theme;
	/* shared by all nodes, except config.self, which is set per node */
	struct core_config config;
	bool group_rules;    /* the schedule has group rules (tests/sim/group_rules_gen.c) */
	bool operations;     /* monitors and cluster commands: tests/sim/operations.c */
	node_mask bpf_nodes; /* nodes with the BPF datapath */
	bool probes;	     /* daemons send BPF probes; if false, no node has the BPF datapath */
	bool watchdog;	     /* a watchdog resets a node whose processes outlive its lease */
	/* the schedule consists of one-way link cuts (tests/sim/partitions.c) */
	bool partitions;
	bool arbiter; /* two nodes with an arbiter: tests/sim/arbiter.c */
	/* FAULT_FRAMES also drops heartbeats and probes, unless they pass the gateway (A27). */
	bool isolated_ports;
	bool exchange_macs;  /* the two nodes know each other's MAC addresses */
	bool impaired_ports; /* the schedule has the port faults of tests/sim/arbiter_net.c */
	/* The schedule has only the faults that tests/sim/qdisk_invariants.c can check. */
	bool qdisk_checks;
	bool started_at_boot; /* systemd starts the services at boot (G22) */
	bool handover;	      /* a running resource is removed from the configuration (C4a) */
	bool by_hand;	 /* services are started and stopped by hand in maintenance mode (G37) */
	bool failing;	 /* resources break for a while, and nobody reboots a node for that */
	bool every_step; /* every step is checked for lost wake-ups (tests/sim/wakeup.c) */
	bool isolated;	 /* the kernel isolates services when the lease ends (K18) */
	bool clones;	 /* services are promotable clones (G40) */
	bool fencing;	 /* nodes have fence devices */
	bool miswired;	 /* some fence devices are miswired, and all start unverified */
	bool storage_fencing; /* all fence devices cut off storage instead of power (X13) */
	bool fenced_groups; /* Takeover is by lease, but groups with processes need fencing (Q8). */
	/* No node is switched on by hand, and a node that has lost its power stays off. */
	bool unattended;
	uint8_t shared_links; /* the heartbeat links that are on the clients' network (A28) */
	bool client_links;    /* client links fail (tests/sim/client_links.c) */
	bool unfiltered;      /* no BPF datapath means no lease filter (tests/sim/unfiltered.c) */
	bool system_disks;    /* nodes report their disk faults (tests/sim/system_disk.c) */
	bool member_changes;  /* nodes and votes change (tests/sim/member_change.c) */
	bool has_spare;	      /* the last node is added later */
	bool removes_node;    /* leaving_node is removed while it is down */
	uint8_t leaving_node;
	bool takeover_changes;
	bool margins; /* Those changes keep takeover by lease, and lengthen its margin (J11). */
	node_mask witnesses;	  /* the witnesses without the cluster key (tests/sim/witness.c) */
	bool hostile_witness;	  /* tests/sim/hostile_witness.c */
	bool sites;		  /* this is one of two clusters: tests/sim/sites.c */
	bool replicas_share_link; /* volumes replicate over the first heartbeat link */
	bool state_lost;	  /* all state directories are new, but the volumes have data */
	bool disk_rollbacks; /* replicas have stamps, and their disks may be rolled back (U18) */
	node_mask client_link_down; /* nodes that clients cannot reach after the faults end */
	/* By monitor: the nodes on which its check never passes (M9). */
	node_mask always_failing[SIM_MONITORS_MAX];
	struct sim_level level[SIM_FENCED_NODES][SIM_LEVELS_MAX];
	uint64_t fence_check_us; /* interval between checks of all fence devices */
	/*
	 * The longest lease duration. At each boot, a node picks a duration between the configured
	 * one and this one (P4).
	 */
	uint64_t max_lease_us;
	/* Background conditions, which apply throughout the run. */
	uint64_t delay_us, delay_jitter_us, step_jitter_us, disk_us;
	/*
	 * The nodes in `far` have only the link `far_link`. If there are any, `delay_us` and
	 * `loss_permille` apply to their paths, and the `near` values to all other paths.
	 */
	node_mask far;
	uint8_t far_link;
	uint64_t near_delay_us;
	uint32_t near_loss_permille;
	uint32_t loss_permille, duplicate_permille;
	uint64_t qdisk_io_us;	    /* typical duration of one I/O on the quorum disk */
	uint64_t start_us, stop_us; /* longest start and stop times of a healthy resource */
	uint16_t fragment_bytes;    /* space for records in one datagram; 0: the maximum */
	uint16_t inbox_size;	    /* datagrams buffered per peer and link */
	int32_t rate_ppm[NODES_MAX];
	uint64_t boot_us[NODES_MAX]; /* time of the first boot */
	node_mask absent;	     /* nodes that stay away after the faults have ended */
	uint8_t absence;	     /* enum absence */
	bool last_node; /* All nodes but one are absent until that node has recovered (V17). */
	bool only_departures; /* The only faults are those of schedule_add_departures(). */
	/*
	 * Between the two times below, the groups of healthy_node must stay on it and run nowhere
	 * else (tests/sim/arbiter.c).
	 */
	uint8_t healthy_node;
	uint64_t healthy_from_us, healthy_until_us;
	/* The faults. */
	uint64_t faults_end_us;
	uint64_t quiet_us; /* how long the cluster must stay healthy after recovery */
	size_t n_faults;
	struct fault faults[FAULTS_MAX]; /* ordered by time */
};

struct schedule_options {
	uint64_t seed;
	int theme;	      /* -1 lets the seed choose the theme */
	bool calm;	      /* no background loss, duplicates or jitter */
	uint64_t until_us;    /* end the faults no later than this; 0: no limit */
	uint64_t keep;	      /* bit i: fault i is kept */
	bool kernel;	      /* only faults that exercise the BPF datapath */
	bool no_kernel;	      /* without the BPF datapath and its faults */
	bool cuts;	      /* sets of one-way cuts: tests/sim/partitions.c */
	bool arbiter;	      /* two nodes with an arbiter: tests/sim/arbiter_gen.c */
	bool disk;	      /* two or four nodes with a quorum disk: tests/sim/qdisk_gen.c */
	bool enabled;	      /* systemd starts the services at boot */
	bool handover;	      /* an administrator removes a running resource */
	bool by_hand;	      /* an administrator starts and stops services in maintenance mode */
	bool failing;	      /* the starts or stops of resources fail for a while */
	bool every_step;      /* check every step for lost wake-ups */
	bool isolated;	      /* the kernel isolates services when the lease ends; no watchdog */
	bool parking;	      /* like `isolated`, and most groups have a park_timeout (L30) */
	bool far_witness;     /* witnesses have one link, with delay and loss */
	bool keyless;	      /* the cluster has witnesses without the key: tests/sim/witness.c */
	bool hostile_witness; /* with `keyless`: tests/sim/hostile_witness.c */
	bool clones;	      /* services are promotable clones: tests/sim/clone.c */
	bool client_links;    /* client links fail and recover: tests/sim/client_links.c */
	bool unfiltered;      /* some kernels have no lease filter: tests/sim/unfiltered.c */
	bool system_disks;    /* system disks fail and recover: tests/sim/system_disk.c */
	bool offload;	      /* heartbeat offload: tests/sim/stall_gen.c */
	bool member_changes;  /* votes and nodes change: tests/sim/member_change.c */
	bool margins;	      /* with `member_changes`: the lease margin changes (J11) */
	bool departures;      /* nodes leave one after the other: tests/sim/voters.c */
	bool manual_mode;     /* two nodes without a tie-breaker: tests/sim/voters.c */
	bool fence;	      /* only clusters with fence devices, and faults that need them */
	bool fenced_groups;   /* with `fence`: only some groups need fencing (Q8) */
	bool miswired;	      /* with `fence`: some devices are miswired */
	bool storage_fencing; /* with `fence`: the devices cut off storage */
	bool volumes;	      /* replicated volumes: tests/sim/volume_gen.c */
	bool databases;	      /* with `volumes`: a database instead of DRBD, tests/sim/database.c */
	bool sites;	      /* two clusters of three nodes, one active: tests/sim/sites.c */
};

/* Each of the following functions extends a schedule with one feature, using s->seed. */
void schedule_add_group_rules(struct schedule *s);
void schedule_add_operations(struct schedule *s);
/* Adds the BPF datapath and its faults. With `focused`, drops all other faults. */
void schedule_add_bpf_faults(struct schedule *s, bool focused);
void schedule_add_offload(struct schedule *s);
void schedule_add_client_link_faults(struct schedule *s);
void schedule_add_system_disk_faults(struct schedule *s);
void schedule_add_reservations(struct schedule *s);
void schedule_add_clones(struct schedule *s);
void schedule_add_member_changes(struct schedule *s);
/*
 * Allows changes of the takeover mode only in schedules that can recover from them. Call after all
 * other generators.
 */
void schedule_limit_takeover_changes(struct schedule *s);
/* Adds departures down to one node, and moves the other faults between them. */
void schedule_add_departures(struct schedule *s);
/* In manual mode, may keep a node off until it is replaced, and then boots it without contact. */
void schedule_add_replacement(struct schedule *s);
void schedule_add_disk_replacements(struct schedule *s);
void schedule_add_daemon_kills(struct schedule *s);
/* Turns all fence devices into ones that cut off storage, and makes owners fail repeatedly. */
void schedule_use_storage_fencing(struct schedule *s);
/* Adds periods in which all starts or all stops of a resource fail. */
void schedule_add_broken_resources(struct schedule *s);
/* Adds periods of maintenance mode, in which services are started and stopped by hand. */
void schedule_add_work_by_hand(struct schedule *s);
void schedule_add_handovers(struct schedule *s);
/* Inserts a copy of `f` in the order of time, unless the schedule is full. */
void schedule_insert_fault(struct schedule *s, const struct fault *f);
/* If `enabled`, makes some fence devices miswired and all of them unverified. */
void schedule_add_miswired_devices(struct schedule *s, bool enabled);
/*
 * Adds fence devices to some schedules. With `focused`, adds them to every schedule whose cluster
 * is small enough.
 */
void schedule_add_fencing(struct schedule *s, bool focused);
/*
 * Appends a fault pattern in which the cluster splits in half and each half accepts commands that
 * the other half does not see.
 */
void schedule_add_fence_pattern(struct schedule *s, struct rng *rng);
/* Generates the schedule for `options`. The result depends on nothing else. */
void schedule_generate(const struct schedule_options *options, struct schedule *ret);

/* Generates the schedule for --cuts (tests/sim/partitions.c). */
void partitions_gen_schedule(const struct schedule_options *options, struct schedule *ret);
/*
 * These two functions set up a small cluster. The first generates the timing and the nodes. The
 * second generates the groups, with one resource each, and makes `owner` the preferred node of the
 * first group.
 */
void schedule_init_small_cluster(struct schedule *s, struct rng *rng);
void schedule_init_small_groups(struct schedule *s, unsigned int owner, struct rng *rng);

/*
 * Generates a three-node cluster in which one node leaves and rejoins `flaps` times, to test for
 * memory growth.
 */
void schedule_gen_flap_test(uint64_t flaps, struct schedule *ret);
/* Generates a cluster of `nodes` nodes and 50 groups that start together, with default timing. */
void schedule_gen_startup_test(uint8_t nodes, struct schedule *ret);

const char *fault_to_string(enum fault_type type);
const char *theme_to_string(enum theme theme);
/* Returns the theme with this name, or -1 if there is none. */
int theme_from_string(const char *name);
/* Formats the fault as one readable line. Returns buf. */
char *fault_format(const struct fault *fault, char *buf, size_t size);

/* One link between two nodes, without any faults. */
struct schedule_path {
	bool exists;
	uint64_t delay_us;
	uint32_t loss_permille;
};
struct schedule_path schedule_get_path(const struct schedule *s, unsigned int a, unsigned int b,
				       unsigned int link);

#endif
