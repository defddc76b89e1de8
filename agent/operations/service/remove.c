/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Plans `holdfast service remove`. handover.c has its option --keep-running. */
#include "agent/operations/service/operations.h"
#include "agent/operations/service/service.h"

static struct resolution resolve_on_this_node(const struct service *s, json_t *names)
{
	json_t *input = message_json(resolve_request, .units = names);

	return message_decode(resolution, service_try_step(s, NULL, s->name, "resolve", input));
}

static void set_result(const struct service *s, bool applied)
{
	const struct draft *draft = &s->draft;

	service_set_result(s,
			   json_pack("{s:s, s:s, s:b, s:O*}", "group", draft->group, "resource",
				     draft->resource, "removes_group", draft->removes_group,
				     "units", draft->units),
			   applied);
}

/* ---- steps ---- */

/* A worker starts at boot only through its umbrella, so the advice names that too. */
static void advise_on_units(const struct service *s)
{
	json_auto_t *units = json_array();

	strings_add_all(units, resolve_on_this_node(s, s->draft.units).umbrellas);
	strings_add_all(units, s->draft.units);
	operation_say(
		s->op, OPERATION_PLAN,
		"It stays disabled on all nodes. To run it without the cluster, on one node:");
	operation_say(s->op, OPERATION_PLAN, "  systemctl enable --now %s",
		      strings_join(units, " "));
}

/* The files that remain on a node that is down prevent no start. */
static bool release_units(struct operation *op, const json_t *arguments)
{
	const struct service *s = service_of(op);
	const json_t *status = cluster_get_status(op), *node;
	const char *unit;

	field_each (node, status, "nodes")
		if (field_get_bool(node, "can_host") && !field_equals(node, "status", "Offline"))
			each_string (unit, s->draft.units)
				(void)service_try_step(s, field_get_string(node, "name"), unit,
						       "release", NULL);
	set_result(s, true);
	operation_say(op, OPERATION_PLAN, "%s was removed.", s->unit);
	if (json_array_size(s->draft.units) && !op->is_resumed) {
		advise_on_units(s);
		service_print_kept_data(s, field_get_string(arguments, "unit"));
	}
	return true;
}

static bool delete_unfinished_copy(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);

	/* The copy may belong to a command that still ran, and has finished during the prompt. */
	if (!service_lock_additions(s))
		return false;
	s->volumes = service_list_volumes(s, s->unit);
	if (!service_find_unfinished_copy(s))
		return !op->failure &&
		       operation_fail(
			       op, OPERATION_FAILED, "Conflict",
			       "nothing was deleted, because another command has finished or "
			       "undone the copy meanwhile");
	service_abandon_copies(s);
	service_delete_copies(s);
	if (s->problems)
		return operation_fail(op, OPERATION_FAILED, "Incomplete",
				      "a part of the copy is left. Correct the error above, and "
				      "repeat this command");
	service_report(s,
		       "The original data are unchanged. If the copy has stopped or disabled %s, "
		       "start it again.",
		       s->unit);
	return true;
}

enum { RELEASE, DELETE_COPY, COUNT_ };

const struct step_type service_remove_step_types[COUNT_ + 1] = {
	[RELEASE] = {"service-release", release_units, .is_final = true},
	[DELETE_COPY] = {"service-delete-copy", delete_unfinished_copy, .is_final = true},
};

/* ---- the planner ---- */

void service_draft_removal(struct service *s)
{
	const char *working_unit = s->unit;

	if (!s->volumes.n)
		s->unit = s->name;
	each_item (volume, s->volumes)
		list_append(s->request.replicas, (struct planned_volume){.volume = volume->name});
	service_choose_identity(s);
	if (!service_try_draft(s, draft_removal, s->op->text))
		operation_exit(s->op);
	if (s->request.keep_running)
		s->unit = working_unit;
}

static void plan_removal(struct service *s, struct plan *plan)
{
	json_t *arguments = json_pack("{s:s}", "unit", s->unit);
	const struct draft *draft = &s->draft;

	service_draft_removal(s);
	if (!json_array_size(draft->units))
		s->unit = draft->group;
	plan_add_line(plan->lines, "%s will be stopped and removed%s%s.", s->unit,
		      json_array_size(draft->removed_addresses) ? ", with " : "",
		      strings_join(draft->removed_addresses, ", "));
	if (!draft->removes_group)
		plan_add_line(plan->lines, "The rest of group %s stays, and will restart: %s.",
			      draft->group, strings_join(draft->kept_resources, ", "));
	(void)plan_add_commit(s->op, plan, (struct commit){.text = draft->text, .is_quiet = true});
	plan_add_step(plan, &service_remove_step_types[RELEASE], arguments);
	plan->question = message_format("Remove %s", s->unit);
	if (operation_has_option(s->op, "dry-run"))
		plan_add_line(plan->lines, "%s was not changed.", s->unit);
	set_result(s, false);
}

/* A node that did not answer, or version 0.11.0, can leave such a copy. */
static void plan_deletion_of_copy(struct service *s, struct plan *plan)
{
	plan_add_line(plan->lines, "An unfinished copy of the data of %s will be deleted.",
		      s->unit);
	plan_add_step(plan, &service_remove_step_types[DELETE_COPY], NULL);
	plan->question = "Delete it";
	service_set_result(s, json_pack("{s:O}", "nodes", s->draft.nodes), false);
}

void plan_service_remove(struct operation *op, struct plan *plan)
{
	struct service *s = service_of(op);
	json_t *names = service_read_units(s);
	const struct resolution resolved = resolve_on_this_node(s, names);

	/*
	 * Volumes and guards belong to the unit that does the work, of which s->name may be an
	 * alias.
	 */
	s->unit = *resolved.main ? resolved.main : s->name;
	s->volumes = service_list_volumes(s, s->unit);
	s->request.keep_running = operation_has_option(op, "keep-running");
	if (service_find_unfinished_copy(s))
		plan_deletion_of_copy(s, plan);
	else if (op->failure)
		operation_exit(op);
	else if (s->request.keep_running)
		service_plan_handover(s, plan);
	else
		plan_removal(s, plan);
	service_save(s);
}
