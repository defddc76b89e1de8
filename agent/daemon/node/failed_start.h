/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_FAILED_START_H
#define HF_AGENT_DAEMON_NODE_FAILED_START_H

/* Remembers the groups whose last start on this node has failed (G16b). */

#include "agent/daemon/context.h"

struct failed_start {
	char resource[NAME_SIZE]; /* "": there is no failure */
	char reason[EVENT_TEXT_SIZE];
	bool instance_failed; /* A clone instance had failed, and not only its promotion. */
	bool gave_up;	      /* The group failed, so the start was not just aborted or retried. */
};

struct failed_starts {
	struct failed_start groups[GROUPS_MAX];
};

/* Call this with the events of all nodes, in order. */
void failed_start_apply_event(struct failed_starts *all, const struct daemon_context *ctx,
			      const struct event *event);
/* Moves the entries to the group indexes of `config`, and drops those of removed resources. */
void failed_start_reload(struct failed_starts *all, const struct config *config);
/* Returns false if no start of the group has failed here. */
bool failed_start_describe(const struct failed_starts *all, uint16_t group,
			   char ret[EVENT_TEXT_SIZE]);

#endif
