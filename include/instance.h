/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_INSTANCE_H
#define HF_INCLUDE_INSTANCE_H

/*
 * A service that runs on all nodes of its group, and is promoted where the group is (rules G40 to
 * G47). Each node has an *instance* of it, which its agent starts and stops by itself. For the core
 * the promotion is the resource: to start it is to promote, to stop it is to demote. This says what
 * comes next, and does nothing itself; agent and simulator do it.
 */

#include "util/time.h"

#include <stdbool.h>
#include <stdint.h>

struct core;

enum clone_step {
	CLONE_NOTHING,
	/* To be done, and then told by instance_done(). */
	CLONE_START,
	CLONE_STOP,
	CLONE_PROMOTE,
	CLONE_DEMOTE,
	/* What the core has ordered has ended, and is to be answered. */
	CLONE_SUCCEEDED,
	CLONE_FAILED
};

struct clone_instance {
	uint8_t in_progress;	      /* enum instance_step: it is under way */
	uint8_t command;	      /* INSTANCE_PROMOTE or _DEMOTE: the core waits for it */
	bool up;	      /* its start ended well, and nothing was heard of its end */
	bool dirty;	      /* something of it may run that is no good: that is stopped first */
	bool promoted;	      /* it is, or may be */
	bool command_done;	      /* the order was carried out */
	bool command_failed;	      /* the order has failed */
	bool cancelled;	      /* the core waits no longer for the order */
	bool stop_failed;	      /* the last stop has failed */
	uint8_t failures; /* in a row */
	ha_time since, retry_at; /* since when it is up; when it is tried again */
};

struct clone_input {
	bool may_act; /* a member with a lease that knows the rows, not in maintenance mode */
	bool should_run;  /* it is to run here, by the rows */
	bool node_leaving;  /* this node stops its service */
	bool urgent;  /* its group is wanted and has no node, or has no protection without it */
	bool dependency_down;   /* what it depends on is not up: it does not start, */
	bool dependent_up;    /* or what depends on it is: it does not stop */
	bool lease_valid;  /* known to the shell: a lease is valid at this moment */
};

/* All but `leased`. */
void core_get_clone_input(const struct core *core, uint16_t resource, struct clone_input *ret);

/* What is to be done or answered now; asked again until it says INSTANCE_NOTHING. */
enum clone_step clone_next_step(struct clone_instance *i, const struct clone_input *input,
				 ha_time now);
/* The core orders to promote or demote it. */
void clone_set_command(struct clone_instance *i, enum clone_step command);
/* The core gives its order up. True: what is under way is to be ended. */
bool clone_cancel_command(struct clone_instance *i);
/* What was under way has ended. */
void clone_on_operation_done(struct clone_instance *i, bool ok, ha_time now);
/* The instance has ended by itself. True: the core has to know, for it was promoted. */
bool clone_on_instance_exit(struct clone_instance *i, ha_time now);
/* The instance has failed more than once in a row and is not up: a group would fail here. */
bool clone_keeps_failing(const struct clone_instance *i);

/* What the next agent has to know if this one dies now. */
uint8_t clone_encode_state(const struct clone_instance *i);
void clone_restore_state(struct clone_instance *i, uint8_t mark);

#endif
