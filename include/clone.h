/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLONE_H
#define HF_CLONE_H

/*
 * Clones: services that run on all nodes of their group and are promoted where the group runs (G40
 * to G47). Each node starts and stops its own instance. The core treats the promotion as the
 * resource, so starting it means promoting and stopping it means demoting. This state machine only
 * decides the next step; the daemon or the simulator performs it.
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
	uint8_t in_progress; /* enum clone_step: the operation in progress */
	uint8_t command; /* CLONE_PROMOTE or CLONE_DEMOTE, while the core waits for the result */
	bool up;	 /* The instance started successfully and is not known to have exited. */
	bool dirty;    /* Processes of the instance may be left over, and must be stopped first. */
	bool promoted; /* The instance is or may be promoted. */
	bool command_done;
	bool command_failed;
	bool cancelled;		 /* The core no longer waits for the command. */
	bool stop_failed;	 /* The last stop has failed. */
	uint8_t failures;	 /* consecutive failures */
	ha_time since, retry_at; /* when it came up or last failed, and when it is retried */
};

struct clone_input {
	/* This node is a member with a lease and current records, and not in maintenance mode. */
	bool may_act;
	bool should_run; /* According to the desired state, the instance should run on this node. */
	bool node_leaving; /* This node is stopping its cluster service. */
	/*
	 * The instance is needed urgently: its group should run but has no owner, or has no
	 * redundancy without it.
	 */
	bool urgent;
	bool dependency_down; /* A dependency is not up, so the instance must not start. */
	bool dependent_up;    /* A dependent is up, so the instance must not stop. */
	bool lease_valid;     /* Set by the caller: the lease is valid at this moment. */
};

/* Fills in all fields except `lease_valid`. */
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
 * Records that the instance has exited unexpectedly. Returns true if it was promoted, in which case
 * the caller must tell the core.
 */
bool clone_on_instance_exit(struct clone_instance *i, ha_time now);
/* Whether the instance is down after repeated failures, so that the group would fail here. */
bool clone_keeps_failing(const struct clone_instance *i);

/*
 * Encodes the state that the next daemon needs if this one dies now. clone_restore_state() decodes
 * it.
 */
uint8_t clone_encode_state(const struct clone_instance *i);
void clone_restore_state(struct clone_instance *i, uint8_t mark);

#endif
