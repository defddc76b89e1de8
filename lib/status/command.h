/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STATUS_COMMAND_H
#define HF_LIB_STATUS_COMMAND_H

/*
 * Command helpers shared by holdfastd, which submits commands, and the manager, which reports their
 * results. They have no side effects.
 */

#include "include/config.h"
#include "include/core.h"
#include "include/ipc/manager.h"
#include "include/request.h"

static inline enum request_object_type command_object_type(const struct command *command)
{
	return request_kind_object_type(command->kind);
}

static inline bool command_concerns_group(const struct command *command)
{
	return command_object_type(command) == REQUEST_ON_GROUP ||
	       command_object_type(command) == REQUEST_ON_RESOURCE;
}

static inline bool command_concerns_cluster(const struct command *command)
{
	enum request_object_type type = command_object_type(command);

	return type == REQUEST_ON_CLUSTER || type == REQUEST_ON_MODE || type == REQUEST_ON_CONFIG;
}

/*
 * Returns true if the command refers to a group, resource, monitor or volume. The indexes of these
 * objects can change when the configuration is reloaded.
 */
static inline bool command_has_config_index(const struct command *command)
{
	return command_concerns_group(command) ||
	       command_object_type(command) == REQUEST_ON_MONITOR ||
	       command_object_type(command) == REQUEST_ON_VOLUME;
}

/*
 * Returns true if the node is not a member and may still run groups, because there is no
 * confirmation that it is down.
 */
static inline bool node_is_unconfirmed_down(const struct core *core, uint8_t node, ha_time now)
{
	struct core_self_info self;
	struct core_peer_info info;

	core_get_self_info(core, now, &self);
	core_get_peer_info(core, node, now, &info);
	return !node_mask_has(self.view.members, node) &&
	       info.down_confirmation == DOWN_UNCONFIRMED;
}

/*
 * Returns the index of the group that uses a replicated volume or database, or UINT16_MAX if none
 * does. The index `volume` counts all volumes first, followed by the databases and promotable
 * clones.
 */
static inline uint16_t volume_owning_group(const struct config *config, uint8_t volume)
{
	uint16_t resource = volume < config->n_volumes ? config_get_volume_resource(config, volume)
						       : config_replicated_resource(config, volume);

	return resource == UINT16_MAX ? UINT16_MAX : config->resources[resource].group;
}

/* ---- in_progress.c: for the manager only ---- */

/* Returns true if a command has stopped this individual resource (G12). */
bool is_resource_stopped_by_admin(const struct config *config, const struct core *core,
				  uint16_t resource, ha_time now);
/* Returns true if the group should run, but stays down until an administrator fixes a failure. */
bool group_has_failed_for_good(const struct core_group_info *info);
bool node_is_starting_or_stopping(const struct core_peer_info *info);

/*
 * Returns true if an operation on the command's object is in progress and will finish without
 * intervention. Returns false for an operation that is blocked or has failed, because the
 * administrator may need to issue a new command to fix it.
 */
bool command_is_in_progress(const struct config *config, const struct core *core,
			    const struct command *command, ha_time now);

#endif
