/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_CORE_WORLD_H
#define HF_TEST_CORE_WORLD_H

/*
 * N cores on a virtual clock, vectors delivered 100 us later, disks and drivers that answer at
 * once; with config.kernel, also their kernels. An agent can be frozen between any two of its
 * actions. Faults in depth are the simulator's business.
 */

#include "include/core.h"
#include "tests/unit/core_kernel.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define N_MAX	 9
#define DELAY_US 100
#define QUEUE	 4096

struct datagram {
	ha_time at;
	uint8_t from, to;
	struct heartbeat vector;
	struct heartbeat_records rows;
};

/* What a frozen agent has yet to do: the rest of a step's actions, or first an answer. */
struct deferred_work {
	struct core_actions *actions; /* NULL: `event` */
	size_t at;
	struct core_event event;
};

/* How a level of devices behaves, by target. */
enum device {
	DEVICE_WORKS,
	DEVICE_FAILS,  /* switches nothing, and says so */
	DEVICE_SILENT, /* never answers, and switches nothing */
	DEVICE_UNREAD, /* switches off, but cannot be read: not confirmed (X7a) */
};

/* An order that is being carried out by one node, for one target. */
struct fencing {
	bool busy, cancelled;
	uint8_t level, order; /* enum fence_order */
	uint32_t operation;
	ha_time at; /* when the device has done it */
};

/* A round on the quorum disk, which happens as a whole. */
struct round {
	struct core_action action;
	ha_time at; /* NEVER: none */
	/* its answer waits for an agent that is frozen */
	bool done, failed;
};

