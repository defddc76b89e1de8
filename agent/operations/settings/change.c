/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The plan of every edit: try it, predict it, apply it, and keep the groups serving. */
#include "agent/operations/settings/settings.h"

void change_plan(struct change *change, struct plan *plan)
{
	struct operation *op = change->op;
	bool force = operation_has_option(op, "force"), verifies;

	change->next = cluster_parse(op, change->text);
	if (!change->next)
		operation_exit(op);
	change_try(change);
	change_predict(change);
	verifies = !force && json_array_size(change->touched) > 0;
	(void)json_object_set(op->result, "effects", change->effects);
	if (verifies)
		plan_add_step(plan, &step_keep_serving, NULL);
	if (!plan_add_commit(op, plan,
			     (struct commit){.text = change->text,
					     .force = force,
					     .brings_secrets = change->brings_secrets})) {
		(void)json_array_clear(plan->steps);
		return;
	}
	(void)json_array_extend(plan->lines, change->effects);
	if (verifies)
		plan_add_step(plan, &step_verify_groups, NULL);
	plan_add_step(plan, &step_no_return, NULL);
	if (json_array_size(change->moves) > 0)
		plan_add_step(plan, &step_move_groups,
			      json_pack("{s:O, s:b}", "moves", change->moves, "force", force));
	plan_add_step(plan, &step_report_groups, NULL);
	(void)json_object_set_new(op->notes, "groups", groups_describe_expectation(change));
	/*
	 * An edit says what to change, so a script must confirm only an interruption or a warning.
	 */
	plan->question = "Apply the change";
	plan->is_harmless = !plan->stops_groups && !plan->stops_addresses && !plan->has_warnings &&
			    !json_array_size(change->effects);
}
