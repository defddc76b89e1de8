/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_REPORT_HEALTH_H
#define HF_AGENT_MANAGER_REPORT_HEALTH_H

/*
 * Computes the first line of the status: whether the service is up, and whether it would survive
 * the loss of another node. The functions have no side effects and see only struct health_input, so
 * they can be tested with tables.
 */

#include "include/hardware.h"
#include "include/config_services.h"
#include "include/core.h"
#include "include/hb.h"
#include "include/predict.h"
#include "include/site_pairs.h"

#include <netinet/in.h>

#define HEALTH_TEXT_SIZE 384

/* The levels in order of severity. health_level_to_string() returns the verdict that users see. */
enum health_level {
	HEALTH_HEALTHY,
	/* Shown as "degraded": nothing has failed, but the configuration rules out a failover. */
	HEALTH_LIMITED,
	/* Nothing has failed, but an administrator has taken something out of service. */
	HEALTH_MAINTENANCE,
	/* Something has failed, but the services are up. */
	HEALTH_DEGRADED,
	/* Also shown as "degraded"; in addition, one more failure could stop a service. */
	HEALTH_AT_RISK,
	HEALTH_NO_QUORUM, /* This node may run no groups, and does not know whether others do. */
	HEALTH_DOWN,	  /* A group that should run is known not to be running. */
	HEALTH_LEVEL_COUNT_
};

enum problem_code {
#define PROBLEM(id, ...) PROBLEM_##id,
#include "agent/manager/report/health_codes.h"
#undef PROBLEM
	PROBLEM_COUNT_
};

extern const struct problem_type {
	const char *code, *object; /* `object` is the type of the object, such as "node". */
	enum health_level severity;
	bool local;   /* Other nodes cannot observe the problem. */
	bool setting; /* The problem does not affect `all_working`. */
} health_problem_types[PROBLEM_COUNT_];

/* The record of one code and one object (docs/design/problems.md). */
struct health_problem {
	enum problem_code code;
	enum health_level severity;
	char object[NAME_SIZE]; /* "" for the cluster */
	char message[HEALTH_TEXT_SIZE], remedy[HEALTH_TEXT_SIZE];
	uint16_t command; /* the offset of the remedy's HEALTH_COMMAND, or 0 */
};
/* No type has more objects than the monitors. */
#define HEALTH_PROBLEMS_MAX ((size_t)PROBLEM_COUNT_ * MONITORS_MAX)

/* A directory in which a service has stored data that do not move with it (G16d). */
struct health_unprotected_data {
	const char *unit, *directory;
	uint16_t group;
	uint8_t node;
};
#define HEALTH_UNPROTECTED_MAX 64

/* A file system that is nearly full, or will be soon (E36). */
struct health_file_system {
	const char *mount_point;
	const char *volume; /* that holds it, or NULL */
	uint64_t size_bytes, available_bytes;
	uint64_t full_in_us; /* 0 unless its growth will fill it soon */
	uint16_t group;
	bool lacks_inodes;
	bool mounted; /* Otherwise the figures are from its last mount. */
};

