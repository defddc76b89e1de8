/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add`: restarts the running instance once. Only a start shows that the units
 * work as the command leaves them, and only new processes get the restrictions of isolation.
 */
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

/* Returns whether the cluster finds the service running, instead of starting it. */
static bool is_adopted(const struct service *s)
{
	if (!service_is_clone(s))
		return s->running_on;
	each_item (instance, s->instances)
		if (instance->running && !instance->launcher)
			return true;
	return false;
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
	const char *other;

	if (service_needs_restart(s))
		text_printf(out, "It runs on %s, and will be restarted once to %s.\n", where,
			    service_relies_on_isolation(s) ? "isolate it" : "test its start");
	else if (is_adopted(s))
		text_printf(out, "It runs on %s, and will be adopted there.\n", where);
	if (service_is_clone(s))
		return;
	each_item (entry, s->resolved.units)
		each_string (other, entry->depends)
			text_printf(out, "%s will start after %s, and restart with it.\n",
				    entry->unit, other);
}

void service_print_untested_start(const struct service *s, FILE *out)
{
	if (is_adopted(s) && s->declines_restart)
		text_printf(out,
			    "Holdfast has not started %s yet. It is unknown whether the disabled\n"
			    "unit starts with its present files, and how long that takes. To test "
			    "that:\n  holdfast group restart %s\n",
			    s->unit, s->plan.group);
}

static bool change_resource(const struct service *s, const struct service_unit *entry,
			    const char *verb, const char *option)
{
	const char *resource = service_find_resource(s, entry->unit);

	return service_run_command(
		s->cli, (const char *[]){"resource", verb, resource, option, NULL}, s->cli->err);
}

/* The units of a clone have no dependencies in the configuration. */
static bool is_root(const struct service *s, const struct service_unit *entry)
{
	return service_is_clone(s) || !json_array_size(entry->depends);
}

bool service_restart_units(const struct service *s)
{
	size_t roots = 0;

	each_item (entry, s->resolved.units)
		roots += is_root(s, entry);
	/* A restart includes the dependent units, which must not restart once for each root. */
	if (roots == 1 || roots == s->resolved.units.n) {
		each_item (entry, s->resolved.units)
			if (is_root(s, entry) && !change_resource(s, entry, "restart", NULL))
				return false;
		return true;
	}
	each_item (entry, s->resolved.units)
		if (is_root(s, entry) && !change_resource(s, entry, "stop", "--wait"))
			return false;
	each_item (entry, s->resolved.units)
		if (!change_resource(s, entry, "start", "--wait"))
			return false;
	return true;
}
