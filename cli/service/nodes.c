/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: inspects the nodes, and leaves the service's start to Holdfast alone. */
#include "cli/call.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

#include <string.h>

#define add_problem(s, node, format, ...) \
	((s)->problems++, text_printf((s)->cli->err, "%s: " format "\n", node, __VA_ARGS__))

/* ---- inspection ---- */

static _Noreturn void fail_checks(const struct service *s)
{
	cli_fail_exit(s->cli, CLI_FAILED, "CheckFailed",
		      "nothing was changed. Correct these problems, and repeat this command");
}

static void report_silent_node(struct service *s, const char *node, const char *unit)
{
	add_problem(s, node,
		    "cannot check %s. The node must be online, and have this version of Holdfast",
		    unit);
}

/* Only a node on which the service runs can tell which of the units listens. */
static bool knows_more(const struct service *s, const json_t *resolved)
{
	size_t known = json_array_size(field_get_array(s->resolved, "units"));
	size_t found = json_array_size(field_get_array(resolved, "units"));
	bool saw_listener = field_get_bool(resolved, "saw_listener");

	if (found > known)
		return true;
	if (found == known && saw_listener != field_get_bool(s->resolved, "saw_listener"))
		return saw_listener;
	return field_equals(s->resolved, "main", s->name);
}

/* Each node is asked, because an alias or a part can differ between them. */
void service_resolve_units(struct service *s, json_t *names)
{
	const json_t *status = call_get_status(s->cli), *node;
	const char *address = field_get_string(s->options, "address");

	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");
		const json_t *resolved;

		if (!field_get_bool(node, "can_host"))
			continue;
		resolved = service_run_step(s, name, s->name, "resolve",
					    json_pack("{s:O, s:s#}", "units", names, "address",
						      address, (int)strcspn(address, "/")));
		if (!resolved)
			report_silent_node(s, name, s->name);
		else if (!s->resolved || knows_more(s, resolved))
			s->resolved = resolved;
	}
	if (s->problems || !s->resolved)
		fail_checks(s);
	s->unit = field_get_string(s->resolved, "main");
}

static bool is_listed(const struct service *s, const char *node)
{
	return string_array_contains(field_get_array(s->plan, "nodes"), node);
}

static bool belongs_to_service(const struct service *s, const char *unit)
{
	return json_object_get(field_get_object(s->plan, "resources"), unit) ||
	       string_array_contains(field_get_array(s->resolved, "umbrellas"), unit);
}

static void add_instance(struct service *s, const char *node, const char *unit, const json_t *state,
			 bool only_launches)
{
	(void)json_array_append_new(s->instances,
				    json_pack("{s:s, s:s, s:b, s:b, s:b, s:b, s:b}", "node", node,
					      "unit", unit, "launcher", only_launches, "running",
					      field_get_bool(state, "running"), "disable",
					      field_get_bool(state, "enabled"), "stop",
					      only_launches && field_get_bool(state, "running"),
					      "mounted", field_get_bool(state, "mounted")));
}

/* An umbrella or a socket unit would start the service on a standby. */
static void add_launcher(struct service *s, const char *node, const char *unit)
{
	const json_t *state = service_run_step(s, node, unit, "inspect", NULL);

	if (state)
		add_instance(s, node, unit, state, true);
	else
		report_silent_node(s, node, unit);
}

static bool is_socket_unit(const char *unit)
{
	return strcmp(strrchr(unit, '.') ?: "", ".socket") == 0;
}

/* Such a unit starts a server on demand, which a server that always runs does not need. */
static bool is_activator(const char *unit)
{
	return is_socket_unit(unit) || strcmp(strrchr(unit, '.') ?: "", ".path") == 0;
}

static void check_launchers(struct service *s, const char *node, const char *unit,
			    const json_t *state)
{
	const json_t *launcher;

	field_each (launcher, state, "started_by") {
		const char *other = json_string_value(launcher);
		bool is_target = strcmp(strrchr(other, '.') ?: "", ".target") == 0;

		if (is_activator(other))
			add_launcher(s, node, other);
		else if (!belongs_to_service(s, other) &&
			 !(is_target && field_get_bool(state, "enabled")))
			add_problem(s, node, "%s is started by %s. %s", unit, other,
				    is_target ? "Remove that dependency"
					      : "Add that unit too, or remove the dependency");
	}
}

static void keep_longest_limit(const struct service *s, const json_t *state, const char *key)
{
	if (field_get_int(state, key) > field_get_int(s->options, key))
		(void)json_object_set(s->options, key, json_object_get(state, key));
}

static bool has_refused_ebpf(const struct service *s, const char *node)
{
	struct cli target = cli_copy_quiet(s->cli);

	target.host = node;
	return field_equals(field_get_object(call_get_status(&target), "ebpf"), "state", "refused");
}

