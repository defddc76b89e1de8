/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Explains why a planned action is held up, and names the ways forward (G120). */
#include "agent/manager/request.h"

static const char *find_unprotected_directory(const struct health_input *input, uint16_t group)
{
	for (uint8_t i = 0; i < input->n_unprotected; i++)
		if (input->unprotected[i].group == group &&
		    input->unprotected[i].node == input->groups[group].current)
			return input->unprotected[i].directory;
	return "a local directory";
}

json_t *hold_describe(const struct health_input *input, struct hold hold)
{
	const struct health_group *g = &input->groups[hold.group];
	const char *node = input->nodes[hold.node].name;
	json_auto_t *cause = NULL;

	if (hold.kind == HOLD_START_FAILS)
		cause = json_sprintf("group %s would fail to start on %s: %s. After the repair: "
				     "holdfast service check %s",
				     g->name, node, g->obstacle[hold.node] ?: "see the status",
				     g->name);
	else if (hold.kind == HOLD_DIFFERS)
		cause = json_sprintf("group %s would serve other files on %s: %s. To correct or "
				     "accept that: holdfast service check %s",
				     g->name, node,
				     g->standbys[hold.node].files_reason
					     ?: g->difference[hold.node] ?: "see the status",
				     g->name);
	else if (hold.kind == HOLD_DATA_LEFT)
		cause = json_sprintf("group %s would leave its data in %s behind. For the "
				     "remedies: holdfast status",
				     g->name, find_unprotected_directory(input, hold.group));
	else
		cause = json_sprintf("%s is still copying the files of group %s. Try again later",
				     node, g->name);
	return json_sprintf("%s. To insist: holdfast group move %s %s --force",
			    json_string_value(cause) ?: "a standby is not ready", g->name, node);
}
