/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: inspects the nodes, and leaves the service's start to Holdfast alone. */
#include "agent/operations/service/service.h"
#include "agent/operations/capabilities.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#define LINE_COLUMNS 100

#define add_problem(s, node, format, ...) \
	((s)->problems++, service_warn(s, "%s: " format, node, __VA_ARGS__))

/* ---- inspection ---- */

static _Noreturn void fail_checks(const struct service *s)
{
	operation_refuse(s->op, OPERATION_FAILED, "CheckFailed",
			 "nothing was changed. Correct these problems, and repeat this command");
}

static void report_silent_node(struct service *s, const char *node, const char *unit)
{
	add_problem(s, node,
		    "cannot check %s. The node must be online, and have this version of Holdfast",
		    unit);
}

/* Only a node on which the service runs can tell which of the units listens. */
static bool knows_more(const struct service *s, const struct resolution *found)
{
	const struct resolution *known = &s->resolved;

	if (!known->present || found->units.n > known->units.n)
		return true;
	if (found->units.n == known->units.n && found->saw_listener != known->saw_listener)
		return found->saw_listener;
	return strcmp(known->main, s->name) == 0;
}

/* Each node is asked, because an alias or a part can differ between them. */
void service_resolve_units(struct service *s, json_t *names)
{
	const json_t *status = s->op->status, *node;
	const struct resolve_request request = {.units = names,
						.address = service_get_floating_ip(s)};

	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");
		struct resolution resolved;

		if (!field_get_bool(node, "can_host"))
			continue;
		resolved = message_decode(
			resolution, service_run_step(s, name, s->name, "resolve",
						     message_encode(resolve_request, &request)));
		if (!resolved.present)
			report_silent_node(s, name, s->name);
		else if (knows_more(s, &resolved))
			s->resolved = resolved;
	}
	if (s->problems || !s->resolved.present)
		fail_checks(s);
	s->unit = s->resolved.main;
}

void service_choose_identity(struct service *s)
{
	const struct capabilities all = capabilities_of_all_nodes(s->op);
	uint64_t id;

	s->request.follow_owner = all.follows_owner;
	if (all.records_services && getrandom(&id, sizeof id, 0) == sizeof id)
		s->request.service_id = message_format("%016" PRIx64, id);
}

/* An address that a node has already, as after a handover, is adopted there. */
static void check_new_address(struct service *s)
{
	const char *address = service_get_floating_ip(s), *node, *finder = NULL;
	bool is_own = false;

	each_string (node, s->draft.nodes) {
		json_t *input = message_json(address_query, .address = address);
		const struct address_answer answer = message_decode(
			address_answer, service_try_step(s, node, "", "query-address", input));

		if (*answer.obstacle)
			add_problem(s, node, "cannot use the address %s: %s", address,
				    answer.obstacle);
		is_own |= answer.is_own;
		if (answer.in_use)
			finder = node;
	}
	if (finder && !is_own)
		add_problem(s, finder, "another machine on the network has the address %s",
			    address);
}

static bool is_listed(const struct service *s, const char *node)
{
	return string_array_contains(s->draft.nodes, node);
}

static bool belongs_to_service(const struct service *s, const char *unit)
{
	return service_find_resource(s, unit) || string_array_contains(s->resolved.umbrellas, unit);
}

static void add_instance(struct service *s, const char *node, const char *unit,
			 const struct unit_state *state, bool only_launches)
{
	const struct instance instance = {
		.node = node,
		.unit = unit,
		.launcher = only_launches,
		.running = state->running,
		.mounted = state->mounted,
		.claim = !only_launches && is_listed(s, node),
		.disable = state->enabled,
		.stop = only_launches && state->running,
	};

	list_append(s->instances, instance);
}

/* An umbrella or a socket unit would start the service on a standby. */
static void add_launcher(struct service *s, const char *node, const char *unit)
{
	const struct unit_state state = service_inspect_unit(s, node, unit);

	if (state.present)
		add_instance(s, node, unit, &state, true);
	else
		report_silent_node(s, node, unit);
}

/* Such a unit starts a server on demand, which a server that always runs does not need. */
static bool is_activator(const char *unit)
{
	return unit_name_has_type(unit, ".socket") || unit_name_has_type(unit, ".path");
}

