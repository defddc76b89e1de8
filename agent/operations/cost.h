/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_COST_H
#define HF_AGENT_OPERATIONS_COST_H

#include "include/config.h"

/* Returns lines about the seconds that the protections which `to` adds cost in which fault. */
json_t *cost_describe_new_protections(const struct config *from, const struct config *to);

#endif
