/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_ROLE_H
#define HF_AGENT_OPERATIONS_ROLE_H

/* The limits of the configure role that depend on the nodes' state (docs/design/delegation.md). */

#include "agent/operations/operation.h"

/*
 * For planners. A delegated operation exits unless the new floating IP `address` ("" for none) is
 * unused, and in a subnet of each member among `nodes`, an array of names. Root would otherwise
 * send requests to, or take over, a host of the client's choice.
 */
void role_check_address(struct operation *op, const json_t *nodes, const char *address);

#endif
