/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REPORT_COMMAND_H
#define HF_REPORT_COMMAND_H

/* What holdfastd, which enters commands, and the manager, which tells what came of them, both have
 * to know of them. Pure. */

#include "include/config.h"
#include "include/core.h"
#include "include/manager.h"
#include "include/request.h"

static inline enum about command_about(const struct command *command)
{
	return request_about(command->kind);
}

static inline bool command_concerns_group(const struct command *command)
{
	return command_about(command) == ABOUT_GROUP || command_about(command) == ABOUT_RESOURCE;
}

static inline bool command_concerns_cluster(const struct command *command)
{
	enum about about = command_about(command);

	return about == ABOUT_CLUSTER || about == ABOUT_MODE || about == ABOUT_CONFIG;
}

/* Its object may have another index in the next configuration. */
static inline bool command_is_numbered(const struct command *command)
{
	return command_concerns_group(command) || command_about(command) == ABOUT_MONITOR ||
	       command_about(command) == ABOUT_VOLUME;
}

/* The node is no member, and there is no proof that it runs nothing. */
static inline bool node_is_unproven(const struct core *core, uint8_t node, ha_time now)
{
	struct core_self_info self;
	struct core_peer_info info;

	core_self_info(core, now, &self);
	core_peer_info(core, node, now, &info);
	return !node_mask_has(self.view.members, node) && info.proof == PROOF_NOT_CONFIRMED;
}

/* The group that starts a volume or database of the core; UINT16_MAX: none does. */
static inline uint16_t volume_group(const struct config *config, uint8_t volume)
{
	uint16_t resource = volume < config->n_volumes
				    ? config_volume_resource(config, volume)
				    : config->databases[volume - config->n_volumes].resource;

	return resource == UINT16_MAX ? UINT16_MAX : config->resources[resource].group;
}

/* ---- busy.c: for the manager only ---- */

/* A command has stopped this resource alone (rule G12). */
bool command_has_stopped(const struct config *config, const struct core *core, uint16_t resource,
			 ha_time now);
/* The group is wanted, and down until a person does something about a failure. */
bool group_is_given_up(const struct core_group_info *info);
/* The node starts or stops. */
bool node_is_changing(const struct core_peer_info *info);

/*
 * An operation on the command's object has not ended yet, and will end without another one. What is
 * blocked, has failed or needs a person is not under way: there a new command is what helps.
 */
bool command_is_under_way(const struct config *config, const struct core *core,
			  const struct command *command, ha_time now);

#endif
