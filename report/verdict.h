/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_REPORT_VERDICT_H
#define HF_AGENT_REPORT_VERDICT_H

/*
 * The one line that a status begins with: is the service up, and what would one more lost node
 * do to it? Pure: it sees what is copied into the facts, so tests are tables.
 */

#include "include/core.h"
#include "include/hb.h"
#include "include/pairs.h"

#include <netinet/in.h>

/*
 * The exit codes of `holdfast status`. The worst is not the greatest number: what is known to be
 * down is told before what could become so.
 */
enum health_level {
	HEALTH_HEALTHY,
	HEALTH_DEGRADED,    /* something is lost, the service is up and protected */
	HEALTH_DOWN,	     /* a group that should run does not */
	HEALTH_UNPROTECTED, /* no quorum here; or one more lost node would stop it */
	HEALTH_LEVEL_COUNT_
};

struct health_node {
	char name[NAME_SIZE];
	uint32_t votes;
	bool hosts;
	bool usable; /* member of the view and ONLINE: it can take groups */
	bool member;
	bool removed; /* only its number is left (docs/protocol.md, J8) */
	bool leaving;
	bool changing; /* it is starting or stopping */
	uint8_t state; /* enum peer_state; of self: PEER_MEMBER */
	/* by member: the configured links between the two that do not work, or one way only */
	uint8_t links_down[NODES_MAX];
	uint8_t links_lossy; /* a bit for each link from this node to it that loses most probes */
	/* why it is no member, as far as can be told; anybody can forge those before `reached` */
	uint8_t refused;			/* enum hb_refusal, of its heartbeats that arrive */
	char unexpected_address[INET6_ADDRSTRLEN]; /* HB_DROP_ADDRESS: from there */
	bool one_way;				/* they arrive, and it does not know of this node */
	bool closed;				/* it says that it takes none */
	bool firewall;				/* which forbids them */
	bool reachable;				/* they arrive, and count; of self: true */
	bool agent_gone;			/* only its kernel answers */
	bool on_disk;				/* it writes to the quorum disk, */
	bool cut_off;				/* and is silent on every link */
	bool off_disk;				/* a member that has not for a while */
	bool keeps_us_out;			/* for this node was lost repeatedly */
	node_mask receives_from;
	bool config_differs;
	const char *command_error; /* a member that none reach: why; NULL: they do */
	uint64_t unresponsive_us;	 /* a member: for how long its agent has not run; 0: it does */
	bool ineligible;		 /* a critical monitor is in error on it: it is given no group */
	struct connectivity connectivity; /* these three as in struct core_peer_info */
	bool lacks_lease;
	uint64_t delay_us;
	const char *network[NETWORK_PROBLEM_COUNT_]; /* by its own report; NULL: no such problem */
	const struct disk_paths *disks; /* by its own report; may have unused entries */
	uint8_t n_disks;
	const char *storage_problem; /* NULL or "": none */
	/* docs/fencing.md */
	uint8_t fence_check;	      /* enum fence_check, over all members */
	uint8_t fence_state;	      /* enum fence_state, of an order to fence it */
	uint8_t fence_executor;	      /* node or NODE_NONE */
	bool fence_pending;	      /* no member has verified its devices yet (X16) */
	bool fence_survived;	      /* it was confirmed off in its present incarnation (X21) */
	const char *fence_fault;      /* why a level is not trusted; NULL: none is faulty */
	const char *fence_on_failure; /* why it could not be switched on again; NULL */
	bool lost_state;		      /* it has lost its state, and does not count yet (P7) */
	bool shared_view; /* was in a view with this node since its agent started (X4) */
};

struct health_group {
	struct core_group_info; /* failed_on: or kept out by a gate */
	char name[NAME_SIZE];
	bool wanted;
	uint8_t owner; /* where it is to be: node or NODE_NONE */
	bool failover_manual;
	node_mask allowed;		      /* and has a copy of its volumes */
	const char *prereq_text[NODES_MAX]; /* NULL: not known */
	const char *failure;		      /* why it failed last; NULL: not known */
	const char *blind_monitor; /* a resource whose monitor always says "running"; or NULL */
	char stopped[NAME_SIZE];   /* a resource that a command stopped while the group runs; "" */
	uint16_t n_stopped;	   /* of them, */
	uint16_t n_resources;	   /* and of all */
	bool stopped_by_command;   /* the whole group, which starts by itself otherwise */
	bool still_runs;	   /* it did not stop */
	const char *stopping;	/* a resource that is being stopped where the group is; or NULL */
	node_mask late_writers; /* nodes that may have queued writes for a reserved disk (E16) */
};

