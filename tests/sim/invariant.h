/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_INVARIANT_H
#define HF_SIM_INVARIANT_H

/* What invariant.c remembers of a run. Its head says what each invariant is. */

#include "include/core.h"

#define COMMANDS_MAX 512
#define VIEW_SLOTS   4096 /* direct-mapped: an old epoch gives way to a new one */
#define RECORD_SLOTS    8192

struct world;
struct node;
struct sim_command;

/* An EVENT_GROUP_PLACED; epoch 0: none. */
struct placement_event {
	uint64_t epoch;
	uint8_t owner;
};

/* What a node has said to anybody, over all its runs. */
struct node_history {
	uint64_t incarnation, promised, installed;
	struct view accepted;	  /* the newest that had members */
	uint64_t accepted_before; /* highest epoch accepted in former incarnations */
	bool state_lost; /* its disk: nobody believes it before it has a new incarnation (P6) */
	bool restored_backup;   /* with an old copy */
	bool had_records; /* that others know, too */
	/* in this incarnation */
	uint64_t digest;
	struct record_version group[GROUPS_MAX], member[NODES_MAX], cluster;
	struct request_id group_id[GROUPS_MAX], member_id[NODES_MAX], cluster_id;
	uint8_t owner[GROUPS_MAX];
	struct placement_event last_placement[GROUPS_MAX]; /* the newest one by it */
};

#define OBJECT_CLUSTER (GROUPS_MAX + NODES_MAX)

/* What the two kinds of intent rows have in common. */
struct desired_record {
	struct record_version version;
	struct request_id request;
	uint64_t incarnation; /* node intents */
	uint32_t object;      /* group, GROUPS_MAX + node, or OBJECT_CLUSTER */
	uint8_t target_state;
	bool id_changed; /* the teller had another command in this row before */
};

/* A command that was seen in a vector, as a request or in a row. */
struct command_seen {
	struct request_id id;
	struct record_version first; /* row that came from it; epoch 0: none yet */
	uint64_t incarnation; /* of that row */
	uint64_t first_at;    /* when that row was first told */
	uint64_t forwarded_at;  /* a vector last carried it to the coordinator */
	uint8_t target_state;
};

/* The newest command for one object that was answered "accepted". */
struct command_floor {
	struct request_id id;
	struct record_version first;
	uint64_t incarnation; /* node intents */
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
	node_mask running[RESOURCES_MAX]; /* by resource: the nodes where it may answer */
	struct view_seen view[VIEW_SLOTS];
	struct record_seen record[RECORD_SLOTS];
	struct command_seen command[COMMANDS_MAX];
	size_t n_commands;
	uint64_t last_precondition[GROUPS_MAX]; /* what the client of the last accepted one knew */
	struct command_floor floor_group[GROUPS_MAX];
	struct command_floor floor_node[NODES_MAX], floor_cluster;
	struct group_desired newest[GROUPS_MAX];
	uint64_t disruption_changed_at; /* when the last one ended */
	unsigned int disruptive_faults; /* I3: faults that hold now and may hurt a healthy node */
};

/* After each step of a node, with its actions still in w->actions. */
void invariant_check_actions(struct world *w, struct node *n);
void invariant_check_view_change(struct world *w, struct node *n);
/* Whenever something may have begun to answer. */
void invariant_check_single_owner(struct world *w);
void invariant_check_heartbeat(struct world *w, struct node *n, const struct heartbeat *v);
void invariant_check_state_write(struct world *w, const struct node *n, const struct durable_state *next);
void invariant_check_accepted(struct world *w, const struct node *n, const struct request_id *id,
			const struct sim_command *cmd);
void invariant_on_daemon_start(struct world *w, const struct node *n);
/* told.c, for invariant.c */
void invariant_check_view_history(struct world *w, const struct node *n, const struct view *v);
void invariant_record_placement(struct world *w, const struct node *n, const struct event *e);
/* A fault that may hurt a healthy node begins or ends. */
void invariant_count_disruption(struct world *w, int delta);
/* A node is about to go. */
void invariant_on_departure(struct world *w, const struct node *n);

#endif