struct health_node {
	const char *pool_warning; /* Says how full its thin pool is, if nearly full; or NULL. */
	char name[NAME_SIZE];
	uint32_t votes;
	uint8_t quorum_after_crash; /* `quorum` of struct prediction */
	bool hosts;
	bool usable; /* The node is an online member and can take groups. */
	bool member;
	/* The node was removed and only its ID remains (docs/design/protocol.md, J8). */
	bool removed;
	bool keyless; /* The node runs holdfast-witness on `witness_port`, and not holdfastd. */
	uint16_t witness_port;
	bool leaving, has_reboot_lock;
	/* A node in standby or maintenance mode is assigned no new groups (O7, O8). */
	bool standby, maintenance;
	bool changing; /* The node is starting or stopping. */
	uint8_t state; /* An enum peer_state; PEER_MEMBER for the local node. */
	/*
	 * For each other member, a mask of the configured links between the two nodes that are down
	 * in either direction.
	 */
	uint8_t links_down[NODES_MAX];
	/*
	 * Mask of the links on which most probes from the local node to the described node are
	 * lost.
	 */
	uint8_t links_lossy;
	/*
	 * The following fields help to explain why the node is not a member. The fields above
	 * `reachable` are derived from unauthenticated packets, which can be forged.
	 */
	uint8_t refused; /* Why the node's heartbeats are dropped (enum hb_drop_reason). */
	/* For HB_DROP_ADDRESS: the source address of the heartbeats. */
	char unexpected_address[INET6_ADDRSTRLEN];
	bool one_way;	 /* The node's heartbeats arrive, but it does not receive ours. */
	bool closed;	 /* The node's kernel reports that the heartbeat port is closed. */
	bool firewall;	 /* The node's firewall rejects heartbeats. */
	bool reachable;	 /* The node's heartbeats are accepted; always true for the local node. */
	bool agent_gone; /* The node's kernel replies, but its daemon is not running. */
	bool on_disk;	 /* The node writes to the quorum disk. */
	bool cut_off;	 /* The node writes to the quorum disk but is unreachable on every link. */
	bool off_disk;	 /* The node is a member but has not written to the quorum disk recently. */
	/* The node has quarantined the local node for dropping out repeatedly. */
	bool keeps_us_out;
	node_mask receives_from;
	bool config_differs;
	const char *command_error; /* Reason why commands do not reach this member, or NULL. */
	uint64_t unresponsive_us;  /* How long this member's daemon has been unresponsive, or 0. */
	/* This and the next two fields are as in struct core_peer_info. */
	struct connectivity connectivity;
	bool lacks_lease;
	uint64_t delay_us;
	/*
	 * Network problems that the node reports, indexed by kind; NULL if it does not have that
	 * problem.
	 */
	const char *network[NETWORK_PROBLEM_COUNT_];
	/* Disk paths that the node reports; may contain unused entries. */
	const struct disk_paths *disks;
	uint8_t n_disks;
	/* Any other storage problem that the node reports; NULL or "": none. */
	const char *storage_problem;
	bool pausable; /* It is a virtual machine, as declared or detected (E38). */
	/* Why the node would not rejoin after a restart (P10); NULL or "": no reason is known. */
	const char *restart_problem;
	/* NULL unless the system disk has failed (P12); "" until the event has arrived */
	const char *failed_disk;
	const char *hardware_faults[CONDITION_COUNT_]; /* NULL or "" for an absent fault (P20) */
	bool store_failed; /* The node's last write of its state file has failed. */
	/* Fencing state; see docs/design/fencing.md. */
	uint8_t fence_check;	/* An enum fence_check, combined over all members. */
	uint8_t fence_state;	/* The enum fence_state of an operation that targets this node. */
	uint8_t fence_executor; /* The node that executes that fence operation, or NODE_NONE. */
	uint8_t n_fence_levels;
	/* The node is absent and its lease has expired, so waiting yields no better evidence. */
	bool lease_expired;
	bool fence_pending; /* No member has verified the node's fence devices yet (X16). */
	/* The node still runs although a fence device confirmed it off (X21). */
	bool fence_survived;
	const char *fence_fault; /* Reason why a fencing level is not trusted, or NULL. */
	/* Why the local check of one of its devices has failed, or NULL. */
	const char *fence_error;
	/*
	 * The agent because of which no level can confirm that the node is already off (X26), and
	 * what to use instead. Either may be NULL.
	 */
	const char *blind_agent, *better_agent;
	/* Why the node could not be powered on after fencing, or NULL. */
	const char *fence_on_failure;
	const char *fence_race; /* Why priority_delay is too short for this node (X10), or NULL. */
	bool lost_state; /* The node has lost its state directory and has no vote yet (P7). */
	/*
	 * The node and the local node have been cluster members at the same time since the local
	 * daemon started (X4).
	 */
	bool shared_view;
};