static void check_launchers(struct service *s, const char *node, const char *unit,
			    const struct unit_state *state)
{
	const char *other;

	each_string (other, state->started_by) {
		bool is_target = unit_name_has_type(other, ".target");

		if (is_activator(other))
			add_launcher(s, node, other);
		else if (!belongs_to_service(s, other) && !(is_target && state->enabled))
			add_problem(s, node, "%s is started by %s. %s", unit, other,
				    is_target ? "Remove that dependency"
					      : "Add that unit too, or remove the dependency");
	}
}

static bool has_refused_ebpf(const struct service *s, const char *node)
{
	const json_t *reply = cluster_try(s->op, node, "GetStatus", NULL, OPERATION_CALL_US);

	return field_equals(field_get_object(field_get_object(reply, "status"), "ebpf"), "state",
			    "refused");
}

static void check_optional_isolation(struct service *s, const char *node,
				     const struct unit_state *state, const char *leak)
{
	const char *launcher;

	if (!*leak)
		leak = state->predicted_leak;
	each_string (launcher, state->started_by)
		if (unit_name_has_type(launcher, ".socket"))
			leak = "it is socket-activated";
	if (!*leak && has_refused_ebpf(s, node))
		leak = "the eBPF programs could not be loaded";
	if (*leak)
		service_forgo_isolation(
			s, message_format("it cannot be isolated on %s: %s", node, leak));
}

/* Checks that the unit can start on the node, and that only Holdfast will start it. */
static void check_unit(struct service *s, const char *node, const char *unit,
		       const struct unit_state *state)
{
	const char *leak = *state->no_isolation ? state->no_isolation : state->leak;

	s->request.start_limit_us = MAX(s->request.start_limit_us, state->start_limit_us);
	s->request.stop_limit_us = MAX(s->request.stop_limit_us, state->stop_limit_us);
	s->needs_host_mounts |= !state->allows_private_mounts;
	if (*state->advice)
		s->advice = state->advice;
	if (strcmp(state->load_state, "not-found") == 0)
		add_problem(s, node, "%s is not installed", unit);
	else if (strcmp(state->load_state, "loaded") != 0)
		add_problem(s, node, "%s cannot be loaded (%s)", unit, state->load_state);
	check_launchers(s, node, unit, state);
	if (service_can_forgo_isolation(s))
		check_optional_isolation(s, node, state, leak);
	else if (s->draft.isolated && *leak)
		add_problem(s, node, "%s cannot be isolated: %s. " SERVICE_OTHER_PROTECTION, unit,
			    leak);
}

static void inspect_node(struct service *s, const char *node)
{
	const char *umbrella;

	each_string (umbrella, s->resolved.umbrellas)
		add_launcher(s, node, umbrella);
	each_item (entry, s->resolved.units) {
		const struct unit_state state = service_inspect_unit(s, node, entry->unit);

		if (!state.present) {
			report_silent_node(s, node, entry->unit);
			return;
		}
		if (is_listed(s, node) && !s->draft.is_protected)
			check_unit(s, node, entry->unit, &state);
		add_instance(s, node, entry->unit, &state, false);
	}
	if (is_listed(s, node) && !service_find_data(s, node))
		report_silent_node(s, node, s->unit);
}

static bool is_running_server(const struct instance *instance)
{
	return instance->running && !instance->launcher;
}

static bool runs_on(const struct service *s, const char *unit, const char *node)
{
	each_item (instance, s->instances) {
		if (is_running_server(instance) && strcmp(instance->unit, unit) == 0 &&
		    strcmp(instance->node, node) == 0)
			return true;
	}
	return false;
}

/* Prefers the node with the group's address, then the one with the disk, then this one. */
static void choose_instance(struct service *s, const char *owner, const char *local)
{
	int best = 0;

	each_item (instance, s->instances) {
		const char *node = instance->node;
		int score = 1 + 2 * instance->mounted + (strcmp(node, local) == 0);

		if (is_running_server(instance) && is_listed(s, node) && score > best &&
		    (!*owner || strcmp(owner, node) == 0)) {
			best = score;
			s->running_on = node;
		}
	}
}

static void check_runs_on_disk(struct service *s, const struct instance *instance)
{
	if (s->mount_point && !instance->mounted)
		add_problem(
			s, instance->node,
			"%s runs here without the disk, which would hide its files in %s. Stop the "
			"unit on all nodes, and move the files to the disk",
			instance->unit, s->mount_point);
}

