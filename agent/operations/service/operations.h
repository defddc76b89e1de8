/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_SERVICE_OPERATIONS_H
#define HF_AGENT_OPERATIONS_SERVICE_OPERATIONS_H

/* The planners and the types of steps of this directory, for catalog.c. */

#include "agent/operations/plan.h"

planner_fn plan_service_add, plan_service_remove;

/* Each list ends with an entry without a name. */
extern const struct step_type service_add_step_types[], service_remove_step_types[],
	service_handover_step_types[];

#endif
