/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast set` and `unset` (docs/design/settings.md). holdfast-tool edits the text. */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/commands/config.h"
#include "cli/render/render.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "lib/util/clock.h"

#include <poll.h>
#include <stdarg.h>
#include <string.h>

/* A check may take a minute by default, and its own timeout ends it. */
#define TRIAL_TIMEOUT_US (300 * USEC_PER_SEC)
/* A group that no node has begun to start within this time counts as down. */
#define IDLE_MAX_US (10 * USEC_PER_SEC)
#define POLL_MS	    200

struct setting_change {
	struct cli *cli;
	const struct cli_args *args;
	const char *object, *old_text;
	const json_t *status;
	const json_t *edit;  /* the reply of "edit-keys" (cli/tool/settings.c) */
	json_t *placement;   /* the node of each running group, once the change has taken effect */
	const json_t *moves; /* that the command makes */
	json_t *effects;     /* sentences about the groups that move */
};

/* Adds "text" and "object" to `input`, of which it takes ownership. */
static json_t *run_tool(struct cli *cli, const char *subcommand, const char *text,
			const char *object, json_t *input)
{
	char *argv[] = {(char *)TOOL, (char *)(uintptr_t)subcommand, NULL};

	(void)json_object_set_new(input, "text", json_string(text));
	(void)json_object_set_new(input, "object", status_string_to_json(object));
	return tool_run_and_parse_json(cli, argv, input);
}

/* ---- listing the keys ---- */

const json_t *config_describe_keys(struct cli *cli, const char *object)
{
	_cleanup_free_ char *text = config_fetch_text(cli);

	return text ? run_tool(cli, "describe-keys", text, object, json_object()) : NULL;
}

/* Returns the key with its choices appended to its help. */
static json_t *make_key_row(const json_t *key)
{
	const json_t *choice;
	json_t *row = json_deep_copy(key), *meaning = json_copy(json_object_get(key, "help"));
	const char *separator = " One of: ";

	field_each (choice, key, "choices") {
		json_t *longer = json_sprintf("%s%s%s", json_string_value(meaning) ?: "", separator,
					      json_string_value(choice));

		json_decref(meaning);
		meaning = longer;
		separator = ", ";
	}
	(void)json_object_set_new(row, "help", meaning);
	return row;
}

static enum cli_exit list_keys(struct cli *cli, const char *object)
{
	static const struct status_field columns[] = {
		{"key", STATUS_TEXT, .column = "KEY"},
		{"value", STATUS_TEXT, .column = "VALUE", .none = "-"},
		{"help", STATUS_TEXT, .column = "MEANING"},
		{}};
	const json_t *reply = config_describe_keys(cli, object), *key;
	json_t *rows = json_array();

	if (cli->json)
		return cli_print_json(cli,
				      json_pack("{s:O}", "keys", json_object_get(reply, "keys")));
	field_each (key, reply, "keys")
		(void)json_array_append_new(rows, make_key_row(key));
	render_table(&(struct render){.out = cli->out}, columns, rows);
	fputs("\nholdfast.conf(5) has their ranges and rules.\n", cli->out);
	return CLI_OK;
}

/* ---- trials ---- */

/* Returns the node on which the group serves, or NULL. */
static const char *find_owner(const json_t *status, const char *name)
{
	const json_t *group = field_find_by_name(status, "groups", name);

	return field_equals(group, "status", "Online") ? field_get_string(group, "current") : NULL;
}

static void try_check(const struct setting_change *change, const json_t *check)
{
	const char *monitor = field_get_string(check, "monitor");
	const char *group = field_get_string(check, "group");
	struct cli owner = cli_copy_quiet(change->cli);
	const json_t *result = NULL;

	owner.host = *group ? find_owner(change->status, group)
			    : field_get_string(change->status, "self");
	if (owner.host)
		result = field_get_object(
			call_agent(&owner, "MonitorTry",
				   json_pack("{s:s}", "monitor", field_get_string(check, "entry")),
				   TRIAL_TIMEOUT_US),
			"output");
	if (!json_object_get(result, "passed"))
		text_printf(change->cli->err, "Check %s was not tried, because %s.\n", monitor,
			    owner.host ? "its node has not run it" : "its group does not run");
	else if (!field_get_bool(result, "passed"))
		cli_fail_exit(change->cli, CLI_FAILED, "CheckFailed",
			      "nothing was changed, because the new check %s fails on %s: %s. To "
			      "set it anyway, add --force",
			      monitor, owner.host, field_get_string(result, "text"));
}

/* Returns the report of the step "find-check" for this address, or NULL. */
static const json_t *find_listeners(const struct setting_change *change, const json_t *entry,
				    const char *address)
{
	struct cli owner = cli_copy_quiet(change->cli);

	owner.host = find_owner(change->status, field_get_string(entry, "group"));
	if (!owner.host)
		return NULL;
	return field_get_object(
		call_agent(&owner, "UnitStep",
			   json_pack("{s:s, s:s, s:{s:s, s:b}}", "unit",
				     field_get_string(entry, "unit"), "step", "find-check", "input",
				     "address", address, "no_trial", true),
			   TRIAL_TIMEOUT_US),
		"output");
}

static void try_address(const struct setting_change *change, const json_t *entry)
{
	const char *from = field_get_string(entry, "from"), *to = field_get_string(entry, "to");
	const json_t *after = find_listeners(change, entry, to);

	if (after && !field_get_bool(after, "reachable") &&
	    field_get_bool(find_listeners(change, entry, from), "reachable"))
		cli_fail_exit(change->cli, CLI_FAILED, "CheckFailed",
			      "nothing was changed, because %s listens only on %s, and would not "
			      "answer on %s. Change its own configuration on all nodes, and then "
			      "add --force",
			      field_get_string(entry, "unit"), field_get_string(after, "listeners"),
			      to);
}

/* The start of a duplicate address would fail, and take its group down on every node. */
static void check_address_is_free(const struct setting_change *change, const json_t *entry)
{
	struct cli owner = cli_copy_quiet(change->cli);
	const json_t *reply;

	owner.host = find_owner(change->status, field_get_string(entry, "group"));
	if (!owner.host)
		return;
	reply = call_agent(
		&owner, "UnitStep",
		json_pack("{s:s, s:s, s:O}", "unit", "", "step", "query-address", "input", entry),
		CALL_TIMEOUT_US);
	if (field_get_bool(field_get_object(reply, "output"), "in_use"))
		cli_fail_exit(change->cli, CLI_FAILED, "CheckFailed",
			      "nothing was changed, because another machine uses the address %s",
			      field_get_string(entry, "address"));
}

static void check_delegated_addresses(const struct setting_change *change)
{
	const json_t *entry;

	field_each (entry, change->edit, "new_addresses")
		config_check_delegated_address(change->cli, field_get_array(entry, "nodes"),
					       field_get_string(entry, "as_written"));
}

static void run_trials(const struct setting_change *change)
{
	const json_t *entry;

	field_each (entry, change->edit, "new_addresses")
		check_address_is_free(change, entry);
	field_each (entry, change->edit, "checks")
		try_check(change, entry);
	field_each (entry, change->edit, "addresses")
		try_address(change, entry);
}

/* ---- predicting the moves ---- */

static void __attribute__((format(printf, 2, 3)))
add_effect(struct setting_change *change, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)json_array_append_new(change->effects, json_vsprintf(format, arguments));
	va_end(arguments);
}

static json_t *get_placement(const json_t *status)
{
	json_t *placement = json_object();
	const json_t *group;

	field_each (group, status, "groups")
		if (*field_get_string(group, "current") &&
		    field_equals(group, "target_state", "online"))
			(void)json_object_set(placement, field_get_string(group, "name"),
					      json_object_get(group, "current"));
	return placement;
}

static bool can_take_group(const json_t *node, const json_t *group)
{
	const char *name = field_get_string(node, "name");
	const json_t *unmet;

	field_each (unmet, group, "unmet_prerequisites")
		if (field_equals(unmet, "node", name))
			return false;
	return field_get_bool(node, "can_host") && field_equals(node, "state", "member") &&
	       field_equals(node, "mode", "online") && !field_get_bool(node, "standby") &&
	       !field_get_bool(node, "maintenance") &&
	       !string_array_contains(field_get_array(group, "stale_on"), name);
}

static json_t *list_usable_nodes(const json_t *status)
{
	json_t *by_group = json_object();
	const json_t *group, *node;

	field_each (group, status, "groups") {
		json_t *names = json_array();

		/* A group in maintenance mode takes no move. */
		field_each (node, status, "nodes")
			if (field_get_bool(group, "managed") && can_take_group(node, group))
				(void)json_array_append(names, json_object_get(node, "name"));
		(void)json_object_set_new(by_group, field_get_string(group, "name"), names);
	}
	return by_group;
}

static void describe_side_effects(struct setting_change *change)
{
	const json_t *entry;

	field_each (entry, change->edit, "followers")
		if (find_owner(change->status, json_string_value(entry)))
			add_effect(change, "group %s will restart with the group that it follows",
				   json_string_value(entry));
	field_each (entry, change->edit, "dropped_replicas")
		add_effect(change, "database %s will no longer have a replica on %s",
			   field_get_string(entry, "database"), field_get_string(entry, "node"));
}

/* A new list of nodes, or of bans, replaces the old one. */
static void describe_ended_bans(struct setting_change *change)
{
	const json_t *entry;

	field_each (entry, change->edit, "ended_bans")
		add_effect(change, "group %s will no longer be banned from %s",
			   field_get_string(entry, "group"), field_get_string(entry, "node"));
}

/* Some keys, such as failback, make the cluster move a group by itself. */
static void predict_automatic_moves(struct setting_change *change)
{
	struct cli quiet = cli_copy_quiet(change->cli);
	const json_t *prediction =
		tool_simulate_config(&quiet, field_get_string(change->edit, "text"));
	const json_t *row;

	if (!prediction)
		text_printf(change->cli->err,
			    "Holdfast cannot predict whether groups will move.\n");
	field_each (row, prediction, "groups") {
		const char *name = field_get_string(row, "name"),
			   *to = field_get_string(row, "after");
		const char *from = find_owner(change->status, name);

		if (!from || strcmp(from, to) == 0)
			continue;
		if (*to)
			add_effect(change, "group %s will move from %s to %s", name, from, to);
		else
			add_effect(change, "group %s will stop on %s", name, from);
		(void)json_object_set_new(change->placement, name, json_string(to));
	}
}

static void describe_move(struct setting_change *change, const json_t *move)
{
	const char *name = field_get_string(move, "group"), *from = field_get_string(move, "from");
	const char *to = field_get_string(move, "to");
	const json_t *other;

	if (!*to) {
		add_effect(change,
			   "group %s will stay on %s against the rule, because it cannot move now",
			   name, from);
		return;
	}
	add_effect(change, "group %s will move from %s to %s", name, from, to);
	field_each (other, move, "along")
		add_effect(change, "group %s will move with it", json_string_value(other));
}

static void plan_moves(struct setting_change *change)
{
	const json_t *move;

	change->placement = get_placement(change->status);
	predict_automatic_moves(change);
	if (cli_has_option(change->args, "no-move"))
		return;
	change->moves = run_tool(
		change->cli, "plan-moves", change->old_text, change->object,
		json_pack("{s:O, s:o, s:O, s:o}", "new_text", json_object_get(change->edit, "text"),
			  "before", get_placement(change->status), "after", change->placement,
			  "usable", list_usable_nodes(change->status)));
	field_each (move, change->moves, "moves")
		describe_move(change, move);
}

/* ---- after the change ---- */

/* Returns a group that served before the change and does not yet serve again, or NULL. */
static const char *find_unsettled_group(const struct setting_change *change, const json_t *status)
{
	const json_t *group;

	field_each (group, change->status, "groups") {
		const char *name = field_get_string(group, "name");

		if (find_owner(change->status, name) && !find_owner(status, name) &&
		    *field_get_string(change->placement, name))
			return name;
	}
	return NULL;
}

/* Returns a group that the cluster will move by itself, and that has not left its node; or NULL. */
static const char *find_unmoved_group(const struct setting_change *change, const json_t *status)
{
	const json_t *group;

	field_each (group, status, "groups") {
		const char *name = field_get_string(group, "name");
		const char *from = find_owner(change->status, name);

		if (from && field_equals(group, "current", from) &&
		    !field_equals(change->placement, name, from))
			return name;
	}
	return NULL;
}

static bool is_any_group_changing(const json_t *status)
{
	const json_t *group;

	field_each (group, status, "groups")
		if (strstr(field_get_string(group, "status"), "Pending"))
			return true;
	return false;
}

/*
 * Waits until the groups serve again, or until none has been starting or stopping for a while.
 * Returns the status, which is never freed, or NULL if the daemon does not answer.
 */
static const json_t *wait_until_settled(const struct setting_change *change)
{
	struct cli quiet = cli_copy_quiet(change->cli);
	ha_time active_at = clock_boottime();

	for (bool has_told = false;; has_told = true) {
		_cleanup_json_ json_t *status = call_get_status(&quiet);
		const char *name =
			find_unsettled_group(change, status) ?: find_unmoved_group(change, status);

		if (is_any_group_changing(status))
			active_at = clock_boottime();
		if (!name || ha_time_since(clock_boottime(), active_at) > IDLE_MAX_US)
			return TAKE_PTR(status);
		if (!has_told)
			text_printf(cli_progress_stream(change->cli), "waiting for group %s\n",
				    name);
		(void)fflush(NULL);
		(void)poll(NULL, 0, POLL_MS);
	}
}

/* Runs `holdfast group VERB GROUP [NODE]` and waits for it. */
static bool run_group_command(struct cli *cli, const char *verb, const char *group,
			      const char *node)
{
	const char *argv[12] = {"holdfast", "--socket", cli->socket, "group",
				verb,	    "--wait",	group};
	size_t n = 7;

	if (node)
		argv[n++] = node;
	argv[n++] = cli->host ? "--host" : NULL;
	argv[n] = cli->host;
	return cli->run_nested((char **)argv, cli->in, cli_progress_stream(cli), cli->err) ==
	       CLI_OK;
}

static void print_problems(const struct cli *cli, const json_t *status, const char *group)
{
	const json_t *problem;

	field_each (problem, field_get_object(status, "verdict"), "problems")
		if (field_equals(problem, "object", group) &&
		    !field_equals(problem, "severity", "info"))
			text_printf(cli->err, "  %s\n", field_get_string(problem, "message"));
}

/* Returns whether the change has started resources of a group that is now down. */
static bool has_stopped_a_group(const struct setting_change *change, const json_t *status,
				const char *name)
{
	return string_array_contains(field_get_array(change->edit, "touched"), name) &&
	       field_equals(field_find_by_name(status, "groups", name), "target_state", "online") &&
	       !find_owner(status, name);
}

/* Returns NULL for the first node of the group, because naming a node ends failback (G9). */
static const char *find_node_to_return_to(const struct setting_change *change, const char *name)
{
	const json_t *group = field_find_by_name(change->status, "groups", name);
	const char *first = json_string_value(json_array_get(field_get_array(group, "nodes"), 0));

	return field_equals(group, "current", first ?: "") ? NULL
							   : find_owner(change->status, name);
}

/* A warning, such as that of a failed start, does not keep a group from a node. */
static bool is_start_blocked(const json_t *group, const char *node)
{
	const json_t *unmet;

	field_each (unmet, group, "unmet_prerequisites")
		if (field_equals(unmet, "node", node) &&
		    (field_equals(unmet, "reason", "missing") ||
		     field_equals(unmet, "reason", "link")))
			return true;
	return false;
}

/* A node reports the obstacles of the withdrawn configuration until it has checked again. */
static void wait_for_former_owner(const struct setting_change *change, const char *name)
{
	struct cli quiet = cli_copy_quiet(change->cli);
	const char *owner = find_owner(change->status, name);
	const ha_time began = clock_boottime();

	while (ha_time_since(clock_boottime(), began) < IDLE_MAX_US) {
		_cleanup_json_ json_t *status = call_get_status(&quiet);

		if (!is_start_blocked(field_find_by_name(status, "groups", name), owner))
			return;
		(void)poll(NULL, 0, POLL_MS);
	}
}

/* Restores the old text, under which the group ran, and exits. */
static _Noreturn void undo_change(const struct setting_change *change, const json_t *status,
				  const char *group)
{
	struct cli *cli = change->cli, inner = *cli;
	json_t *result;

	inner.json = false;
	inner.out = cli_progress_stream(cli);
	text_printf(cli->err, "Group %s does not run with the change:\n", group);
	print_problems(cli, status, group);
	/* Otherwise the group would start on the first node that becomes able to run it. */
	(void)run_group_command(cli, "stop", group, NULL);
	if (config_apply_edit(&inner, change->args,
			      &(struct config_edit){.text = change->old_text,
						    .base = field_get_string(change->edit, "text"),
						    .is_confirmed = true},
			      &result) != CLI_OK) {
		(void)run_group_command(cli, "start", group, NULL);
		cli_fail_exit(cli, CLI_FAILED, "NotUndone",
			      "the change could not be undone. Check: holdfast status");
	}
	wait_for_former_owner(change, group);
	/* The start clears the failures that the change has caused. */
	if (!run_group_command(cli, "start", group, find_node_to_return_to(change, group)) &&
	    !run_group_command(cli, "start", group, NULL))
		cli_fail_exit(cli, CLI_FAILED, "NotStarted",
			      "the change was undone, but group %s does not run", group);
	cli_fail_exit(cli, CLI_FAILED, "Undone",
		      "the change was undone, because group %s did not run with it", group);
}

static void undo_if_harmful(const struct setting_change *change, const json_t *status)
{
	const json_t *group;

	field_each (group, change->status, "groups") {
		const char *name = field_get_string(group, "name");

		if (find_owner(change->status, name) && has_stopped_a_group(change, status, name))
			undo_change(change, status, name);
	}
}

static json_t *report_misplaced_groups(const struct cli *cli, const json_t *status)
{
	json_t *names = json_array();
	const json_t *problem;

	field_each (problem, field_get_object(status, "verdict"), "problems") {
		if (!field_equals(problem, "code", "misplaced"))
			continue;
		text_printf(cli->err, "%s. %s\n", field_get_string(problem, "message"),
			    field_get_string(problem, "remedy"));
		(void)json_array_append(names, json_object_get(problem, "object"));
	}
	return names;
}

/* Adds the groups that still violate a rule to `result`. Returns false if a step has failed. */
static bool finish_change(const struct setting_change *change, json_t *result)
{
	const json_t *status = wait_until_settled(change), *move;
	const char *down;
	bool ok = true;

	if (!cli_has_option(change->args, "force"))
		undo_if_harmful(change, status);
	field_each (move, change->moves, "moves") {
		const char *group = field_get_string(move, "group");
		const char *to = field_get_string(move, "to"), *now = find_owner(status, group);

		/* A group that has restarted for the change is placed by the new rules. */
		if (!*to || !now || !field_equals(move, "from", now))
			continue;
		ok &= run_group_command(change->cli, "move", group, to);
		status = wait_until_settled(change);
	}
	(void)json_object_set_new(result, "misplaced",
				  report_misplaced_groups(change->cli, status));
	down = find_unsettled_group(change, status);
	if (down)
		text_printf(change->cli->err,
			    "holdfast: the change is applied, but group %s is not known to run. "
			    "Check: holdfast status\n",
			    down);
	return ok && !down;
}

/* ---- the commands ---- */

static json_t *parse_assignments(struct cli *cli, const struct cli_args *args, bool unset)
{
	json_t *assignments = json_array();

	for (size_t i = 1; i < CLI_ARGS_MAX && args->arg[i]; i++) {
		const char *text = args->arg[i];
		size_t n = strcspn(text, "=");

		if (n == 0 || (text[n] == '=') == unset ||
		    json_array_append_new(assignments,
					  json_pack("{s:s%, s:s?}", "key", text, n, "value",
						    unset ? NULL : text + n + 1)) < 0)
			cli_usage_error(cli, "'%s' is not %s", text,
					unset ? "the name of a key" : "of the form KEY=VALUE");
	}
	return json_pack("{s:o}", "assignments", assignments);
}

static enum cli_exit change_keys(struct cli *cli, const struct cli_args *args, bool unset)
{
	struct setting_change change = {
		.cli = cli, .args = args, .object = args->arg[0], .effects = json_array()};
	json_t *assignments = parse_assignments(cli, args, unset), *result = NULL;
	enum cli_exit code;

	call_redirect_to_member(cli, cli->err);
	if (!args->arg[1])
		return list_keys(cli, change.object);
	change.old_text = config_fetch_text_to_edit(cli);
	change.edit = run_tool(cli, "edit-keys", change.old_text, change.object, assignments);
	change.status = call_get_status(cli);
	check_delegated_addresses(&change);
	/* A trial runs a program, which a dry run must not do. */
	if (!cli_has_option(args, "force") && !cli_has_option(args, "dry-run"))
		run_trials(&change);
	describe_side_effects(&change);
	if (!unset)
		describe_ended_bans(&change);
	plan_moves(&change);
	code = config_apply_edit(
		cli, args,
		&(struct config_edit){.text = field_get_string(change.edit, "text"),
				      .base = change.old_text,
				      .effects = change.effects,
				      .force = cli_has_option(args, "force")},
		&result);
	if (code != CLI_OK)
		return code;
	(void)json_object_set(result, "effects", change.effects);
	(void)fflush(cli->out);
	if (field_get_bool(result, "applied") && !finish_change(&change, result))
		code = CLI_FAILED;
	if (cli->json)
		(void)cli_print_json(cli, result);
	return code;
}

enum cli_exit cli_set(struct cli *cli, const struct cli_args *args)
{
	return change_keys(cli, args, false);
}

enum cli_exit cli_unset(struct cli *cli, const struct cli_args *args)
{
	return change_keys(cli, args, true);
}
