/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The one way in which an operation changes the configuration: the transaction of
 * include/config_client.h, with the guards of docs/design/changes.md.
 *
 * In op->notes, "base" is the hash of the configuration that the operation began with. "sent" has
 * the hash of each text that it may have committed, and "applied" says that one was.
 */
#include "agent/operations/commit.h"

#include "agent/operations/internal.h"
#include "lib/util/clock.h"
#include "lib/util/conftext.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

/*
 * The reservations of a dead node end after about 20 s (C1), and a commit is applied within 60 s.
 */
#define SETTLE_US (90 * USEC_PER_SEC)
#define RETRY_MS  500

/* A process has one transaction at a time, and it may stay prepared during the question. */
static struct transaction transaction;
static struct commit planned;
static bool is_prepared;

void commit_release(void)
{
	runner_forward_signal(NULL);
	config_txn_cleanup(&transaction);
	is_prepared = false;
}

bool commit_has_applied(const struct operation *op)
{
	return field_get_bool(op->notes, "applied");
}

/* ---- the guards ---- */

static bool has_code(const json_t *problem, enum config_problem_code code)
{
	return field_equals(problem, "code", config_problem_code_names[code]);
}

static bool contains_problem(const json_t *problems, const json_t *problem)
{
	for (size_t i = 0; i < json_array_size(problems); i++)
		if (field_equals(json_array_get(problems, i), "text",
				 field_get_string(problem, "text")))
			return true;
	return false;
}

/*
 * Keeps only the warnings that an edit causes, including that of an overwritten file (C9). An edit
 * may well revert the previous one.
 */
static void drop_old_warnings(const struct operation *op, const struct commit *commit)
{
	static struct transaction old;
	json_t *problems = transaction.problems;

	if (json_array_size(problems) == 0)
		return;
	old = (struct transaction){.socket = op->socket,
				   .host = op->host,
				   .text = commit->base,
				   .may_discard_missed = true,
				   .status = json_incref(transaction.status)};
	if (config_txn_check(&old) < 0)
		(void)json_array_clear(old.problems);
	for (size_t i = json_array_size(problems); i-- > 0;) {
		const json_t *problem = json_array_get(problems, i);

		if (!field_get_bool(problem, "warning") ||
		    has_code(problem, CONFIG_PROBLEM_MANUAL_EDITS))
			continue;
		if (contains_problem(old.problems, problem) ||
		    has_code(problem, CONFIG_PROBLEM_REVERTS) ||
		    (commit->brings_secrets && has_code(problem, CONFIG_PROBLEM_MISSING_SECRET)))
			(void)json_array_remove(problems, i);
	}
	config_txn_cleanup(&old);
}

/* Once the nodes are reserved, no other change can slip in after this check. */
static bool is_base_active(struct operation *op, const char *base)
{
	_cleanup_free_ char *active = cluster_get_text(op);

	return active && (conftext_admin_parts_equal(active, base) ||
			  operation_fail(op, OPERATION_FAILED, "Conflict",
					 "nothing was changed, because another command has changed "
					 "the configuration meanwhile. Repeat this command"));
}

static bool are_addresses_usable(struct operation *op)
{
	for (size_t i = 0; i < json_array_size(transaction.problems); i++)
		if (has_code(json_array_get(transaction.problems, i),
			     CONFIG_PROBLEM_UNUSABLE_ADDRESS))
			return operation_fail(op, OPERATION_FAILED, "CheckFailed",
					      "nothing was changed, because a node cannot use the "
					      "address. To set it anyway, add --force");
	return true;
}

/* ---- the transaction ---- */

/* Has the nodes check the text. With `reserves`, they also store it. Returns 0 or -errno. */
static int begin(struct operation *op, const struct commit *commit, bool reserves)
{
	json_auto_t *reply = cluster_call(op, NULL, "GetStatus", NULL, OPERATION_CALL_US);

	commit_release();
	if (!reply)
		return -ENOTCONN;
	transaction = (struct transaction){
		.socket = op->socket,
		.host = op->host,
		.status = json_incref(json_object_get(reply, "status")),
		/* A node of version 0.11.0 would drop the text after the managed part. */
		.text = operation_require(config_replace_managed_part(commit->text, commit->text)),
		.leave_running = commit->leave_running,
		.replaces_node = commit->replaces_node,
		.may_discard_missed = commit->force};
	op->release = commit_release;
	is_prepared = reserves;
	return reserves ? config_txn_prepare(&transaction) : config_txn_check(&transaction);
}

static bool report_rejection(struct operation *op, const struct commit *commit, int r)
{
	if (!transaction.status)
		return false;
	commit_report_problems(op, &transaction, commit);
	return commit_report_failure(op, &transaction, r, commit);
}