struct health_group {
	/*
	 * The group's state as the core reports it, except that `failed_on` also includes the nodes
	 * from which a location constraint bans the group.
	 */
	struct core_group_info;
	char name[NAME_SIZE];
	bool wanted;
	uint8_t owner; /* The assigned node, or NODE_NONE. */
	bool failover_manual;
	bool needs_fencing; /* An expired lease is not enough for its takeover (Q8). */
	struct group_prediction failover; /* Set only by health_input_predict_failovers(). */
	node_mask allowed; /* Nodes that may run the group and have replicas of its volumes. */
	/* Each node's message about its unmet prerequisite; NULL if unknown. */
	const char *prereq_text[NODES_MAX];
	const char *difference[NODES_MAX]; /* How each standby differs from the owner, or NULL. */
	const char *obstacle[NODES_MAX];   /* Why its rehearsal fails there, or NULL. */
	const char *unchecked[NODES_MAX];  /* Why it cannot be compared, or NULL. */
	struct health_standby {
		const char *files_reason; /* Why it does not follow the owner (G16f), or NULL. */
		bool has_conflict;
	} standbys[NODES_MAX];
	const char *unfollowed; /* A unit of a service that lacks the key follow_owner, or NULL. */
	const char *risk;	/* A standby's finding about lost writes, or NULL. */
	const char *failure;	/* Reason for the group's last failure; NULL if unknown. */
	bool local_data;	/* A resource has the key local_data. */
	bool best_effort_isolation; /* A resource has that key, so a leak only prevents parking. */
	const char *leak_text;	    /* The finding behind `desired.leak`; NULL if unknown. */
	/*
	 * The name of the resource whose failure `failure` describes, or NULL. `failed_service` is
	 * that resource's program, unit or address.
	 */
	const char *failed_resource;
	char failed_service[HEALTH_TEXT_SIZE];
	bool failed_has_journal;   /* That resource runs programs whose output is in the journal. */
	const char *blind_monitor; /* A resource whose monitor always reports "running", or NULL. */
	const char *undeclared_guest; /* A resource that needs the key `guests` (G34b), or NULL. */
	const char *one_way;	    /* A floating IP without a route back on this node, or NULL. */
	unsigned int one_way_table; /* A routing table for that route. */
	const char *exposed_disk;   /* A disk with neither a reservation nor fencing, or NULL. */
	bool exposed_by_agent;	    /* That disk is an OCF resource. */
	/* Name of a resource of the running group that a command has stopped, or "". */
	char stopped[NAME_SIZE];
	uint16_t n_stopped;   /* Number of resources that a command has stopped. */
	uint16_t n_resources; /* Total number of resources. */
	/* A command has stopped this group, which would otherwise start automatically. */
	bool stopped_by_command;
	bool still_runs;      /* The resource in `stopped` may still be running. */
	const char *stopping; /* A resource that is being stopped on the group's node, or NULL. */
	const char
		*left_failed; /* A failed resource that maintenance mode leaves alone, or NULL. */
	const char *failed_part_name; /* Set if `partly_failed` is. */
	node_mask stop_failed_on;     /* members on which a resource has failed to stop */
	/* A resource whose probe has failed on the members in `unknown_on` (G22b), or NULL. */
	const char *unknown;
	node_mask unknown_on;
	struct config_violation violation; /* a rule that forbids it to run on `current` */
	node_mask late_writers; /* nodes that may have queued writes for a reserved disk (E16) */
};

/* The availability of a group to its clients, from best to worst. */
enum group_service {
	SERVICE_OFF, /* The group is not supposed to run. */
	SERVICE_ELSEWHERE,
	SERVICE_ONLINE,
	SERVICE_PARTLY,
	SERVICE_PARTLY_FAILED, /* A service runs beside a failed resource (G20a). */
	SERVICE_FULL,
	SERVICE_STOPPED,
	SERVICE_ANSWERED,
	SERVICE_STARTING,
	SERVICE_UNREACHED,
	SERVICE_UNKNOWN,
	SERVICE_DOWN,
	SERVICE_FAILED, /* The group is down because it has failed on every available node. */
	SERVICE_COUNT_
};

struct health_monitor {
	char name[NAME_SIZE];
	bool critical;
	uint8_t gate;	/* enum location_constraint */
	uint16_t group; /* The monitor's group, or UINT16_MAX. */
	node_mask in_error, in_caution, suspended, failing;
};

#define HEALTH_WARNINGS_MAX 8

