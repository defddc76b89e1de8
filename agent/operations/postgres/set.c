/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast postgres set` and `reset` (docs/design/postgres-admin.md, U54). In op->notes,
 * "settings" maps each name to its value, or to null for a reset, and "previous" has such a map for
 * each node. "is_down" says that a server is down, "restarted" lists nodes, and "timeout_us" limits
 * each wait for the replicas.
 */
#include "agent/operations/postgres/postgres.h"

#include "lib/util/clock.h"
#include "lib/util/format.h"

#include <ctype.h>
#include <poll.h>
#include <string.h>

#define SYNC_TIMEOUT_US (600 * USEC_PER_SEC)
/*
 * Lowering a limit such as max_connections on a standby may take several attempts, because the
 * standby must first replay the primary's change.
 */
#define LOWERING_ATTEMPTS 3

static size_t count_nodes(const struct operation *op)
{
	return json_array_size(postgres_get_nodes(op));
}

static const char *get_node(const struct operation *op, size_t n)
{
	return strings_get(postgres_get_nodes(op), n);
}

static json_t *run_settings_step(struct operation *op, size_t n, const char *step)
{
	return postgres_run_step(
		op, get_node(op, n), step,
		json_pack("{s:O, s:b, s:b}", "settings", json_object_get(op->notes, "settings"),
			  "verify", !field_get_bool(op->notes, "is_down"), "primary", n == 0));
}

/* Gives the step the first problem as its cause. */
static bool end_step(struct operation *op)
{
	return !postgres_count_problems() ||
	       operation_fail(op, OPERATION_FAILED, "Incomplete", "%s",
			      strings_get(postgres_get_problems(), 0));
}

/* A value may be a secret, and the journal of an ended operation is kept for months. */
static void forget_values(struct operation *op)
{
	(void)json_object_del(op->notes, "settings");
	if (!runner_has_postponed_undo(op))
		(void)json_object_del(op->notes, "previous");
}

/* ---- storing the values ---- */

static bool write_settings(struct operation *op, const json_t *)
{
	for (size_t n = count_nodes(op); n-- > 0 && !postgres_count_problems();)
		(void)run_settings_step(op, n, "write-settings");
	return end_step(op);
}

/* Returns false if the node has not answered. */
static bool write_previous(struct operation *op, const char *node)
{
	json_t *previous = json_object_get(json_object_get(op->notes, "previous"), node);

	return postgres_run_step(op, node, "write-settings",
				 json_pack("{s:O?}", "settings", previous));
}

/* Every other change needs all nodes, so none has taken place while this one was away. */
static bool revert_own_node(struct operation *op, const json_t *)
{
	(void)write_previous(op, field_get_string(op->status, "self"));
	return end_step(op);
}

static bool revert_settings(struct operation *op, const json_t *)
{
	/* The previous values of a server that is down are unknown. */
	const bool can_revert = !field_get_bool(op->notes, "is_down");
	size_t problems = postgres_count_problems();
	const char *node;

	each_string (node, can_revert ? postgres_get_nodes(op) : NULL)
		if (!write_previous(op, node))
			runner_postpone_undo(op, node);
	forget_values(op);
	if (!can_revert)
		return postgres_fail(op, "Incomplete",
				     "not all nodes have stored the change. Repeat this command");
	if (postgres_count_problems() > problems)
		return postgres_fail(op, "Incomplete",
				     "the change failed and could not be reverted on all nodes. A "
				     "node that is down reverts it when it returns");
	return !postgres_fail(
		op, "Reverted",
		json_array_size(field_get_array(op->notes, "restarted"))
			? "the change was reverted in the files of all nodes. Servers "
			  "that have restarted keep the new values until their next "
			  "restart"
			: "the change was reverted on all nodes");
}

/* ---- the rolling restart ---- */

/* Returns a node of the database that has failed or left, or NULL. */
static const char *find_lost_node(const struct operation *op, const json_t *status)
{
	const char *name;

	each_string (name, postgres_get_nodes(op)) {
		const json_t *node = field_find_by_name(status, "nodes", name);

		if (field_equals(node, "state", "unreachable") ||
		    field_equals(node, "state", "left"))
			return name;
	}
	return NULL;
}

/* Returns false with a problem. */
static bool wait_until_in_sync(struct operation *op)
{
	const json_int_t timeout_us = field_get_int(op->notes, "timeout_us");
	const ha_time deadline = ha_time_add(clock_boottime(), (uint64_t)timeout_us);

	for (;; (void)poll(NULL, 0, POSTGRES_POLL_MS)) {
		json_auto_t *status = cluster_get_status(op);
		const json_t *database = field_find_by_name(
			status, "databases", field_get_string(op->notes, "database"));
		const char *primary = field_get_string(database, "current");

		if (*primary && strcmp(primary, get_node(op, 0)) != 0)
			postgres_add_problem("%s has become the primary during the change",
					     primary);
		else if (find_lost_node(op, status))
			postgres_add_problem("%s has left the cluster", find_lost_node(op, status));
		else if (runner_is_interrupted(op))
			postgres_add_problem("%s", operation_get_cause(op));
		else if (field_equals(database, "status", "Normal"))
			return true;
		else if (ha_time_reached(deadline, clock_boottime()))
			postgres_add_problem(
				"timed out after %s waiting for the replicas to be in sync",
				text_duration(timeout_us));
		else
			continue;
		return false;
	}
}

static bool is_restart_pending(struct operation *op, size_t n)
{
	return !postgres_count_problems() &&
	       json_array_size(field_get_array(run_settings_step(op, n, "get-pending"), "pending"));
}

static void restart_server(struct operation *op, size_t n)
{
	if (!wait_until_in_sync(op))
		return;
	operation_say(op, OPERATION_PROGRESS, "restarting the %s on %s", n ? "standby" : "primary",
		      get_node(op, n));
	(void)run_settings_step(op, n, "restart-server");
	if (!postgres_count_problems())
		strings_append(json_object_get(op->notes, "restarted"), get_node(op, n));
}

/* The former runner may have left a server in the middle of its restart. */
static bool is_cluster_ready(struct operation *op)
{
	return !op->is_resumed || wait_until_in_sync(op);
}

/*
 * The standbys come first. PostgreSQL requires limits such as max_connections to be at least as
 * high on a standby as on the primary, and a value that prevents the start never reaches the
 * primary.
 */
static bool restart_servers(struct operation *op, const json_t *)
{
	for (size_t n = is_cluster_ready(op) ? count_nodes(op) : 0; n-- > 0;)
		if (is_restart_pending(op, n))
			restart_server(op, n);
	return end_step(op);
}

/* When a limit is lowered, the standbys must restart again after the primary (U55). */
static bool restart_standbys_again(struct operation *op)
{
	if (!is_cluster_ready(op))
		return false;
	for (size_t n = 0; n < count_nodes(op); n++)
		for (int attempt = 0; is_restart_pending(op, n); attempt++)
			if (n && attempt < LOWERING_ATTEMPTS)
				restart_server(op, n);
			else
				postgres_add_problem("%s: the server still uses the old value",
						     get_node(op, n));
	return !postgres_count_problems() && wait_until_in_sync(op);
}

static bool finish(struct operation *op, const json_t *arguments)
{
	bool is_complete = !field_get_bool(arguments, "restarts") || restart_standbys_again(op);

	forget_values(op);
	if (!is_complete)
		return postgres_fail(op, "Incomplete",
				     "all nodes have stored the change, but the rolling restart is "
				     "incomplete. Repeat this command");
	operation_say(op, OPERATION_PLAN, "database %s: the change is %s on all %zu nodes%s",
		      field_get_string(op->notes, "database"),
		      *field_get_string(arguments, "advice") ? "stored" : "in effect",
		      count_nodes(op), field_get_string(arguments, "advice"));
	return true;
}

enum { WRITE, RESTART, FINISH, COUNT_ };

const struct step_type postgres_set_step_types[COUNT_ + 1] = {
	[WRITE] = {"postgres-write-settings", write_settings, .undo = revert_settings,
		   .undo_on_return = revert_own_node},
	[RESTART] = {"postgres-restart", .run = restart_servers},
	[FINISH] = {"postgres-finish-settings", finish, .is_final = true},
};

/* ---- the planner ---- */

static json_t *parse_settings(struct operation *op, bool resets)
{
	json_t *settings = json_object();
	const char *text;

	each_string (text, op->arguments) {
		size_t n = strcspn(text, "=");
		char name[128] = "";

		for (size_t k = 0; k < n && n < sizeof name; k++)
			name[k] = (char)tolower((unsigned char)text[k]);
		if (!*name || (text[n] == '=') == resets)
			operation_refuse(op, OPERATION_USAGE, "Usage", "'%s' is not %s", text,
					 resets ? "the name of a setting"
						: "of the form NAME=VALUE");
		(void)json_object_set_new(settings, name,
					  resets ? json_null() : json_string(text + n + 1));
	}
	return settings;
}

static const json_t *choose_database(struct operation *op)
{
	const json_t *databases = field_get_array(op->status, "databases");
	const char *name = operation_get_option(op, "database");

	if (name && !field_find_by_name(op->status, "databases", name))
		operation_refuse(op, OPERATION_FAILED, "NoSuchDatabase",
				 "there is no database '%s'. To list them: holdfast postgres list",
				 name);
	if (name)
		return field_find_by_name(op->status, "databases", name);
	if (json_array_size(databases) > 1)
		operation_refuse(op, OPERATION_USAGE, "Usage",
				 "there are several databases. Choose one with --database");
	if (!json_array_size(databases))
		operation_refuse(op, OPERATION_FAILED, "NoSuchDatabase",
				 "there is no database. To create one: holdfast postgres create");
	return json_array_get(databases, 0);
}

static json_t *list_nodes(const json_t *database)
{
	json_t *nodes = json_array();
	const json_t *replica;

	if (*field_get_string(database, "current"))
		strings_add(nodes, field_get_string(database, "current"));
	field_each (replica, database, "replicas")
		strings_add(nodes, field_get_string(replica, "node"));
	return nodes;
}

/* Tries the settings on all nodes. Returns whether one of them needs a restart. */
static bool check_all_nodes(struct operation *op)
{
	bool needs_restart = false;

	for (size_t n = 0; n < count_nodes(op); n++) {
		const json_t *output = run_settings_step(op, n, "check-settings");

		(void)json_object_set(json_object_get(op->notes, "previous"), get_node(op, n),
				      json_object_get(output, "previous"));
		if (field_get_bool(output, "down"))
			(void)json_object_set_new(op->notes, "is_down", json_true());
		needs_restart |= json_array_size(field_get_array(output, "need_restart")) > 0;
	}
	if (postgres_count_problems() && !postgres_fail(op, "CheckFailed", "nothing was changed"))
		operation_exit(op);
	return needs_restart;
}

static void plan_settings(struct operation *op, struct plan *plan, bool resets)
{
	json_t *settings = parse_settings(op, resets), *restarted = json_array();
	const json_t *database = choose_database(op);
	const char *name = field_get_string(database, "name");
	const char *primary = field_get_string(database, "current"), *advice = "";
	/* A setting may be the reason why a server is down (U54). */
	bool may_be_down = resets || !*primary || field_equals(database, "status", "Error");
	bool restarts;

	op->notes = operation_require(
		json_pack("{s:s, s:O, s:{}, s:O, s:I, s:{s:o, s:b}}", "database", name, "settings",
			  settings, "previous", "restarted", restarted, "timeout_us",
			  (json_int_t)operation_get_timeout_us(op, SYNC_TIMEOUT_US), "input",
			  "nodes", list_nodes(database), "may_be_down", may_be_down));
	restarts = check_all_nodes(op);
	if (field_get_bool(op->notes, "is_down") || !*primary)
		advice = ". To make sure that it is in effect, repeat this command when all "
			 "servers run";
	else if (restarts && operation_has_option(op, "no-restart"))
		advice = ". To restart the servers, repeat this command without --no-restart";
	restarts &= !*advice;
	plan_add_step(plan, &postgres_set_step_types[WRITE], NULL);
	if (restarts) {
		plan->question = message_format(
			"Restart the standbys of %s, and then its primary on %s", name, primary);
		plan_add_step(plan, &postgres_set_step_types[RESTART], NULL);
	}
	plan_add_step(plan, &postgres_set_step_types[FINISH],
		      json_pack("{s:b, s:s}", "restarts", restarts, "advice", advice));
	op->result = json_pack("{s:s, s:o, s:o, s:b}", "database", name, "settings", settings,
			       "restarted", restarted, "restart_deferred", *advice != '\0');
}

void plan_postgres_set(struct operation *op, struct plan *plan)
{
	plan_settings(op, plan, false);
}

void plan_postgres_reset(struct operation *op, struct plan *plan)
{
	plan_settings(op, plan, true);
}
