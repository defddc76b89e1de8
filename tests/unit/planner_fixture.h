/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_PLANNER_FIXTURE_H
#define HF_TESTS_UNIT_PLANNER_FIXTURE_H

/*
 * Runs a planner and the real runner in a child process. The daemons and the transaction are faked:
 * the test answers the calls, and each text that it accepts is simply active from then on.
 */
#include "agent/operations/internal.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#include <sys/mman.h>
#include <sys/wait.h>

#define RUNNER_KILLED 99

/* The test defines these. The first returns the reply, or NULL if the call fails. */
static json_t *answer_call(const char *node, const char *method, json_t *parameters);
/* Returns whether the nodes accept the text. */
static bool apply_text(const char *text);

/* Shared with the child processes. */
static struct runner_world {
	char text[64];	    /* the active configuration */
	char record[16384]; /* the newest record of the journal */
	int n_records;
	int dies_at; /* The runner dies just before it stores this record, unless that is 0. */
} * runner_world;

/* ---- the daemons ---- */

FAKE(json_t *, cluster_try)
(const struct operation *, const char *node, const char *method, json_t *parameters, uint64_t)
{
	return answer_call(node ?: "n1", method, parameters);
}

FAKE(json_t *, cluster_call)
(struct operation *op, const char *node, const char *method, json_t *parameters, uint64_t)
{
	json_t *reply;

	if (strcmp(method, "JournalPut") == 0) {
		if (++runner_world->n_records == runner_world->dies_at)
			_exit(RUNNER_KILLED);
		memset(runner_world->record, 0, sizeof runner_world->record);
		(void)json_dumpb(json_object_get(parameters, "journal"), runner_world->record,
				 sizeof runner_world->record - 1, 0);
		return json_object();
	}
	reply = answer_call(node ?: "n1", method, parameters);
	if (!reply)
		(void)operation_fail(op, OPERATION_FAILED, "Error", "%s has failed", method);
	return reply;
}

FAKE(json_t *, cluster_try_step)
(const struct operation *, const char *node, struct node_step step, uint64_t)
{
	json_t *parameters = json_pack("{s:s, s:s, s:o*}", "unit", step.unit, "step", step.name,
				       "input", step.input);

	return json_object_get(answer_call(node ?: "n1", "UnitStep", parameters), "output");
}

FAKE(json_t *, cluster_get_status)(const struct operation *)
{
	return json_object_get(answer_call("n1", "GetStatus", NULL), "status");
}

FAKE(bool, cluster_command)
(struct operation *op, const char *method, const char *, json_t *parameters)
{
	return __wrap_cluster_call(op, NULL, method, parameters, 0);
}

FAKE(bool, cluster_command_group)
(struct operation *op, const char *method, const char *group, const char *)
{
	return __wrap_cluster_call(op, NULL, method, json_pack("{s:s}", "group", group), 0);
}

FAKE(bool, journal_begin)(struct operation *op)
{
	(void)strcpy(op->journal->id, "1");
	op->journal->node = "n1";
	op->journal->silent_nodes = json_pack("[s, s]", "n2", "n3");
	return true;
}

/* ---- the configuration, which is "old" at first ---- */

static const char *planned_text;

FAKE(char *, cluster_get_text)(struct operation *)
{
	return strdup(runner_world->text);
}

FAKE(bool, commit_check)(struct operation *, struct commit)
{
	return true;
}

FAKE(bool, commit_apply)(struct operation *op, struct commit commit)
{
	if (strcmp(commit.base, runner_world->text) != 0)
		return operation_fail(op, OPERATION_FAILED, "Conflict", "it has changed meanwhile");
	if (!apply_text(commit.text))
		return operation_fail(op, OPERATION_FAILED, "NotPrepared",
				      "a node did not accept it");
	(void)snprintf(runner_world->text, sizeof runner_world->text, "%s", commit.text);
	return json_object_set_new(op->notes, "applied", json_true()) == 0;
}

FAKE(bool, commit_undo)(struct operation *op, const json_t *)
{
	if (!commit_has_applied(op) || strcmp(runner_world->text, "old") == 0)
		return true;
	if (strcmp(runner_world->text, "edited") == 0)
		return operation_fail(op, OPERATION_FAILED, "NotUndone",
				      "it has changed meanwhile");
	return __wrap_commit_apply(op, (struct commit){.text = "old", .base = runner_world->text});
}

FAKE(bool, commit_recover)(struct operation *op)
{
	op->text = "old";
	op->status = __wrap_cluster_get_status(op);
	return json_object_set_new(op->notes, "applied",
				   json_boolean(strcmp(runner_world->text, "old") != 0)) == 0;
}

