/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "rest/node_name.h"

#include "include/status.h"
#include "lib/util/node_match.h"

const char *rest_match_node(const json_t *status, const char *typed)
{
	const json_t *nodes = field_get_array(status, "nodes");
	struct node_match match = {.typed = typed};
	int n;

	for (size_t i = 0; typed && i < json_array_size(nodes); i++)
		node_match_offer(&match, field_get_string(json_array_get(nodes, i), "name"),
				 (int)i);
	n = node_match_get(&match);
	return n < 0 ? typed : field_get_string(json_array_get(nodes, (size_t)n), "name");
}
