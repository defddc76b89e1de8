/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_CORE_FIXTURE_H
#define HF_TESTS_UNIT_CORE_FIXTURE_H

/*
 * A fixture of N cores on a virtual clock. Heartbeats are delivered after 100 us, and disks and
 * resource drivers respond immediately. With config.kernel, the BPF datapath is simulated too. A
 * daemon can be frozen between any two of its actions. Systematic fault injection is left to the
 * simulator.
 */

#include "include/witness.h"
#include "tests/unit/core_kernel.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define N_MAX	  9
#define EVENT_IDS 1000
#define DELAY_US  100
#define QUEUE	  4096

struct datagram {
	ha_time at;
	uint8_t from, to;
	struct heartbeat vector;
	struct heartbeat_records rows;
};

/*
 * Work that a frozen daemon will do when it resumes: either the remaining actions of a step, or a
 * pending event.
 */
struct deferred_work {
	struct core_actions *actions; /* NULL if `event` is pending instead. */
	size_t at;
	struct core_event event;
};

/* Behaviour of the devices of one fence level for one target. */
enum device {
	DEVICE_WORKS,
	DEVICE_FAILS,  /* Does not switch the power, and reports failure. */
	DEVICE_SILENT, /* Does not switch the power, and never responds. */
	/* Powers the node off, but cannot be read, so the result is unconfirmed (X7a). */
	DEVICE_UNREAD,
};

/* A fence action in progress, for one executor and one target. */
struct fencing {
	bool busy, cancelled;
	uint8_t level, order; /* enum core_fence_command */
	uint32_t operation;
	ha_time at; /* When the device completes the action. */
};

/* One I/O cycle on the quorum disk. It takes effect atomically. */
struct round {
	struct core_action action;
	ha_time at; /* HA_TIME_NEVER if no cycle is in progress. */
	/* The result of a completed cycle, kept here while the daemon is frozen. */
	bool done, failed;
};

/* A witness's snapshot. The seal is the number of the cluster key with which it was written. */
struct held_snapshot {
	struct witness_settings settings;
	struct snapshot_label label;
	struct witness_snapshot snapshot;
	unsigned int seal;
};