struct health_volume {
	struct core_volume_info;
	char name[NAME_SIZE];
	node_mask replicas; /* Nodes that have a replica. */
	uint16_t group;	    /* The group that starts the volume, or UINT16_MAX. */
	bool deleted;
	/* This entry is a database, which is evaluated like a volume (docs/design/postgres.md). */
	bool database;
	uint64_t stale_us; /* Time since a replica was lost; 0 if none was, or if unknown. */
	uint64_t left_us;  /* Remaining time of the current resync; 0 if unknown. */
	const char *problem[NODES_MAX]; /* Reason why each replica does not work, or NULL. */
	const char *difference;		/* What a verification has found (U19), or NULL. */
	uint8_t pair;			/* enum pair_state */
	const char *site;		/* The site to which the volume is replicated. */
	const char *restore_snapshot;	/* The snapshot that is being restored, or NULL. */
	uint64_t pair_old_us;		/* Lag of the replica at the other site; 0 if unknown. */
	/* Warnings about a database, which do not affect its ability to fail over. */
	const char *warnings[HEALTH_WARNINGS_MAX];
	uint8_t warning_nodes[HEALTH_WARNINGS_MAX], n_warnings;
};

struct health_input {
	struct core_self_info;
	/* Space for HEALTH_PROBLEMS_MAX records of health_evaluate(), or NULL to get none. */
	struct health_problem *problem_buffer;
	uint8_t self;
	bool starting; /* The cluster is still waiting for nodes after a cold start. */
	/*
	 * The nodes that, according to their heartbeats, have formed a cluster without this node.
	 */
	node_mask elsewhere;
	uint16_t port;	       /* UDP port for heartbeats. */
	uint16_t channel_port; /* TCP port for commands. */
	const char *key_file;
	bool store_ok;
	uint8_t self_mode; /* enum node_mode */
	bool suspended;	   /* The cluster is in maintenance mode. */
	/* Fencing is configured for takeovers, or as the tie-breaker. */
	bool takeover_fence, fence_tie;
	bool could_use_lease; /* The nodes and the tie-breaker would permit takeover by lease. */
	bool missed_config;   /* This node lacks the agreed configuration (C2). */
	bool manual_mode; /* Only an administrator can replace the node that has the vote (V18). */
	/* State of the arbiters, which are the tie-breaker of a two-node cluster (A1). */
	bool arbiter; /* At least one arbiter is configured. */
	/* Name of the other node if this node is waiting for it (A12); otherwise NULL. */
	const char *awaited;
	bool arbiter_answers;	 /* At least one arbiter replies. */
	bool arbiter_is_local;	 /* The arbiter that does not reply is an address of this node. */
	char arbiter_silent[48]; /* The first arbiter that does not reply, or empty. */
	/* The address of the most reliable arbiter if it loses too many pings; otherwise empty. */
	char arbiter_partly[48];
	unsigned int arbiter_percent; /* Percentage of pings that the best arbiter answers. */
	struct {
		uint8_t state;	     /* enum qdisk_state */
		node_mask holders;   /* Other nodes that may hold the quorum disk's vote. */
		const char *problem; /* Why the quorum disk is unusable; empty if unknown. */
	} disk;
	uint16_t ratio; /* Timeout multiplier; 0 and 1 both leave the timeouts unchanged. */
	uint64_t ratio_left_us;
	const char *etcd_warning; /* Warning about an impending etcd problem, or NULL. */
	/*
	 * This site stays active without etcd because the other site has promised to stay passive.
	 */
	bool by_peer_lease;
	/* This site was active, but now neither etcd nor the other site replies. */
	bool unconfirmed;
	/*
	 * The other site is active or becoming active, so groups that need the active site do not
	 * run here.
	 */
	bool passive;
	uint8_t n_nodes;
	uint16_t n_groups;
	uint16_t n_monitors;
	uint8_t n_volumes;
	/* Why this node may not see what its services write (G16d), or NULL. */
	const char *observer_limitation;
	const char *node_differences[NODES_MAX]; /* What each node lacks (G16f), or NULL. */
	uint8_t n_unprotected;
	struct health_unprotected_data unprotected[HEALTH_UNPROTECTED_MAX];
	uint16_t n_filling;
	struct health_file_system filling[RESOURCES_MAX];
	struct health_node nodes[NODES_MAX];
	struct health_group groups[GROUPS_MAX];
	struct health_monitor monitors[MONITORS_MAX];
	struct health_volume volumes[VOLUMES_MAX];
};

