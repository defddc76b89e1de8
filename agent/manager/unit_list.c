/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The method UnitList: the services that are installed on this node. */
#include "agent/manager/config_job.h"

#include "include/config_operation.h"
#include "lib/util/systemd_bus.h"

#include <string.h>

/* Parts of the operating system and of Holdfast run on every node. */
static bool is_candidate(const char *unit, const char *state)
{
	static const char *const prefixes[] = {"systemd-", "holdfast", "console-getty.",
					       "debug-shell."};

	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
		if (strncmp(unit, prefixes[i], strlen(prefixes[i])) == 0)
			return false;
	return strstr(unit, ".service") && !strstr(unit, "@.") &&
	       (strcmp(state, "enabled") == 0 || strcmp(state, "disabled") == 0 ||
		strcmp(state, "generated") == 0);
}

/* An instance such as "redis@a.service" has the file of its template, "redis@.service". */
static bool has_unit_file(const json_t *files, const char *unit)
{
	const char *at = strchr(unit, '@');
	json_auto_t *template =
		at ? json_sprintf("%.*s%s", (int)(at + 1 - unit), unit, strrchr(unit, '.')) : NULL;

	return json_object_get(files, unit) ||
	       (template && json_object_get(files, json_string_value(template)));
}

/* Returns the state of each unit file, such as "enabled", by the name of the unit. */
static json_t *read_unit_files(void)
{
	json_t *files = exit_if_null(json_object());
	sd_bus_message *reply = NULL;
	const char *path, *state;
	sd_bus *bus = NULL;
	int r = systemd_bus_open(&bus);

	if (r >= 0)
		r = sd_bus_call_method(bus, "org.freedesktop.systemd1", "/org/freedesktop/systemd1",
				       "org.freedesktop.systemd1.Manager", "ListUnitFiles", NULL,
				       &reply, "");
	if (r >= 0)
		r = sd_bus_message_enter_container(reply, 'a', "(ss)");
	while (r >= 0 && (r = sd_bus_message_read(reply, "(ss)", &path, &state)) > 0)
		(void)json_object_set_new(files, basename(path), json_string(state));
	if (r < 0)
		fail_exit("failed", "systemd has not listed its units: %s", strerror(-r));
	return files;
}

json_t *handle_unit_list(struct request_context *req)
{
	json_t *files = read_unit_files(), *units = json_array(), *state;
	const char *unit;

	for (char *const *offered = req->config->offered_units; offered && *offered; offered++)
		if (has_unit_file(files, *offered))
			(void)json_array_append_new(
				units, json_pack("{s:s, s:b}", "name", *offered, "offered", true));
	json_object_foreach (files, unit, state)
		if (is_candidate(unit, json_string_value(state)) &&
		    !config_offers_unit(req->config, unit))
			(void)json_array_append_new(
				units, json_pack("{s:s, s:b}", "name", unit, "offered", false));
	return json_pack("{s:o}", "units", units);
}
