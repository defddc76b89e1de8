/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Changes of the node list. `node remove` stops the node, and then applies a configuration without
 * it (docs/design/protocol.md, J8).
 */
#include "agent/operations/settings/settings.h"

#include "include/config_editor.h"
#include "include/config_replicas.h"
#include "lib/util/clock.h"

#include <poll.h>
#include <string.h>

#define DOWN_CONFIRM_US (30 * USEC_PER_SEC)
/* It is long because every node must validate the change. */
#define FORGET_US (120 * USEC_PER_SEC)
#define POLL_MS	  100

/* ---- the conditions ---- */

static bool is_reachable(const json_t *node)
{
	return !field_equals(node, "state", "left") &&
	       !field_equals(node, "state", "unreachable") &&
	       !field_equals(node, "state", "unknown") && !field_equals(node, "state", "mismatch");
}

static bool is_confirmed_down(const json_t *node)
{
	return !is_reachable(node) && *field_get_string(node, "down_confirmation") &&
	       !field_equals(node, "down_confirmation", "not-confirmed");
}

/*
 * Every majority with the node must share a voter with every majority without it (J2). The daemons
 * check that too, but only after the node has been stopped.
 */
static bool has_too_many_votes(const json_t *status, const json_t *node)
{
	json_int_t all = field_get_int(status, "votes_total");

	return all / 2 + 1 + (all - field_get_int(node, "votes")) / 2 + 1 <= all;
}

static void check_removable(struct operation *op, const json_t *node, const char *name)
{
	if (!node)
		operation_refuse(op, OPERATION_FAILED, "NoSuchNode",
				 "there is no node %s. To list them: holdfast node list", name);
	if (json_array_size(field_get_array(op->status, "nodes")) < 3)
		operation_refuse(
			op, OPERATION_FAILED, "TooFewNodes",
			"cannot remove %s: only one node would be left. To replace it with "
			"another machine: holdfast node replace %s",
			name, name);
	if (field_get_bool(node, "self"))
		operation_refuse(op, OPERATION_FAILED, "IsThisNode",
				 "%s cannot remove itself. Run this command on another node", name);
	/* The cluster cannot stop a witness, and only an absent node can be removed (J8). */
	if (!status_node_runs_daemon(node) && is_reachable(node))
		operation_refuse(op, OPERATION_FAILED, "WitnessInUse",
				 "witness %s still serves this cluster. First run on %s: "
				 "holdfast-witness remove %s",
				 name, name, field_get_string(op->status, "cluster"));
	if (!is_reachable(node) && !is_confirmed_down(node) && !field_equals(node, "state", "left"))
		operation_refuse(
			op, OPERATION_FAILED, "NotConfirmedOff",
			"%s is unreachable and may still be running groups. Start it, or if "
			"it is powered off, run: holdfast fence confirm %s",
			name, name);
	if (has_too_many_votes(op->status, node))
		operation_refuse(
			op, OPERATION_FAILED, "TooManyVotes",
			"%s has %lld votes, too many to be removed in one step. First run: "
			"holdfast set node:%s votes=%lld",
			name, field_get_int(node, "votes"), name, field_get_int(node, "votes") - 1);
}

/* ---- volumes ---- */

static _Noreturn void refuse_replica(struct operation *op, const struct volume_config *volume,
				     const char *name)
{
	const struct config *config = op->config;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].witness && !config->nodes[n].removed &&
		    config_get_replica_role(config, volume, n) == CONFIG_REPLICA_NONE)
			operation_refuse(
				op, OPERATION_FAILED, "NotRemoved",
				"%s has a replica of volume %s. Move the replica first (no "
				"downtime): holdfast volume move %s %s %s --wait",
				name, volume->name, volume->name, name, config->nodes[n].name);
	operation_refuse(op, OPERATION_FAILED, "NotRemoved",
			 "%s has a replica of volume %s, and no other node can store it. Add a "
			 "node: holdfast node add. To replace %s with another machine, power %s "
			 "off and run holdfast node replace %s. Or remove the volume with all its "
			 "data: holdfast volume delete %s --purge",
			 name, volume->name, name, name, name, volume->name);
}

/*
 * A purged volume is still configured only because the node has not erased its replica. Appends the
 * IDs of those to `purged`, and returns the text without them.
 */
