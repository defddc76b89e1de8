/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_POSTGRES_CREATE_H
#define HF_AGENT_OPERATIONS_POSTGRES_CREATE_H

#include "agent/operations/plan.h"

/* op->input has "address", "timeout_us", and the full path "data_directory" if one was given. */
planner_fn plan_postgres_create;
/* The list ends with an entry without a name. */
extern const struct step_type postgres_create_step_types[];

#endif
