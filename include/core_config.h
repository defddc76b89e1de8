/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_CONFIG_H
#define HF_CORE_CONFIG_H

/* What the core is told of the configuration, once, at its beginning. Structures without a name
 * stand for their members, here and in include/config.h. */

#include "include/cluster.h"

#define FENCE_LEVELS_MAX	8
#define FENCE_LEVEL_DEVICES_MAX 8

struct core_node_config {
	char name[NAME_SIZE];
	uint32_t votes;
	bool hosts;   /* false: a witness, which votes and grants but never holds a group */
	bool removed; /* only its number is left (rule J8) */
	uint8_t n_fence_levels;
	uint8_t storage_levels; /* bit by level: it cuts off storage, not power (rule X13) */
	/* bit by level: not verified (rule X16), until CORE_EVENT_FENCE_CHECK says otherwise */
	uint8_t unverified_levels;
	uint64_t fence_timeout_us[FENCE_LEVELS_MAX]; /* of one try of a level */
	uint64_t fence_delay_us;		     /* in a tie (rule X10) */
};

#define GROUP_WAITS_MAX 8
#define EXCLUSIONS_MAX	32
#define FAILOVERS_NODES UINT8_MAX /* as a threshold: the number of nodes of the group */

/* On which occasions a group waits for others to stop before it stops. */
enum stop_wait { STOP_WAIT_CLUSTER = 1, STOP_WAIT_NODE = 2, STOP_WAIT_GROUP = 4 };

struct core_group_config {
	char name[NAME_SIZE];
	bool site; /* it runs only at the site that is active */
	bool autostart;
	bool failover_manual;	/* lost or failed: stays down until a command (rule G8) */
	bool failback;		/* moves to a better node of its list by itself (rule G9) */
	uint8_t failover_limit; /* failovers by failures within failover_window_us; 0: no limit */
	uint64_t failover_window_us;
	uint8_t n_nodes;
	uint8_t nodes[NODES_MAX]; /* allowed owners, best first */
	/* rule G13: waits for these groups to be online, or offline */
	uint8_t n_start_after, n_stop_after;
	uint16_t start_after[GROUP_WAITS_MAX], stop_after[GROUP_WAITS_MAX];
	bool start_same_node;	  /* they must be online on the node where this one is to start */
	bool start_wait_continue; /* when start_wait_us is over start anyway; else give up */
	uint8_t stop_wait_when;	  /* enum stop_wait, as bits */
	uint64_t start_wait_us, stop_wait_us;
};

/* Groups that must not run on the same node (rule G11). */
struct core_exclusion_config {
	bool absolute; /* never; else only while another node is free */
	uint8_t groups[GROUPS_MAX / 8];
};

