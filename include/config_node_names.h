/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_NODE_NAMES_H
#define HF_CONFIG_NODE_NAMES_H

/*
 * Finds nodes by the names that people type and that hosts have (lib/util/node_match.h). Code that
 * compares two configurations uses config_find_node(), for which another spelling is another node.
 */

#include "include/config.h"
#include "lib/util/node_match.h"

/* Returns the index of the node, which may have been removed, or -ENOENT or -ENOTUNIQ. */
_must_check_ int config_match_node(const struct config *config, const char *typed);
/* Like config_find_object(), but the name of a node is matched as by config_match_node(). */
_must_check_ int config_match_object(const struct config *config, enum config_section section,
				     const char *typed);

#endif