struct world {
	ha_time now;
	uint8_t n;
	struct core_config config;
	struct core *core[N_MAX];
	struct durable_state disk[N_MAX];
	bool on_disk[N_MAX], running[N_MAX][8], dead[N_MAX], frozen[N_MAX], cut[N_MAX][N_MAX];
	bool fail_start[N_MAX], fail_stop[N_MAX], disk_fails[N_MAX];
	uint8_t stuck[N_MAX];  /* bit r: a stop of resource r fails */
	uint8_t broken[N_MAX]; /* bit r: a start of resource r fails */
	uint8_t misses[N_MAX]; /* so many more stops fail */
	uint8_t slow[N_MAX];   /* bit r: a stop of resource r is not answered yet */
	uint8_t slow_start[N_MAX];
	uint32_t unanswered[N_MAX][8];
	bool unanswered_start[N_MAX][8];
	uint8_t power[N_MAX]; /* enum final_action, of CORE_ACTION_POWER */
	bool power_is_quick;  /* a machine is off as soon as it has been told to be */
	uint8_t cause[N_MAX]; /* of the last order to a resource */
	bool proven[N_MAX];   /* likewise */
	/* as the drivers of monitors were told last */
	bool checks[N_MAX][MONITORS_MAX], failing[N_MAX][MONITORS_MAX];
	unsigned int begun[N_MAX]; /* monitors, anew each time */
	uint32_t script[N_MAX];	   /* operation of the last program before a step */
	uint8_t stage[N_MAX];	   /* enum recovery_stage of it */
	struct event last[800];	   /* by id */
	ha_time lease[N_MAX];
	uint16_t stopped[64]; /* resources, in the order of their stops */
	unsigned int n_stopped;
	bool force; /* orders to stop nodes (rule O5) */
	uint8_t last_answer;
	unsigned int answered[REPLY_CODE_COUNT_]; /* how often, by code */
	unsigned int starts, seen[800], sent[N_MAX];
	struct replica_directive clearance[N_MAX]; /* what DRBD may do, of the one volume */
	struct core_action site[N_MAX];		/* the newest question to etcd; round 0: answered */
	bool alone[N_MAX], by_force[N_MAX];	/* how the volume was last to be promoted */
	struct datagram *queue[QUEUE];
	unsigned int n_queue;
	uint64_t datagram_us; /* all share a line, which each takes for so long */
	ha_time line_free;
	uint64_t line_us;		  /* and which is so much longer */
	uint64_t queue_us[N_MAX];	  /* delay of the vectors that a node sends */
	uint8_t ping_loss[N_MAX];	  /* percent, of its pings to the arbiter */
	size_t most_actions;		  /* of one step */
	bool disk_slow[N_MAX];		  /* a write is not answered before finish_write() */
	uint64_t unwritten[N_MAX];	  /* its generation; 0: none */
	struct durable_state next[N_MAX]; /* and what it writes */
	uint16_t ratio[N_MAX];		  /* as the drivers were told; 0: never */
	struct kernels *kernels;	  /* NULL: none */
	bool lose[N_MAX][N_MAX];	  /* vectors */
	bool no_answers[N_MAX];		  /* in its vectors, as from who has more nodes */
	int budget[N_MAX];		  /* so many actions more, then it freezes; -1: no end */
	struct deferred_work rest[N_MAX][8];
	unsigned int n_rest[N_MAX];
	bool hold_taken_back[N_MAX];
	struct core_event taken_back[N_MAX];
	/* fencing */
	bool strict; /* what runs counts, leased or not: with takeover = fence */
	uint8_t device[N_MAX][FENCE_LEVELS_MAX]; /* enum device, by target */
	uint64_t device_us;			 /* how long one takes */
	bool unable[N_MAX];			 /* all that it orders fails */
	bool deaf;			      /* devices that are at work do not hear of a cancel */
	struct fencing fencing[N_MAX][N_MAX]; /* by executor, target */
	unsigned int offs[N_MAX][N_MAX];      /* orders, likewise */
	unsigned int ons[N_MAX], cancels[N_MAX], looks[N_MAX];
	uint8_t tried[256]; /* levels, in the order of their tries */
	unsigned int n_tried;
	/* the quorum disk */
	struct qdisk_heartbeat slot[N_MAX];
	struct qdisk_heartbeat copy[N_MAX]; /* a second disk with the same label, */
	bool uses_copy[N_MAX];	      /* and who uses that one */
	struct qdisk_poison_pill order[N_MAX];
	struct durable_state shared[N_MAX];
	bool is_shared[N_MAX], disk_cut[N_MAX];
	bool doubled[N_MAX]; /* another machine writes to its slot, too */
	uint64_t round_us;
	struct round round[N_MAX];
	unsigned int applied[N_MAX];			     /* orders to apply a configuration */
	uint64_t apply_generation[N_MAX], apply_hash[N_MAX]; /* the last one */
};

/* The answer to an order that was held back. */
void answer(struct world *w, uint8_t i, uint16_t resource, bool ok);

void finish_write(struct world *w, uint8_t i);

/* The whole machine, at once; nobody says so. */
void power_off(struct world *w, uint8_t i);

/* Numbers of lives begin anywhere. */
uint64_t life_of(const struct world *w, uint8_t i);

/* May what runs there be used? With a kernel, as far as that lets it, whatever its agent does. */
bool leased(const struct world *w, uint8_t i);

void step(struct world *w, uint8_t i, const struct core_event *event);

/* A frozen agent goes on where it stood: by then its actions are old. */
void thaw(struct world *w, uint8_t i);

/* Advances to `until`, or until `done` says so: true then. */
bool run_until(struct world *w, uint64_t us, bool (*done)(const struct world *));

void boot(struct world *w, uint8_t i);

struct world *world_new(uint8_t n, uint8_t witnesses);

void world_free(struct world *w);

/* Where all resources of a group run, with an agent and a valid lease; -1. */
int owner_of(const struct world *w, uint16_t group);

int owner(const struct world *w);

bool on_0(const struct world *w);

void isolate(struct world *w, uint8_t node, bool cut);

/* Each way between the nodes of `half` and the others. */
void split(struct world *w, node_mask half, bool cut);

/* The core of node `i` goes on with what is configured now. */
void reconfigure(struct world *w, uint8_t i);

#endif