/* What clients get of a group, the worse the later. */
enum group_service {
	SERVICE_OFF, /* it is not wanted */
	SERVICE_ELSEWHERE,
	SERVICE_ONLINE,
	SERVICE_PARTLY,
	SERVICE_FULL,
	SERVICE_STOPPED,
	SERVICE_ANSWERED,
	SERVICE_STARTING,
	SERVICE_UNREACHED,
	SERVICE_UNKNOWN,
	SERVICE_DOWN,
	SERVICE_COUNT_
};

struct health_monitor {
	char name[NAME_SIZE];
	bool critical;
	uint8_t gate;	/* enum gate */
	uint16_t group; /* that it is for; UINT16_MAX: none */
	node_mask in_error, suspended, failing;
};

struct health_volume {
	struct core_volume_info;
	char name[NAME_SIZE];
	node_mask replicas; /* nodes that have one */
	uint16_t group;	  /* that starts it; UINT16_MAX: none does */
	bool deleted;
	bool database;			/* no volume, but judged alike (docs/postgres.md) */
	uint64_t stale_us;		/* since a copy was lost; 0: never, or nobody knows */
	uint64_t left_us;		/* of what is copied now; 0: this node does not know */
	const char *problem[NODES_MAX]; /* why a copy does not work; NULL: it does */
	uint8_t pair;			/* enum pair_state */
	const char *site;		/* that it is paired with */
	const char *restore_snapshot;		/* the snapshot whose data it gets first; NULL: none */
	uint64_t pair_old_us;		/* what its copy lacks, in time; 0: not known */
};

struct health_input {
	struct core_self_info;
	uint8_t self;
	bool starting;	       /* the start-up wait is not over */
	node_mask elsewhere;   /* members of a view that this node is told of and not in */
	uint16_t port;	       /* of heartbeats */
	uint16_t channel_port; /* of commands; TCP */
	const char *key_file;
	bool store_ok;
	uint8_t self_mode;		/* enum node_mode */
	bool suspended;			/* the whole cluster */
	bool takeover_fence, fence_tie; /* as configured */
	/* two nodes without a third (rule A1) */
	bool arbiter;		      /* there are some */
	const char *awaited;	      /* the other node, if rule A12 waits for it; else NULL */
	bool arbiter_answers;	      /* one of them at least */
	bool arbiter_is_local;	      /* of the one that does not: it is an address of this node */
	char arbiter_silent[48];      /* the first that does not answer; "" */
	char arbiter_partly[48];      /* the best one that does leaves too many questions; "" */
	unsigned int arbiter_percent; /* of the questions, that this one answers */
	struct {
		uint8_t state;	     /* enum disk_state */
		node_mask holders;   /* others who may have its vote */
		const char *problem; /* why it is lost; "": that is not known */
	} disk;
	uint16_t ratio; /* of timeouts; 0 and 1: as configured */
	uint64_t ratio_left_us;
	const char *etcd_warning; /* what it answers tells of a trouble that comes; NULL */
	bool by_peer_lease;	  /* this site is the active one without etcd, by the other one's word */
	bool unconfirmed; /* it was, and neither of them answers now */
	bool passive;	  /* another site is active, or about to be: its groups do not run here */
	uint8_t n_nodes;
	uint16_t n_groups;
	uint16_t n_monitors;
	uint8_t n_volumes;
	uint8_t pool_used; /* by thin volumes, on this node: percent */
	struct health_node nodes[NODES_MAX];
	struct health_group groups[GROUPS_MAX];
	struct health_monitor monitors[MONITORS_MAX];
	struct health_volume volumes[VOLUMES_MAX];
};

#define HEALTH_TEXT_SIZE   256
#define HEALTH_REASONS_MAX 16 /* a last one says how many more there are */

