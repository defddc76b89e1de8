/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/node/readiness.h"

#include "include/config_systemd.h"
#include "lib/util/clock.h"

#include <string.h>

static bool has_unprotected_data(const struct prereqs *prereqs, uint16_t group, uint8_t node)
{
	const struct config *config = prereqs->ctx->config;

	for (size_t i = 0; i < UNPROTECTED_DATA_MAX; i++) {
		const struct unprotected_data *data = &prereqs->observer.directories[i];
		int resource = *data->resource && data->node == node
				       ? config_find_resource(config, data->resource)
				       : -1;

		if (resource >= 0 && config->resources[resource].group == group)
			return true;
	}
	return false;
}

static enum hold_kind judge_followed_files(struct prereqs *prereqs, const char *group,
					   uint8_t owner, uint8_t node)
{
	const uint8_t *states = follower_client_get_states(&prereqs->follower, group);

	if (states && (states[node] >= FILES_BEHIND || states[owner] == FILES_BEHIND))
		return HOLD_DIFFERS;
	return !states || states[node] != FILES_IN_STEP || states[owner] == FILES_PENDING
		       ? HOLD_COPYING
		       : HOLD_NONE;
}

/* Other packages or accounts hold nothing up, or no rolling upgrade of a service could proceed. */
static enum hold_kind judge_standby(struct prereqs *prereqs, uint16_t group, uint8_t owner,
				    uint8_t node)
{
	const struct config *config = prereqs->ctx->config;
	const char *name = config->groups[group].name;
	const struct standby_difference *difference =
		standby_check_find(&prereqs->standby, name, node, STANDBY_DIFFERENCE);
	enum hold_kind files = difference && difference->in_files ? HOLD_DIFFERS : HOLD_NONE;

	if (standby_check_find(&prereqs->standby, name, node, STANDBY_OBSTACLE))
		return HOLD_START_FAILS;
	/* The follower knows within moments what the periodic comparison finds much later. */
	if (config_group_is_followed(config, group))
		files = judge_followed_files(prereqs, name, owner, node);
	return files < HOLD_DATA_LEFT && has_unprotected_data(prereqs, group, owner)
		       ? HOLD_DATA_LEFT
		       : files;
}

void readiness_update(struct prereqs *prereqs, uint16_t group, const struct core_group_info *info)
{
	struct daemon_context *ctx = prereqs->ctx;
	const struct group_config *config = &ctx->config->groups[group];
	bool is_wanted = info->desired.target_state == TARGET_ONLINE;

	/* A failover chooses by what was known while the owner served. */
	if (is_wanted && info->current == NODE_NONE)
		return;
	for (uint8_t i = 0; i < config->n_nodes; i++) {
		struct hold hold = {.group = group, .node = config->nodes[i]};

		if (is_wanted && hold.node != info->current)
			hold.kind =
				(uint8_t)judge_standby(prereqs, group, info->current, hold.node);
		if (hold.kind != info->holds[hold.node])
			ctx->post_event(
				ctx, &(struct core_event){.type = CORE_EVENT_HOLD, .hold = hold});
	}
}

void readiness_apply_event(struct prereqs *prereqs, const struct event *event)
{
	struct core_group_info info;

	if (event->group >= prereqs->ctx->config->n_groups)
		return;
	core_get_group_info(prereqs->ctx->core, event->group, clock_boottime(), &info);
	readiness_update(prereqs, event->group, &info);
}
