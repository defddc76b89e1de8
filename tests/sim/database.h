/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_DATABASE_H
#define HF_SIM_DATABASE_H

/*
 * A replicated database (--databases), which is the schedule's only volume. The functions in
 * tests/sim/volume.c pass their calls on to the functions below.
 */

#include "agent/drivers/postgres/primary.h"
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
	node_mask source; /* the node from which this server streams WAL */
	/* Until this time, the standby stays connected but accepts no WAL. */
	uint64_t silent_until;
	struct log_position caught_up_at;
	struct primary_state state;
	/*
	 * The last directive that the supervisor has received, and the state that the core sent
	 * along.
	 */
	struct replica_directive directive;
	node_mask members, in_record, unusable;
	bool stale, parked;
	bool may_promote; /* The server has not restarted since the core began its promotion. */
	/* The promotion was forced, or the faults exceed what the documentation guarantees. */
	bool may_lose_commits;
	struct replica_report report;
};

struct sim_database {
	struct sim_server server[DATABASE_REPLICAS_MAX]; /* by node */
	struct sim_branch branch[SIM_BRANCHES_MAX];
	uint32_t n_branches;
	struct sim_wal acknowledged;
	node_mask damaged; /* the replica that has lost WAL and has not caught up yet */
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
/*
 * Returns whether it is legitimate to refuse a promotion while only the nodes in `present` are up.
 */
bool sim_database_may_be_blocked(const struct world *w, node_mask present);
/*
 * Simulates an administrator who chooses the replica to promote, provided that the database is
 * legitimately blocked.
 */
bool sim_database_admin_repair(struct world *w);

#endif
