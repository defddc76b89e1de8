/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_TRIAL_H
#define HF_AGENT_API_TRIAL_H

/*
 * Faults that somebody makes only to see what happens (`holdfast drill`): a node that is stopped, a
 * monitor that is told to fail. They end with the connection on which they were ordered, so
 * whoever is killed leaves nothing behind. Only the node itself can be stopped in this way: it can
 * end that also if it is alone.
 */

#include "agent/api/command.h"

/* Hands the command that makes a fault to the core, as command_enter() does. */
void trial_enter(struct api *api, struct ctl_call *call, json_t *parameters,
		 const struct command *command);
/* If `command` ends the fault of a trial, that trial is forgotten: nothing is left to undo. */
void trials_ended(struct api *api, const struct command *command);
void trials_client_gone(struct api *api, const void *client);
void trials_progress(struct api *api, ha_time now);

#endif
