/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Describes a change of the configuration: its problems, its plan and its outcome. */
#include "agent/operations/commit.h"

#include "agent/operations/cost.h"
#include "lib/util/conftext.h"
#include "lib/util/delegation.h"

#include <errno.h>
#include <string.h>

static const char *get_file_name(const struct commit *commit)
{
	return commit->file ?: "holdfast.conf";
}

static json_int_t count_lines(const char *text, const char *end)
{
	json_int_t n = 0;

	for (; text < end; text++)
		n += *text == '\n';
	return n;
}

/* What the user has appended to the managed part stands before it in the text that is checked. */
static json_int_t find_line_in_file(const struct transaction *t, const char *file, json_int_t line)
{
	const char *moved = conftext_find_managed_part(t->text);

	if (line <= count_lines(file, conftext_find_managed_part(file)) ||
	    line > count_lines(t->text, moved))
		return line;
	return line + count_lines(moved, strchr(moved, '\0'));
}

void commit_report_problems(const struct operation *op, const struct transaction *t,
			    const struct commit *commit)
{
	const json_t *problem;

	for (size_t i = 0; (problem = json_array_get(t->problems, i)); i++) {
		json_int_t line = field_get_int(problem, "line");
		char place[24] = "";

		if (line)
			(void)snprintf(place, sizeof place, ":%lld",
				       find_line_in_file(t, commit->text, line));
		operation_say(op, OPERATION_NOTICE, "%s: %s%s: %s: %s",
			      field_get_string(problem, "node"), get_file_name(commit), place,
			      field_get_bool(problem, "warning") ? "warning" : "error",
			      field_get_string(problem, "text"));
	}
}

static bool describe_failure(struct operation *op, const struct transaction *t, int r,
			     const struct commit *commit)
{
	const struct txn_participant *failed = NULL;

	if (!t->error_id)
		return cluster_fail_call(op, t->client, r);
	for (const struct txn_participant *node = t->nodes; node < t->nodes + t->n; node++) {
		if (!node->failed)
			continue;
		operation_say(op, OPERATION_NOTICE, "holdfast: %s: %s", node->name, node->error);
		failed = node;
	}
	if (t->restarted)
		operation_say(op, OPERATION_NOTICE,
			      "On each node that still has the old file, stop holdfastd and run: "
			      "holdfast config apply --offline FILE");
	if (strcmp(t->error_id, "NotPrepared") == 0)
		return operation_fail(op, OPERATION_FAILED, t->error_id,
				      "nothing was changed: at least one node did not accept %s",
				      get_file_name(commit));
	return operation_fail(op, r == -ETIMEDOUT && !failed ? OPERATION_TIMEOUT : OPERATION_FAILED,
			      t->error_id, "%s", t->errmsg);
}

bool commit_report_failure(struct operation *op, const struct transaction *t, int r,
			   const struct commit *commit)
{
	(void)describe_failure(op, t, r, commit);
	(void)json_object_update_new(op->failure,
				     json_pack("{s:b, s:o}", "is_in_doubt", t->commit_sent,
					       "detail", status_string_to_json(t->errmsg)));
	return false;
}

/* ---- the plan ---- */

/* Returns the configuration as this node would run it, or NULL. */
static struct config *load_as_applied(const struct operation *op, const char *text)
{
	_cleanup_free_ char *merged =
		operation_require(config_replace_managed_part(text, op->text));
	struct operation quiet = {};
	struct config *config = cluster_parse(&quiet, merged);

	json_decref(quiet.failure);
	if (config && config_keep_local_settings(config, op->config) < 0)
		return config_free(config);
	return config;
}

static json_t *list_differences(const struct config *from, const struct config *to)
{
	_cleanup_free_ char *text = operation_require(
		delegation_is_active() ? config_format_public_differences(from, to)
				       : config_format_differences(from, to));
	json_t *lines = operation_require(json_array());

	for (char *rest = text, *line; (line = strsep(&rest, "\n")) && rest;)
		plan_add_line(lines, "%s", line);
	return lines;
}

static void add_list_line(struct plan *plan, const char *title, const json_t *names,
			  const char *separator)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out;

	if (json_array_size(names) == 0)
		return;
	out = operation_require(open_memstream(&text, &size));
	for (size_t i = 0; i < json_array_size(names); i++)
		(void)fprintf(out, "%s%s", i ? separator : "",
			      json_string_value(json_array_get(names, i)));
	(void)fclose(out);
	plan_add_line(plan->lines, "%s: %s", title, (char *)operation_require(text));
}

/* The user must still be able to replace a configuration that this version cannot read. */
void commit_report_plan(struct operation *op, struct plan *plan, const struct transaction *t,
			const struct commit *commit)
{
	struct config *next = op->config ? load_as_applied(op, t->text) : NULL;
	json_t *differences = next ? list_differences(op->config, next) : json_array();

	if (!next)
		operation_say(op, OPERATION_NOTICE,
			      "cannot compare the file with the active configuration");
	(void)json_object_set_new(op->result, "differences", differences);
	for (size_t i = 0; i < json_array_size(differences); i++)
		plan_add_line(commit->is_quiet ? plan->details : plan->lines, "  %s",
			      json_string_value(json_array_get(differences, i)));
	if (!commit->is_quiet) {
		add_list_line(plan, "groups that must be restarted", t->affected, ", ");
		add_list_line(plan, "floating IPs that will be stopped", t->fips, ", ");
	}
	add_list_line(plan, "changes that require stopping the cluster", t->restart, "; ");
	if (next)
		(void)json_array_extend(plan->lines,
					cost_describe_new_protections(op->config, next));
	for (size_t i = 0; i < t->n; i++)
		if (!t->nodes[i].client && !json_array_size(t->restart))
			plan_add_line(plan->lines,
				      "%s is unreachable: it will get the new configuration when "
				      "it returns",
				      t->nodes[i].name);
	(void)config_free(next);
}

/* ---- the result ---- */

static const char *describe_node(const struct transaction *t, const struct txn_participant *node)
{
	if (!node->client)
		return "absent";
	if (!t->commit_sent)
		return "unchanged";
	if (field_get_bool(node->prepared, "removed"))
		return "removed";
	if (t->restarted)
		return "restarted";
	return field_equals(node->state, "hash", t->hash) ? "applied" : "behind";
}

void commit_report_result(struct operation *op, const struct transaction *t)
{
	json_t *nodes = json_array();

	for (size_t i = 0; i < t->n; i++)
		(void)json_array_append_new(nodes,
					    json_pack("{s:s, s:s}", "name", t->nodes[i].name,
						      "result", describe_node(t, &t->nodes[i])));
	(void)json_object_update_new(
		op->result, json_pack("{s:s, s:b, s:o, s:O, s:O, s:O}", "hash", t->hash, "applied",
				      t->commit_sent, "nodes", nodes, "affected", t->affected,
				      "restart", t->restart, "problems", t->problems));
	(void)json_object_update_missing_new(op->result, json_pack("{s:[]}", "differences"));
}
