/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Asks systemd about units, and finds the units that do the work of an application. */
#include "agent/operations/steps/application.h"
#include "include/proc.h"
#include "lib/proc/cgroup.h"
#include "lib/util/systemd_bus.h"

#include <string.h>

#define OUTPUT_MAX (256 * 1024)

sd_bus *unit_get_bus(void)
{
	static sd_bus *bus;

	if (!bus && systemd_bus_open(&bus) < 0)
		step_fail("cannot connect to systemd");
	return bus;
}

/* Frees `text`, and returns a copy that lasts as long as this short-lived process. */
static const char *keep_string(char *text)
{
	const char *copy = message_keep_text(text);

	free(text);
	return copy;
}

const char *unit_get_path(const char *unit)
{
	char *path = NULL;

	if (sd_bus_path_encode("/org/freedesktop/systemd1/unit", unit, &path) < 0)
		(void)check_alloc(NULL);
	return keep_string(path);
}

json_t *unit_insert_instance(const char *unit, const char *text)
{
	const char *mark = strstr(text, "%I"), *at = strchr(unit, '@');
	char instance[256] = "";

	if (!mark)
		return json_string(text);
	if (at && strrchr(at, '.'))
		(void)snprintf(instance, sizeof instance, "%.*s", (int)(strrchr(at, '.') - at - 1),
			       at + 1);
	for (char *c = instance; (c = strchr(c, '-'));)
		*c = '/';
	return json_sprintf("%.*s%s%s", (int)(mark - text), text, instance, mark + 2);
}

static bool has_interface(const char *unit, const char *interface)
{
	return strcmp(interface, SERVICE_INTERFACE) != 0 || unit_name_has_type(unit, ".service");
}

const char *unit_get_string(const char *unit, const char *interface, const char *property)
{
	char *value = NULL;

	if (has_interface(unit, interface) &&
	    sd_bus_get_property_string(unit_get_bus(), MANAGER_NAME, unit_get_path(unit), interface,
				       property, NULL, &value) < 0)
		step_fail("systemd has refused a request about %s", unit);
	return keep_string(value);
}

json_t *unit_get_list(const char *unit, const char *interface, const char *property)
{
	json_t *list = check_alloc(json_array());
	char **words = NULL;

	if (has_interface(unit, interface) &&
	    sd_bus_get_property_strv(unit_get_bus(), MANAGER_NAME, unit_get_path(unit), interface,
				     property, NULL, &words) < 0)
		step_fail("systemd has refused a request about %s", unit);
	for (char **word = words; word && *word; word++) {
		strings_append(list, *word);
		free(*word);
	}
	free(words);
	return list;
}

bool unit_get_bool(const char *unit, const char *property)
{
	int value = 0;

	(void)sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
					  SERVICE_INTERFACE, property, NULL, 'b', &value);
	return value;
}

sd_bus_message *unit_open_array(const char *unit, const char *interface, const char *property,
				const char *type)
{
	sd_bus_message *m = NULL;

	if (sd_bus_get_property(unit_get_bus(), MANAGER_NAME, unit_get_path(unit), interface,
				property, NULL, &m, type) < 0 ||
	    sd_bus_message_enter_container(m, 'a', NULL) < 0)
		return sd_bus_message_unref(m);
	return m;
}

/* Returns the units in several lists of dependencies. */
#define get_dependencies(unit, ...) merge_lists(unit, (const char *[]){__VA_ARGS__, NULL})
static json_t *merge_lists(const char *unit, const char *const *properties)
{
	json_t *all = check_alloc(json_array());

	for (; *properties; properties++) {
		json_auto_t *list = unit_get_list(unit, UNIT_INTERFACE, *properties);

		strings_add_all(all, list);
	}
	return all;
}

static bool property_is(const char *unit, const char *property, const char *value)
{
	return strcmp(unit_get_string(unit, UNIT_INTERFACE, property), value) == 0;
}

bool unit_is_running(const char *unit)
{
	const char *state = unit_get_string(unit, UNIT_INTERFACE, "ActiveState");

	return strcmp(state, "inactive") != 0 && strcmp(state, "failed") != 0;
}

bool unit_is_enabled(const char *unit)
{
	json_auto_t *wanted_by = get_dependencies(unit, "WantedBy");
	const char *source = unit_get_string(unit, UNIT_INTERFACE, "SourcePath");

	/* The unit of an init script is always "generated". */
	return strstr(source, "/init.d/") ? json_array_size(wanted_by) > 0
					  : property_is(unit, "UnitFileState", "enabled");
}