/* If there are more reasons, the last entry says how many were omitted. */
#define HEALTH_REASONS_MAX 16

struct health_report {
	enum health_level level; /* the highest severity */
	bool all_working;	 /* All problems, if any, are due to settings. */
	char text[HEALTH_TEXT_SIZE];
	struct health_problem *problems;
	/* The newest finding, and the first that keeps a service down until its remedy is run. */
	struct health_problem newest, blocker;
	size_t n_problems, n_reasons, n_omitted;
	char reasons[HEALTH_REASONS_MAX][HEALTH_TEXT_SIZE];
};

void health_evaluate(const struct health_input *input, struct health_report *ret);
/*
 * Like health_evaluate(), but reports only the problems that currently delay a failover or a
 * command.
 */
void health_evaluate_blockers(const struct health_input *input, struct health_report *ret);
/* Returns whether planned work explains the problem. The caller applies the grace period. */
bool health_is_planned(const struct health_input *input, const struct health_problem *problem);
const char *health_level_to_string(enum health_level level);
/*
 * Formats the reason why a group is not started, phrased as the end of a sentence. Returns "" if
 * the group is not blocked. Depending on the reason, `other` names the group that is being waited
 * for or the host that answers for the floating IP. It may be NULL.
 */
char *health_format_block_reason(enum group_block block, const char *other,
				 char text[HEALTH_TEXT_SIZE]);

/* Returns true and formats a message if the node has a network problem that is only a warning. */
bool health_format_network_warning(const struct health_input *input, uint8_t node,
				   enum network_problem kind, char ret[HEALTH_TEXT_SIZE]);

/*
 * Returns why this node cannot use the quorum disk. Returns NULL if the disk is usable or no quorum
 * disk is configured.
 */
const char *health_qdisk_problem(const struct health_input *input);

/* Returns "volume" or "database". */
const char *health_volume_type_name(const struct health_volume *volume);
/* Returns true if no node has been chosen yet to provide the database's data. */
bool health_is_new_database(const struct health_volume *volume);
/* Returns the state of one replica: "in-sync", "syncing", "stale", and so on. */
const char *health_replica_state_name(const struct health_input *input,
				      const struct health_volume *volume, uint8_t node);
bool health_is_resyncing(const struct health_volume *volume, uint8_t node);
/* Returns how much of the slowest new replica has been zeroed, or 100 if none is being zeroed. */
unsigned int health_get_creation_percent(const struct health_volume *volume);
/* Returns the working standbys that need not be in sync, as they are out of service (U38). */
node_mask health_get_uncounted_replicas(const struct health_volume *volume);
/* Formats a text such as "0/3000060 on timeline 2". Returns `ret`, or NULL if it is unknown. */
#define HEALTH_POSITION_SIZE 48
const char *health_format_wal_position(struct log_position position,
				       char ret[static HEALTH_POSITION_SIZE]);
/* Reports the problems of a single volume. */
void health_check_volume(const struct health_input *input, const struct health_volume *volume,
			 struct health_report *report);

/* Formats the cause of a predicted outage as the end of a sentence, and returns `text`. */
char *health_format_outage_cause(const struct health_input *input, const struct group_prediction *p,
				 char text[HEALTH_TEXT_SIZE]);
/* Returns the node that would serve a running group if the group's node failed, or NODE_NONE. */
uint8_t health_get_failover_node(const struct health_input *input,
				 const struct health_group *group);
/* Returns false if the node has no fence device, or none that is verified and responds. */
bool health_is_fenceable(const struct health_node *node);

enum group_service health_classify_group(const struct health_input *input,
					 const struct health_group *group);
const char *health_service_name(enum group_service service);
/* Returns true if clients get at least partial service. */
bool health_is_serving(enum group_service service);

/* ---- Shared by the files of the health check ---- */

