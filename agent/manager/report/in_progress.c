/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Determines, for the manager, whether groups, resources and nodes are in transition. */
#include "lib/status/command.h"

bool is_resource_stopped_by_admin(const struct config *config, const struct core *core, uint16_t i,
				  ha_time now)
{
	const struct resource_config *resources = config->resources;
	struct core_group_info info;
	uint16_t bit = 0; /* Index within its group; resources are sorted by group. */

	while (bit < i && resources[i - bit - 1].group == resources[i].group)
		bit++;
	core_get_group_info(core, resources[i].group, now, &info);
	return (info.desired.stopped[bit / 8] & 1U << bit % 8) != 0;
}

bool group_has_failed_for_good(const struct core_group_info *info)
{
	return info->failed || (info->state == GROUP_OFFLINE &&
				group_block_is_error((enum group_block)info->blocked));
}

/*
 * Returns whether the node is starting or stopping. A node that is reachable but has not joined the
 * cluster yet counts as starting.
 */
bool node_is_starting_or_stopping(const struct core_peer_info *info)
{
	bool starting = info->phase == NODE_MODE_STARTING,
	     stopping = info->phase == NODE_MODE_STOPPING;

	return (starting || stopping) && (info->phase != info->mode || info->state == PEER_MEMBER ||
					  info->state == PEER_REACHABLE);
}

/* ---- Operations in progress ---- */

/*
 * Returns whether the group is in a state that will not change until an administrator intervenes.
 */
static bool group_needs_admin(const struct core_group_info *group)
{
	return group_has_failed_for_good(group) || group->state == GROUP_STOP_FAILED;
}

/*
 * Returns whether the cluster has quorum and is not in maintenance mode. Without quorum or in
 * maintenance mode, a command must not be refused as "in progress". That reply would hide the real
 * reason why the command cannot run.
 */
static bool can_cluster_act(const struct core *core, ha_time now)
{
	struct core_cluster_info cluster;
	struct core_self_info self;

	core_get_self_info(core, now, &self);
	core_get_cluster_info(core, now, &cluster);
	return self.quorate && cluster.desired.mode != CLUSTER_SUSPENDED;
}

/*
 * Returns whether the group's state is known. The state is unknown while the group's node is
 * unreachable, because that node's last report is out of date.
 */
static bool is_group_state_known(const struct core *core, const struct core_group_info *group,
				 ha_time now)
{
	struct core_self_info self;
	struct core_peer_info peer;

	if (group->state == GROUP_UNKNOWN || group->current == NODE_NONE)
		return group->state != GROUP_UNKNOWN;
	core_get_self_info(core, now, &self);
	core_get_peer_info(core, group->current, now, &peer);
	return node_mask_has(self.view.members, group->current) && peer.state != PEER_UNREACHABLE;
}

/*
 * Returns true if the group is starting, stopping or moving, or is about to. A stopped group that
 * is assigned to no node does not count. Assignment normally takes no time, so such a group must be
 * blocked: it needs a node, a confirmation that a node is down, or an administrator.
 */
static bool is_group_in_transition(const struct core_group_info *group)
{
	bool up = group->state == GROUP_ONLINE;

	if (group->state == GROUP_STARTING || group->state == GROUP_STOPPING)
		return true;
	if (group->desired.target_state != TARGET_ONLINE)
		return up;
	return up ? group->desired.owner != group->current : group->desired.owner != NODE_NONE;
}

static bool is_group_busy(const struct config *config, const struct core *core, uint16_t index,
			  ha_time now)
{
	struct core_group_info group;

	core_get_group_info(core, index, now, &group);
	/* A group that waits for another group is busy if that other group is busy. */
	for (uint16_t n = 0; n < config->n_groups && group.waits_for < config->n_groups &&
			     !group_needs_admin(&group);
	     n++)
		core_get_group_info(core, group.waits_for, now, &group);
	return group.blocked == GROUP_BLOCK_NONE && !group_needs_admin(&group) &&
	       is_group_state_known(core, &group, now) && is_group_in_transition(&group);
}

/* Returns true if this single resource is starting or stopping. */
static bool is_resource_busy(const struct config *config, const struct core *core,
			     const struct command *command, ha_time now)
{
	enum resource_state state = RESOURCE_OFFLINE;
	struct core_group_info group;

	core_get_group_info(core, command->group, now, &group);
	if (group.current != NODE_NONE)
		state = core_get_resource_state(core, command->object, group.current);
	return state == RESOURCE_STARTING || state == RESOURCE_STOPPING ||
	       (state == RESOURCE_ONLINE &&
		is_resource_stopped_by_admin(config, core, command->object, now));
}

/*
 * Returns whether the node is starting or stopping and will finish by itself. A node that cannot
 * leave because one of its groups does not stop is not busy; it needs an administrator.
 */
static bool is_node_busy(const struct config *config, const struct core *core, uint8_t node,
			 ha_time now)
{
	struct core_group_info group;
	struct core_peer_info peer;

	core_get_peer_info(core, node, now, &peer);
	for (uint16_t g = 0; g < config->n_groups && node_is_starting_or_stopping(&peer); g++) {
		core_get_group_info(core, g, now, &group);
		if (group.current == node && group_needs_admin(&group))
			return false;
	}
	return node_is_starting_or_stopping(&peer);
}

bool command_is_in_progress(const struct config *config, const struct core *core,
			    const struct command *command, ha_time now)
{
	enum request_object_type object = command_object_type(command);

	if (command_concerns_group(command))
		return can_cluster_act(core, now) &&
		       (is_group_busy(config, core, command->group, now) ||
			(object == REQUEST_ON_RESOURCE &&
			 is_resource_busy(config, core, command, now)));
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if ((command_concerns_cluster(command) ||
		     (object == REQUEST_ON_NODE && n == command->target)) &&
		    is_node_busy(config, core, n, now))
			return true;
	return false;
}