/* Returns whether the hash is new to the notes. */
static bool note_hash(struct operation *op)
{
	if (!json_object_get(op->notes, "sent"))
		(void)json_object_set_new(op->notes, "sent", json_array());
	return !string_array_contains(field_get_array(op->notes, "sent"), transaction.hash) &&
	       json_array_append_new(json_object_get(op->notes, "sent"),
				     json_string(transaction.hash)) == 0;
}

static bool prepare(struct operation *op, const struct commit *commit)
{
	int r = begin(op, commit, true);

	if (r < 0)
		return report_rejection(op, commit, r);
	if (commit->base && !is_base_active(op, commit->base))
		return false;
	if (note_hash(op))
		runner_save_notes(op);
	return true;
}

static bool send_commit(struct operation *op, const struct commit *commit)
{
	int r;

	if (config_txn_is_noop(&transaction))
		return true;
	runner_forward_signal(&transaction.interrupted);
	r = config_txn_check_restart(&transaction) ?: config_txn_commit(&transaction);
	if (r < 0)
		return commit_report_failure(op, &transaction, r, commit);
	(void)json_object_set_new(op->notes, "applied", json_true());
	return true;
}

bool commit_apply(struct operation *op, struct commit commit)
{
	bool ok = prepare(op, &commit) && send_commit(op, &commit);

	commit_release();
	return ok;
}

bool commit_check(struct operation *op, struct commit commit)
{
	int r = begin(op, &commit, false);
	bool ok = r >= 0 || report_rejection(op, &commit, r);

	commit_release();
	return ok;
}

/* ---- finding out what has taken effect ---- */

/*
 * A commit whose answer was lost may still take effect. The nodes accept another text only once
 * that has happened or has become impossible (C1, C7), so offering them their own is a barrier.
 */
static bool settle(struct operation *op)
{
	const ha_time deadline = ha_time_add(clock_boottime(), SETTLE_US);

	for (;; (void)poll(NULL, 0, RETRY_MS)) {
		_cleanup_free_ char *active = cluster_get_text(op);
		const struct commit same = {.text = active};
		int r = active ? begin(op, &same, true) : -ENOTCONN;
		/* A node that objects to its own text has still been asked for it. */
		bool is_settled = r >= 0 || (transaction.permanent_error && r == -EINVAL);

		commit_release();
		if (is_settled)
			return true;
		if (ha_time_reached(deadline, clock_boottime()))
			return operation_fail(op, OPERATION_FAILED, "NotUndone",
					      "the nodes cannot tell whether the change has taken "
					      "effect. Check: holdfast status");
	}
}

/* The daemons may have changed the managed part, which no operation undoes. */
static bool is_text_active(const struct operation *now, const char *text)
{
	_cleanup_free_ char *merged = text ? config_replace_managed_part(text, now->text) : NULL;
	struct operation quiet = {};
	struct config *config = merged ? cluster_parse(&quiet, merged) : NULL;
	bool is_active = config && config->hash == now->config->hash;

	(void)config_free(config);
	return is_active;
}

static bool is_own_change_active(const struct operation *op, const struct operation *now)
{
	const json_t *item;

	field_each (item, op->notes, "sent") {
		const char *hash = json_string_value(item) ?: "";

		if (strtoull(hash, NULL, 16) == now->config->hash ||
		    is_text_active(now, cluster_find_version(op, now->status, hash)))
			return true;
	}
	return false;
}

/* Stores the cluster's settled state in *ret. */
static bool load_settled(struct operation *op, struct operation *ret)
{
	*ret = (struct operation){.socket = op->socket, .host = op->host};
	if (json_object_get(op->notes, "sent") && !settle(op))
		return false;
	ret->text = cluster_get_text(op);
	ret->config = ret->text ? cluster_parse(op, ret->text) : NULL;
	ret->status = cluster_get_status(op);
	return ret->config;
}

bool commit_recover(struct operation *op)
{
	const char *base = field_get_string(op->notes, "base");
	struct operation now;

	if (!load_settled(op, &now))
		return false;
	op->status = now.status;
	op->text = !*base || strtoull(base, NULL, 16) == now.config->hash
			   ? now.text
			   : cluster_find_version(op, now.status, base);
	op->config = op->text ? cluster_parse(op, op->text) : NULL;
	if (op->config && is_own_change_active(op, &now) && !is_text_active(&now, op->text))
		(void)json_object_set_new(op->notes, "applied", json_true());
	/* The author of that change has seen the cluster as it is, and relies on it. */
	else if (!op->config || !is_text_active(&now, op->text))
		return operation_fail(op, OPERATION_FAILED, "Conflict",
				      "the configuration has changed meanwhile");
	else
		(void)json_object_del(op->notes, "applied");
	return true;
}