static void check_best_effort_isolation(const struct service *s, const char *node,
					const json_t *state, const char *leak)
{
	const json_t *launcher;

	if (!*leak)
		leak = field_get_string(state, "predicted_leak");
	field_each (launcher, state, "started_by")
		if (is_socket_unit(json_string_value(launcher)))
			leak = "it is socket-activated";
	if (!*leak && has_refused_ebpf(s, node))
		leak = "the eBPF programs could not be loaded";
	if (*leak)
		service_forgo_isolation(s, "it cannot be isolated on %s: %s", node, leak);
}

/* Checks that the unit can start on the node, and that only Holdfast will start it. */
static void check_unit(struct service *s, const char *node, const char *unit, const json_t *state)
{
	const char *leak = *field_get_string(state, "no_isolation")
				   ? field_get_string(state, "no_isolation")
				   : field_get_string(state, "leak");

	keep_longest_limit(s, state, "start_limit_us");
	keep_longest_limit(s, state, "stop_limit_us");
	s->needs_host_mounts |= !field_get_bool(state, "allows_private_mounts");
	if (*field_get_string(state, "advice"))
		s->advice = field_get_string(state, "advice");
	if (field_equals(state, "load_state", "not-found"))
		add_problem(s, node, "%s is not installed", unit);
	else if (!field_equals(state, "load_state", "loaded"))
		add_problem(s, node, "%s cannot be loaded (%s)", unit,
			    field_get_string(state, "load_state"));
	check_launchers(s, node, unit, state);
	if (field_get_bool(s->plan, "best_effort"))
		check_best_effort_isolation(s, node, state, leak);
	else if (field_get_bool(s->plan, "isolated") && *leak)
		add_problem(s, node, "%s cannot be isolated: %s. " SERVICE_OTHER_PROTECTION, unit,
			    leak);
}

static void inspect_node(struct service *s, const char *node)
{
	const json_t *entry;

	field_each (entry, s->resolved, "umbrellas")
		add_launcher(s, node, json_string_value(entry));
	field_each (entry, s->resolved, "units") {
		const char *unit = field_get_string(entry, "unit");
		const json_t *state = service_run_step(s, node, unit, "inspect", NULL);

		if (!state) {
			report_silent_node(s, node, unit);
			return;
		}
		if (is_listed(s, node) && !field_get_bool(s->plan, "protected"))
			check_unit(s, node, unit, state);
		add_instance(s, node, unit, state, false);
		/* Version 0.10.0 lacks the step. */
		if (is_listed(s, node) && field_get_bool(state, "can_claim"))
			(void)json_object_set_new(
				json_array_get(s->instances, json_array_size(s->instances) - 1),
				"claim", json_true());
	}
	if (is_listed(s, node) && !service_find_data(s, node))
		report_silent_node(s, node, s->unit);
}

static bool is_running_server(const json_t *instance)
{
	return field_get_bool(instance, "running") && !field_get_bool(instance, "launcher");
}

static bool runs_on(const struct service *s, const char *unit, const char *node)
{
	json_t *instance;
	size_t i;

	json_array_foreach (s->instances, i, instance) {
		if (is_running_server(instance) && field_equals(instance, "unit", unit) &&
		    field_equals(instance, "node", node))
			return true;
	}
	return false;
}

/* Prefers the node with the group's address, then the one with the disk, then this one. */
static void choose_instance(struct service *s, const char *owner, const char *local)
{
	int best = 0;
	json_t *instance;
	size_t i;

	json_array_foreach (s->instances, i, instance) {
		const char *node = field_get_string(instance, "node");
		int score =
			1 + 2 * field_get_bool(instance, "mounted") + (strcmp(node, local) == 0);

		if (is_running_server(instance) && is_listed(s, node) && score > best &&
		    (!*owner || strcmp(owner, node) == 0)) {
			best = score;
			s->running_on = node;
		}
	}
}

static void check_runs_on_disk(struct service *s, const json_t *instance)
{
	if (s->mount_point && !field_get_bool(instance, "mounted"))
		add_problem(
			s, field_get_string(instance, "node"),
			"%s runs here without the disk, which would hide its files in %s. Stop the "
			"unit on all nodes, and move the files to the disk",
			field_get_string(instance, "unit"), s->mount_point);
}

