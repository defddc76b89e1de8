/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the steps of a plan, and undoes them if one fails (docs/design/changes.md). */
#include "agent/operations/internal.h"

#include "lib/util/parse.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* An operation that kills each of its runners is given up. */
#define TERM_MAX 5

typeof(catalog_find_step) *runner_find_step;

const struct step_type step_no_return = {.name = "no-return", .is_final = true};

void plan_add_step(struct plan *plan, const struct step_type *type, json_t *arguments)
{
	assert(runner_find_step(type->name) == type);
	(void)json_array_append_new(plan->steps,
				    operation_require(json_pack("{s:s, s:o*}", "type", type->name,
								"arguments", arguments)));
}

/* ---- interruption ---- */

static volatile sig_atomic_t has_signal, *forwarded_to;
static bool undoes_on_interrupt;

static void on_signal(int)
{
	has_signal = 1;
	if (forwarded_to)
		*forwarded_to = 1;
}

void runner_forward_signal(volatile sig_atomic_t *flag)
{
	forwarded_to = flag;
	if (flag && has_signal)
		*flag = 1;
}

static void catch_signals(void)
{
	const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};

	(void)sigaction(SIGINT, &action, NULL);
	(void)sigaction(SIGTERM, &action, NULL);
	(void)sigaction(SIGHUP, &action, NULL);
}

/* Returns NULL for a step that only a later version knows. */
static const struct step_type *get_type(const struct journal *j, size_t position)
{
	return runner_find_step(field_get_string(json_array_get(j->steps, position), "type"));
}

static const json_t *get_arguments(const struct journal *j)
{
	return json_object_get(json_array_get(j->steps, j->position), "arguments");
}

static bool is_past_return(const struct journal *j)
{
	for (size_t i = 0; i <= j->position && i < json_array_size(j->steps); i++)
		if (get_type(j, i)->is_final)
			return true;
	return false;
}

/* Once a change is in force, its undo would only interrupt the services again. */
bool runner_is_interrupted(struct operation *op)
{
	if (!has_signal || op->journal->state != JOURNAL_RUNNING || is_past_return(op->journal) ||
	    (commit_has_applied(op) && !undoes_on_interrupt))
		return false;
	return !operation_fail(op, OPERATION_FAILED, "Interrupted", "the command was interrupted");
}

/* ---- the steps ---- */

void runner_save_notes(struct operation *op)
{
	journal_save(op);
}

void runner_postpone_undo(struct operation *op, const char *node)
{
	if (!runner_has_postponed_undo(op))
		(void)json_object_set_new(op->notes, "postponed", json_object());
	(void)json_object_set_new(json_object_get(op->notes, "postponed"), node, json_true());
}

bool runner_has_postponed_undo(const struct operation *op)
{
	return json_object_get(op->notes, "postponed");
}

/* Leaves the position at the last step that has begun. */
static enum journal_state run_steps(struct operation *op)
{
	struct journal *j = op->journal;

	for (;; j->position++) {
		const struct step_type *type = get_type(j, j->position);

		if (type->run && !type->skips_journal)
			journal_save(op);
		if (type->run && !type->run(op, get_arguments(j)))
			return is_past_return(j) ? JOURNAL_FAILED : JOURNAL_UNDOING;
		op->failure = NULL; /* The step has coped with it. */
		if (j->position + 1 == json_array_size(j->steps))
			return JOURNAL_FINISHED;
		if (runner_is_interrupted(op))
			return JOURNAL_UNDOING;
	}
}

static enum journal_state undo_steps(struct operation *op)
{
	struct journal *j = op->journal;
	json_t *first_failure = NULL;

	has_signal = 0;
	for (;; j->position--) {
		const struct step_type *type = get_type(j, j->position);
		const char *cause = operation_get_cause(op);

		if (type->undo && (!first_failure || type->always_undoes)) {
			/* A later runner must meet the failed undo again, and not skip it. */
			if (!first_failure)
				journal_save(op);
			if (!type->undo(op, get_arguments(j)) && !first_failure) {
				operation_say(op, OPERATION_NOTICE, "%s", cause);
				first_failure = op->failure;
			}
		}
		if (j->position == 0)
			break;
	}
	op->failure = first_failure ?: op->failure;
	return first_failure ? JOURNAL_FAILED : JOURNAL_UNDONE;
}

/* Nobody watches a resumed operation, so events tell of it. */
static void record_event(const struct operation *op, const char *state, const char *cause)
{
	json_decref(cluster_try(op, NULL, "OperationRecord",
				json_pack("{s:s, s:s++}", "state", state, "text",
					  op->journal->title, *cause ? ": " : "", cause),
				OPERATION_CALL_US));
}

