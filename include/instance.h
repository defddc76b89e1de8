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

enum instance_step {
	INSTANCE_NOTHING,
	/* To be done, and then told by instance_done(). */
	INSTANCE_START,
	INSTANCE_STOP,
	INSTANCE_PROMOTE,
	INSTANCE_DEMOTE,
	/* What the core has ordered has ended, and is to be answered. */
	INSTANCE_SUCCEEDED,
	INSTANCE_FAILED
};

struct instance {
	uint8_t doing;	      /* enum instance_step: it is under way */
	uint8_t order;	      /* INSTANCE_PROMOTE or _DEMOTE: the core waits for it */
	bool up;	      /* its start ended well, and nothing was heard of its end */
	bool dirty;	      /* something of it may run that is no good: that is stopped first */
	bool promoted;	      /* it is, or may be */
	bool ended;	      /* the order was carried out */
	bool failed;	      /* the order has failed */
	bool given_up;	      /* the core waits no longer for the order */
	bool stuck;	      /* the last stop has failed */
	uint8_t failed_times; /* in a row */
	ha_time since, again; /* since when it is up; when it is tried again */
};

struct instance_facts {
	bool settled; /* a member with a lease that knows the rows, not in maintenance mode */
	bool wanted;  /* it is to run here, by the rows */
	bool leaves;  /* this node stops its service */
	bool needed;  /* its group is wanted and has no node, or has no protection without it */
	bool alone;   /* what it depends on is not up: it does not start, */
	bool used;    /* or what depends on it is: it does not stop */
	bool leased;  /* known to the shell: a lease is valid at this moment */
};

/* All but `leased`. */
void core_instance_facts(const struct core *core, uint16_t resource, struct instance_facts *ret);

/* What is to be done or answered now; asked again until it says INSTANCE_NOTHING. */
enum instance_step instance_next(struct instance *i, const struct instance_facts *facts,
				 ha_time now);
/* The core orders to promote or demote it. */
void instance_order(struct instance *i, enum instance_step order);
/* The core gives its order up. True: what is under way is to be ended. */
bool instance_give_up(struct instance *i);
/* What was under way has ended. */
void instance_done(struct instance *i, bool ok, ha_time now);
/* The instance has ended by itself. True: the core has to know, for it was promoted. */
bool instance_lost(struct instance *i, ha_time now);
/* The instance has failed more than once in a row and is not up: a group would fail here. */
bool instance_is_down(const struct instance *i);

/* What the next agent has to know if this one dies now. */
uint8_t instance_mark(const struct instance *i);
void instance_restore(struct instance *i, uint8_t mark);

#endif
