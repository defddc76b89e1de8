/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REPORT_COMMAND_H
#define HF_REPORT_COMMAND_H

/* What holdfastd, which enters commands, and the manager, which tells what came of them, both have
 * to know of them. Pure. */

#include "include/config.h"
#include "include/core.h"
#include "include/manager.h"
#include "include/request.h"

static inline enum request_object_type command_object_type(const struct command *command)
{
	return request_kind_object_type(command->kind);
}

static inline bool command_concerns_group(const struct command *command)
{
	return command_object_type(command) == REQUEST_ON_GROUP || command_object_type(command) == REQUEST_ON_RESOURCE;
}

static inline bool command_concerns_cluster(const struct command *command)
{
	enum request_object_type type = command_object_type(command);

	return type == REQUEST_ON_CLUSTER || type == REQUEST_ON_MODE || type == REQUEST_ON_CONFIG;
}

/* Its object may have another index in the next configuration. */
static inline bool command_has_config_index(const struct command *command)
{
	return command_concerns_group(command) || command_object_type(command) == REQUEST_ON_MONITOR ||
	       command_object_type(command) == REQUEST_ON_VOLUME;
}

/* The node is no member, and there is no proof that it runs nothing. */
static inline bool node_is_unconfirmed_down(const struct core *core, uint8_t node, ha_time now)
{
	struct core_self_info self;
	struct core_peer_info info;

	core_get_self_info(core, now, &self);
	core_get_peer_info(core, node, now, &info);
	return !node_mask_has(self.view.members, node) && info.down_confirmation == DOWN_UNCONFIRMED;
}

/* The group that starts a volume or database of the core; UINT16_MAX: none does. */
static inline uint16_t volume_owning_group(const struct config *config, uint8_t volume)
{
	uint16_t resource = volume < config->n_volumes
				    ? config_get_volume_resource(config, volume)
				    : config->databases[volume - config->n_volumes].resource;

	return resource == UINT16_MAX ? UINT16_MAX : config->resources[resource].group;
}

/* ---- busy.c: for the manager only ---- */

/* A command has stopped this resource alone (rule G12). */
bool is_resource_stopped_by_admin(const struct config *config, const struct core *core, uint16_t resource,
			 ha_time now);
/* The group is wanted, and down until a person does something about a failure. */
bool group_has_failed_for_good(const struct core_group_info *info);
/* The node starts or stops. */
bool node_is_starting_or_stopping(const struct core_peer_info *info);

/*
 * An operation on the command's object has not ended yet, and will end without another one. What is
 * blocked, has failed or needs a person is not under way: there a new command is what helps.
 */
bool command_is_in_progress(const struct config *config, const struct core *core,
			  const struct command *command, ha_time now);

#endif
