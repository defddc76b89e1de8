/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_DATABASE_H
#define HF_SIM_DATABASE_H

/*
 * A replicated database (--databases), which is the schedule's only volume. The functions in
 * tests/sim/volume.c pass their calls on to the functions below.
 */

#include "agent/resource/postgres/primary.h"
#include "include/core.h"

#define SIM_BRANCHES_MAX 4096

struct world;
struct node;

/* A WAL of `length` records, the last of which was written on `branch`. */
struct sim_wal {
	uint32_t branch, length;
};

/* Each promotion begins a branch. As in PostgreSQL, two branches can share a timeline number. */
struct sim_branch {
	struct sim_wal fork;
	uint32_t timeline;
};

/* One node's server and supervisor. */
struct sim_server {
	struct sim_wal wal;
	bool running, primary, diverged, has_position;
	node_mask source;      /* the node that it streams from */
	uint64_t silent_until; /* It stays connected, but accepts no WAL. */
	struct log_position caught_up_at;
	struct primary_state state;
	/* The last directive that has reached the supervisor, and the core's knowledge with it. */
	struct replica_directive directive;
	node_mask members, in_record, unusable;
	bool stale;
	bool may_promote; /* The server has not restarted since the core began its promotion. */
	bool may_lose_commits; /* That promotion is forced, or beyond the documented limits. */
	struct replica_report report;
};

struct sim_database {
	struct sim_server server[DATABASE_REPLICAS_MAX]; /* by node */
	struct sim_branch branch[SIM_BRANCHES_MAX];
	uint32_t n_branches;
	struct sim_wal acknowledged;
	node_mask damaged; /* the replica that has gone back in time, until it has caught up */
};

bool sim_has_database(const struct world *w);
void sim_database_init(struct world *w);
/* Advances the node's server and supervisor by one step, and schedules the next one. */
void sim_database_step(struct world *w, struct node *n);
void sim_database_on_daemon_start(struct world *w, const struct node *n);
/* Call when the core of `n` begins to start a resource. */
void sim_database_on_resource_start(struct world *w, const struct node *n, unsigned int resource);
/* Completes the promotion. Returns false if it fails. */
bool sim_database_promote(struct world *w, const struct node *n);
/* Stops the server. It may lose WAL before it starts again. */
void sim_database_stop_server(struct world *w, const struct node *n);
/* Returns whether a promotion may rightly be refused while only the nodes `present` are up. */
bool sim_database_may_be_blocked(const struct world *w, node_mask present);
/* Has an administrator choose a replica for the blocked database, if that is justified. */
bool sim_database_admin_repair(struct world *w);

#endif
