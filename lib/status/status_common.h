/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STATUS_STATUS_COMMON_H
#define HF_LIB_STATUS_STATUS_COMMON_H

/*
 * Helpers for describing the cluster, which both the manager and holdfastd use. The caller owns
 * returned JSON, which is NULL if out of memory.
 */

#include "include/config.h"
#include "include/core.h"
#include "include/status.h"

/* Returns the names of the nodes in the mask as a JSON array. */
json_t *status_node_names_json(const struct config *config, node_mask nodes);
/* Returns the names of the nodes that may run the group, in order of preference. */
json_t *status_group_nodes_json(const struct config *config, uint16_t group);
/* Returns the group's unmet prerequisites as an array of {"node", "reason"}. */
json_t *status_unmet_prereqs_json(const struct config *config, uint16_t group,
				  const struct core_group_info *info);
/* Returns true if an error of this monitor keeps groups off the node. */
bool monitor_error_bans_groups(const struct monitor_config *monitor);

/*
 * Returns the nodes whose reports are current. View membership is not enough, because unreachable
 * nodes stay in the view when there is no quorum for a new one.
 */
node_mask status_reporting_nodes(const struct config *config, const struct core *core, uint8_t self,
				 ha_time now);

/* The combined state of a resource on all nodes whose reports are current. */
struct resource_summary {
	/* The most significant state that the resource has on any node. */
	enum resource_state state;
	/*
	 * The node with that state; NODE_NONE if the resource is offline or on standby everywhere.
	 */
	uint8_t current;
	node_mask standby;
};
struct resource_summary status_summarize_resource(const struct config *config,
						  const struct core *core, uint16_t resource,
						  node_mask known);
/* Returns the name that CLUSTERPRO displays for the state. */
const char *resource_state_display_name(enum resource_state state);

#endif
