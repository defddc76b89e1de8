/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "report/command.h"

#include <string.h>

/* Each kind of request: the method that gives it, and what it is about. */
static const struct {
	const char *method;
	enum command_object object;
} kinds[REQUEST_KIND_COUNT_] = {
	[REQUEST_GROUP_START] = {"GroupStart", COMMAND_GROUP},
	[REQUEST_GROUP_STOP] = {"GroupStop", COMMAND_GROUP},
	[REQUEST_GROUP_MOVE] = {"GroupMove", COMMAND_GROUP},
	[REQUEST_RESOURCE_START] = {"ResourceStart", COMMAND_RESOURCE},
	[REQUEST_RESOURCE_STOP] = {"ResourceStop", COMMAND_RESOURCE},
	[REQUEST_MONITOR_SUSPEND] = {"MonitorSuspend", COMMAND_MONITOR},
	[REQUEST_MONITOR_RESUME] = {"MonitorResume", COMMAND_MONITOR},
	[REQUEST_MONITOR_FAIL] = {"MonitorFail", COMMAND_MONITOR},
	[REQUEST_MONITOR_UNFAIL] = {"MonitorUnfail", COMMAND_MONITOR},
	[REQUEST_NODE_START] = {"ServerStart", COMMAND_SERVER},
	[REQUEST_NODE_STOP] = {"ServerStop", COMMAND_SERVER},
	[REQUEST_NODE_SHUTDOWN] = {"ServerShutdown", COMMAND_SERVER},
	[REQUEST_NODE_REBOOT] = {"ServerReboot", COMMAND_SERVER},
	[REQUEST_FENCE_CONFIRM] = {"FenceConfirm", COMMAND_SERVER},
	[REQUEST_CLUSTER_START] = {"ClusterStart", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_STOP] = {"ClusterStop", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_SHUTDOWN] = {"ClusterShutdown", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_REBOOT] = {"ClusterReboot", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_SUSPEND] = {"ClusterSuspend", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_RESUME] = {"ClusterResume", COMMAND_CLUSTER},
	[REQUEST_CONFIG] = {"ConfigCommit", COMMAND_CLUSTER},
	[REQUEST_VOLUME_PROMOTE] = {"VolumePromote", COMMAND_VOLUME},
	[REQUEST_SITE_PROMOTE] = {"SitePromote", COMMAND_SITE},
	[REQUEST_SITE_DEMOTE] = {"SiteDemote", COMMAND_SITE},
	[REQUEST_GROUP_PAUSE] = {"GroupPause", COMMAND_GROUP},
	[REQUEST_RATIO_SET] = {"RatioSet", COMMAND_RATIO},
	[REQUEST_RATIO_RESET] = {"RatioReset", COMMAND_RATIO},
};

uint8_t command_kind(const char *method)
{
	const char *name = strrchr(method, '.');

	for (uint8_t i = 0; name && i < REQUEST_KIND_COUNT_; i++)
		if (kinds[i].method && strcmp(kinds[i].method, name + 1) == 0)
			return i;
	return REQUEST_NONE;
}

enum command_object command_object(const struct command *command)
{
	return kinds[command->kind].object;
}

bool command_concerns_group(const struct command *command)
{
	enum command_object object = command_object(command);

	return object == COMMAND_GROUP || object == COMMAND_RESOURCE;
}

bool command_is_numbered(const struct command *command)
{
	return command_concerns_group(command) || command_object(command) == COMMAND_MONITOR ||
	       command_object(command) == COMMAND_VOLUME;
}

bool node_is_unproven(const struct core *core, uint8_t node, ha_time now)
{
	struct core_self_info self;
	struct core_peer_info info;

	core_self_info(core, now, &self);
	core_peer_info(core, node, now, &info);
	return !node_mask_has(self.view.members, node) && info.proof == PROOF_NOT_CONFIRMED;
}

uint16_t volume_group(const struct config *config, uint8_t volume)
{
	uint16_t resource = volume < config->n_volumes
				    ? config_volume_resource(config, volume)
				    : config->databases[volume - config->n_volumes].resource;

	return resource == UINT16_MAX ? UINT16_MAX : config->resources[resource].group;
}