/* Only a second copy is surplus. The only instance of a unit may have the data that count. */
static void check_instance(struct service *s, struct instance *instance, const char *owner)
{
	const char *node = instance->node;
	const char *unit = instance->unit;

	if (*s->running_on && strcmp(node, s->running_on) != 0 && runs_on(s, unit, s->running_on))
		instance->stop = true;
	else if (!is_listed(s, node))
		add_problem(s, node,
			    "%s runs here, but its group cannot. Run there: systemctl stop %s",
			    unit, unit);
	else if (*owner && strcmp(owner, node) != 0)
		add_problem(s, node,
			    "%s runs here, but its floating IP is on %s. Stop the unit here, or "
			    "run: holdfast group move %s %s",
			    unit, owner, s->draft.group, node);
	else if (*s->running_on && strcmp(node, s->running_on) != 0)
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
		    field_equals(problem, "object", s->draft.group))
			return true;
	return false;
}

void service_check_nodes(struct service *s)
{
	const json_t *status = s->op->status, *node;
	const json_t *group = field_find_by_name(status, "groups", s->draft.group);
	const char *owner = field_get_string(group, "current");

	if (field_equals(status, "mode", "maintenance") || field_get_bool(group, "maintenance"))
		operation_refuse(s->op, OPERATION_FAILED, "InMaintenance",
				 "no service starts in maintenance mode. End it first");
	/* A move of data that was killed may have left a protected service stopped or failed. */
	if (group && !field_equals(group, "status", "Online") && !s->draft.is_protected)
		operation_refuse(s->op, OPERATION_FAILED, "NotOnline",
				 "the address belongs to group %s, which is not online",
				 field_get_string(group, "name"));
	s->joins_group = group;
	s->had_leak = service_group_has_leak(s, status);
	if (!group && *s->request.address)
		check_new_address(s);
	field_each (node, status, "nodes")
		if (field_get_bool(node, "can_host"))
			inspect_node(s, field_get_string(node, "name"));
	if (s->migration) {
		each_item (instance, s->instances) {
			if (!is_running_server(instance) || s->draft.is_protected)
				continue;
			instance->stop = true;
			check_runs_on_disk(s, instance);
		}
		s->local_data |= s->migration->only_named && json_array_size(s->data);
	} else if (!service_is_clone(s)) {
		choose_instance(s, owner, field_get_string(status, "self"));
		each_item (instance, s->instances) {
			if (is_running_server(instance))
				check_instance(s, instance, owner);
		}
	}
	if (!s->problems)
		service_check_disk(s);
	if (json_array_size(s->data) && !s->local_data)
		service_advise_on_data(s);
	if (s->problems)
		fail_checks(s);
	if (json_array_size(s->data) && !s->local_data)
		operation_refuse(s->op, OPERATION_FAILED, "LocalData",
				 "nothing was changed, because the data of %s would stay behind",
				 s->unit);
}

/* ---- data ---- */

bool service_find_data(struct service *s, const char *node)
{
	const struct data_request request = {.mount_points = s->draft.mount_points,
					     .local_directories = s->request.local_directories,
					     .keep_links = s->chooses_directories};

	each_item (entry, s->resolved.units) {
		json_t *input = message_encode(data_request, &request);
		const struct data_report found = message_decode(
			data_report, service_run_step(s, node, entry->unit, "find-data", input));

		if (!found.present)
			return false;
		if (*found.restart_policy)
			add_problem(s, node,
				    "%s cannot be managed, because %s. The engine would start "
				    "a second copy on a standby. Remove the policy, and the "
				    "containers that have it",
				    entry->unit, found.restart_policy);
		strings_add_all(s->data, found.data);
		strings_add_all(s->used, found.used);
		strings_add_all(s->writable, found.writable);
		s->runs_as_root |= found.runs_as_root;
	}
	return true;
}

void service_advise_on_data(const struct service *s)
{
	json_auto_t *lines = json_array();
	const char *path, *line;

	service_warn(s, "%s keeps data that would stay behind when it moves:", s->unit);
	each_string (path, s->data)
		service_warn(s, "  %s", path);
	service_warn(s, "Choose one of these:");
	service_advise_on_storage(s);
	service_warn(s, "- Add --local-data if each node may keep different data.");
	service_print_writable_directories(s, lines, lines);
	each_string (line, lines)
		service_warn(s, "%s", line);
	if (s->advice)
		service_warn(s, "%s", s->advice);
}