/* Only a second copy is surplus. The only instance of a unit may have the data that count. */
static void check_instance(struct service *s, json_t *instance, const char *owner)
{
	const char *node = field_get_string(instance, "node");
	const char *unit = field_get_string(instance, "unit");

	if (s->running_on && strcmp(node, s->running_on) != 0 && runs_on(s, unit, s->running_on))
		(void)json_object_set_new(instance, "stop", json_true());
	else if (!is_listed(s, node))
		add_problem(s, node,
			    "%s runs here, but its group cannot. Run there: systemctl stop %s",
			    unit, unit);
	else if (*owner && strcmp(owner, node) != 0)
		add_problem(s, node,
			    "%s runs here, but its floating IP is on %s. Stop the unit here, or "
			    "run: holdfast group move %s %s",
			    unit, owner, field_get_string(s->plan, "group"), node);
	else if (s->running_on && strcmp(node, s->running_on) != 0)
		add_problem(s, node,
			    "%s runs here, but the rest of the service on %s. Stop one part", unit,
			    s->running_on);
	else
		check_runs_on_disk(s, instance);
}

bool service_group_has_leak(const struct service *s, const json_t *status)
{
	const json_t *problem;

	field_each (problem, field_get_object(status, "verdict"), "problems")
		if (field_equals(problem, "code", "isolation-leak") &&
		    field_equals(problem, "object", field_get_string(s->plan, "group")))
			return true;
	return false;
}

void service_check_nodes(struct service *s)
{
	const json_t *status = call_get_status(s->cli), *node;
	const json_t *group =
		field_find_by_name(status, "groups", field_get_string(s->plan, "group"));
	const char *owner = field_get_string(group, "current");
	json_t *instance;
	size_t i;

	if (field_equals(status, "mode", "maintenance") || field_get_bool(group, "maintenance"))
		cli_fail_exit(s->cli, CLI_FAILED, "InMaintenance",
			      "no service starts in maintenance mode. End it first");
	/* A move of data that was killed may have left a protected service stopped or failed. */
	if (group && !field_equals(group, "status", "Online") &&
	    !field_get_bool(s->plan, "protected"))
		cli_fail_exit(s->cli, CLI_FAILED, "NotOnline",
			      "the address belongs to group %s, which is not online",
			      field_get_string(group, "name"));
	s->joins_group = group;
	s->had_leak = service_group_has_leak(s, status);
	field_each (node, status, "nodes")
		if (field_get_bool(node, "can_host"))
			inspect_node(s, field_get_string(node, "name"));
	if (s->migration) {
		json_array_foreach (s->instances, i, instance) {
			if (!is_running_server(instance) || field_get_bool(s->plan, "protected"))
				continue;
			(void)json_object_set_new(instance, "stop", json_true());
			check_runs_on_disk(s, instance);
		}
		s->local_data |= s->migration->only_named && json_array_size(s->data);
	} else if (!field_equals(s->plan, "protection", "clone")) {
		choose_instance(s, owner, field_get_string(status, "self"));
		json_array_foreach (s->instances, i, instance) {
			if (is_running_server(instance))
				check_instance(s, instance, owner);
		}
	}
	if (!s->problems)
		service_check_disk(s);
	if (json_array_size(s->data) && !s->local_data)
		service_print_data_advice(s);
	if (s->problems)
		fail_checks(s);
	if (json_array_size(s->data) && !s->local_data)
		cli_fail_exit(s->cli, CLI_FAILED, "LocalData",
			      "nothing was changed, because the data of %s would stay behind",
			      s->unit);
}

/* ---- data ---- */

static void add_paths(json_t *paths, const json_t *found, const char *key)
{
	const json_t *path;

	field_each (path, found, key)
		if (!string_array_contains(paths, json_string_value(path)))
			(void)json_array_append_new(paths, json_deep_copy(path));
}

bool service_find_data(struct service *s, const char *node)
{
	const json_t *entry;

	field_each (entry, s->resolved, "units") {
		const json_t *found = service_run_step(
			s, node, field_get_string(entry, "unit"), "find-data",
			json_pack("{s:O, s:O*, s:b}", "mount_points",
				  json_object_get(s->plan, "mount_points"), "local_directories",
				  json_object_get(s->options, "local_directories"), "keep_links",
				  s->chooses_directories));

		if (!found)
			return false;
		if (json_object_get(found, "restart_policy"))
			add_problem(s, node,
				    "%s cannot be managed, because %s. The engine would start "
				    "a second copy on a standby. Remove the policy, and the "
				    "containers that have it",
				    field_get_string(entry, "unit"),
				    field_get_string(found, "restart_policy"));
		add_paths(s->data, found, "data");
		add_paths(s->used, found, "used");
		add_paths(s->writable, found, "writable");
		s->runs_as_root |= field_get_bool(found, "runs_as_root");
	}
	return true;
}

void service_print_data_advice(const struct service *s)
{
	FILE *err = s->cli->err;
	json_t *path;
	size_t i;

	text_printf(err, "%s keeps data that would stay behind when it moves:\n", s->unit);
	json_array_foreach (s->data, i, path) {
		text_printf(err, "  %s\n", json_string_value(path));
	}
	fputs("Choose one of these:\n", err);
	service_print_storage_advice(s);
	fputs("- Add --local-data if each node may keep different data.\n", err);
	service_print_writable_directories(s, err);
	if (s->advice)
		text_printf(err, "%s\n", s->advice);
}

