/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_NODE_NAME_H
#define HF_CLI_NODE_NAME_H

#include "cli/cli.h"

/*
 * Returns the name under which the "nodes" of `reply` list the node that `typed` means
 * (lib/util/node_match.h), or else `typed`, which may be NULL. Exits if the name is ambiguous.
 */
const char *cli_match_node(struct cli *cli, const json_t *reply, const char *typed);

#endif