/* Returns each word of the setting's command lines as [program, word], or NULL on an error. */
static json_t *read_commands(const char *unit, const char *setting)
{
	json_auto_t *words = check_alloc(json_array());
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m =
		unit_open_array(unit, SERVICE_INTERFACE, setting, "a(sasbttttuii)");
	const char *program, *word;

	if (!m)
		return NULL;
	while (sd_bus_message_enter_container(m, 'r', "sasbttttuii") > 0) {
		if (sd_bus_message_read(m, "s", &program) <= 0 ||
		    sd_bus_message_enter_container(m, 'a', "s") < 0)
			return NULL;
		while (sd_bus_message_read(m, "s", &word) > 0)
			(void)json_array_append_new(words, json_pack("[s, s]", program, word));
		if (sd_bus_message_exit_container(m) < 0 ||
		    sd_bus_message_skip(m, "bttttuii") < 0 || sd_bus_message_exit_container(m) < 0)
			return NULL;
	}
	return json_incref(words);
}

bool unit_has_command(const char *unit, const char *setting,
		      bool (*matches)(const char *program, const char *word))
{
	json_auto_t *words = read_commands(unit, setting);
	json_t *pair;
	size_t i;

	json_array_foreach (words, i, pair) {
		if (matches(json_string_value(json_array_get(pair, 0)),
			    json_string_value(json_array_get(pair, 1))))
			return true;
	}
	return !words;
}

json_t *unit_list_start_words(const char *unit)
{
	json_auto_t *pairs = read_commands(unit, "ExecStart");
	json_t *words = check_alloc(json_array()), *pair;
	bool is_script = false;
	size_t i;

	json_array_foreach (pairs, i, pair) {
		const char *text = json_string_value(json_array_get(pair, 1)), *word;
		_cleanup_free_ char *copy = check_alloc(strdup(text));

		for (char *rest = copy; (word = strsep(&rest, is_script ? " \t\n;" : ""));)
			if (*word)
				strings_append(words, word);
		is_script = strcmp(text, "-c") == 0 || strcmp(text, "-ec") == 0;
	}
	return words;
}

static void append_pid(pid_t pid, void *pids)
{
	(void)json_array_append_new(pids, json_integer(pid));
}

json_t *unit_list_processes(const char *unit)
{
	const char *path = unit_get_string(unit, SERVICE_INTERFACE, "ControlGroup");
	_cleanup_close_ int cgroup = *path ? cgroup_open_by_path(path) : -1;
	json_t *pids = check_alloc(json_array());

	if (cgroup >= 0)
		cgroup_for_each_process(cgroup, ".", append_pid, pids);
	return pids;
}

json_t *unit_list_launchers(const char *unit)
{
	json_auto_t *users = get_dependencies(unit, "WantedBy", "RequiredBy", "BoundBy");
	json_t *launchers = get_dependencies(unit, "TriggeredBy");
	const char *other;

	each_string (other, users)
		if (unit_name_has_type(other, ".target") || unit_is_enabled(other))
			strings_append(launchers, other);
	return launchers;
}

/* ---- aliases, umbrella units and workers ---- */

static bool does_work(const char *program, const char *)
{
	return strcmp(basename(program), "true") != 0;
}

static bool is_oneshot(const char *unit)
{
	return strcmp(unit_get_string(unit, SERVICE_INTERFACE, "Type"), "oneshot") == 0;
}

/* A unit that stays active after its exit only prepares something, unless it is an init script. */
static bool is_server(const char *unit)
{
	if (!unit_name_has_type(unit, ".service") || !property_is(unit, "LoadState", "loaded"))
		return false;
	if (unit_get_bool(unit, "RemainAfterExit"))
		return strcmp(unit_get_string(unit, SERVICE_INTERFACE, "Type"), "forking") == 0;
	return !is_oneshot(unit);
}

static bool has_no_work_of_its_own(const char *unit)
{
	return unit_name_has_type(unit, ".target") ||
	       (is_oneshot(unit) && !unit_has_command(unit, "ExecStart", does_work));
}

/* Returns whether the server or timer `other`, which `unit` starts, belongs to that unit. */
static bool is_worker_of(const char *unit, const char *other)
{
	json_auto_t *parts = get_dependencies(unit, "ConsistsOf");
	json_auto_t *users =
		get_dependencies(other, "WantedBy", "RequiredBy", "BoundBy", "TriggeredBy");
	bool is_timer =
		unit_name_has_type(other, ".timer") && property_is(other, "LoadState", "loaded");

	if (!is_timer && !is_server(other))
		return false;
	return string_array_contains(parts, other) || json_array_size(users) == 1 ||
	       has_no_work_of_its_own(unit);
}

