/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides whether resources must stop before a node can activate a new configuration. */
#include "agent/daemon/api/config_txn.h"

#include "agent/daemon/context.h"
#include "include/config_values.h"
#include "include/config_replicas.h"
#include "include/net.h"
#include "include/resource_type.h"

#include <stdio.h>
#include <string.h>

/*
 * Returns whether the resource should have stopped on `node` but has not. The configuration of such
 * a resource must remain changeable, because a wrong stop command may be the cause.
 */
static bool is_resource_stop_stuck(const struct daemon_context *ctx, uint16_t resource,
				   uint8_t node)
{
	enum resource_state state = core_get_resource_state(ctx->core, resource, node);
	struct core_group_info info;

	core_get_group_info(ctx->core, ctx->config->resources[resource].group, HA_TIME_ZERO, &info);
	return (info.desired.target_state == TARGET_OFFLINE || info.desired.paused) &&
	       (state == RESOURCE_STOP_FAILED || state == RESOURCE_STOPPING);
}

/*
 * Returns true if the resource is a volume whose replica on `node` is removed
 * (docs/design/volumes.md, U17).
 */
static bool node_loses_volume_replica(const struct config *from, const struct config *to,
				      uint16_t resource, uint8_t node)
{
	uint8_t v = from->resources[resource].volume;
	const struct volume_config *was = v < from->n_volumes ? &from->volumes[v] : NULL;
	int now = was ? config_find_volume_by_id(to, was->id) : -1;

	return now >= 0 && config_get_replica_role(from, was, node) == CONFIG_REPLICA_ACTIVE &&
	       config_get_replica_role(to, &to->volumes[now], node) != CONFIG_REPLICA_ACTIVE;
}

static bool group_lists_node(const struct config *config, const struct group_config *group,
			     const char *node)
{
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (strcmp(config->nodes[group->nodes[i]].name, node) == 0)
			return true;
	return false;
}

/* Returns true if the resource is a database whose replica on `node` is removed. */
static bool node_loses_database_replica(const struct config *from, const struct config *to,
					uint16_t resource, uint8_t node)
{
	for (uint8_t i = 0; i < from->n_databases; i++)
		for (uint8_t k = 0; k < to->n_databases; k++) {
			const struct group_config *group =
				&to->groups[to->resources[to->databases[k].resource].group];

			if (from->databases[i].resource == resource &&
			    from->databases[i].id == to->databases[k].id)
				return !group_lists_node(to, group, from->nodes[node].name);
		}
	return false;
}

/*
 * Returns whether the resource can leave the configuration while it runs (C4a). The other types
 * depend on the daemon for their storage, their role or their routes.
 */
static bool can_hand_over(const struct daemon_context *ctx, const struct config *to,
			  uint16_t resource, enum leave_running leave)
{
	const struct resource_config *r = &ctx->config->resources[resource];
	struct core_group_info info;

	core_get_group_info(ctx->core, r->group, HA_TIME_ZERO, &info);
	if (!(leave == LEAVE_HANDED_OVER ? core_can_hand_over(ctx->core, r->group)
					 : leave == LEAVE_AS_AGREED && info.desired.maintenance))
		return false;
	if (config_find_resource(to, r->name) >= 0)
		return false;
	return r->fip ? !r->fip->routed : r->type == &resource_systemd && !r->everywhere;
}

bool config_txn_node_can_apply(const struct daemon_context *ctx, const struct config *config,
			       uint8_t node, enum leave_running leave,
			       char errmsg[CONFIG_TXN_ERROR_SIZE])
{
	const struct config *from = ctx->config;

	for (uint16_t i = 0; i < from->n_resources; i++) {
		const struct resource_config *r = &from->resources[i];
		const char *group = from->groups[r->group].name, *at = from->nodes[node].name;
		enum resource_state state = core_get_resource_state(ctx->core, i, node);
		enum config_resource_change fate;

		/* A wrong setting may be what makes the probe fail. */
		if (state == RESOURCE_OFFLINE ||
		    node_mask_has(core_get_failed_probes(ctx->core, i), node))
			continue;
		if (node_loses_volume_replica(from, config, i, node) ||
		    (state != RESOURCE_STANDBY &&
		     node_loses_database_replica(from, config, i, node))) {
			(void)snprintf(errmsg, CONFIG_TXN_ERROR_SIZE,
				       "group %s uses the replica on %s, which would be removed. "
				       "Move the group first: holdfast group move %s",
				       group, at, group);
			return false;
		}
		fate = config_classify_change(from, config, i);
		if (fate == CONFIG_RESOURCE_UNCHANGED || can_hand_over(ctx, config, i, leave))
			continue;
		if (!is_resource_stop_stuck(ctx, i, node))
			(void)snprintf(
				errmsg, CONFIG_TXN_ERROR_SIZE,
				"group %s must be stopped first: the new configuration changes or "
				"removes its resource %s, which runs on %s",
				group, r->name, at);
		else if (fate == CONFIG_RESOURCE_REMOVED && leave == LEAVE_NOTHING)
			(void)snprintf(
				errmsg, CONFIG_TXN_ERROR_SIZE,
				"resource %s of group %s has not stopped on %s, and may still "
				"run there. Stop it by hand, or use "
				"--leave-running",
				r->name, group, at);
		else
			continue;
		return false;
	}
	return true;
}
