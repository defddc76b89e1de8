/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The planners that replace the whole text: `config apply`, `config edit` and `config revert`. */
#include "agent/operations/settings/settings.h"

#include "lib/util/conftext.h"

#include <string.h>

/* ---- config apply and config edit ---- */

/* An active file that is not UTF-8 can still be compared, in the form of `config show`. */
static void load_if_readable(struct operation *op)
{
	op->text = cluster_get_text(op);
	if (!op->text)
		op->text = json_string_value(json_object_get(
			cluster_try(op, NULL, "GetConfig", NULL, OPERATION_CALL_US), "text"));
	op->config = op->text ? cluster_parse(op, op->text) : NULL;
	op->failure = NULL;
}

static bool changes_managed_part(const char *text, const char *from)
{
	_cleanup_free_ char *ours = operation_require(config_replace_managed_part("", text));
	_cleanup_free_ char *theirs = operation_require(config_replace_managed_part("", from));

	return *ours && *theirs && strcmp(ours, theirs) != 0;
}

/* In `input`, "base" is the text that `config edit` has given to the editor. */
void plan_config_apply(struct operation *op, struct plan *plan)
{
	const struct commit commit = {.text = field_get_string(op->input, "text"),
				      .base = json_string_value(json_object_get(op->input, "base")),
				      .file = field_get_string(op->input, "file"),
				      .leave_running = operation_has_option(op, "leave-running"),
				      .force = operation_has_option(op, "force")};
	bool may_stop = operation_has_option(op, "stop-groups");

	load_if_readable(op);
	if (commit.base && changes_managed_part(commit.text, commit.base))
		operation_refuse(op, OPERATION_FAILED, "ManagedPart",
				 "nothing was changed, because the part that Holdfast writes was "
				 "edited. Change it with the commands volume, site and token");
	if (!commit.base && op->text && changes_managed_part(commit.text, op->text))
		operation_say(
			op, OPERATION_NOTICE,
			"%s: note: the cluster keeps its own volumes, sites and tokens, which "
			"differ from those in this file",
			commit.file);
	if (!plan_add_commit(op, plan, commit))
		return;
	plan->question = "Apply the configuration";
	plan->is_harmless = may_stop && (plan->stops_groups || plan->stops_addresses);
	if (plan->stops_groups && !may_stop) {
		plan->question = "Stop these groups, apply the configuration and start them again";
		plan->option = "stop-groups";
	}
}

/* ---- config revert ---- */

static bool is_same_node(const struct node_config *a, const struct node_config *b)
{
	return strcmp(a->name, b->name) == 0 && a->removed == b->removed &&
	       a->witness == b->witness && a->keyless == b->keyless &&
	       memcmp(a->witness_key, b->witness_key, sizeof a->witness_key) == 0;
}

/* A machine that was removed or replaced must not get its vote or its key back. */
static bool has_same_nodes(const struct config *a, const struct config *b)
{
	for (uint8_t n = 0; a->n_nodes == b->n_nodes && n < a->n_nodes; n++)
		if (!is_same_node(&a->nodes[n], &b->nodes[n]))
			return false;
	return a->n_nodes == b->n_nodes;
}

static const char *find_previous_version(struct operation *op)
{
	const json_t *log = cluster_call(op, NULL, "GetConfigLog", json_pack("{s:i}", "limit", 1),
					 OPERATION_CALL_US);
	json_int_t active =
		field_get_int(json_array_get(field_get_array(log, "versions"), 0), "version");

	if (!log)
		operation_exit(op);
	if (active == 0)
		operation_refuse(op, OPERATION_FAILED, "NoSuchVersion",
				 "the configuration has no earlier version");
	return json_string_value(operation_require(json_sprintf("%lld", active - 1)));
}

void plan_config_revert(struct operation *op, struct plan *plan)
{
	const char *version = operation_get_argument(op, 0) ?: find_previous_version(op);
	const char *old = cluster_find_version(op, op->status, version);
	_cleanup_free_ char *own_part = NULL;
	struct change change = {.op = op};
	struct config *config;

	if (!old)
		operation_refuse(
			op, OPERATION_FAILED, "NoSuchVersion",
			"no reachable node has version '%s'. To list the versions: holdfast "
			"config log",
			version);
	/* The tokens and volumes stay as they are now, even if there are none. */
	own_part = operation_require(config_replace_managed_part(old, old));
	own_part[conftext_find_managed_part(own_part) - own_part] = '\0';
	change.text = operation_require(config_replace_managed_part(own_part, op->text));
	config = cluster_parse(op, change.text);
	if (!config)
		operation_refuse(op, OPERATION_FAILED, "InvalidSetting",
				 "version %s does not fit the cluster any more: %s", version,
				 operation_get_cause(op));
	if (!has_same_nodes(op->config, config))
		operation_refuse(op, OPERATION_FAILED, "OtherNodes",
				 "a node was added, removed or replaced after version %s. Choose a "
				 "later version, or change single keys with holdfast set",
				 version);
	(void)config_free(config);
	change_plan(&change, plan);
	plan->is_harmless = false;
}