static _Noreturn void run_to_end(struct operation *op)
{
	struct journal *j = op->journal;

	catch_signals();
	if (j->state == JOURNAL_RUNNING)
		j->state = run_steps(op);
	/* Without a journal there is one change, which takes effect on all nodes or on none. */
	if (j->state == JOURNAL_UNDOING)
		j->state = *j->id ? undo_steps(op) : JOURNAL_FAILED;
	commit_release();
	journal_save(op);
	if (op->is_resumed)
		record_event(op, journal_state_names[j->state], operation_get_cause(op));
	operation_exit(op);
}

/* ---- a new operation ---- */

static void show_lines(const struct operation *op, const json_t *lines)
{
	for (size_t i = 0; i < json_array_size(lines); i++)
		operation_say(op, OPERATION_PLAN, "%s",
			      json_string_value(json_array_get(lines, i)));
}

static bool needs_journal(const struct journal *j)
{
	size_t n_commits = 0, n_others = 0;

	for (size_t i = 0; i < json_array_size(j->steps); i++)
		if (get_type(j, i) == &step_commit)
			n_commits++;
		else if (!get_type(j, i)->skips_journal && get_type(j, i) != &step_no_return)
			n_others++;
	return n_others > 0 || n_commits > 1;
}

/* Viewers read the events, so an argument that is no name is left out. */
static const char *make_title(const struct operation *op)
{
	const char *object = operation_get_argument(op, 0);

	if (!object || parse_object_name(object) < 0)
		return op->name;
	return json_string_value(operation_require(json_sprintf("%s %s", op->name, object)));
}

void runner_start(struct operation *op, const struct plan *plan)
{
	static struct journal journal;

	show_lines(op, plan->lines);
	if (operation_has_option(op, "verbose"))
		show_lines(op, plan->details);
	op->failure = operation_has_option(op, "dry-run") ? NULL : plan->obstacle;
	if (op->failure || operation_has_option(op, "dry-run") || !json_array_size(plan->steps))
		operation_exit(op);
	if (plan->question && (op->is_interactive || !plan->is_harmless))
		operation_ask(op, plan->option, plan->question);
	journal = (struct journal){.title = make_title(op),
				   .steps = plan->steps,
				   .needs_quorum = field_get_bool(op->status, "quorate")};
	op->journal = &journal;
	if (op->config)
		(void)json_object_set_new(op->notes, "base",
					  json_sprintf("%016" PRIx64, op->config->hash));
	undoes_on_interrupt = plan->undoes_on_interrupt;
	if (needs_journal(&journal) && !journal_begin(op))
		operation_exit(op);
	run_to_end(op);
}

/* ---- an orphaned operation ---- */

static bool knows_all_steps(const struct journal *j)
{
	for (size_t i = 0; i < json_array_size(j->steps); i++)
		if (!get_type(j, i))
			return false;
	return true;
}

static bool can_continue(struct operation *op, bool is_valid)
{
	json_t *cause = op->failure;

	if (!is_valid || !knows_all_steps(op->journal))
		return operation_fail(op, OPERATION_FAILED, "BadJournal",
				      "this version cannot read its journal");
	if (op->journal->term > TERM_MAX)
		return operation_fail(op, OPERATION_FAILED, "GivenUp",
				      "it was interrupted %d times", TERM_MAX);
	if (!commit_recover(op))
		return false;
	op->failure = cause;
	return true;
}

void runner_resume(struct operation *op, const json_t *record)
{
	bool is_valid = journal_read(op, record);

	op->is_resumed = op->journal->needs_quorum = true;
	op->result = operation_require(json_object());
	op->notes = is_valid ? op->notes : operation_require(json_object());
	op->journal->steps = op->journal->steps ?: operation_require(json_array());
	varlink_set_audit_context("holdfastd", op->journal->title);
	if (!journal_begin(op))
		operation_exit(op);
	journal_save(op);
	record_event(op, journal_state_names[JOURNAL_RUNNING], "");
	if (!can_continue(op, is_valid))
		op->journal->state = JOURNAL_FAILED;
	run_to_end(op);
}

/* ---- a node that has missed an undo ---- */

void runner_complete_undo(struct operation *op, const json_t *record)
{
	struct journal *j = op->journal;
	bool ok = true;

	if (!journal_read(op, record) || !knows_all_steps(j) || !cluster_load(op) ||
	    !field_get_bool(field_get_object(op->notes, "postponed"),
			    field_get_string(op->status, "self")))
		return;
	op->is_resumed = true;
	*j->id = '\0'; /* The journal has ended. */
	varlink_set_audit_context("holdfastd", j->title);
	for (j->position = json_array_size(j->steps); ok && j->position-- > 0;) {
		step_fn *undo = get_type(j, j->position)->undo_on_return;

		ok = !undo || undo(op, get_arguments(j));
	}
	record_event(op, journal_state_names[ok ? JOURNAL_UNDONE : JOURNAL_FAILED],
		     ok ? "also on this node, which was away" : operation_get_cause(op));
}
