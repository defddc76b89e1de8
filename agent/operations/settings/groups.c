/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps that look after the groups once an edit is applied. op->notes["groups"] has {name,
 * from, to, touched, preferred} for each group that served before, and "stopped" names those that
 * the undo has to start.
 */
#include "agent/operations/settings/settings.h"

#include "lib/util/clock.h"

#include <poll.h>
#include <string.h>

/* A group that no node has begun to start within this time counts as down. */
#define IDLE_MAX_US (10 * USEC_PER_SEC)
#define POLL_MS	    100

json_t *groups_describe_expectation(const struct change *change)
{
	json_t *groups = json_array();

	for (uint16_t g = 0; g < change->op->config->n_groups; g++) {
		const struct group_config *group = &change->op->config->groups[g];
		const char *from = cluster_find_owner(change->op->status, group->name);

		if (!from || config_find_group(change->next, group->name) < 0)
			continue;
		(void)json_array_append_new(
			groups,
			json_pack("{s:s, s:s, s:s, s:b, s:b}", "name", group->name, "from", from,
				  "to", field_get_string(change->placement, group->name), "touched",
				  string_array_contains(change->touched, group->name), "preferred",
				  config_find_node(change->op->config, from) == group->nodes[0]));
	}
	return groups;
}

/* ---- waiting ---- */

/* Returns a group that should serve again and does not, or NULL. */
static const char *find_down_group(const struct operation *op, const json_t *status)
{
	const json_t *group;

	field_each (group, op->notes, "groups")
		if (*field_get_string(group, "to") &&
		    !cluster_find_owner(status, field_get_string(group, "name")))
			return field_get_string(group, "name");
	return NULL;
}

/* Returns a group that the cluster will move by itself, and that has not left its node; or NULL. */
static const char *find_unmoved_group(const struct operation *op, const json_t *status)
{
	const json_t *group;

	field_each (group, op->notes, "groups") {
		const char *name = field_get_string(group, "name");
		const char *from = field_get_string(group, "from");

		if (!field_equals(group, "to", from) &&
		    field_equals(field_find_by_name(status, "groups", name), "current", from))
			return name;
	}
	return NULL;
}

/*
 * A group counts as online until its node has begun to start a new resource. Returns one, or NULL.
 */
static const char *find_incomplete_group(const struct operation *op, const json_t *status)
{
	const json_t *resource;

	field_each (resource, status, "resources") {
		const char *group = field_get_string(resource, "group");

		if (field_find_by_name(op->notes, "groups", group) &&
		    config_find_resource(op->config, field_get_string(resource, "name")) < 0 &&
		    !field_equals(resource, "status", "Online"))
			return group;
	}
	return NULL;
}

static bool is_any_group_changing(const json_t *status)
{
	const json_t *group;

	field_each (group, status, "groups")
		if (field_equals(group, "status", "Online Pending") ||
		    field_equals(group, "status", "Offline Pending"))
			return true;
	return false;
}

/*
 * Waits until the groups serve again, or until none has been starting or stopping for a while.
 * Returns a new reference to the status, or NULL if the daemon does not answer.
 */
static json_t *wait_until_settled(const struct operation *op)
{
	ha_time active_at = clock_boottime();

	for (bool has_told = false;; has_told = true) {
		json_auto_t *status = cluster_get_status(op);
		const char *name = find_down_group(op, status) ?: find_unmoved_group(op, status);

		name = name ?: find_incomplete_group(op, status);
		if (is_any_group_changing(status))
			active_at = clock_boottime();
		if (!name || ha_time_since(clock_boottime(), active_at) > IDLE_MAX_US)
			return TAKE_PTR(status);
		if (!has_told)
			operation_say(op, OPERATION_PROGRESS, "waiting for group %s", name);
		(void)poll(NULL, 0, POLL_MS);
	}
}

/* ---- undoing a change with which a group does not run ---- */

static void report_problems(const struct operation *op, const json_t *status, const char *group)
{
	const json_t *problem;

	operation_say(op, OPERATION_NOTICE, "Group %s does not run with the change:", group);
	field_each (problem, field_get_object(status, "verdict"), "problems")
		if (field_equals(problem, "object", group) &&
		    !field_equals(problem, "severity", "info"))
			operation_say(op, OPERATION_NOTICE, "  %s",
				      field_get_string(problem, "message"));
}

static bool verify_groups(struct operation *op, const json_t *)
{
	json_auto_t *status = wait_until_settled(op);
	json_t *stopped = json_array();
	const json_t *group;

	(void)json_object_set_new(op->notes, "stopped", stopped);
	field_each (group, op->notes, "groups") {
		const char *name = field_get_string(group, "name");

		if (!field_get_bool(group, "touched") || cluster_find_owner(status, name) ||
		    !field_equals(field_find_by_name(status, "groups", name), "target_state",
				  "online"))
			continue;
		report_problems(op, status, name);
		(void)json_array_append_new(stopped, json_string(name));
		(void)operation_fail(op, OPERATION_FAILED, "Undone", "group %s did not run with it",
				     name);
	}
	return json_array_size(stopped) == 0;
}

