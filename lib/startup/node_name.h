/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STARTUP_NODE_NAME_H
#define HF_LIB_STARTUP_NODE_NAME_H

/* Decides which of the configured nodes this machine is (P9). These functions may block. */

#include "include/config.h"

/*
 * Returns the index of this node, or logs the reason and returns -errno. `name` is the argument of
 * --node, or NULL. `config_path` is used in messages. -EADDRNOTAVAIL means that the result may
 * change when an address is assigned, for example by DHCP.
 */
_must_check_ int node_name_find(const struct config *config, const char *config_path,
				const char *name);
/* Stores the name of node `self` in the state directory. A failure is only logged. */
void node_name_remember(const struct config *config, uint8_t self);

#endif
