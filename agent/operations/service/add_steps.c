/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps of `holdfast service add` (docs/design/applications.md, "Steps"). The runner undoes
 * them in reverse order, and stops if an undo fails. That order is what prevents a second instance:
 * the cluster gives the units up before any node enables or starts them again.
 */
#include "agent/operations/service/operations.h"
#include "agent/operations/service/service.h"
#include "lib/util/clock.h"
#include "lib/util/conftext.h"

/* Turns s->failure into the failure of the operation, unless the step has `succeeded`. */
static bool end_step(struct service *s, bool succeeded)
{
	if (succeeded)
		return true;
	if (!service_has_moved_data(s))
		return operation_fail(s->op, OPERATION_FAILED, "Undone", "%s", s->failure);
	/* The service must not return to an original that may lack writes. */
	if (s->was_configured)
		return operation_fail(s->op, OPERATION_FAILED, "NotUndone",
				      "%s stays in the cluster, because its data have moved: %s. "
				      "Check: holdfast status",
				      s->unit, s->failure);
	return operation_fail(
		s->op, OPERATION_FAILED, "NotUndone",
		"%s is stopped, and its data have moved: %s. Repeat this command to finish",
		s->unit, s->failure);
}

/* ---- before the first change ---- */

/* Returns the text to which an undo returns. The manual mode stays, as the command has said. */
static const char *get_original_text(const struct service *s)
{
	char *text = operation_require(strdup(s->op->text));

	if (s->enters_manual_mode &&
	    config_editor_set(&text, (struct config_place){.section = CONFIG_CLUSTER},
			      "manual_mode", json_true()) < 0)
		return s->op->text;
	return text;
}

static bool begin(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);
	const char *active;

	if (op->is_resumed)
		return end_step(s, false);
	if (!service_lock_additions(s) || !(active = cluster_get_text(op)))
		return false;
	/* Another command may have added the service, or moved its data, during the prompt. */
	if (!conftext_admin_parts_equal(active, op->text) ||
	    (s->migration && service_volumes_have_changed(s)))
		return operation_fail(
			op, OPERATION_FAILED, "Conflict",
			"the configuration has changed meanwhile. Repeat this command");
	if (!s->enters_manual_mode)
		return true;
	/*
	 * The tie-breaker changes by itself, because the nodes must switch one after the other
	 * (J7).
	 */
	if (!commit_apply(op, (struct commit){.text = get_original_text(s), .base = op->text}))
		return false;
	service_report(s, "The cluster is in manual mode now, even if the next steps fail.");
	return true;
}

/* This undo runs last, and only if all others have succeeded. */
static bool report_undone(struct operation *op, const json_t *)
{
	if (field_equals(op->failure, "name", "Undone") ||
	    field_equals(op->failure, "name", "Interrupted"))
		(void)operation_fail(op, OPERATION_FAILED, "Undone", "%s was not added: %s",
				     service_of(op)->unit, operation_get_cause(op));
	return true;
}

/* ---- the data. Only the process that began a copy knows which files its last pass needs. ---- */

static bool copy_while_running(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);

	return end_step(s, (!op->is_resumed || service_has_complete_data(s)) &&
				   service_copy_while_running(s));
}

static bool delete_copies(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);

	if (!s->migration->abandoned)
		service_abandon_copies(s);
	service_delete_copies(s);
	return true;
}

static bool copy_last_changes(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);

	return end_step(s, (!op->is_resumed || service_has_complete_data(s)) &&
				   service_copy_last_changes(s));
}

/* The guards would keep the service from starting on its original. */
static bool abandon_copies(struct operation *op, const json_t *)
{
	service_abandon_copies(service_of(op));
	return true;
}

static bool switch_to_storage(struct operation *op, const json_t *)
{
	return end_step(service_of(op), service_switch_to_storage(service_of(op)));
}

/* ---- a service that the cluster already runs ---- */

