/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add`: restarts the running instance once. Only a start shows that the units
 * work as the command leaves them, and only new processes get the restrictions of isolation.
 */
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

static bool is_clone(const struct service *s)
{
	return field_equals(s->plan, "protection", "clone");
}

/* Returns whether the cluster finds the service running, instead of starting it. */
static bool is_adopted(const struct service *s)
{
	for (size_t i = 0; is_clone(s) && i < json_array_size(s->instances); i++) {
		const json_t *instance = json_array_get(s->instances, i);

		if (field_get_bool(instance, "running") && !field_get_bool(instance, "launcher"))
			return true;
	}
	return s->running_on;
}

bool service_needs_restart(const struct service *s)
{
	return is_adopted(s) && !s->declines_restart;
}

void service_check_declined_restart(const struct service *s)
{
	if (s->declines_restart &&
	    (s->migration || (is_adopted(s) && service_relies_on_isolation(s))))
		cli_fail_exit(s->cli, CLI_FAILED, "NotChanged",
			      "nothing was changed, because %s must be restarted to %s. Leave out "
			      "--no-restart",
			      s->unit, s->migration ? "move its data" : "isolate it");
}

void service_print_start(const struct service *s, FILE *out)
{
	const char *where = s->running_on ?: "several nodes";
	const json_t *entry, *other;

	if (service_needs_restart(s))
		text_printf(out, "It runs on %s, and will be restarted once to %s.\n", where,
			    service_relies_on_isolation(s) ? "isolate it" : "test its start");
	else if (is_adopted(s))
		text_printf(out, "It runs on %s, and will be adopted there.\n", where);
	if (is_clone(s))
		return;
	field_each (entry, s->resolved, "units")
		field_each (other, entry, "depends")
			text_printf(out, "%s will start after %s, and restart with it.\n",
				    field_get_string(entry, "unit"), json_string_value(other));
}

void service_print_untested_start(const struct service *s, FILE *out)
{
	if (is_adopted(s) && s->declines_restart)
		text_printf(out,
			    "Holdfast has not started %s yet. It is unknown whether the disabled\n"
			    "unit starts with its present files, and how long that takes. To test "
			    "that:\n  holdfast group restart %s\n",
			    s->unit, field_get_string(s->plan, "group"));
}

static bool change_resource(const struct service *s, const json_t *entry, const char *verb,
			    const char *option)
{
	const char *resource = field_get_string(field_get_object(s->plan, "resources"),
						field_get_string(entry, "unit"));

	return service_run_command(
		s->cli, (const char *[]){"resource", verb, resource, option, NULL}, s->cli->err);
}

/* The units of a clone have no dependencies in the configuration. */
static bool is_root(const struct service *s, const json_t *entry)
{
	return is_clone(s) || !json_array_size(field_get_array(entry, "depends"));
}

bool service_restart_units(const struct service *s)
{
	const json_t *units = field_get_array(s->resolved, "units"), *entry;
	size_t roots = 0;

	field_each (entry, s->resolved, "units")
		roots += is_root(s, entry);
	/* A restart includes the dependent units, which must not restart once for each root. */
	if (roots == 1 || roots == json_array_size(units)) {
		field_each (entry, s->resolved, "units")
			if (is_root(s, entry) && !change_resource(s, entry, "restart", NULL))
				return false;
		return true;
	}
	field_each (entry, s->resolved, "units")
		if (is_root(s, entry) && !change_resource(s, entry, "stop", "--wait"))
			return false;
	field_each (entry, s->resolved, "units")
		if (!change_resource(s, entry, "start", "--wait"))
			return false;
	return true;
}
