/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REPORT_COMMAND_H
#define HF_REPORT_COMMAND_H

/* What holdfastd, which enters commands, and the manager, which tells what came of them, both have
 * to know of them. Pure. */

#include "include/config.h"
#include "include/core.h"
#include "include/manager.h"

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
bool command_concerns_group(const struct command *command);
/* Its object may have another index in the next configuration. */
bool command_is_numbered(const struct command *command);

/* A command has stopped this resource alone (rule G12). */
bool command_has_stopped(const struct config *config, const struct core *core, uint16_t resource,
			 ha_time now);
/* The node is no member, and there is no proof that it runs nothing. */
bool node_is_unproven(const struct core *core, uint8_t node, ha_time now);
/* The group is wanted, and down until a person does something about a failure. */
bool group_is_given_up(const struct core_group_info *info);
/* The node starts or stops. */
bool node_is_changing(const struct core_peer_info *info);
/* The group that starts a volume or database of the core; UINT16_MAX: none does. */
uint16_t volume_group(const struct config *config, uint8_t volume);

/*
 * An operation on the command's object has not ended yet, and will end without another one. What is
 * blocked, has failed or needs a person is not under way: there a new command is what helps.
 */
bool command_is_under_way(const struct config *config, const struct core *core,
			  const struct command *command, ha_time now);

#endif