static char *drop_purged_volumes(struct operation *op, const char *name, json_t *purged)
{
	const struct config *config = op->config;
	/* This is a shallow copy, so only the struct itself is freed. */
	_cleanup_free_ struct config *copy = operation_require(malloc(sizeof *copy));
	_cleanup_free_ char *managed = NULL;
	int n = config_find_node(config, name);

	memcpy(copy, config, sizeof *copy);
	copy->n_volumes = 0;
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		const struct volume_config *volume = &config->volumes[i];

		if (!memchr(volume->nodes, n, volume->n_nodes))
			copy->volumes[copy->n_volumes++] = *volume;
		else if (volume->purged_s)
			(void)json_array_append_new(purged, json_integer(volume->id));
		else
			refuse_replica(op, volume, name);
	}
	if (copy->n_volumes == config->n_volumes)
		return operation_require(strdup(op->text));
	managed = operation_require(config_print_managed(copy));
	return operation_require(config_replace_managed_part(op->text, managed));
}

/* A new volume may have the name of a purged one, so the ID is used. */
static bool forget_volumes(struct operation *op, const json_t *arguments)
{
	const json_t *id;

	field_each (id, arguments, "purged") {
		json_t *volume = json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(id));
		json_auto_t *reply = cluster_call(
			op, NULL, "VolumeDelete",
			json_pack("{s:o, s:b}", "volume", volume, "forget", true), FORGET_US);

		/* The former runner may have done it. If not, the nodes refuse the removal. */
		if (!reply && !op->is_resumed)
			return false;
	}
	return true;
}

const struct step_type step_forget_volumes = {.name = "forget-volumes", .run = forget_volumes};

/* ---- stopping the node ---- */

static bool command_node(struct operation *op, const char *method, const json_t *arguments,
			 bool force)
{
	const char *name = field_get_string(arguments, "node");
	json_auto_t *subject = operation_require(json_sprintf("node %s", name));

	return cluster_command(
		op, method, json_string_value(subject),
		json_pack("{s:s, s:o*}", "node", name, "force", force ? json_true() : NULL));
}

/* Returns a new reference to the node's present status, or NULL. */
static json_t *query_node(const struct operation *op, const json_t *arguments)
{
	json_auto_t *status = cluster_get_status(op);

	return json_deep_copy(
		field_find_by_name(status, "nodes", field_get_string(arguments, "node")));
}

static bool stop_node(struct operation *op, const json_t *arguments)
{
	json_auto_t *node = query_node(op, arguments);

	return !is_reachable(node) ||
	       command_node(op, "NodeStop", arguments, field_get_bool(arguments, "force"));
}

static bool start_node_again(struct operation *op, const json_t *arguments)
{
	const char *name = field_get_string(arguments, "node"), *cause = operation_get_cause(op);

	if (!command_node(op, "NodeStart", arguments, false))
		return operation_fail(
			op, OPERATION_FAILED, "NotUndone",
			"%s is stopped, but not removed. Repeat this command, or start "
			"the node again: holdfast node start %s",
			name, name);
	return !operation_fail(op, OPERATION_FAILED, "Undone", "%s stays in the cluster: %s", name,
			       cause);
}

const struct step_type step_stop_node = {
	.name = "stop-node", .run = stop_node, .undo = start_node_again};

/* ---- the change ---- */

/* The entry keeps its place, so that the other nodes keep their IDs. */
static bool edit_text(char **text, const json_t *arguments)
{
	const char *name = field_get_string(arguments, "node");

	return config_editor_replace(text, (struct config_place){CONFIG_NODE, name, NULL},
				     json_pack("{s:s, s:b}", "name", name, "removed", true)) >= 0 &&
	       (!field_get_bool(arguments, "manual_mode") ||
		config_editor_set(text, (struct config_place){.section = CONFIG_CLUSTER},
				  "manual_mode", json_true()) >= 0);
}

static bool wait_until_confirmed_down(struct operation *op, const json_t *arguments)
{
	const ha_time deadline = ha_time_add(clock_boottime(), DOWN_CONFIRM_US);

	for (; !ha_time_reached(deadline, clock_boottime()); (void)poll(NULL, 0, POLL_MS)) {
		json_auto_t *node = query_node(op, arguments);

		if (is_confirmed_down(node))
			return true;
	}
	return operation_fail(op, OPERATION_TIMEOUT, "NotConfirmedOff",
			      "the groups of %s could not be confirmed as stopped. Check: holdfast "
			      "status",
			      field_get_string(arguments, "node"));
}

static bool remove_node(struct operation *op, const json_t *arguments)
{
	const char *name = field_get_string(arguments, "node");
	_cleanup_free_ char *active = NULL, *text = NULL;

	if (commit_has_applied(op))
		return true;
	active = wait_until_confirmed_down(op, arguments) ? cluster_get_text(op) : NULL;
	if (!active)
		return false;
	text = operation_require(config_replace_managed_part(op->text, active));
	if (!edit_text(&text, arguments))
		return operation_fail(op, OPERATION_FAILED, "Error", "out of memory");
	if (!commit_apply(op, (struct commit){.text = text, .base = op->text}))
		return false;
	operation_say(op, OPERATION_PLAN, "%s was removed", name);
	return true;
}