struct health_report {
	enum health_level level;
	char text[HEALTH_TEXT_SIZE];
	size_t n_reasons;
	char reasons[HEALTH_REASONS_MAX][HEALTH_TEXT_SIZE];
};

void health_evaluate(const struct health_input *input, struct health_report *ret);
/* Only the reasons that hold up changes now. */
void health_evaluate_blockers(const struct health_input *input, struct health_report *ret);
const char *health_level_to_string(enum health_level level);
/* Why a group that should run is not started, as the end of a sentence; `other`:
 * the group it waits for, or who answers for its floating IP, or NULL. "" if it is not blocked. */
char *health_format_block_reason(enum group_block block, const char *other, char text[HEALTH_TEXT_SIZE]);

/* Whether a node has a network problem that is a warning and does not change the level. */
bool health_format_network_warning(const struct health_input *facts, uint8_t node,
			     enum network_problem kind, char ret[HEALTH_TEXT_SIZE]);

/* Why this node cannot use the quorum disk; NULL: it can, or there is none. */
const char *health_qdisk_problem(const struct health_input *facts);

/* "volume" or "database". */
const char *health_volume_type_name(const struct health_volume *volume);
/* Nobody has said yet which node has its data. */
bool health_is_new_database(const struct health_volume *volume);
/* The state of one copy: "complete", "copying", "old", ... */
const char *health_replica_state_name(const struct health_input *facts, const struct health_volume *volume,
			 uint8_t node);
/* Only what is wrong with this volume. */
void health_check_volume(const struct health_input *facts, const struct health_volume *volume,
			  struct health_report *verdict);

enum group_service health_classify_group(const struct health_input *facts, const struct health_group *group);
const char *health_service_name(enum group_service service);
/* Clients get at least some of it. */
bool health_is_serving(enum group_service service);

/* ---- inside: verdict_node.c, verdict_volume.c ---- */

void health_add_reason(struct health_report *verdict, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* A worse level than there is. */
void health_raise_level(struct health_report *verdict, enum health_level level);
/* Both. */
#define health_add_problem(verdict, level, ...) \
	(health_raise_level(verdict, level), health_add_reason(verdict, __VA_ARGS__))
/* The names, as "n1, n2"; what does not fit is left out, and "..." says so. */
#define HEALTH_NAMES_SIZE (HEALTH_TEXT_SIZE / 2)
char *health_format_node_names(const struct health_input *facts, node_mask nodes,
		    char text[HEALTH_NAMES_SIZE]);
/* Whether this node may run groups, and if not why. */
void health_check_quorum(const struct health_input *facts, struct health_report *verdict);
/* Who is no member, is about to leave or cannot be heard well. */
void health_check_nodes(const struct health_input *facts, struct health_report *verdict);
/* Nodes that do not reach the arbiter, or whose heartbeats are too slow for a lease. */
void health_check_connectivity(const struct health_input *facts, struct health_report *verdict);
/* Failed or missing paths to shared disks, and other storage problems of nodes. */
void health_check_storage(const struct health_input *facts, struct health_report *verdict);
void health_check_unresponsive(const struct health_node *node, struct health_report *verdict);
/* Something shows that it has power, though it is not heard. */
bool health_node_has_power(const struct health_node *node);
/* The cluster service is stopped on all nodes, and all of them say so. */
bool health_all_nodes_stopped(const struct health_input *facts);
void health_check_all_volumes(const struct health_input *facts, struct health_report *verdict);
/* A volume of the group is being created. */
bool health_group_awaits_volume(const struct health_input *facts, const struct health_group *group);
void health_check_fencing(const struct health_input *facts, struct health_report *verdict);
/* An order to fence a node. */
void health_check_fence_operation(const struct health_input *facts, const struct health_node *node,
			 struct health_report *verdict);
/* Whether this node can use the quorum disk. True: it cannot, and would lose its quorum with one
 * more node. */
bool health_check_qdisk(const struct health_input *facts, struct health_report *verdict);
/* Without a quorum: what a tie waits for. */
void health_check_even_split(const struct health_input *facts, struct health_report *verdict);
/* A group that cannot start, since `node` may still run it. */
void health_report_may_still_run(const struct health_input *facts, const char *group, uint8_t node,
			 struct health_report *verdict);

#endif