/* What is done when nothing else has helped (spec/clusterpro.md, section 7.2). */
enum final_action {
	FINAL_NONE,	/* code 1: the group stays as it is, nothing more is started */
	FINAL_CONTINUE, /* code 0: go on with the next resource */
	FINAL_STOP_GROUP,
	FINAL_STOP_SERVICE,
	FINAL_SHUTDOWN,
	FINAL_REBOOT,
	FINAL_STOP_RESOURCE, /* code 16, monitors only */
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
const char *final_action_to_string(enum final_action action);

struct core_resource_config {
	char name[NAME_SIZE];
	uint16_t group;
	bool address;	 /* a floating IP: given up first, and at once, when the lease is lost */
	bool everywhere; /* on all nodes of its group (rule G40); the core decides nothing by it */
	uint8_t start_retries;
	uint8_t stop_retries; /* at once, before it counts as failed (then every 30 s) */
	uint8_t failovers;    /* of its group by a failed start, then start_final */
	uint8_t start_final;  /* enum final_action */
	uint8_t stop_final;
	bool final_alone; /* final actions also when no other node is healthy */
	/* A failed stop that keeps the group from another node ends in a watchdog reset (E13). */
	bool reset_if_blocking;
	uint8_t n_deps;
	uint16_t deps[DEPS_MAX]; /* resources of the same group, with lower indexes */
	uint64_t start_timeout_us;
	uint64_t stop_timeout_us;
};

enum recovery_target { RECOVER_NOTHING, RECOVER_RESOURCE, RECOVER_GROUP, RECOVER_NODE };

/* Programs that are run before a step of a recovery, as bits of `scripts` (rule M5). */
enum recovery_step { RECOVERY_RESTART, RECOVERY_FAILOVER, RECOVERY_FINAL, RECOVERY_STEP_COUNT_ };

/* The group of a monitor is not to run where that fails (rule M8), or best elsewhere (rule M9). */
enum location_constraint { LOCATION_NONE, LOCATION_REQUIRED, LOCATION_PREFERRED };

struct core_monitor_config {
	char name[NAME_SIZE];
	node_mask nodes;	  /* where it checks */
	uint16_t active_group;	  /* checks only while this group is online here; or UINT16_MAX */
	uint16_t active_resource; /* or while this resource is; both UINT16_MAX: always */
	uint8_t recovery;	  /* enum recovery_target */
	uint16_t target;	  /* index of the resource or group */
	uint8_t restarts;	  /* of the target in place */
	uint8_t failovers;	  /* of its group, after the restarts; may be FAILOVERS_NODES */
	uint8_t final;		  /* enum final_action, after the failovers */
	bool final_alone;
	bool critical;	 /* a node on which it fails is given no group (rule G5) */
	uint8_t gate;	 /* enum gate: what it means for `gated` where it fails */
	uint16_t gated_group;	 /* group; UINT16_MAX: every group */
	uint64_t lag_us; /* so much later another node may say the same of the same cause */
	uint8_t scripts; /* bit of an enum recovery_stage: run one before */
	uint64_t script_timeout_us;
};

/* A replicated volume (docs/volumes.md). */
struct core_volume_config {
	char name[NAME_SIZE];
	node_mask replica_nodes;  /* nodes that have one */
	uint16_t resource; /* that promotes it; UINT16_MAX: none does */
	bool paired;	   /* with one of another site, which may have it in use instead (Y5) */
	bool database;	   /* its copies connect only when one is promoted (rule U23) */
	uint32_t id;	   /* never that of another one */
};

enum takeover { TAKEOVER_FENCE, TAKEOVER_LEASE };

struct core_timing {
	uint64_t interval_us;	     /* between beats */
	uint64_t timeout_us;	     /* silence that counts as failed; at least 3 intervals */
	uint64_t stall_timeout_us;   /* a stalled agent counts as failed; at least timeout_us */
	uint64_t lease_us;	     /* L, at least timeout_us */
	uint64_t lease_margin_us;    /* added to every wait for a lease to run out */
	uint32_t drift_ppm;	     /* bound on the relative rate error of two clocks */
	uint32_t late_percent;	     /* of timeout_us: warn when a beat is later */
	uint64_t startup_wait_us;    /* for absent nodes, when the whole cluster starts */
	uint64_t request_timeout_us; /* until a command is answered ANSWER_TIMEOUT */
	uint32_t flap_limit;	     /* departures within flap_window_us before quarantine */
	uint64_t flap_window_us;
	uint64_t quarantine_us; /* the first one; doubles each time */
	uint64_t quarantine_max_us;
	uint64_t failure_expiry_us; /* online for so long, a group forgets failures; 0: never */
};

/* Rule A22: an arbiter without a vote counts as lost after this time at the earliest. */
#define ARBITER_NO_VOTE_TIMEOUT_US USEC_PER_SEC

struct core_config {
	struct core_timing;
	uint8_t n_nodes;
	uint8_t self; /* index in nodes */
	uint8_t n_links;
	uint16_t n_groups;
	uint16_t n_resources;
	uint16_t n_monitors;
	uint8_t n_exclusions;
	uint8_t n_volumes;  /* not with an arbiter (rule U11) */
	uint8_t takeover;   /* enum takeover: which proof a lost owner needs */
	bool arbiter;	    /* two nodes, and an address that shows which one is cut off (A1) */
	bool pings_arbiter; /* it has no vote, but shows which nodes clients can reach (A23) */
	uint64_t disk_timeout_us; /* how long a hold on the quorum disk lasts (B5); 0: no disk */
	/* two sites, one active (docs/sites.md) */
	bool site;		   /* there is another site */
	bool site_odd;		   /* the switches that this one makes have odd numbers */
	uint64_t site_lease_us;	   /* of the record in etcd; 0: there is none */
	uint64_t site_margin_us;   /* time for groups to stop when the site's lease is over */
	uint64_t site_failover_us; /* a site that is lost for so long can be replaced */
	uint64_t site_wait_us;	   /* for the other site, after a start of the whole cluster */
	uint64_t config_hash;
	uint64_t safety_hash;
	uint64_t objects_hash;
	uint64_t config_generation; /* of this configuration; 0: none was ever applied */
	uint64_t offload_interval_us;	    /* between vectors while nothing happens (K19); 0: no lull */
	bool kernel;		    /* this node has the kernel path (rules K1 to K12) */
	bool probes;		    /* the caller asks core_probe() with each SEND: for replays */
	/* docs/fencing.md */
	bool fence_tie;		      /* exactly half of the votes may fence the others (X8) */
	bool fence_reboot;	      /* switch on again what was confirmed off (X7b) */
	uint8_t fence_retries;	      /* of one level, at once */
	uint8_t quorum_loss;	      /* enum final_action, when the lease is lost (W5) */
	uint64_t fence_retry_wait_us; /* after all levels have failed; grows tenfold (X7) */
	uint64_t fence_priority_us;   /* rule X10 */
	struct core_node_config nodes[NODES_MAX];
	struct core_group_config groups[GROUPS_MAX];
	struct core_resource_config resources[RESOURCES_MAX];
	struct core_monitor_config monitors[MONITORS_MAX];
	struct core_exclusion_config exclusions[EXCLUSIONS_MAX];
	struct core_volume_config volumes[VOLUMES_MAX];
};

#endif
