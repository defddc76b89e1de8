/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add`: restarts the running instance once. Only a start shows that the units
 * work as the command leaves them, and only new processes get the restrictions of isolation.
 */
#include "agent/operations/service/service.h"

bool service_is_adopted(const struct service *s)
{
	if (!service_is_clone(s))
		return *s->running_on;
	each_item (instance, s->instances)
		if (instance->running && !instance->launcher)
			return true;
	return false;
}

bool service_needs_restart(const struct service *s)
{
	return service_is_adopted(s) && !s->request.no_restart;
}

void service_check_declined_restart(const struct service *s)
{
	if (s->request.no_restart &&
	    (s->migration || (service_is_adopted(s) && service_relies_on_isolation(s))))
		operation_refuse(
			s->op, OPERATION_FAILED, "NotChanged",
			"nothing was changed, because %s must be restarted to %s. Leave out "
			"--no-restart",
			s->unit, s->migration ? "move its data" : "isolate it");
}

void service_print_start(const struct service *s, struct plan *plan)
{
	json_t *out = plan->lines;
	const char *where = *s->running_on ? s->running_on : "several nodes";
	const char *other;

	if (service_needs_restart(s))
		plan_add_line(out, "It runs on %s, and will be restarted once to %s.", where,
			      service_relies_on_isolation(s) ? "isolate it" : "test its start");
	else if (service_is_adopted(s))
		plan_add_line(out, "It runs on %s, and will be adopted there.", where);
	if (service_is_clone(s))
		return;
	each_item (entry, s->resolved.units)
		each_string (other, entry->depends)
			plan_add_line(plan->details, "%s will start after %s, and restart with it.",
				      entry->unit, other);
}

static bool change_resource(const struct service *s, const struct service_unit *entry,
			    const char *method)
{
	return service_command(s, method, "resource", service_find_resource(s, entry->unit));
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
			if (is_root(s, entry) && !change_resource(s, entry, "ResourceRestart"))
				return false;
		return true;
	}
	each_item (entry, s->resolved.units)
		if (is_root(s, entry) && !change_resource(s, entry, "ResourceStop"))
			return false;
	each_item (entry, s->resolved.units)
		if (!change_resource(s, entry, "ResourceStart"))
			return false;
	return true;
}
