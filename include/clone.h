/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLONE_H
#define HF_CLONE_H

/*
 * The state machine for clones (rules G40 to G47). A clone is a service with an instance on every
 * node of its group; the instance on the group's owner is promoted. Each node starts and stops its
 * own instance. When the core starts or stops the resource, the instance is promoted or demoted.
 * The state machine only decides the next step, which the daemon or the simulator then performs.
 */

#include "lib/util/time.h"

#include <stdbool.h>
#include <stdint.h>

struct core;

enum clone_step {
	CLONE_NOTHING,
	/* Operations that the caller performs and then reports with clone_on_operation_done(). */
	CLONE_START,
	CLONE_STOP,
	CLONE_PROMOTE,
	CLONE_DEMOTE,
	/* The core's command has finished, and the caller must report this result to the core. */
	CLONE_SUCCEEDED,
	CLONE_FAILED
};

struct clone_instance {
	uint8_t in_progress; /* The operation in progress (enum clone_step). */
	uint8_t command;     /* The core's pending command: CLONE_PROMOTE or CLONE_DEMOTE. */
	bool up; /* The instance started successfully and is not known to have exited. */
	/* The instance may have left processes behind, so it needs a stop before the next start. */
	bool dirty;
	/* The instance is promoted, or may be because the result of an operation is uncertain. */
	bool promoted;
	bool command_done;
	bool command_failed;
	bool cancelled;	  /* The core no longer waits for the command. */
	bool stop_failed; /* The last stop has failed. */
	uint8_t failures; /* The number of consecutive failures. */
	/* When the instance started or last failed, and when to retry after a failure. */
	ha_time since, retry_at;
};

struct clone_input {
	/*
	 * This node may start and stop instances: it is a cluster member, has a lease and
	 * up-to-date records, and is not in maintenance mode.
	 */
	bool may_act;
	bool should_run; /* According to the desired state, the instance should run on this node. */
	bool node_leaving; /* This node is stopping its cluster service. */
	/*
	 * The instance is needed urgently, either because its group should run but has no owner, or
	 * because the group has no redundancy until this instance is up.
	 */
	bool urgent;
	bool replaced; /* The group is assigned to another node. */
	/* The lease filter blocks the instance, and its demotion may need the network (L42). */
	bool blocked;
	/* A resource that the clone depends on is down, so the instance must not start. */
	bool dependency_down;
	/* A resource that depends on the clone is up, so the instance must not stop. */
	bool dependent_up;
	bool lease_valid; /* Set by the caller: the lease is valid at this moment. */
};

/* Fills in the input for the clone's state machine. The caller must set `lease_valid` itself. */
void core_get_clone_input(const struct core *core, uint16_t resource, struct clone_input *ret);

/*
 * Returns the next operation to perform or result to report. Call it repeatedly until it returns
 * CLONE_NOTHING.
 */
enum clone_step clone_next_step(struct clone_instance *i, const struct clone_input *input,
				ha_time now);
/* Records the core's command, CLONE_PROMOTE or CLONE_DEMOTE. */
void clone_set_command(struct clone_instance *i, enum clone_step command);
/* Cancels the core's command. Returns true if the caller must abort the operation in progress. */
bool clone_cancel_command(struct clone_instance *i);
/* Records the result of the operation in progress. */
void clone_on_operation_done(struct clone_instance *i, bool ok, ha_time now);
/*
 * Records that the instance has exited unexpectedly. Returns true if the instance was promoted; the
 * caller must then report the exit to the core.
 */
bool clone_on_instance_exit(struct clone_instance *i, ha_time now);
/*
 * Returns whether the instance is down after repeated failures. Its group is then unlikely to start
 * on this node.
 */
bool clone_keeps_failing(const struct clone_instance *i);

/*
 * Encodes the instance's state, so that a new daemon can recover it with clone_restore_state()
 * after a crash.
 */
uint8_t clone_encode_state(const struct clone_instance *i);
void clone_restore_state(struct clone_instance *i, uint8_t mark);

#endif
