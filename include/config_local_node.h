/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_LOCAL_NODE_H
#define HF_CONFIG_LOCAL_NODE_H

/* Identifies the local machine among the configured nodes. */

#include "include/config.h"

/* Returns whether this machine has the address of one of the node's links. */
bool config_has_local_link(const struct node_config *node);

#endif
