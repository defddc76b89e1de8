/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TOOLS_SIMULATE_SIMULATE_H
#define HF_TOOLS_SIMULATE_SIMULATE_H

/*
 * `holdfast simulate`: what would happen. The cores of all nodes run here on a virtual clock, from
 * the state that the status tells, over a perfect network, and their events are what is printed.
 * Nothing outside this process is touched. One network delay, disks, programs and addresses take
 * assumed times (struct simulate_times): the order of decisions is what counts.
 */

#include "include/config.h"

#include <jansson.h>

struct simulate_times {
	uint64_t network_us; /* one way */
	uint64_t disk_us;    /* one write of the state */
	uint64_t address_us; /* start or stop of a floating IP */
	uint64_t program_us; /* of a program, an OCF agent or a unit */
	uint64_t fence_us;   /* of one level, until it is confirmed */
};

#define SIMULATE_FAILS_MAX  16
#define SIMULATE_COMMANDS_MAX 16

/* The question. */
struct simulate_scenario {
	struct simulate_times times;
	uint64_t horizon_us;	  /* end at the latest after this time */
	node_mask down;		  /* lose power at time 0 */
	node_mask cut[NODES_MAX]; /* bit b of [a]: a does not hear b any more */
	node_mask cut_off;	  /* from everything, arbiters as well */
	node_mask leave;	  /* are told to leave in good order */
	uint8_t n_fails;
	struct {
		uint16_t monitor;
		uint8_t node;
	} fail[SIMULATE_FAILS_MAX]; /* this monitor's target is broken on that node for good */
	uint8_t n_commands;
	struct {
		uint8_t kind; /* REQUEST_GROUP_START, _STOP or _MOVE */
		uint8_t node; /* NODE_NONE: the best one */
		uint16_t group;
	} command[SIMULATE_COMMANDS_MAX]; /* commands given at time 0 */
};

/* One event of one node. `at_us` counts from time 0. */
struct simulate_line {
	uint64_t at_us;
	struct event event;
};

struct simulate_result {
	size_t n;
	struct simulate_line *lines; /* allocated */
	bool settled;		     /* all came to rest before the horizon */
	uint64_t end_us;
	uint8_t before[GROUPS_MAX], after[GROUPS_MAX]; /* where each group is online; NODE_NONE */
	/*
	 * from time 0 to the moment when it was online again; UINT64_MAX: it is not. 0: never away
	 */
	uint64_t outage_us[GROUPS_MAX];
	bool unreachable[GROUPS_MAX]; /* online on `after`, but clients cannot reach that node */
	node_mask up;		      /* at the end */
};

/* -EINVAL: the configuration does not fit the core. The lines are the caller's. */
_must_check_ int simulate_run_scenario(const struct config *config, const struct core_sim_state *seed,
			      const struct simulate_scenario *scenario,
			      struct simulate_result *ret);

/* What a status reply of the socket tells, for core_new_seeded(). NULL, or what is missing. */
_must_check_ const char *simulate_load_status(const struct config *config, const json_t *status,
				       struct core_sim_state *ret);

#endif
