/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REPORT_ROWS_H
#define HF_REPORT_ROWS_H

/* The parts of the status that OCF agents go by. The manager shows them to people, and holdfastd
 * gives them to holdfast-ocf itself: no failover waits for the manager. What is returned is the
 * caller's; NULL: no memory. */

#include "include/config.h"
#include "include/core.h"
#include "include/status.h"

/* Their names. */
json_t *status_node_names_json(const struct config *config, node_mask nodes);
/* The names of the nodes that may run the group, the first choice first. */
json_t *status_group_nodes_json(const struct config *config, uint16_t group);
/* What keeps the group from which node: {server, what}. */
json_t *status_unmet_prereqs_json(const struct config *config, uint16_t group,
			 const struct core_group_info *info);
/* The monitor keeps groups away from a node on which it is in error. */
bool monitor_error_bans_groups(const struct monitor_config *monitor);

/* What an absent node said last is history: nothing is known of it now. Without a quorum for
 * the next one, the view still has those who are silent. */
node_mask status_reporting_nodes(const struct config *config, const struct core *core, uint8_t self,
		      ha_time now);

/* A resource on all `known` nodes together. */
struct resource_summary {
	enum resource_state state; /* the one that matters most, */
	uint8_t current;	   /* on this node; NODE_NONE: it is offline or stands by on all */
	node_mask standby;
};
struct resource_summary status_summarize_resource(const struct config *config, const struct core *core,
					 uint16_t resource, node_mask known);
/* As CLUSTERPRO's displays call it. */
const char *resource_state_display_name(enum resource_state state);

#endif