/* The last pass must read the data of the node on which the service ran last. */
static bool stop_for_last_pass(struct service *s)
{
	const json_t *group = service_fetch_group(s);

	if (!group)
		return service_fail(s, "the state of group %s is unknown", s->draft.group);
	if (*field_get_string(group, "current") &&
	    !field_equals(group, "current", s->migration->nodes[s->migration->source]))
		return service_fail(s, "the service has moved to another node meanwhile");
	s->stopped_group |= !field_equals(group, "status", "Offline");
	service_save(s);
	if (s->migration->kind == STORAGE_OF_GROUP)
		return service_stop_units(s);
	return service_command(s, "GroupStop", "group", s->draft.group) ||
	       service_fail(s, "cannot stop group %s", s->draft.group);
}

static bool stop_service(struct operation *op, const json_t *)
{
	return end_step(service_of(op), stop_for_last_pass(service_of(op)));
}

static bool start_stopped_service(struct operation *op, const json_t *)
{
	const struct service *s = service_of(op);

	if (s->stopped_group)
		(void)service_command(s, "GroupStart", "group", s->draft.group);
	return true;
}

/* ---- the configuration ---- */

static bool configure(struct service *s)
{
	struct draft_request present = s->request;

	/* An earlier runner may have applied the change, and died before it could record that. */
	present.text = s->op->is_resumed ? cluster_get_text(s->op) : NULL;
	if (!(present.text && draft_is_applied(s->op, &present, s->draft.is_protected)) &&
	    !service_apply_draft(s, draft_addition))
		return false;
	s->was_configured = true;
	service_save(s);
	return true;
}

/* The runner undoes nothing after the switch, because only this step knows that it is safe. */
static bool return_to_original(struct service *s)
{
	if (!service_revert_move(s))
		return operation_fail(
			s->op, OPERATION_FAILED, "NotUndone",
			"%s does not work on its storage (%s), and the move could not "
			"be undone: %s. Check: holdfast status",
			s->unit, s->returns_because, s->failure);
	return operation_fail(s->op, OPERATION_FAILED, "Undone",
			      "%s runs on its original data again, because it did not work on its "
			      "storage: %s",
			      s->unit, s->returns_because);
}

static bool start_on_storage(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);
	json_int_t since = service_get_last_event(s);

	if (*s->returns_because)
		return return_to_original(s);
	if (!configure(s))
		return end_step(s, false);
	s->began = clock_boottime();
	if (service_verify_move(s, since) || s->timed_out)
		return true;
	service_diagnose(s);
	if (!service_can_revert_move(s))
		return end_step(s, false);
	s->returns_because = s->failure;
	service_save(s);
	return return_to_original(s);
}

static bool remove_from_cluster(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);

	if (s->was_configured)
		service_warn(s, "Removing %s from the cluster again.", s->unit);
	op->text = get_original_text(s);
	if (!commit_undo(op, NULL))
		return operation_fail(op, OPERATION_FAILED, "UndoFailed",
				      "%s did not start, and is still configured (%s). Its units "
				      "remain disabled. To remove it: holdfast service remove %s",
				      s->unit, operation_get_cause(op), s->unit);
	if (s->joins_group && !s->had_leak && service_group_has_leak(s, cluster_get_status(op)))
		(void)service_command(s, "GroupClearLeak", "group", s->draft.group);
	return true;
}

/* ---- a new service ---- */

static bool prepare_nodes(struct operation *op, const json_t *)
{
	return end_step(service_of(op), service_prepare_nodes(service_of(op)));
}

static bool restore_nodes(struct operation *op, const json_t *)
{
	service_restore_nodes(service_of(op));
	return true;
}

static bool restore_own_node(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);

	return service_restore_own_node(s) ||
	       operation_fail(op, OPERATION_FAILED, "NotUndone", "%s", s->failure);
}

static bool configure_and_follow(struct service *s)
{
	json_int_t since = service_get_last_event(s);

	s->began = clock_boottime();
	return configure(s) && service_follow_start(s, since);
}

