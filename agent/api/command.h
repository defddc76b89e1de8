/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_COMMAND_H
#define HF_AGENT_API_COMMAND_H

/* Admin commands inside: command.c keeps them from entry to answer, follow.c sees how far
 * those are that a client waits for, operate.c has the methods. */

#include "agent/api/internal.h"

/* What a command is about. */
enum command_object {
	COMMAND_GROUP,
	COMMAND_RESOURCE,
	COMMAND_MONITOR,
	COMMAND_VOLUME,
	COMMAND_SITE,
	COMMAND_SERVER,
	COMMAND_CLUSTER,
	COMMAND_RATIO
};
enum command_object command_object(const struct command *command);
/* The kind of request that a method gives; REQUEST_NONE: none. */
uint8_t command_kind(const char *method);
/* Refuses the call for `code`, in a sentence that names the command's object. */
void command_refuse(const struct api *api, struct ctl_call *call, struct command *command,
		    enum answer_code code);
/* Refuses a commit of another configuration for which a node is not ready (not_ready.c). */
void command_refuse_not_ready(const struct api *api, struct ctl_call *call);
/* Refuses a command for a group whose disk somebody uses. False: nobody does. */
bool command_refuse_in_use(const struct api *api, struct ctl_call *call,
			   const struct command *command);
/* Refuses a command for a node that wants the permit. False: nobody has it. */
bool command_refuse_permit(const struct api *api, struct ctl_call *call, const struct command *c);
/* Refuses as "busy": an operation on the command's object has not ended. */
void command_refuse_busy(const struct api *api, struct ctl_call *call, struct command *command);

/* Hands a command to the core; replies now, or keeps the call. */
void command_enter(struct api *api, struct ctl_call *call, json_t *parameters,
		   struct command command);

/* A command that another site has accepted: replies, or follows what comes of it here. */
void command_follow(struct api *api, struct ctl_call *call, json_t *parameters,
		    struct command command);

/* Where the command's group runs; for a stop, if no node is known to run it: where it still may. */
uint8_t command_runs_on(const struct host *host, const struct command *command);
/* A resource that runs on all nodes has still to stop on one of the members (rule G40). */
bool command_stands_by(const struct host *host, uint16_t group);

enum outcome {
	OUTCOME_RUNNING,
	OUTCOME_DONE,
	OUTCOME_FAILED,
	OUTCOME_REPLACED /* by a later command: counts as failed */
};
/* How far the command is, also as a sentence in `text`. */
enum outcome command_look(struct host *host, struct command *command, ha_time now,
			  char text[COMMAND_TEXT]);

/* patience.c: how long `block` may hold a group while its instances start, and their agents give a
 * score (rule G48). */
uint64_t ocf_patience_us(const struct config *config, uint16_t group, uint8_t block);

#endif