/* ---- changes ---- */

size_t service_print_preparations(const struct service *s, FILE *out)
{
	json_t *instance;
	size_t i, n = 0;

	json_array_foreach (s->instances, i, instance) {
		bool disable = field_get_bool(instance, "disable");
		bool stop = field_get_bool(instance, "stop");

		if (disable || stop)
			text_printf(out, "On %s, %s will be %s.\n",
				    field_get_string(instance, "node"),
				    field_get_string(instance, "unit"),
				    !stop     ? "disabled"
				    : disable ? "disabled and stopped"
					      : "stopped");
		n += disable || stop;
	}
	return n;
}

/* The stop of an umbrella must not reach the workers that are kept. Returns the error, or NULL. */
static const char *change_instance(const struct service *s, const json_t *instance,
				   const char *verb)
{
	const json_t *result = service_run_step(
		s, field_get_string(instance, "node"), field_get_string(instance, "unit"), verb,
		json_pack("{s:b}", "alone", field_get_bool(instance, "launcher")));

	return field_get_bool(result, "done") ? NULL
	       : result			      ? field_get_string(result, "error")
					      : "the node has not answered";
}

static bool change_all_instances(struct service *s, const char *verb)
{
	json_t *instance;
	size_t i;

	json_array_foreach (s->instances, i, instance) {
		const char *error;

		if (!field_get_bool(instance, verb))
			continue;
		if (service_is_interrupted(s))
			return false;
		error = change_instance(s, instance, verb);
		if (error) {
			(void)snprintf(s->failure, sizeof s->failure, "cannot %s %s on %s: %s",
				       verb, field_get_string(instance, "unit"),
				       field_get_string(instance, "node"), error);
			return false;
		}
	}
	return true;
}

/* `systemctl disable` leaves the links that a generator or a package has installed. */
static bool is_still_started(struct service *s, const json_t *instance)
{
	const char *node = field_get_string(instance, "node");
	const char *unit = field_get_string(instance, "unit");
	const json_t *state = service_run_step(s, node, unit, "inspect", NULL), *launcher;

	field_each (launcher, state, "started_by")
		if (!belongs_to_service(s, json_string_value(launcher)) &&
		    !is_activator(json_string_value(launcher))) {
			(void)snprintf(s->failure, sizeof s->failure,
				       "%s is still started by %s on %s. Remove that dependency",
				       unit, json_string_value(launcher), node);
			return true;
		}
	return false;
}

bool service_prepare_nodes(struct service *s)
{
	json_t *instance;
	size_t i;

	if (!change_all_instances(s, "claim") || !change_all_instances(s, "disable"))
		return false;
	json_array_foreach (s->instances, i, instance) {
		if (field_get_bool(instance, "disable") && is_still_started(s, instance))
			return false;
	}
	return change_all_instances(s, "stop");
}

static void restore_instance(const struct service *s, const json_t *instance, const char *verb)
{
	const char *error = change_instance(s, instance, verb);

	if (error)
		text_printf(s->cli->err, "%s: cannot %s %s again: %s\n",
			    field_get_string(instance, "node"), verb,
			    field_get_string(instance, "unit"), error);
}

void service_restore_nodes(const struct service *s)
{
	bool has_disks = json_array_size(field_get_array(s->plan, "mount_points"));
	json_t *instance;
	size_t i;

	json_array_foreach (s->instances, i, instance) {
		if (field_get_bool(instance, "claim"))
			restore_instance(s, instance, "release");
		if (field_get_bool(instance, "disable"))
			restore_instance(s, instance, "enable");
		if (!field_get_bool(instance, "running"))
			continue;
		/* The removal has unmounted the group's disks, and the service needs them. */
		if (s->new_text && has_disks && !field_get_bool(instance, "stop"))
			text_printf(
				s->cli->err,
				"%s has stopped on %s. Start it again when its disk is mounted.\n",
				field_get_string(instance, "unit"),
				field_get_string(instance, "node"));
		else
			restore_instance(s, instance, "start");
	}
}

/* The files that remain on a node that is down or has version 0.10.0 prevent no start. */
void service_release_units(const struct service *s)
{
	struct cli quiet = cli_copy_quiet(s->cli);
	const struct service asking = {.cli = &quiet};
	const json_t *status = call_get_status(&quiet), *node, *unit;

	field_each (node, status, "nodes") {
		if (!field_get_bool(node, "can_host") || field_equals(node, "status", "Offline"))
			continue;
		field_each (unit, s->plan, "units")
			(void)service_run_step(&asking, field_get_string(node, "name"),
					       json_string_value(unit), "release", NULL);
	}
}
