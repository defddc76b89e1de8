/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_SIM_OCF_WORLD_H
#define HF_TESTS_SIM_OCF_WORLD_H

/* Three simulated nodes with an asynchronously replicated service. See README.md. */

#include "agent/drivers/ocf/io.h"

#define NODES	   3
#define WRITES_MAX 1024

/* The writes form a tree, which branches at promotions. Write 0 is the empty database. */
struct write {
	unsigned int parent, stream;
};

enum disk_state { DISK_OK, DISK_FULL, DISK_READ_ONLY };
/* The state of a replication link. A stalled link transfers no data but is reported as up. */
enum link_state { LINK_OK, LINK_DOWN, LINK_STALLED };

/* The core's record of the clone. */
struct record {
	unsigned int version;
	unsigned int behind; /* the nodes outside the in-sync set, one bit each */
	const struct node *last_owner;
	struct log_position acknowledged;
};

struct node {
	char name[4];
	bool hosts, on, member;
	/* Injected faults. */
	enum disk_state disk;
	enum link_state link;
	bool channel_down, check_fails;
	char *files[OCF_FILE_COUNT_];
	struct record record, stored_record; /* in memory, and in the state file */
	/* The state of the replicated service. */
	bool running, writable, position_lost;
	unsigned int head; /* the newest write that this node has */
	struct node *source;
	/* The state of the instance as holdfastd sees it. */
	bool up, ready, failed, in_step;
	char wait_reason[OCF_ERRMSG_SIZE];
	/*
	 * The invariant checks require this node to have this write if the node is promoted next.
	 */
	unsigned int required;
};

struct world {
	struct node nodes[NODES];
	struct write writes[WRITES_MAX];
	unsigned int n_writes, stream;
	int epoch;
	uint64_t now_us;
	struct node *owner;
	struct node *awaited;	      /* the absent node on which the primary is parked, or NULL */
	const char *role;	      /* the key of OcfGetContext that names the owner */
	struct log_position required; /* what a replica must verify to join the in-sync set */
	/* A restart loses the replication position, as in Redis with an append-only file. */
	bool restart_loses_position;
	bool verbose;
};
extern struct world world;

#define for_each_node(n) for (struct node *n = world.nodes; n < world.nodes + NODES; n++)

bool world_has_quorum(void);
/* Does the core's work on the record, and spreads the record among the members. */
void world_update_record(void);
/* Whether a record that is written now would be known to every later view (U4a). */
bool world_can_commit(void);
bool world_is_in_sync(const struct node *n);
bool world_has_write(const struct node *n, unsigned int write);
/* Copies new writes to every replica whose replication link works. */
void world_replicate(void);
/* Runs a step of holdfast-ocf, and returns its exit status. */
int world_run_step(struct node *n, const char *step);
/* Does what holdfastd does once a second: reconciles the instance, and starts or stops it. */
void world_reconcile(struct node *n);
void world_stop_instance(struct node *n);
/* Checks the invariants at the moment when the agent promotes the instance. */
void check_promotion(const struct node *n);

#endif
