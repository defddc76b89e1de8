/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_POSTGRES_POSTGRES_H
#define HF_AGENT_OPERATIONS_POSTGRES_POSTGRES_H

/*
 * The operations on a database (docs/design/postgres-admin.md). op->notes has its name as
 * "database", and the "input" of every call, whose "nodes" begin with the primary.
 */

#include "agent/operations/plan.h"
#include "lib/service/message.h"

#define POSTGRES_POLL_MS 100

/* ---- create.c, set.c. Each list of steps ends with an entry without a name. ---- */

/* op->input has "address", and the full path "data_directory" if one was given. */
planner_fn plan_postgres_create;
planner_fn plan_postgres_set, plan_postgres_reset;
extern const struct step_type postgres_create_step_types[], postgres_set_step_types[];

/* ---- nodes.c ---- */

json_t *postgres_get_nodes(const struct operation *op);
/* Returns the name under which cluster_call() reaches `node`. */
const char *postgres_get_host(const struct operation *op, const char *node);
/*
 * Runs a step of agent/drivers/postgres/admin/ on `node`, and collects its problems. Takes
 * ownership of `input`, which may be NULL. Returns NULL if the step did not run. The output is
 * untrusted, because the step runs as the PostgreSQL user.
 */
json_t *postgres_run_step(struct operation *op, const char *node, const char *step, json_t *input);

/* Returns the errors so far, each of which names its node. */
json_t *postgres_get_problems(void);
#define postgres_add_problem(...) \
	strings_append(postgres_get_problems(), message_format(__VA_ARGS__))
#define postgres_count_problems() json_array_size(postgres_get_problems())
/* Reports the problems and then the outcome, and returns false. --json prints both. */
bool postgres_fail(struct operation *op, const char *name, const char *outcome);

#endif
