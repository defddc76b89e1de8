/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_HARDWARE_VERDICT_H
#define HF_AGENT_DAEMON_NODE_HARDWARE_VERDICT_H

/* Derives this node's faults and its verdict from the readings (P20). Does no I/O. */

#include "include/cluster.h"
#include "include/event.h"
#include "include/hardware.h"

enum hardware_source { SOURCE_BMC, SOURCE_KERNEL, SOURCE_COUNT_ };

/* A description of each condition that a reading has found, or "". */
struct hardware_findings {
	char text[CONDITION_COUNT_][EVENT_TEXT_SIZE];
};

/* All zero at first. Times are counted in ticks of a second. */
struct hardware_verdict {
	struct hardware_findings faults;	  /* those that several readings have confirmed */
	uint8_t contradictions[CONDITION_COUNT_]; /* consecutive readings that say otherwise */
	bool is_current[SOURCE_COUNT_];		  /* The last reading has succeeded, and counts. */
	bool has_handed_over;	      /* Groups have left, and none has been put back. */
	unsigned int hand_over_ticks; /* since the first group left; 0: none has, in this episode */
	unsigned int suspect_ticks;   /* the remainder of the episode after the last failing tick */
};

/* Adds a reading of the conditions of `source`. `findings` is NULL if the reading has failed. */
void hardware_verdict_add(struct hardware_verdict *verdict, enum hardware_source source,
			  const struct hardware_findings *findings);
/* Returns whether a change that `source` has reported awaits confirmation. */
bool hardware_verdict_is_unsettled(const struct hardware_verdict *verdict,
				   enum hardware_source source);
/* Call this once a second. */
enum hardware_state hardware_verdict_tick(struct hardware_verdict *verdict);
/* Continues the episode that the previous daemon has reported with `state`. */
void hardware_verdict_resume(struct hardware_verdict *verdict, enum hardware_state state);

/* Returns whether the condition means that the node is about to stop. */
bool hardware_is_critical(enum hardware_condition condition);

#endif
