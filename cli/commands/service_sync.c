/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service check` and `service sync`. Each standby compares itself with the owner and
 * fetches the files itself (agent/operations/steps/standby.c), so no content passes through this
 * command.
 */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/text.h"
#include "include/status.h"
#include "include/cluster.h"
#include "include/ipc/follower.h"
#include "lib/service/risks.h"
#include "lib/util/delegation.h"
#include "lib/util/time.h"

#include <string.h>

/* A standby may wait for two rehearsals, or fetch a few hundred files one by one. */
#define STEP_TIMEOUT_US (600 * USEC_PER_SEC)

struct survey {
	struct cli *cli;
	const json_t *group;
	const char *source; /* the node with which the others are compared */
	json_t *units;	    /* the names of the service's units */
	/* The pages of "check-standby" for each unit on each standby, with "node" and "unit". */
	json_t *reports;
	unsigned int unchecked; /* how many of those are missing */
};

/* Takes ownership of `input`, which may be NULL. Returns NULL after printing the error. */
static const json_t *run_step(const struct cli *cli, const char *node, const char *unit,
			      const char *step, json_t *input)
{
	struct cli target = cli_copy_nonfatal(cli);
	const json_t *output;

	target.json = false; /* Standard output is reserved for the final result. */
	target.host = node;
	output = json_object_get(call_agent(&target, "UnitStep",
					    json_pack("{s:s, s:s, s:o}", "unit", unit, "step", step,
						      "input", input ?: json_object()),
					    STEP_TIMEOUT_US),
				 "output");
	if (!json_object_get(output, "failure"))
		return output;
	text_printf(cli->err, "%s: %s\n", node, field_get_string(output, "failure"));
	return NULL;
}

static const json_t *try_step(const struct cli *cli, const char *node, const char *unit,
			      const char *step, json_t *input)
{
	const struct cli quiet = cli_copy_quiet(cli);

	return run_step(&quiet, node, unit, step, input);
}

/* `name` is that of a unit, or of the service whose main resource this is. */
static bool is_named(const json_t *status, const json_t *resource, const char *name)
{
	const char *unit = field_get_string(resource, "provides");
	size_t n = strlen(name);

	return (strncmp(unit, name, n) == 0 && (!unit[n] || strcmp(unit + n, ".service") == 0)) ||
	       field_equals(field_find_by_name(status, "services", name), "resource",
			    field_get_string(resource, "name"));
}

static void find_units(struct survey *v, const char *name)
{
	struct cli *cli = v->cli;
	const json_t *status, *resource;
	bool is_group;

	call_redirect_to_member(cli, cli->err);
	status = call_get_status_with_services(cli, CALL_TIMEOUT_US);
	v->group = field_find_by_name(status, "groups", name);
	is_group = v->group;
	field_each (resource, status, "resources") {
		const char *unit = field_get_string(resource, "provides");
		const bool is_database = field_equals(resource, "type", "postgres");

		if ((!is_database && (!field_equals(resource, "type", "systemd") ||
				      strcmp(strrchr(unit, '.') ?: "", ".service") != 0)) ||
		    !(is_group ? field_equals(resource, "group", name)
			       : !v->group && is_named(status, resource, name)))
			continue;
		v->group =
			field_find_by_name(status, "groups", field_get_string(resource, "group"));
		(void)json_array_append_new(
			v->units, is_database ? json_sprintf("%s" FOLLOWED_DATABASE_SUFFIX,
							     field_get_string(resource, "name"))
					      : json_string(unit));
	}
	if (!json_array_size(v->units))
		cli_fail_exit(
			cli, CLI_FAILED, "NoSuchService",
			"%s is neither a service unit of the cluster nor a group with one. To "
			"list the resources: holdfast resource list",
			name);
	if (!field_equals(v->group, "status", "Online"))
		cli_fail_exit(cli, CLI_FAILED, "NotOnline",
			      "group %s is not online, so it has no owner to compare with",
			      field_get_string(v->group, "name"));
}

static void ask_standby(struct survey *v, const char *node, const char *unit, json_t *input)
{
	json_int_t offset = 0;

	do {
		json_t *report;

		(void)json_object_set_new(input, "offset", json_integer(offset));
		report = json_deep_copy(
			run_step(v->cli, node, unit, "check-standby", json_incref(input)));
		offset = field_get_int(report, "next");
		if (!field_get_bool(report, "compared")) {
			text_printf(v->cli->err, "%s: cannot compare %s with %s.\n", node, unit,
				    v->source);
			v->unchecked++;
		}
		if (json_object_update_new(report, json_pack("{s:s, s:s, s:[]}", "node", node,
							     "unit", unit, "ids")) == 0)
			(void)json_array_append_new(v->reports, report);
	} while (offset);
}

static bool is_source_the_owner(const struct survey *v)
{
	return field_equals(v->group, "current", v->source);
}

/* Compares each other node with `source`, or with the owner if that is NULL. */
static struct survey survey_standbys(struct cli *cli, const char *name, const char *source,
				     json_t *input)
{
	struct survey v = {.cli = cli, .units = json_array(), .reports = json_array()};
	const json_t *node;

	find_units(&v, name);
	v.source = source ?: field_get_string(v.group, "current");
	if (source && !string_array_contains(field_get_array(v.group, "nodes"), source))
		cli_usage_error(cli, "--from: %s is not a node that can run %s", source, name);
	if (!is_source_the_owner(&v))
		(void)json_object_set_new(input, "source", json_string(source));
	field_each (node, v.group, "nodes")
		for (size_t i = 0; i < json_array_size(v.units); i++)
			if (strcmp(json_string_value(node), v.source) != 0)
				ask_standby(&v, json_string_value(node),
					    json_string_value(json_array_get(v.units, i)), input);
	return v;
}

/* Leaves out the ID, which is derived from the contents of files. */
static json_t *finding_to_json(const json_t *report, const json_t *finding)
{
	json_t *result = json_deep_copy(finding);

	(void)json_object_del(result, "id");
	(void)json_object_del(result, "acceptance_id");
	(void)json_object_del(result, "rehearsed");
	if (delegation_is_active()) /* The detail is the output of the service's program. */
		(void)json_object_del(result, "detail");
	(void)json_object_update_new(result, json_pack("{s:s, s:s}", "node",
						       field_get_string(report, "node"), "unit",
						       field_get_string(report, "unit")));
	return result;
}

/* Ends the line of a finding on `node`. */
static void print_newer_copy(const struct survey *v, const char *node, const json_t *finding,
			     FILE *out)
{
	json_int_t edited_us = field_get_int(finding, "edited_wall_us");

	if (edited_us)
		text_printf(out, " (newer on %s: %s)",
			    field_get_bool(finding, "newer") ? node : v->source,
			    text_timestamp(edited_us));
	fputc('\n', out);
}

/* ---- service check ---- */

static void print_finding(const struct survey *v, const json_t *finding, FILE *out)
{
	_cleanup_free_ char *detail = strdup(field_get_string(finding, "detail"));
	char *rest = detail;

	text_printf(out, "%s: %s%s", field_get_string(finding, "node"),
		    field_get_string(finding, "text"),
		    field_get_bool(finding, "accepted") ? " (accepted)" : "");
	print_newer_copy(v, field_get_string(finding, "node"), finding, out);
	while (rest && *rest)
		text_printf(out, "  %s\n", strsep(&rest, "\n"));
}

/* The owner stores them too, because it will be a standby after a move. */
static void accept_findings(struct survey *v, const json_t *report)
{
	const json_t *node;

	field_each (node, v->group, "nodes")
		if (json_array_size(field_get_array(report, "ids")) &&
		    !run_step(v->cli, json_string_value(node), field_get_string(report, "unit"),
			      "accept-findings",
			      json_pack("{s:O}", "ids", json_object_get(report, "ids"))))
			v->unchecked++;
}

/* `newer_node` is a standby that has a newer file than the owner, or NULL. */
static void print_remedies(const struct survey *v, const char *name, const char *newer_node,
			   bool offers_copy, FILE *out)
{
	if (newer_node)
		text_printf(out, "To copy the files from %s: holdfast service sync %s --from %s\n",
			    newer_node, name, newer_node);
	if (offers_copy)
		text_printf(out, "To copy the files from %s: holdfast service sync %s%s\n",
			    v->source, name, newer_node ? " --replace-newer" : "");
	text_printf(out, "To keep things as they are: holdfast service check %s --accept\n", name);
}

static bool has_failed_rehearsal(const struct survey *v, const char *node)
{
	const json_t *finding;
	json_t *report;
	size_t i;

	json_array_foreach (v->reports, i, report) {
		field_each (finding, report, "findings")
			if (field_equals(report, "node", node) &&
			    field_equals(finding, "kind", "obstacle") &&
			    field_get_bool(finding, "rehearsed"))
				return true;
	}
	return false;
}

static void print_unsafe_settings(const struct survey *v, const char *unit, FILE *out)
{
	const char *owner = field_get_string(v->group, "current"), *node, *line;
	const json_t *nodes = field_get_array(v->group, "nodes");
	struct durability_report reports[NODES_MAX] = {0};
	json_auto_t *lines = json_array();

	each_string (node, nodes) {
		json_t *input =
			message_json(durability_request,
				     .data = strcmp(node, owner) == 0 ? "here" : "elsewhere");

		reports[node_i] = message_decode(
			durability_report, try_step(v->cli, node, unit, "test-durability", input));
	}
	(void)risks_describe(unit, nodes, reports, lines);
	each_string (line, lines)
		text_printf(out, "%s\n", line);
	/* A standby with other settings may not understand the owner's files. */
	text_printf(out, "Run the commands above as root, first on %s.\n", owner);
}

enum cli_exit cli_service_check(struct cli *cli, const struct cli_args *args)
{
	struct survey v = survey_standbys(cli, args->arg[0], NULL, json_object());
	json_t *all = json_array(), *report;
	FILE *out = cli_progress_stream(cli);
	const json_t *finding;
	json_auto_t *unsafe_units = json_object();
	const char *newer_node = NULL, *unit;
	size_t i, open = 0, risks = 0;

	json_array_foreach (v.reports, i, report) {
		field_each (finding, report, "findings") {
			(void)json_array_append_new(all, finding_to_json(report, finding));
			if (!cli->json || cli_has_option(args, "accept"))
				print_finding(&v, json_array_get(all, json_array_size(all) - 1),
					      out);
			if (field_get_bool(finding, "accepted") ||
			    field_equals(finding, "kind", "note"))
				continue;
			(void)json_array_append(json_object_get(report, "ids"),
						json_object_get(finding, "acceptance_id")
							?: json_object_get(finding, "id"));
			open++;
			if (field_equals(finding, "kind", "risk")) {
				risks++;
				(void)json_object_set_new(unsafe_units,
							  field_get_string(report, "unit"),
							  json_true());
			}
			if (field_get_bool(finding, "newer") &&
			    !has_failed_rehearsal(&v, field_get_string(report, "node")))
				newer_node = field_get_string(report, "node");
		}
	}
	each_string (unit, v.units)
		if (json_object_get(unsafe_units, unit))
			print_unsafe_settings(&v, unit, out);
	fflush(out);
	if (open && cli_has_option(args, "accept")) {
		confirm_unless_yes(cli, args, "Accept these findings");
		json_array_foreach (v.reports, i, report) {
			accept_findings(&v, report);
		}
		open = 0;
	}
	if (cli->json)
		(void)cli_print_json(cli, json_pack("{s:s, s:o, s:b}", "owner",
						    field_get_string(v.group, "current"),
						    "findings", all, "complete", !v.unchecked));
	else if (open)
		print_remedies(&v, args->arg[0], newer_node, open > risks, out);
	else if (!v.unchecked)
		text_printf(out, "The standbys of %s have no unaccepted findings.\n", args->arg[0]);
	return open || v.unchecked ? CLI_FAILED : CLI_OK;
}

/* ---- service sync ---- */

static json_t *read_paths(struct cli *cli, const struct cli_args *args)
{
	json_t *paths = json_array();

	for (size_t i = 1; i < CLI_ARGS_MAX && args->arg[i]; i++) {
		size_t n = strlen(args->arg[i]);

		if (*args->arg[i] != '/' ||
		    json_array_append_new(
			    paths, json_stringn(args->arg[i], n - (args->arg[i][n - 1] == '/'))) <
			    0)
			cli_usage_error(cli, "'%s' is not a full path", args->arg[i]);
	}
	return paths;
}

/* Prints the changes, and adds their "ids" to each report. Two units may share a file. */
static json_t *preview_changes(const struct survey *v, bool named, FILE *out)
{
	json_t *changes = json_array(), *seen = json_object(), *report;
	const json_t *finding;
	char key[200];
	size_t i;

	json_array_foreach (v->reports, i, report) {
		json_t *ids = json_object_get(report, "ids");

		field_each (finding, report, "findings") {
			(void)snprintf(key, sizeof key, "%s %s", field_get_string(report, "node"),
				       field_get_string(finding, "id"));
			if ((field_get_bool(finding, "accepted") && !named) ||
			    json_object_get(seen, key))
				continue;
			(void)json_object_set_new(seen, key, json_true());
			if (!json_object_get(finding, "path")) {
				text_printf(out, "%s: %s; a copy cannot correct that\n",
					    field_get_string(report, "node"),
					    field_get_string(finding, "text"));
				continue;
			}
			if (field_get_bool(finding, "guessed") && !named) {
				text_printf(out,
					    "%s: %s; to copy it, add its path to this command\n",
					    field_get_string(report, "node"),
					    field_get_string(finding, "text"));
				continue;
			}
			text_printf(out, "%s: %-7s %s", field_get_string(report, "node"),
				    field_get_string(finding, "action"),
				    field_get_string(finding, "path"));
			print_newer_copy(v, field_get_string(report, "node"), finding, out);
			(void)json_array_append(ids, json_object_get(finding, "id"));
			(void)json_array_append_new(changes, finding_to_json(report, finding));
		}
	}
	return changes;
}

enum verdict { FILES_UNTESTED, FILES_PASS, FILES_FAIL };

/* A node with version 0.11.0 lacks this step. */
static enum verdict rehearse_on(const struct survey *v, const char *node, const char **ret_obstacle)
{
	enum verdict verdict = FILES_PASS;
	const char *unit;

	each_string (unit, v->units) {
		const struct rehearsal_report found = message_decode(
			rehearsal_report, try_step(v->cli, node, unit, "rehearse", NULL));

		*ret_obstacle = found.obstacle;
		if (*found.obstacle)
			return FILES_FAIL;
		if (!found.present)
			verdict = FILES_UNTESTED;
	}
	return verdict;
}

static bool changes_node(const json_t *changes, const char *node)
{
	json_t *change;
	size_t i;

	json_array_foreach (changes, i, change) {
		if (field_equals(change, "node", node))
			return true;
	}
	return false;
}

/*
 * Exits if files that fail their test would replace files that may pass. A named path may not be
 * the faulty one, so then only the receiving node's test of the result counts. Returns the nodes
 * whose failing files the copy repairs.
 */
static json_t *compare_rehearsals(const struct survey *v, const char *name, const json_t *changes,
				  bool named)
{
	json_t *repaired = json_array();
	const char *node, *obstacle = "", *ignored;
	enum verdict source, target;

	if (!json_array_size(changes))
		return repaired;
	source = rehearse_on(v, v->source, &obstacle);
	each_string (node, field_get_array(v->group, "nodes")) {
		if (!changes_node(changes, node))
			continue;
		target = rehearse_on(v, node, &ignored);
		if (source == FILES_PASS && target == FILES_FAIL)
			strings_append(repaired, node);
		if (source == FILES_FAIL && target != FILES_FAIL &&
		    (!named || target != FILES_PASS))
			cli_fail_exit(
				v->cli, CLI_FAILED, "FailsTest",
				"nothing was changed, because the service would not start with "
				"the files of %s (%s). Correct them there, or replace them: "
				"holdfast service sync %s --from %s",
				v->source, obstacle, name, node);
	}
	return repaired;
}

/* The files of a configuration belong together, so one edit prevents the whole copy. */
static void refuse_to_undo_edits(const struct survey *v, const char *name, const json_t *changes,
				 const json_t *repaired)
{
	const json_t *worst = NULL;
	json_t *change;
	size_t i;

	json_array_foreach (changes, i, change) {
		if (!field_get_bool(worst, "newer") &&
		    !json_is_false(json_object_get(change, "newer")) &&
		    !string_array_contains(repaired, field_get_string(change, "node")))
			worst = change;
	}
	if (!worst)
		return;
	cli_fail_exit(
		v->cli, CLI_FAILED, "NewerCopy",
		"nothing was changed, because %s %s newer on %s than on %s. To keep the files "
		"of %s: holdfast service sync %s --from %s. To discard them, add "
		"--replace-newer",
		field_get_string(worst, "path"), field_get_bool(worst, "newer") ? "is" : "may be",
		field_get_string(worst, "node"), v->source, field_get_string(worst, "node"), name,
		field_get_string(worst, "node"));
}

static json_t *copy_files(struct survey *v, FILE *out)
{
	const char *source = is_source_the_owner(v) ? NULL : v->source;
	json_t *backups = json_array(), *report;
	size_t i;

	json_array_foreach (v->reports, i, report) {
		const char *node = field_get_string(report, "node");
		json_t *ids = json_object_get(report, "ids");
		const json_t *result;

		if (!json_array_size(ids))
			continue;
		result = run_step(v->cli, node, field_get_string(report, "unit"), "sync-standby",
				  json_pack("{s:O, s:s*}", "ids", ids, "source", source));
		v->unchecked += !result;
		if (!result)
			continue;
		text_printf(out, "%s was updated. Its previous files are in %s.\n", node,
			    field_get_string(result, "backup"));
		if (field_equals(v->group, "current", node) &&
		    !strstr(field_get_string(report, "unit"), FOLLOWED_DATABASE_SUFFIX))
			text_printf(out, "To use the new files, reload %s on %s, or restart it.\n",
				    field_get_string(report, "unit"), node);
		(void)json_array_append_new(backups,
					    json_pack("{s:s, s:s}", "node", node, "directory",
						      field_get_string(result, "backup")));
	}
	return backups;
}

enum cli_exit cli_service_sync(struct cli *cli, const struct cli_args *args)
{
	json_t *paths = read_paths(cli, args), *changes, *repaired, *backups = json_array();
	struct survey v =
		survey_standbys(cli, args->arg[0], cli_option_value(args, "from"),
				json_pack("{s:b, s:O}", "only_files", true, "paths", paths));
	const char *owner = field_get_string(v.group, "current");
	FILE *out = cli_progress_stream(cli);
	bool apply;

	changes = preview_changes(&v, json_array_size(paths), out);
	apply = json_array_size(changes) && !cli_has_option(args, "dry-run");
	fflush(out);
	repaired = compare_rehearsals(&v, args->arg[0], changes, json_array_size(paths));
	if (!cli_has_option(args, "replace-newer"))
		refuse_to_undo_edits(&v, args->arg[0], changes, repaired);
	if (apply) {
		confirm_unless_yes(cli, args, "Make these files like those of %s", v.source);
		backups = copy_files(&v, out);
	} else if (!v.unchecked) {
		text_printf(out, json_array_size(changes) ? "Nothing was changed.\n"
							  : "No file needs to be copied.\n");
		if (json_array_size(paths) && !json_array_size(changes))
			text_printf(out, "If the comparison lacks a path, add it to the key "
					 "compared_paths of the resource: holdfast config edit\n");
	}
	if (v.unchecked)
		cli_fail_exit(cli, CLI_FAILED, "Incomplete",
			      "some files may still differ from those of %s. Repeat this command",
			      v.source);
	return !cli->json
		       ? CLI_OK
		       : cli_print_json(cli, json_pack("{s:s, s:s, s:o, s:b, s:o}", "owner", owner,
						       "source", v.source, "changes", changes,
						       "applied", apply, "backups", backups));
}
