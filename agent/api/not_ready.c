/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Why the cluster does not take another configuration now (docs/protocol.md, J3, J4 and J9). */
#include "agent/api/command.h"

#include "util/clock.h"

/* The first node that is no member, or goes by another configuration; NULL: all are well now. */
static const struct verdict_node *find_obstacle(const struct verdict_facts *facts)
{
	for (uint8_t n = 0; n < facts->n_nodes; n++) {
		const struct verdict_node *node = &facts->nodes[n];

		if (!node->removed && (!node->member || node->config_differs))
			return node;
	}
	return NULL;
}

void command_refuse_not_ready(const struct api *api, struct ctl_call *call)
{
	const char *code = answer_code_to_string(ANSWER_NOT_READY);
	const struct verdict_node *node = find_obstacle(api->facts);
	struct core_cluster_info info;

	core_cluster_info(api->host->core, clock_boot(), &info);
	if (!node)
		ctl_refuse(call, code,
			   "configuration: a node does not have the new configuration yet. Try "
			   "again");
	else if (node->member)
		ctl_refuse(call, code,
			   "configuration: %s has another one. To compare: holdfast config diff %s",
			   node->name, node->name);
	else if (info.intent.regroups)
		ctl_refuse(call, code,
			   "configuration: the last change of nodes, votes or takeover is not "
			   "complete on %s. Start it; or put another machine in its place: "
			   "holdfast node replace %s",
			   node->name, node->name);
	else
		ctl_refuse(call, code,
			   "configuration: this change needs %s, which cannot be reached. Start "
			   "it; or, if it is off: holdfast fence confirm %s",
			   node->name, node->name);
}
