/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The parts of the status that OCF agents rely on. */
#include "lib/status/status_common.h"

json_t *status_node_names_json(const struct config *config, node_mask nodes)
{
	json_t *names = json_array();
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (n < config->n_nodes)
			(void)json_array_append_new(names, json_string(config->nodes[n].name));
	return names;
}

json_t *status_group_nodes_json(const struct config *config, uint16_t group)
{
	json_t *names = json_array();

	for (uint8_t k = 0; k < config->groups[group].n_nodes; k++)
		(void)json_array_append_new(
			names, json_string(config->nodes[config->groups[group].nodes[k]].name));
	return names;
}

static void add_unmet_prerequisite(json_t *obstacles, const char *server, const char *what)
{
	(void)json_array_append_new(obstacles,
				    json_pack("{s:s, s:s}", "node", server, "reason", what));
}

json_t *status_unmet_prereqs_json(const struct config *config, uint16_t group,
				  const struct core_group_info *info)
{
	json_t *obstacles = json_array();

	for (uint8_t k = 0; k < config->groups[group].n_nodes; k++) {
		uint8_t n = config->groups[group].nodes[k];
		enum unmet_prereq obstacle = (enum unmet_prereq)info->unmet_prereq[n];
		const char *name = config->nodes[n].name;

		if (obstacle != PREREQ_OK)
			add_unmet_prerequisite(obstacles, name, unmet_prereq_to_string(obstacle));
		if (node_mask_has(info->banned_on, n))
			add_unmet_prerequisite(obstacles, name, "monitor");
	}
	return obstacles;
}

bool monitor_error_bans_groups(const struct monitor_config *monitor)
{
	return monitor->critical || monitor->gate == LOCATION_REQUIRED;
}

node_mask status_reporting_nodes(const struct config *config, const struct core *core, uint8_t self,
				 ha_time now)
{
	node_mask known = node_bit(self);
	struct core_self_info local;
	struct core_peer_info peer;

	core_get_self_info(core, now, &local);
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		core_get_peer_info(core, n, now, &peer);
		if (node_mask_has(local.view.members, n) && peer.state != PEER_UNREACHABLE)
			known |= node_bit(n);
	}
	return known;
}

/*
 * Display names of the states. A resource's overall state is the highest-ranking one on any node.
 */
static const struct {
	const char *word;
	unsigned int rank;
} resource_states[RESOURCE_STATE_COUNT_] = {
	[RESOURCE_OFFLINE] = {"Offline", 1},
	[RESOURCE_UNKNOWN] = {"Unknown", 2},
	[RESOURCE_STOPPING] = {"Offline Pending", 3},
	[RESOURCE_START_FAILED] = {"Online Failure", 4},
	[RESOURCE_STOP_FAILED] = {"Offline Failure", 5},
	[RESOURCE_STARTING] = {"Online Pending", 6},
	[RESOURCE_ONLINE] = {"Online", 7},
	/* A standby instance is shown as offline; resource_summary.standby lists its node. */
	[RESOURCE_STANDBY] = {"Offline", 1},
};

const char *resource_state_display_name(enum resource_state state)
{
	return resource_states[state].word;
}

struct resource_summary status_summarize_resource(const struct config *config,
						  const struct core *core, uint16_t resource,
						  node_mask known)
{
	const struct group_config *group = &config->groups[config->resources[resource].group];
	struct resource_summary all = {RESOURCE_OFFLINE, NODE_NONE, 0};

	for (uint8_t k = 0; k < group->n_nodes; k++) {
		uint8_t node = group->nodes[k];
		enum resource_state state = core_get_resource_state(core, resource, node);

		if (!node_mask_has(known, node))
			continue;
		if (state == RESOURCE_STANDBY)
			all.standby |= node_bit(node);
		if (resource_states[state].rank > resource_states[all.state].rank) {
			all.state = state;
			all.current = node;
		}
	}
	return all;
}
