/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the steps of agent/drivers/postgres/admin/ on a database's nodes. */
#include "agent/operations/postgres/postgres.h"

#include "include/ipc/postgres.h"

json_t *postgres_get_problems(void)
{
	static json_t *problems;

	return problems = problems ?: operation_require(json_array());
}

bool postgres_fail(struct operation *op, const char *name, const char *outcome)
{
	static size_t n_reported;

	for (; n_reported < postgres_count_problems(); n_reported++)
		operation_say(op, OPERATION_NOTICE, "%s",
			      strings_get(postgres_get_problems(), n_reported));
	op->result = json_pack("{s:{s:s, s:s}, s:O}", "error", "name", name, "message", outcome,
			       "problems", postgres_get_problems());
	operation_say(op, OPERATION_NOTICE, "holdfast: %s", outcome);
	return operation_fail(op, OPERATION_FAILED, "", "%s", outcome);
}

json_t *postgres_get_nodes(const struct operation *op)
{
	return json_object_get(json_object_get(op->notes, "input"), "nodes");
}

const char *postgres_get_host(const struct operation *op, const char *node)
{
	return field_equals(op->status, "self", node) ? NULL : node;
}

json_t *postgres_run_step(struct operation *op, const char *node, const char *step, json_t *input)
{
	struct operation attempt = {.socket = op->socket, .host = op->host};
	const json_t *text;
	json_t *output;

	input = input ?: json_object();
	(void)json_object_update(input, json_object_get(op->notes, "input"));
	output = json_object_get(cluster_call(&attempt, postgres_get_host(op, node), "DatabaseStep",
					      json_pack("{s:s, s:s, s:o}", "database",
							field_get_string(op->notes, "database"),
							"step", step, "input", input),
					      POSTGRES_STEP_TIMEOUT_US + OPERATION_CALL_US),
				 "output");
	if (!output)
		postgres_add_problem("%s: the node did not complete the step %s: %s", node, step,
				     operation_get_cause(&attempt));
	field_each (text, output, "problems")
		postgres_add_problem("%s: %s", node, json_string_value(text) ?: "invalid output");
	field_each (text, output, "notes")
		operation_say(op, OPERATION_PROGRESS, "%s: %s", node,
			      json_string_value(text) ?: "");
	return output;
}