/* ---- changes ---- */

static const char *describe_preparation(const struct instance *instance)
{
	if (instance->disable && instance->stop)
		return "disabled and stopped";
	return instance->disable ? "disabled" : "stopped";
}

bool service_print_preparations(const struct service *s, json_t *out)
{
	const char *line = "";

	each_item (instance, s->instances) {
		const char *sentence =
			message_format("On %s, %s will be %s.", instance->node, instance->unit,
				       describe_preparation(instance));

		if (!instance->disable && !instance->stop)
			continue;
		if (*line && strlen(line) + strlen(sentence) >= LINE_COLUMNS) {
			strings_append(out, line);
			line = "";
		}
		line = message_format("%s%s%s", line, *line ? " " : "", sentence);
	}
	if (*line)
		strings_append(out, line);
	return *line;
}

/* The stop of an umbrella must not reach the workers that are kept. */
static struct change_result change_instance(const struct service *s,
					    const struct instance *instance, const char *verb)
{
	json_t *input = message_json(unit_change, .alone = instance->launcher);
	struct change_result result = message_decode(
		change_result, service_run_step(s, instance->node, instance->unit, verb, input));

	if (!result.present)
		result.error = "the node has not answered";
	return result;
}

/* Returns false with s->failure. */
static bool prepare_instance(struct service *s, const struct instance *instance, const char *verb)
{
	struct change_result result;

	if (service_is_interrupted(s))
		return false;
	result = change_instance(s, instance, verb);
	return result.done || service_fail(s, "cannot %s %s on %s: %s", verb, instance->unit,
					   instance->node, result.error);
}

/* `systemctl disable` leaves the links that a generator or a package has installed. */
static bool is_still_started(struct service *s, const struct instance *instance)
{
	const char *node = instance->node;
	const char *unit = instance->unit;
	const struct unit_state state = service_inspect_unit(s, node, unit);
	const char *launcher;

	each_string (launcher, state.started_by)
		if (!belongs_to_service(s, launcher) && !is_activator(launcher))
			return !service_fail(
				s, "%s is still started by %s on %s. Remove that dependency", unit,
				launcher, node);
	return false;
}

bool service_prepare_nodes(struct service *s)
{
	each_item (instance, s->instances)
		if (instance->claim && !prepare_instance(s, instance, "claim"))
			return false;
	each_item (instance, s->instances)
		if (instance->disable && !prepare_instance(s, instance, "disable"))
			return false;
	each_item (instance, s->instances)
		if (instance->disable && is_still_started(s, instance))
			return false;
	each_item (instance, s->instances)
		if (instance->stop && !prepare_instance(s, instance, "stop"))
			return false;
	return true;
}

static bool restore_instance(const struct service *s, const struct instance *instance,
			     const char *verb)
{
	const struct change_result result = change_instance(s, instance, verb);

	if (!result.done)
		service_warn(s, "%s: cannot %s %s again: %s%s", instance->node, verb,
			     instance->unit, result.error,
			     result.present ? "" : ". It does so when it returns");
	if (!result.present)
		runner_postpone_undo(s->op, instance->node);
	return result.done;
}

/* It is not started, because the administrator may run the service elsewhere by now. */
bool service_restore_own_node(struct service *s)
{
	bool ok = true;

	each_item (instance, s->instances) {
		/* The command may have been repeated meanwhile. */
		if (!field_equals(s->op->status, "self", instance->node) ||
		    draft_find_unit(s->op->config, s->unit))
			continue;
		ok &= !instance->claim || restore_instance(s, instance, "release");
		ok &= !instance->disable || restore_instance(s, instance, "enable");
	}
	return ok || service_fail(s, "cannot enable %s again", s->unit);
}

void service_restore_nodes(const struct service *s)
{
	bool has_disks = json_array_size(s->draft.mount_points);

	each_item (instance, s->instances) {
		if (instance->claim)
			(void)restore_instance(s, instance, "release");
		if (instance->disable)
			(void)restore_instance(s, instance, "enable");
		if (!instance->running)
			continue;
		/* The removal has unmounted the group's disks, and the service needs them. */
		if (s->was_configured && has_disks && !instance->stop)
			service_warn(
				s, "%s has stopped on %s. Start it again when its disk is mounted.",
				instance->unit, instance->node);
		else
			(void)restore_instance(s, instance, "start");
	}
}