const struct step_type step_remove_node = {
	.name = "remove-node", .run = remove_node, .undo = commit_undo};

/* ---- the plan ---- */

/* Returns the next configuration, which is in manual mode if the remaining nodes need that. */
static const struct config *draft(struct operation *op, json_t *arguments)
{
	const char *name = field_get_string(arguments, "node");
	_cleanup_free_ char *text =
		drop_purged_volumes(op, name, json_object_get(arguments, "purged"));
	struct operation quiet = {};
	const struct config *next;

	if (!edit_text(&text, arguments))
		operation_refuse(
			op, OPERATION_FAILED, "NotRemoved",
			"cannot find the entry for %s in the configuration. Replace it with "
			"{ name = \"%s\"; removed = true; } in: holdfast config edit",
			name, name);
	next = cluster_parse(op, text);
	if (next)
		return next;
	(void)json_object_set_new(arguments, "manual_mode", json_true());
	next = edit_text(&text, arguments) ? cluster_parse(&quiet, text) : NULL;
	if (!next || !config_is_manual_mode(next))
		operation_refuse(op, OPERATION_FAILED, "NotRemoved",
				 "removing %s makes the configuration invalid: %s", name,
				 operation_get_cause(op));
	op->failure = NULL;
	manual_mode_confirm(op);
	return next;
}

static void describe_effects(const struct change *change, struct plan *plan, const char *name)
{
	json_auto_t *fault = operation_require(json_sprintf("leave=%s", name));
	json_auto_t *prediction = cluster_simulate(change->op, NULL, json_string_value(fault));
	const json_t *entry;

	field_each (entry, change->op->status, "groups") {
		const char *group = field_get_string(entry, "name");
		const char *text =
			field_get_string(field_find_by_name(prediction, "groups", group), "text");

		if (!*field_get_string(entry, "current"))
			continue;
		if (*text)
			plan_add_line(plan->lines, "  %s", text);
		else if (field_equals(entry, "current", name))
			plan_add_line(plan->lines,
				      "  group %s will move, or stop if no other node can run it",
				      group);
		if (change_restarts_group(change, group))
			plan_add_line(plan->lines, "  group %s will restart", group);
	}
}

void plan_node_remove(struct operation *op, struct plan *plan)
{
	const char *name = operation_get_argument(op, 0);
	const json_t *node = field_find_by_name(op->status, "nodes", name);
	json_auto_t *arguments =
		operation_require(json_pack("{s:s, s:b, s:[]}", "node", name, "force",
					    operation_has_option(op, "force"), "purged"));
	struct change change = {.op = op};

	check_removable(op, node, name);
	change.next = draft(op, arguments);
	describe_effects(&change, plan, name);
	plan_add_step(plan, &step_forget_volumes, json_incref(arguments));
	if (is_reachable(node))
		plan_add_step(plan, &step_stop_node, json_incref(arguments));
	plan_add_step(plan, &step_remove_node, json_incref(arguments));
	plan->question = json_string_value(operation_require(json_sprintf("Remove node %s", name)));
	(void)json_object_set_new(op->result, "removed", json_string(name));
}

/* ---- node add and node replace ---- */

/*
 * The client has met the new machine, and sends the "text" with its entry. It hands the key over
 * while the question is open, when all nodes have accepted that text and are reserved for it.
 */
static void plan_admission(struct operation *op, struct plan *plan, bool replaces_node)
{
	const json_t *reasons;

	if (strtoull(field_get_string(op->input, "base_hash"), NULL, 16) != op->config->hash ||
	    !plan_add_commit(op, plan,
			     (struct commit){.text = field_get_string(op->input, "text"),
					     .replaces_node = replaces_node,
					     .is_quiet = true}))
		operation_refuse(op, OPERATION_FAILED, "Conflict",
				 "nothing was changed, because another command has changed the "
				 "configuration meanwhile. Repeat this command");
	/* The list names the changes first, and then the obstacle. */
	reasons = field_get_array(plan->obstacle, "reasons");
	if (plan->obstacle)
		operation_refuse(
			op, OPERATION_FAILED, "MustStop",
			"nothing was changed, because the running cluster cannot accept %s: %s",
			operation_get_argument(op, 0),
			json_string_value(json_array_get(reasons, json_array_size(reasons) - 1))
				?: "");
	if (plan->stops_groups)
		operation_refuse(op, OPERATION_FAILED, "GroupsRunning",
				 "nothing was changed, because groups would have to stop for %s",
				 operation_get_argument(op, 0));
	plan->question = "Admit the machine";
}

void plan_node_add(struct operation *op, struct plan *plan)
{
	plan_admission(op, plan, false);
}

void plan_node_replace(struct operation *op, struct plan *plan)
{
	plan_admission(op, plan, true);
}
