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
/* In a sentence about what the command is about. */
void command_refuse(const struct api *api, struct ctl_call *call, struct command *command,
		    enum answer_code code);
/* One for another configuration: not_ready.c. */
void command_refuse_not_ready(const struct api *api, struct ctl_call *call);
/* Likewise of a group whose disk somebody uses. False: nobody does. */
bool command_refuse_in_use(const struct api *api, struct ctl_call *call,
			   const struct command *command);
/* Likewise of a node that wants the permit. False: nobody has it. */
bool command_refuse_permit(const struct api *api, struct ctl_call *call, const struct command *c);
/* The same word: an operation on it has not ended. */
void command_refuse_busy(const struct api *api, struct ctl_call *call, struct command *command);

/* Hands a command to the core; replies now, or keeps the call. */
void command_enter(struct api *api, struct ctl_call *call, json_t *parameters,
		   struct command command);

/* One that another site has accepted: replies, or follows what comes of it here. */
void command_follow(struct api *api, struct ctl_call *call, json_t *parameters,
		    struct command command);

/* Where its group runs; whoever stops one that nobody runs who is heard: where it may run. */
uint8_t command_runs_on(const struct host *host, const struct command *command);
/* A resource that runs on all nodes has still to stop on one of the members (rule G40). */
bool command_stands_by(const struct host *host, uint16_t group);

enum outcome {
	OUTCOME_RUNNING,
	OUTCOME_DONE,
	OUTCOME_FAILED,
	OUTCOME_REPLACED /* by a later command: likewise */
};
/* How far it is, in a sentence. */
enum outcome command_look(struct host *host, struct command *command, ha_time now,
			  char text[COMMAND_TEXT]);

/* patience.c: how long a group may be blocked so while its instances start, and their agents give a
 * score (rule G48). */
uint64_t ocf_patience_us(const struct config *config, uint16_t group, uint8_t block);

#endif