struct world {
	ha_time now;
	/* How far a node's clock is ahead of `now`. Set it before a boot, and without kernels. */
	uint64_t ahead_us[N_MAX];
	uint8_t n;
	struct core_config config;
	struct core *core[N_MAX];
	struct durable_state disk[N_MAX];
	bool on_disk[N_MAX], running[N_MAX][8], dead[N_MAX], frozen[N_MAX], cut[N_MAX][N_MAX];
	bool fail_start[N_MAX], fail_stop[N_MAX], disk_fails[N_MAX];
	uint8_t stuck[N_MAX];  /* Bit r: stopping resource r fails. */
	uint8_t broken[N_MAX]; /* Bit r: starting resource r fails. */
	uint8_t misses[N_MAX]; /* Number of upcoming stops that fail. */
	uint8_t slow[N_MAX];   /* Bit r: a stop of resource r stays pending. */
	uint8_t slow_start[N_MAX];
	/* The answers to readings of a reservation (L43). */
	node_mask reservation_lost, reservation_silent;
	uint64_t reading_sent_us; /* of the last reading on any node */
	unsigned int readings;
	uint32_t unanswered[N_MAX][8];
	bool unanswered_start[N_MAX][8];
	uint8_t power[N_MAX]; /* enum final_action of the latest CORE_ACTION_POWER */
	bool power_is_quick;  /* A node goes down immediately on a power action. */
	uint8_t cause[N_MAX]; /* Cause of the latest resource action. */
	bool proven[N_MAX];   /* Whether the latest resource action carried a down confirmation. */
	/*
	 * The last commands to the monitor drivers: whether each monitor runs, and whether it
	 * simulates a failure.
	 */
	bool checks[N_MAX][MONITORS_MAX], failing[N_MAX][MONITORS_MAX];
	unsigned int begun[N_MAX];    /* Number of monitor starts, including restarts. */
	uint32_t script[N_MAX];	      /* Operation number of the latest pre-recovery hook. */
	uint8_t stage[N_MAX];	      /* enum recovery_step of the latest pre-recovery hook */
	struct event last[EVENT_IDS]; /* The latest event with each ID. */
	ha_time lease[N_MAX];
	uint16_t stopped[64]; /* Resources, in the order in which they were stopped. */
	unsigned int n_stopped;
	bool force; /* Whether requests to stop nodes are forced (O5). */
	uint8_t last_answer;
	unsigned int answered[REPLY_CODE_COUNT_]; /* Number of replies with each code. */
	unsigned int starts, seen[EVENT_IDS], sent[N_MAX];
	struct replica_directive directive[N_MAX]; /* Replica directive of the only volume. */
	/* The latest etcd request; its cycle number is 0 once it is answered. */
	struct core_action site[N_MAX];
	bool alone[N_MAX], by_force[N_MAX]; /* Flags of the latest promotion of the volume. */
	struct datagram *queue[QUEUE];
	unsigned int n_queue;
	uint64_t datagram_us; /* Time for which each datagram occupies the shared link. */
	ha_time line_free;
	uint64_t line_us;	   /* Additional latency of the shared link. */
	uint64_t queue_us[N_MAX];  /* Additional delay of the heartbeats that a node sends. */
	uint8_t ping_loss[N_MAX];  /* Percentage of the node's arbiter pings that are lost. */
	bool second_link;	   /* Heartbeats also arrive on link 1. */
	bool dead_port[N_MAX];	   /* The node's port on link 0 forwards nothing. */
	size_t most_actions;	   /* Largest number of actions from a single step. */
	bool disk_slow[N_MAX];	   /* A write stays pending until finish_write(). */
	uint64_t unwritten[N_MAX]; /* Generation of the pending write; 0 if none. */
	struct durable_state next[N_MAX]; /* Contents of the pending write. */
	uint16_t ratio[N_MAX];	 /* Timeout multiplier last sent to the drivers; 0 if none. */
	struct kernels *kernels; /* NULL if the BPF datapath is not simulated. */
	bool lose[N_MAX][N_MAX]; /* Drop heartbeats, by sender and receiver. */
	/*
	 * Whether to remove the command replies from the node's heartbeats. This simulates a sender
	 * whose configuration has more nodes.
	 */
	bool no_answers[N_MAX];
	bool previous_release[N_MAX]; /* The node's heartbeats lack the section on continuity. */
	int budget[N_MAX];	      /* Actions left until the daemon freezes; -1 is unlimited. */
	struct deferred_work rest[N_MAX][8];
	unsigned int n_rest[N_MAX];
	bool hold_taken_back[N_MAX];
	struct core_event taken_back[N_MAX];
	/* Fencing. */
	/*
	 * If set, a running resource counts as owned even without a lease, as takeover = fence
	 * requires.
	 */
	bool strict;
	uint8_t device[N_MAX][FENCE_LEVELS_MAX]; /* enum device, by target and fence level */
	uint64_t device_us;			 /* Duration of a fence action. */
	bool unable[N_MAX]; /* Every fence action that this node executes fails. */
	bool deaf;	    /* A device ignores the cancellation of an action in progress. */
	struct fencing fencing[N_MAX][N_MAX]; /* By executor and target. */
	unsigned int offs[N_MAX][N_MAX]; /* Number of power-off actions, by executor and target. */
	unsigned int ons[N_MAX], cancels[N_MAX], looks[N_MAX];
	uint8_t tried[256]; /* Fence levels, in the order in which they were tried. */
	unsigned int n_tried;
	/* The quorum disk. */
	struct qdisk_heartbeat slot[N_MAX];
	struct qdisk_heartbeat copy[N_MAX]; /* Slots of a second disk with the same label. */
	bool uses_copy[N_MAX];		    /* The node uses that second disk. */
	struct qdisk_poison_pill order[N_MAX];
	struct durable_state shared[N_MAX];
	bool is_shared[N_MAX], disk_cut[N_MAX];
	bool doubled[N_MAX]; /* Another machine also writes to this node's slot. */
	uint64_t round_us;
	struct round round[N_MAX];
	unsigned int applied[N_MAX]; /* Number of actions that apply a configuration. */
	/* Arguments of the latest action that applied a configuration. */
	uint64_t apply_generation[N_MAX], apply_hash[N_MAX];
	/* The witness without the cluster key. Offers and fetches arrive without delay. */
	struct held_snapshot held, held_next, held_on_disk;
	unsigned int cluster_key; /* the number of the key that the data nodes have */
	bool lose_snapshots;	  /* Drop all offers and fetches. */
	unsigned int offers;
};

/* Completes a resource operation that was left pending. */
void answer(struct world *w, uint8_t i, uint16_t resource, bool ok);

void finish_write(struct world *w, uint8_t i);

/* Powers the whole machine off immediately, without notifying any other node. */
void power_off(struct world *w, uint8_t i);

/* Returns the incarnation of a node. Incarnation numbers start at an arbitrary value. */
uint64_t life_of(const struct world *w, uint8_t i);

/*
 * Returns whether the node holds a valid lease for its resources. With a simulated BPF datapath,
 * the kernel's state decides, regardless of the daemon.
 */
bool leased(const struct world *w, uint8_t i);

void step(struct world *w, uint8_t i, const struct core_event *event);

/*
 * Resumes a frozen daemon. The daemon executes the remaining actions of its interrupted step, even
 * though they are out of date.
 */
void thaw(struct world *w, uint8_t i);
/* Discards the work that a frozen daemon would have done after thaw(). */
void drop_deferred_work(struct world *w, uint8_t i);

/* Advances the clock by `us`. Stops early and returns true as soon as `done` returns true. */
bool run_until(struct world *w, uint64_t us, bool (*done)(const struct world *));

void boot(struct world *w, uint8_t i);

struct world *world_new(uint8_t n, uint8_t witnesses);

void world_free(struct world *w);

/*
 * Returns the node that runs all resources of the group and has a live daemon and a valid lease.
 * Returns -1 if there is no such node.
 */
int owner_of(const struct world *w, uint16_t group);

int owner(const struct world *w);

bool on_0(const struct world *w);

void isolate(struct world *w, uint8_t node, bool cut);

/* Cuts or restores both directions between the nodes in `half` and all other nodes. */
void split(struct world *w, node_mask half, bool cut);

/* Applies the fixture's current configuration to the running core of node `i`. */
void reconfigure(struct world *w, uint8_t i);

#endif