/* Begins a command that ends a remedy, and that a client may offer without further judgement. */
#define HEALTH_COMMAND_MARK "\037"
#define HEALTH_COMMAND	    HEALTH_COMMAND_MARK "holdfast "

/*
 * Reports a problem of the named object. A newline separates the message from the remedy. Important
 * problems must come first, because the list of reasons is cut off. Fills in the texts of `p`.
 */
void health_add_problem(struct health_report *report, struct health_problem *p, const char *object,
			const char *format, ...) __attribute__((format(printf, 4, 5)));
#define health_add_as(report, level, id, ...)                                                   \
	health_add_problem(report, &(struct health_problem){.code = (id), .severity = (level)}, \
			   __VA_ARGS__)
/* Reports a problem with the usual severity of its code. */
#define health_add(report, code, ...) \
	health_add_as(report, health_problem_types[code].severity, code, __VA_ARGS__)
/* Notes that a service stays down until the remedy of the newest finding is run, if it has one. */
void health_require_action(struct health_report *report);
/* Like health_add(), followed by health_require_action(). */
#define health_add_blocker(report, ...) \
	(health_add(report, __VA_ARGS__), health_require_action(report))
/* Reports that an administrator must act, if health_require_action() has found a reason. */
void health_check_required_action(const struct health_input *input, struct health_report *report);
void health_format(char text[HEALTH_TEXT_SIZE], const char *format, ...)
	__attribute__((format(printf, 2, 3)));
bool health_is_report_current(const struct health_input *input, uint8_t node);
/*
 * health_format_node_names() formats node names as "n1, n2", ending with "..." if they do not fit.
 */
#define HEALTH_NAMES_SIZE (HEALTH_TEXT_SIZE / 2)
char *health_format_node_names(const struct health_input *input, node_mask nodes,
			       char text[HEALTH_NAMES_SIZE]);
/* Adds a problem and its cause to the report if this node may not run groups. */
void health_check_quorum(const struct health_input *input, struct health_report *report);
/* Reports nodes that are not members. */
void health_check_absent_nodes(const struct health_input *input, struct health_report *report);
/* Reports nodes that are leaving or out of service, or have link problems. */
void health_check_nodes(const struct health_input *input, struct health_report *report);
/* Reports nodes that do not reach the arbiter, or whose heartbeats are too slow for a lease. */
void health_check_connectivity(const struct health_input *input, struct health_report *report);
/* Reports failed or missing paths to shared disks, and other storage problems. */
void health_check_storage(const struct health_input *input, struct health_report *report);
void health_check_hardware(const struct health_input *input, struct health_report *report);
void health_check_fill_levels(const struct health_input *input, struct health_report *report);
void health_check_unresponsive(const struct health_node *node, struct health_report *report);
/* Returns true if there is any sign that the node is powered on, even if it is unreachable. */
bool health_node_has_power(const struct health_node *node);
/*
 * Returns true if the node accepts no groups because an administrator took it out of service,
 * rather than because of a fault.
 */
bool health_is_planned_absence(const struct health_node *node);
/* Returns true if every node reports that its cluster service is stopped. */
/* Like config_runs_daemon(). */
bool health_node_runs_daemon(const struct health_node *n);
bool health_all_nodes_stopped(const struct health_input *input);
void health_check_all_volumes(const struct health_input *input, struct health_report *report);
/* Returns true if a volume of the group is being created. */
bool health_group_awaits_volume(const struct health_input *input, const struct health_group *group);
void health_check_placement(const struct health_input *input, struct health_report *report);
void health_check_fencing(const struct health_input *input, struct health_report *report);
/* Reports a fence operation that targets the node. */
void health_check_fence_operation(const struct health_input *input, const struct health_node *node,
				  struct health_report *report);
void health_check_qdisk(const struct health_input *input, struct health_report *report);
/*
 * Reports a cluster that is split into equal halves, or that is waiting for a node that it has
 * never seen.
 */
void health_check_even_split(const struct health_input *input, struct health_report *report);
/* Describes a group that cannot start because `node` may still run it. */
void health_describe_may_still_run(const struct health_input *input, const char *group,
				   uint8_t node, char text[HEALTH_TEXT_SIZE]);

#endif
