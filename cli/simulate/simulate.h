/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_SIMULATE_SIMULATE_H
#define HF_CLI_SIMULATE_SIMULATE_H

/*
 * `holdfast simulate` runs the decision state machine of every node on a virtual clock and a
 * lossless network, starting from the current state, and prints the resulting events. The real
 * cluster is not affected. Operations have assumed durations (struct simulate_times), so the order
 * of the decisions is more reliable than their timing.
 */

#include "include/config.h"
#include "include/predict.h"

#include <jansson.h>

struct simulate_times {
	uint64_t network_us; /* One-way network latency. */
	uint64_t disk_us;    /* Time for one write of a node's persistent state. */
	uint64_t address_us; /* Time to start or stop a floating IP. */
	/* Time to start or stop a program, an OCF resource or a systemd unit. */
	uint64_t program_us;
	uint64_t fence_us; /* Time until the devices of one fencing level confirm the operation. */
};

#define SIMULATE_FAILS_MAX    16
#define SIMULATE_COMMANDS_MAX 16

/* The faults and commands to simulate. */
struct simulate_scenario {
	struct simulate_times times;
	uint64_t horizon_us; /* Maximum simulated time. */
	node_mask down;	     /* Nodes that lose power at time 0. */
	/* Bit b of cut[a] is set if node a no longer receives from node b. */
	node_mask cut[NODES_MAX];
	node_mask cut_off; /* Nodes that are isolated from everything, including arbiters. */
	node_mask leave;   /* Nodes that are told to leave gracefully. */
	uint8_t n_fails;
	struct {
		uint16_t monitor;
		uint8_t node;	    /* NODE_NONE: the node on which the monitor is active. */
	} fail[SIMULATE_FAILS_MAX]; /* Monitors that fail permanently on a node. */
	uint8_t n_commands;
	/* Group commands that are issued at the start of the scenario. */
	struct {
		uint8_t kind; /* REQUEST_GROUP_START, _STOP or _MOVE */
		uint8_t node; /* Target node, or NODE_NONE to let the cluster choose. */
		uint16_t group;
	} command[SIMULATE_COMMANDS_MAX];
};

/* One logged event of one node. `at_us` is the time since the faults were injected. */
struct simulate_line {
	uint64_t at_us;
	struct event event;
};

struct simulate_result {
	size_t n;
	struct simulate_line *lines; /* Owned by the caller. */
	bool settled;		     /* The cluster became stable before the time limit. */
	uint64_t end_us;
	/* Node on which each group is online before and after the scenario, or NODE_NONE. */
	uint8_t before[GROUPS_MAX], after[GROUPS_MAX];
	/*
	 * Time from the start until the group was online again: 0 if it never went down, UINT64_MAX
	 * if it did not recover.
	 */
	uint64_t outage_us[GROUPS_MAX];
	/* The group is online on the node in `after`, but clients cannot reach that node. */
	bool unreachable[GROUPS_MAX];
	node_mask up; /* Nodes that are up at the end. */
};

/*
 * Runs the scenario from the initial state `seed`. Returns -EINVAL if the state machine rejects the
 * configuration. The caller frees ret->lines.
 */
_must_check_ int simulate_run_scenario(const struct config *config,
				       const struct cluster_snapshot *seed,
				       const struct simulate_scenario *scenario,
				       struct simulate_result *ret);

/*
 * Reads the reply of GetPrediction, or the assumed placement that cli/simulate/README.md describes.
 * `config` is the configuration in `state`. Returns NULL on success, or a static error message.
 */
_must_check_ const char *simulate_load_state(const struct config *config, const json_t *state,
					     struct cluster_snapshot *ret);

#endif
