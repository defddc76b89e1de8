/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_BUSY_H
#define HF_AGENT_API_BUSY_H

/*
 * Whether an operation on an object has not ended yet, and will end without another one. What is
 * blocked, has failed or needs a person is not busy: there a new order is what helps. Pure.
 */

#include "report/verdict.h"

/* Without a quorum, or in maintenance mode, the core refuses with a better word. */
bool busy_possible(const struct verdict_facts *facts);
bool busy_group(const struct verdict_facts *facts, uint16_t group);
bool busy_node(const struct verdict_facts *facts, uint8_t node);

#endif
