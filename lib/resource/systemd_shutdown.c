/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Makes systemd leave the stop order of resources to Holdfast when the machine shuts down (G39).
 *
 * Each running unit gets a transient guard unit that is ordered after it, and is therefore stopped
 * before it. At shutdown, the guard waits until Holdfast has stopped the unit. Ordering the unit
 * itself before holdfast.service would need a reload of systemd, would delay restarts of the
 * daemon, and would form a cycle with any unit that is ordered after multi-user.target.
 */
#include "lib/resource/systemd_internal.h"

#include "lib/util/hash.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int on_guard_started(sd_bus_message *m, void *, sd_bus_error *)
{
	const sd_bus_error *e = sd_bus_message_get_error(m);

	if (e && !sd_bus_error_has_name(e, MANAGER_NAME ".UnitExists"))
		log_warning("cannot order the shutdown of a unit: %s", e->message ?: e->name);
	return 0;
}

static int append_guard_properties(sd_bus_message *call, const char *unit)
{
	char description[320], program[PATH_MAX];
	int r = program_find_executable("holdfast-shutdown", program);

	if (r < 0)
		return r;
	(void)snprintf(description, sizeof description, "Holdfast shutdown order for %.255s", unit);
	/* clang-format off */
	return sd_bus_message_append(call, "(sv)(sv)(sv)(sv)(sv)(sv)(sv)(sv)",
		"Description", "s", description,
		"After", "as", 1, unit,
		"Before", "as", 1, "holdfast-shutdown.service",
		"Type", "s", "oneshot",
		"RemainAfterExit", "b", true,
		"IgnoreOnIsolate", "b", true,
		"TimeoutStopUSec", "t", UINT64_MAX,
		"ExecStop", "a(sasb)", 1, program, 2, program, unit, true);
	/* clang-format on */
}

/*
 * Starts the guard. It inherits the unit's After= list, because the daemon stops the unit with
 * "ignore-dependencies", and those units then no longer wait for it
 * (tests/findings/systemd-ignore-dependencies-works-both-ways.sh).
 */
static int on_dependencies_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
	sd_bus *bus = sd_bus_message_get_bus(m);
	const char *unit = userdata, *dependency;
	char name[64];
	int r;

	/* Guards outlive an upgrade or downgrade, so a new kind of guard needs a new name. */
	(void)snprintf(name, sizeof name, "holdfast-guard-2-%016" PRIx64 ".service",
		       hash64(HASH64_INIT, unit, strlen(unit)));
	r = sd_bus_message_new_method_call(bus, &call, MANAGER_NAME, MANAGER_PATH,
					   MANAGER_INTERFACE, "StartTransientUnit");
	if (r >= 0)
		r = sd_bus_message_append(call, "ss", name, "ignore-dependencies");
	if (r >= 0)
		r = sd_bus_message_open_container(call, 'a', "(sv)");
	if (r >= 0)
		r = append_guard_properties(call, unit);
	if (sd_bus_message_enter_container(m, 'v', "as") > 0 &&
	    sd_bus_message_enter_container(m, 'a', "s") > 0)
		while (r >= 0 && sd_bus_message_read(m, "s", &dependency) > 0)
			r = sd_bus_message_append(call, "(sv)", "After", "as", 1, dependency);
	if (r >= 0)
		r = sd_bus_message_close_container(call);
	if (r >= 0)
		r = sd_bus_message_append(call, "a(sa(sv))", 0);
	if (r >= 0)
		r = sd_bus_call_async(bus, NULL, call, on_guard_started, NULL, 0);
	if (r < 0)
		log_warning("cannot order the shutdown of %s: %s", unit, strerror(-r));
	return 0;
}

void systemd_order_shutdown(struct systemd *systemd, const char *unit)
{
	_cleanup_(sd_bus_slot_unrefp) sd_bus_slot *slot = NULL;
	const struct systemd_call call = {&slot, on_dependencies_reply, strdup(unit)};
	int r = call.userdata ? systemd_get_property(systemd, unit, UNIT_INTERFACE, "After", &call)
			      : -ENOMEM;

	if (r < 0) {
		free(call.userdata);
		log_warning("cannot order the shutdown of %s: %s", unit, strerror(-r));
		return;
	}
	/* The bus now owns the call and the name. These functions fail only for an invalid slot. */
	(void)sd_bus_slot_set_destroy_callback(slot, free);
	(void)sd_bus_slot_set_floating(slot, true);
}