/*
 * Repeats a start that has failed only because of isolation that was optional. Keeping the filter
 * would gain nothing, and would take the network from the service's stop (K26).
 */
static bool retry_without_isolation(struct service *s)
{
	const char *without = s->request.text, *active;

	if (!service_can_forgo_isolation(s) || !s->was_configured || !*without ||
	    !*s->request.not_isolated_because || service_is_interrupted(s))
		return false;
	service_warn(s, "%s must be restarted without isolation, because %s.", s->unit,
		     s->request.not_isolated_because);
	active = s->draft.text;
	if (!commit_apply(s->op, (struct commit){.text = without, .base = active}))
		return false;
	s->running_on = "";
	s->node = NULL;
	if (!service_try_draft(s, draft_addition, without))
		return false;
	service_report(s, "%s", service_describe_protection(s));
	return configure_and_follow(s);
}

static bool start_service(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);

	if (configure_and_follow(s) || (!s->timed_out && retry_without_isolation(s))) {
		service_complete_configuration(s);
		return true;
	}
	/* --timeout ends only the waiting. */
	if (s->timed_out)
		return true;
	if (s->was_configured && !s->interrupted)
		service_diagnose(s);
	return end_step(s, false);
}

static bool finish(struct operation *op, const json_t *)
{
	struct service *s = service_of(op);

	service_record_accepted_risks(s);
	if (s->timed_out)
		return operation_fail(
			op, OPERATION_TIMEOUT, "Timeout",
			"%s was added, but has not started yet. Check: holdfast status", s->unit);
	if (service_is_adopted(s) && s->request.no_restart)
		service_report(s,
			       "Holdfast has not started %s yet, so it is unknown whether the "
			       "disabled unit starts with its present files. To test that: "
			       "holdfast group restart %s",
			       s->unit, s->draft.group);
	service_set_result(s, service_describe_addition(s, s->node), true);
	operation_say(op, OPERATION_PLAN, "%s runs on %s, in group %s.", s->unit,
		      s->node ?: "its node", s->draft.group);
	return true;
}

enum { BEGIN, COPY, PREPARE, STOP, LAST_PASS, SWITCH, START, START_ON_STORAGE, FINISH, COUNT_ };

const struct step_type service_add_step_types[COUNT_ + 1] = {
	[BEGIN] = {"service-begin", begin, .undo = report_undone},
	[COPY] = {"service-copy", copy_while_running, .undo = delete_copies},
	[PREPARE] = {"service-prepare-nodes", prepare_nodes, .undo = restore_nodes,
		     .undo_on_return = restore_own_node},
	[STOP] = {"service-stop", stop_service, .undo = start_stopped_service},
	[LAST_PASS] = {"service-last-pass", copy_last_changes, .undo = abandon_copies},
	[SWITCH] = {"service-switch-data", switch_to_storage, .is_final = true},
	[START] = {"service-start", start_service, .undo = remove_from_cluster},
	[START_ON_STORAGE] = {"service-start-on-storage", .run = start_on_storage},
	[FINISH] = {"service-finish", finish, .is_final = true},
};

void service_add_steps(struct service *s, struct plan *plan)
{
	const struct step_type *types = service_add_step_types;

	s->needs_lock = plan->undoes_on_interrupt = true;
	plan_add_step(plan, &types[BEGIN], NULL);
	if (service_has_moved_data(s))
		plan_add_step(plan, &step_no_return, NULL);
	if (s->migration)
		plan_add_step(plan, &types[COPY], NULL);
	plan_add_step(plan, &types[s->draft.is_protected ? STOP : PREPARE], NULL);
	if (s->migration) {
		plan_add_step(plan, &types[LAST_PASS], NULL);
		plan_add_step(plan, &types[SWITCH], NULL);
	}
	plan_add_step(plan, &types[s->draft.is_protected ? START_ON_STORAGE : START], NULL);
	plan_add_step(plan, &types[FINISH], NULL);
	service_save(s);
}