FAKE(bool, plan_add_commit)(struct operation *, struct plan *plan, struct commit commit)
{
	planned_text = commit.text;
	return commit.only_checks ||
	       json_array_append_new(plan->steps, json_pack("{s:s}", "type", "commit")) == 0;
}

static inline bool run_planned_commit(struct operation *op, const json_t *)
{
	if (op->is_resumed)
		return commit_has_applied(op) ||
		       operation_fail(op, OPERATION_FAILED, "Interrupted", "it was interrupted");
	return __wrap_commit_apply(op, (struct commit){.text = planned_text, .base = op->text});
}

static inline const struct step_type *find_step(const char *name)
{
	static const struct step_type commit = {"commit", run_planned_commit,
						.undo = __wrap_commit_undo};

	return strcmp(name, "commit") == 0 ? &commit : catalog_find_step(name);
}

/* ---- the client ---- */

/* `line` has the arguments, and then the options. */
static inline struct operation parse_request(const char *line)
{
	json_t *arguments = json_array(), *options = json_object();
	const char *option = NULL;

	for (char *rest = format_text("%s", line), *word; (word = strsep(&rest, " "));) {
		if (strncmp(word, "--", 2) == 0) {
			option = strsep(&word, "=") + 2;
			(void)json_object_set_new(options, option, json_string(word ?: ""));
		} else if (option) {
			(void)json_object_set_new(options, option, json_string(word));
		} else if (*word) {
			(void)json_array_append_new(arguments, json_string(word));
		}
	}
	if (json_object_get(options, "timeout")) /* in microseconds */
		(void)json_object_set_new(
			options, "timeout",
			json_integer(strtoll(field_get_string(options, "timeout"), NULL, 10)));
	return (struct operation){.name = "test",
				  .socket = "",
				  .arguments = arguments,
				  .options = options,
				  .text = strdup(runner_world->text),
				  .notes = json_object(),
				  .result = json_object()};
}

/* Returns the exit code, and the messages as a client without a terminal shows them. */
static inline int collect_messages(pid_t child, int fd, const char **ret_messages)
{
	json_t *message;
	int status, code;

	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status) && lseek(fd, 0, SEEK_SET) == 0);
	code = WEXITSTATUS(status);
	*ret_messages = "";
	for (; (message = json_loadfd(fd, JSON_DISABLE_EOF_CHECK, NULL)); json_decref(message)) {
		const char *text = field_get_string(message, "text");

		if (field_get_int(message, "kind") == OPERATION_QUESTION) {
			text = format_text("It requires confirmation: add --%s",
					   field_get_string(message, "option"));
			code = OPERATION_USAGE;
		}
		*ret_messages = format_text("%s%s%s", *ret_messages, text, *text ? "\n" : "");
	}
	(void)close(fd);
	return code;
}

/* Without a planner, this takes over the journal of the last runner. */
static inline int run_planner(planner_fn *planner, const char *line, const char **ret_messages)
{
	int fd = memfd_create("messages", MFD_CLOEXEC);
	pid_t child = fflush(NULL) == 0 ? fork() : -1;
	struct plan plan = {.option = "yes"};
	struct journal journal = {0};
	struct operation op;

	if (child != 0)
		return collect_messages(child, fd, ret_messages);
	(void)dup2(fd, STDIN_FILENO);
	runner_find_step = find_step;
	op = parse_request(line);
	if (!planner) {
		op.journal = &journal;
		runner_resume(&op, json_loads(runner_world->record, 0, NULL));
	}
	plan.steps = json_array();
	plan.lines = json_array();
	plan.details = json_array();
	op.status = __wrap_cluster_get_status(&op);
	planner(&op, &plan);
	runner_start(&op, &plan);
}

static inline void reset_runner_world(void)
{
	if (!runner_world)
		runner_world = mmap(NULL, sizeof *runner_world, PROT_READ | PROT_WRITE,
				    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(runner_world != MAP_FAILED);
	*runner_world = (struct runner_world){.text = "old"};
}

/* Runs the operation on the configuration "old", and returns its messages. */
static inline const char *expect_operation(planner_fn *planner, const char *line, int wanted)
{
	const char *messages;
	int code;

	reset_runner_world();
	code = run_planner(planner, line, &messages);
	if (code != wanted)
		fail_msg("%s: exit code %d instead of %d\n%s", line, code, wanted, messages);
	return messages;
}

/*
 * Kills the runner before it stores its record number `n`, from 2, and lets another one take over.
 * Returns false if the operation has ended before that.
 */
static inline bool kill_and_resume(planner_fn *planner, const char *line, int n)
{
	const char *messages;

	reset_runner_world();
	runner_world->dies_at = n;
	if (run_planner(planner, line, &messages) != RUNNER_KILLED)
		return false;
	(void)run_planner(NULL, "", &messages);
	assert_has(runner_world->record, "\"ended\": true");
	return true;
}

#endif
