/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_HARDWARE_CHECK_H
#define HF_AGENT_DAEMON_NODE_HARDWARE_CHECK_H

/*
 * Has this node's BMC and kernel read, publishes the faults as events, and tells the core the
 * verdict (P20). Derives the faults of the other nodes from their events.
 */

#include "agent/daemon/context.h"
#include "agent/daemon/node/hardware_verdict.h"
#include "agent/daemon/storage/fill_trend.h"
#include "include/ipc/worker.h"

struct hardware_check {
	struct daemon_context *ctx;
	struct worker_client *worker;
	struct hardware_verdict verdict;
	struct hardware_poll {
		bool running;
		bool is_wanted;	  /* Another node is alarmed, so earlier readings do not count. */
		unsigned int age; /* ticks since the last reading began */
	} polls[SOURCE_COUNT_];
	int bmc_output; /* a memory file, while the BMC is being read */
	struct fill_trend trends[MACHINE_FILE_SYSTEMS];
	uint8_t fill_states[MACHINE_FILE_SYSTEMS]; /* enum fill_state */
	bool has_ticked;
	bool must_repeat; /* A daemon has started, and may have lost this node's events. */
	node_mask alarmed, reachable;
	unsigned int fencing_ticks;  /* for which another node may still want to fence this one */
	char moved_group[NAME_SIZE]; /* the last group that has left this node (G110) */
	/* for each node and condition, according to its events: the description, or "" */
	char faults[NODES_MAX][CONDITION_COUNT_][EVENT_TEXT_SIZE];
};

/* Call this once a second. The caller sets `ctx` and `worker`, and zeroes the rest. */
void hardware_check_tick(struct hardware_check *check);
/* Call this with the events of all nodes, in order. */
void hardware_check_apply_event(struct hardware_check *check, const struct event *event);

#endif