struct walk {
	json_t *named, *seen, *done; /* arrays of names; `done` has those of found.units */
	json_int_t argument;	     /* the index of the named unit that is being visited */
	struct resolution found;
};

/* Appends the workers of `unit`, and then the unit itself unless it is an umbrella. */
static void visit_unit(struct walk *r, const char *unit) /* NOLINT(misc-no-recursion) */
{
	json_auto_t *started = get_dependencies(unit, "Requires", "BindsTo", "Wants");
	json_auto_t *required = get_dependencies(unit, "Requires", "BindsTo");
	json_t *depends = message_keep(json_array());
	struct service_unit entry = {
		.unit = message_keep_text(unit), .depends = depends, .argument = r->argument};
	const char *other;

	if (string_array_contains(r->seen, unit))
		return;
	strings_append(r->seen, unit);
	each_string (other, started) {
		if (string_array_contains(r->named, other) || is_worker_of(unit, other))
			visit_unit(r, other);
		if (string_array_contains(r->done, other))
			strings_append(depends, other);
		else if (string_array_contains(required, other) && is_server(other) &&
			 !string_array_contains(r->seen, other))
			strings_add(r->found.shared, other);
	}
	if (json_array_size(depends) && has_no_work_of_its_own(unit)) {
		strings_append(r->found.umbrellas, unit);
		return;
	}
	strings_append(r->done, unit);
	entry.optional =
		unit_name_has_type(unit, ".timer") && !string_array_contains(r->named, unit);
	list_append(r->found.units, entry);
}

/* The umbrella of a worker that was named itself is disabled too, unless others still need it. */
static void add_umbrellas_of(struct walk *r, const char *unit)
{
	json_auto_t *wholes = get_dependencies(unit, "PartOf");
	const char *whole, *other;

	each_string (whole, wholes) {
		json_auto_t *started = get_dependencies(whole, "Requires", "BindsTo", "Wants");
		bool ours = string_array_contains(started, unit) && has_no_work_of_its_own(whole);

		each_string (other, started)
			ours &= string_array_contains(r->done, other) ||
				!is_worker_of(whole, other);
		if (ours)
			strings_add(r->found.umbrellas, whole);
	}
}

/* `systemctl disable` removes a unit's aliases, so the name of a profile counts as one too. */
static const char *resolve_alias(const char *name)
{
	const json_t *units = NULL;
	const char *unit;

	if (property_is(name, "LoadState", "not-found"))
		units = profile_find(name, true).units;
	each_string (unit, units)
		if (!strpbrk(unit, "*?[") && property_is(unit, "LoadState", "loaded"))
			return unit_get_string(unit, UNIT_INTERFACE, "Id");
	return unit_get_string(name, UNIT_INTERFACE, "Id");
}

struct resolution unit_resolve(const json_t *names)
{
	json_auto_t *named = json_array(), *seen = json_array(), *done = json_array();
	struct walk r = {
		.named = named, .seen = seen, .done = done, .found = message_empty(resolution)};
	const char *unit;

	r.found.umbrellas = message_keep(json_array());
	r.found.shared = message_keep(json_array());
	each_string (unit, names)
		strings_append(named, resolve_alias(unit));
	each_string (unit, named) {
		r.argument = (json_int_t)unit_i;
		visit_unit(&r, unit);
		if (!*r.found.main && r.found.units.n)
			r.found.main = r.found.units.items[r.found.units.n - 1].unit;
	}
	each_string (unit, done)
		add_umbrellas_of(&r, unit);
	return r.found;
}

/* ---- commands ---- */

bool application_run(const json_t *command, const char *user, uint64_t timeout_us, bool with_errors,
		     char **ret_output)
{
	_cleanup_free_ char **argv =
		check_alloc(calloc(json_array_size(command) + 1, sizeof *argv));
	struct proc_output output = {.data = check_alloc(calloc(1, OUTPUT_MAX + 1)),
				     .size = OUTPUT_MAX,
				     .discard_stderr = !with_errors};
	const struct proc_program program = {
		.argv = argv, .user = user, .timeout_us = timeout_us, .dies_with_parent = true};
	struct proc_result end;
	const char *word;

	each_string (word, command)
		argv[word_i] = (char *)(uintptr_t)word;
	end = proc_run_and_wait(&program, &output);
	if (!output.n && with_errors)
		(void)snprintf(output.data, OUTPUT_MAX, "%s", end.text);
	*ret_output = output.data;
	return proc_succeeded(&end);
}