bool commit_undo(struct operation *op, const json_t *)
{
	json_t *cause = op->failure;
	struct operation now;

	if (!json_object_get(op->notes, "sent"))
		return true;
	if (!load_settled(op, &now))
		return false;
	if (!is_text_active(&now, op->text) && is_own_change_active(op, &now)) {
		if (!commit_apply(op, (struct commit){.text = op->text, .base = now.text}))
			return operation_fail(op, OPERATION_FAILED, "NotUndone",
					      "the change could not be undone: %s",
					      operation_get_cause(op));
	} else if (!is_text_active(&now, op->text) && commit_has_applied(op)) {
		return operation_fail(op, OPERATION_FAILED, "NotUndone",
				      "the change could not be undone, because another command has "
				      "changed the configuration meanwhile. Check: holdfast config "
				      "log");
	}
	op->failure = cause;
	return true;
}

/* ---- the step ---- */

static bool reaches_all_nodes(void)
{
	for (size_t i = 0; i < transaction.n; i++)
		if (!transaction.nodes[i].client)
			return false;
	return true;
}

/* The text was only in the memory of the first runner. */
static bool run_commit(struct operation *op, const json_t *)
{
	bool ok;

	if (op->is_resumed)
		return commit_has_applied(op) ||
		       operation_fail(op, OPERATION_FAILED, "Interrupted",
				      "it was interrupted before its change took effect");
	ok = (is_prepared || prepare(op, &planned)) && send_commit(op, &planned);
	if (ok && !planned.is_quiet) {
		commit_report_result(op, &transaction);
		operation_say(op, OPERATION_PLAN, "applied on all nodes%s",
			      reaches_all_nodes() ? "" : " that are reachable");
	}
	commit_release();
	return ok;
}

const struct step_type step_commit = {.name = "commit", .run = run_commit, .undo = commit_undo};

/* ---- the plan ---- */

/* The nodes stay reserved during the question, unless other steps must run first. */
static bool can_reserve(const struct operation *op, const struct plan *plan)
{
	for (size_t i = 0; i < json_array_size(plan->steps); i++)
		if (runner_find_step(field_get_string(json_array_get(plan->steps, i), "type"))->run)
			return false;
	return !operation_has_option(op, "dry-run");
}

/* The hash of a configuration covers its values, and not its comments. */
static void report_no_change(struct operation *op, struct plan *plan)
{
	if (op->text && !conftext_admin_parts_equal(op->text, transaction.text))
		operation_say(op, OPERATION_NOTICE,
			      "No value differs, so this text was not installed. Comments and "
			      "layout reach the nodes only together with a changed value.");
	plan_add_line(plan->lines, "nothing to change: all nodes use this configuration already");
}

static void find_obstacle(struct operation *op, struct plan *plan)
{
	int r = operation_has_option(op, "dry-run") ? 0 : config_txn_check_restart(&transaction);

	if (r >= 0)
		return;
	(void)commit_report_failure(op, &transaction, r, &planned);
	plan->obstacle = TAKE_PTR(op->failure);
	(void)json_object_set(plan->obstacle, "reasons", transaction.restart);
}

bool plan_add_commit(struct operation *op, struct plan *plan, struct commit commit)
{
	int r;

	planned = commit;
	if (!commit.file && !commit.base)
		planned.base = op->text;
	r = begin(op, &planned, !commit.only_checks && can_reserve(op, plan));
	if (!commit.file)
		drop_old_warnings(op, &planned);
	if (r < 0) {
		(void)report_rejection(op, &planned, r);
		operation_exit(op);
	}
	commit_report_problems(op, &transaction, &planned);
	if (transaction.discards_missed)
		operation_say(op, OPERATION_NOTICE,
			      "warning: this discards the change that this node has missed, on all "
			      "nodes. All API tokens are revoked, because that change may have "
			      "revoked one.");
	if ((planned.base && !is_base_active(op, planned.base)) ||
	    (!commit.file && !commit.force && !are_addresses_usable(op)))
		operation_exit(op);
	if (!commit.is_quiet)
		commit_report_result(op, &transaction);
	if (config_txn_is_noop(&transaction)) {
		report_no_change(op, plan);
		return false;
	}
	commit_report_plan(op, plan, &transaction, &planned);
	find_obstacle(op, plan);
	plan->stops_groups = json_array_size(transaction.running) > 0;
	plan->stops_addresses = json_array_size(transaction.fips) > 0;
	plan->has_warnings = json_array_size(transaction.problems) > 0;
	if (is_prepared)
		(void)note_hash(op);
	if (!commit.only_checks)
		plan_add_step(plan, &step_commit, NULL);
	return true;
}
