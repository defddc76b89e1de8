/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_INVARIANT_H
#define HF_SIM_INVARIANT_H

/* State and hooks of the invariant checker. tests/sim/invariant.c defines the invariants. */

#include "include/core.h"

#define COMMANDS_MAX 512
/* size of a direct-mapped table, in which a new epoch evicts an old one */
#define VIEW_SLOTS   4096
#define RECORD_SLOTS 8192

struct world;
struct node;
struct sim_command;

/* A logged EVENT_GROUP_PLACED. An epoch of 0 means that no such event was logged. */
struct placement_event {
	uint64_t epoch;
	uint8_t owner;
};

/* The state that a node has announced in its heartbeats, across all of its incarnations. */
struct node_history {
	uint64_t incarnation, promised, installed;
	struct view accepted;	  /* the newest accepted view that had members */
	uint64_t accepted_before; /* highest epoch accepted in previous incarnations */
	/*
	 * The node's disk was replaced. The checks pause until the node has a new incarnation (P6).
	 */
	bool state_lost;
	bool restored_backup; /* the new disk holds an old backup */
	bool had_records;     /* the node has lost records that other nodes know too */
	/* State of the current incarnation. */
	uint64_t digest;
	struct record_version group[GROUPS_MAX], member[NODES_MAX], cluster;
	struct request_id group_id[GROUPS_MAX], member_id[NODES_MAX], cluster_id;
	uint8_t owner[GROUPS_MAX];
	/* By group: the newest placement that the node has logged. */
	struct placement_event last_placement[GROUPS_MAX];
};

#define OBJECT_CLUSTER (GROUPS_MAX + NODES_MAX)

/* The fields common to all desired-state records. */
struct desired_record {
	struct record_version version;
	struct request_id request;
	uint64_t incarnation; /* only for node records */
	uint32_t object;      /* group, GROUPS_MAX + node, or OBJECT_CLUSTER */
	uint8_t target_state;
	bool id_changed; /* the sender's previous version came from another command */
};

/* A command that was seen in a heartbeat, as a request or in a record. */
struct command_seen {
	struct request_id id;
	/*
	 * Version of the first record that the command produced. The epoch is 0 until there is such
	 * a record.
	 */
	struct record_version first;
	uint64_t incarnation;  /* the incarnation in the command's first record */
	uint64_t first_at;     /* when the command's first record was first sent */
	uint64_t forwarded_at; /* when a heartbeat last forwarded the command to the coordinator */
	uint8_t target_state;
};

/*
 * The newest accepted command for an object. Later records of the object must result from this
 * command or a newer one (I5).
 */
struct command_floor {
	struct request_id id;
	struct record_version first;
	uint64_t incarnation; /* only for node records */
	bool valid;
};

struct view_seen {
	uint64_t epoch;
	node_mask members;
	uint8_t coordinator;
};

struct record_seen {
	struct record_version version;
	uint64_t content;
	uint32_t object;
};

struct invariants {
	struct node_history history[NODES_MAX];
	node_mask running[RESOURCES_MAX]; /* by resource: the nodes where it may be serving */
	struct view_seen view[VIEW_SLOTS];
	struct record_seen record[RECORD_SLOTS];
	struct command_seen command[COMMANDS_MAX];
	size_t n_commands;
	/* by group: precondition of the last accepted conditional command */
	uint64_t last_precondition[GROUPS_MAX];
	struct command_floor floor_group[GROUPS_MAX];
	struct command_floor floor_node[NODES_MAX], floor_cluster;
	struct group_desired newest[GROUPS_MAX];
	uint64_t disruption_changed_at; /* when a disruptive fault last began or ended */
	unsigned int disruptive_faults; /* active faults that may harm a healthy node (I3) */
};

/* Both functions run after each step of a node's core, with the step's actions in w->decided. */
void invariant_check_actions(struct world *w, struct node *n);
void invariant_check_view_change(struct world *w, struct node *n);
/* Checks I1. Must be called whenever a resource may have begun to serve. */
void invariant_check_single_owner(struct world *w);
/* Checks a heartbeat that `n` is about to send against the history (I4, I5). */
void invariant_check_heartbeat(struct world *w, struct node *n, const struct heartbeat *v);
/* Checks that the state `next` is not older than the state on the disk of `n` (I4). */
void invariant_check_state_write(struct world *w, const struct node *n,
				 const struct durable_state *next);
/*
 * Checks that an accepted command has been written to a record, and remembers the command for later
 * checks (I5, N4).
 */
/* Gives up I5 for the commands so far, because an administrator has accepted their loss. */
void invariant_forget_accepted_commands(struct world *w);
void invariant_check_accepted(struct world *w, const struct node *n, const struct request_id *id,
			      const struct sim_command *cmd);
void invariant_on_daemon_start(struct world *w, const struct node *n);
/* These two functions are called only by tests/sim/invariant.c. */
void invariant_check_view_history(struct world *w, const struct node *n, const struct view *v);
void invariant_record_placement(struct world *w, const struct node *n, const struct event *e);
/*
 * Records that a fault which may harm a healthy node begins (`delta` is 1) or ends (`delta` is -1).
 */
void invariant_count_disruption(struct world *w, int delta);
/*
 * Tells the invariant checker that a node is about to crash or leave. Call this while the node is
 * still running.
 */
void invariant_on_departure(struct world *w, const struct node *n);

#endif
