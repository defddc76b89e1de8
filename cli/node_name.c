/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/node_name.h"

#include "include/status.h"
#include "lib/util/node_match.h"

#include <errno.h>

const char *cli_match_node(struct cli *cli, const json_t *reply, const char *typed)
{
	const json_t *nodes = field_get_array(reply, "nodes");
	struct node_match match = {.typed = typed};
	int n;

	for (size_t i = 0; typed && i < json_array_size(nodes); i++)
		node_match_offer(&match, field_get_string(json_array_get(nodes, i), "name"),
				 (int)i);
	n = node_match_get(&match);
	if (n == -ENOTUNIQ)
		cli_fail_exit(cli, CLI_FAILED, "NoSuchNode",
			      "'%s': " NODE_MATCH_AMBIGUOUS ", as in: holdfast node list", typed);
	return n < 0 ? typed : field_get_string(json_array_get(nodes, (size_t)n), "name");
}
