/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_CAPABILITIES_H
#define HF_AGENT_OPERATIONS_CAPABILITIES_H

#include "agent/operations/operation.h"
#include "lib/service/message.h"

/* Returns what all nodes can do. A node that is down may have any version. */
struct capabilities capabilities_of_all_nodes(const struct operation *op);

#endif
