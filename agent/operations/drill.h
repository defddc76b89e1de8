/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_DRILL_H
#define HF_AGENT_OPERATIONS_DRILL_H

#include "agent/operations/plan.h"

planner_fn plan_drill;
extern const struct step_type step_drill;

#endif