/* Otherwise a group would start on the first node that becomes able to run it. */
static bool stop_harmed_groups(struct operation *op, const json_t *)
{
	json_t *cause = op->failure;
	const json_t *name;

	field_each (name, op->notes, "stopped")
		(void)cluster_command_group(op, "GroupStop", json_string_value(name), NULL);
	op->failure = cause;
	return true;
}

const struct step_type step_verify_groups = {
	.name = "verify-groups", .run = verify_groups, .undo = stop_harmed_groups};

/* A warning, such as that of a failed start, does not keep a group from a node. */
static bool is_start_blocked(const json_t *status, const json_t *group)
{
	const json_t *unmet,
		*now = field_find_by_name(status, "groups", field_get_string(group, "name"));

	field_each (unmet, now, "unmet_prerequisites")
		if (field_equals(unmet, "node", field_get_string(group, "from")) &&
		    (field_equals(unmet, "reason", "missing") ||
		     field_equals(unmet, "reason", "link")))
			return true;
	return false;
}

/* The start clears the failures that the change has caused. */
static bool start_on_former_node(struct operation *op, const json_t *group)
{
	const char *name = field_get_string(group, "name");
	const ha_time began = clock_boottime();

	/*
	 * A node reports the obstacles of the withdrawn configuration until it has checked again.
	 */
	while (ha_time_since(clock_boottime(), began) < IDLE_MAX_US) {
		json_auto_t *status = cluster_get_status(op);

		if (!is_start_blocked(status, group))
			break;
		(void)poll(NULL, 0, POLL_MS);
	}
	/* Naming a node ends failback (G9). */
	return (!field_get_bool(group, "preferred") &&
		cluster_command_group(op, "GroupStart", name, field_get_string(group, "from"))) ||
	       cluster_command_group(op, "GroupStart", name, NULL);
}

static bool start_harmed_groups(struct operation *op, const json_t *)
{
	const char *cause = operation_get_cause(op), *down = NULL;
	const json_t *name;

	if (json_array_size(field_get_array(op->notes, "stopped")) == 0)
		return true;
	field_each (name, op->notes, "stopped")
		if (!start_on_former_node(
			    op, field_find_by_name(op->notes, "groups", json_string_value(name))))
			down = json_string_value(name);
	if (down)
		return operation_fail(op, OPERATION_FAILED, "NotStarted",
				      "the change was undone, but group %s does not run", down);
	return !operation_fail(op, OPERATION_FAILED, "Undone", "the change was undone, because %s",
			       cause);
}

const struct step_type step_keep_serving = {
	.name = "keep-serving", .undo = start_harmed_groups, .always_undoes = true};

/* ---- moves, and the report ---- */

static bool move_groups(struct operation *op, const json_t *arguments)
{
	const json_t *move;

	field_each (move, arguments, "moves") {
		json_auto_t *status = wait_until_settled(op);
		const char *group = field_get_string(move, "group");
		json_auto_t *subject = operation_require(json_sprintf("group %s", group));

		/* A group that has restarted for the change is placed by the new rules. */
		if (!field_equals(move, "from", cluster_find_owner(status, group) ?: "") ||
		    cluster_command(op, "GroupMove", json_string_value(subject),
				    json_pack("{s:s, s:s, s:O*}", "group", group, "node",
					      field_get_string(move, "to"), "force",
					      json_object_get(arguments, "force"))))
			continue;
		operation_say(op, OPERATION_NOTICE, "holdfast: group move failed: %s",
			      operation_get_cause(op));
		(void)json_object_set(op->notes, "failed_move",
				      json_object_get(op->failure, "text"));
	}
	return true;
}

const struct step_type step_move_groups = {.name = "move-groups", .run = move_groups};

static bool report_groups(struct operation *op, const json_t *)
{
	json_auto_t *status = wait_until_settled(op);
	const char *down = find_down_group(op, status);
	json_t *misplaced = json_array();
	const json_t *problem;

	(void)json_object_set_new(op->result, "misplaced", misplaced);
	field_each (problem, field_get_object(status, "verdict"), "problems") {
		if (!field_equals(problem, "code", "misplaced"))
			continue;
		operation_say(op, OPERATION_NOTICE, "%s. %s", field_get_string(problem, "message"),
			      field_get_string(problem, "remedy"));
		(void)json_array_append(misplaced, json_object_get(problem, "object"));
	}
	if (!down)
		return !json_object_get(op->notes, "failed_move") ||
		       operation_fail(op, OPERATION_FAILED, "", "%s",
				      field_get_string(op->notes, "failed_move"));
	operation_say(op, OPERATION_NOTICE,
		      "holdfast: the change is applied, but group %s is not known to run. Check: "
		      "holdfast status",
		      down);
	return operation_fail(op, OPERATION_FAILED, "", "group %s does not run", down);
}

const struct step_type step_report_groups = {
	.name = "report-groups", .run = report_groups, .skips_journal = true};
