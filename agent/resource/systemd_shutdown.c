/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Makes systemd leave the stop order of resources to Holdfast when the machine shuts down (G39).
 *
 * Each running unit gets a transient guard unit that is ordered after it, and is therefore stopped
 * before it. At shutdown, the guard's stop waits for holdfast.service to stop. Ordering the unit
 * itself before holdfast.service would need a reload of systemd, would delay restarts of the
 * daemon, and would form a cycle with any unit that is ordered after multi-user.target.
 */
#include "agent/resource/systemd_internal.h"

#include "lib/util/hash.h"
#include "lib/util/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/*
 * The script must not contain a semicolon, which systemd 252 changes at its next reload
 * (findings/systemd-reload-changes-a-transient-command.sh).
 */
#define WAIT_FOR_HOLDFAST                                     \
	"systemctl is-system-running | grep -qx stopping && " \
	"systemctl stop --job-mode=ignore-dependencies holdfast.service"

static int on_guard_started(sd_bus_message *m, void *, sd_bus_error *)
{
	const sd_bus_error *e = sd_bus_message_get_error(m);

	if (e && !sd_bus_error_has_name(e, MANAGER_NAME ".UnitExists"))
		log_warning("cannot order the shutdown of a unit: %s", e->message ?: e->name);
	return 0;
}

void systemd_order_shutdown(struct systemd *systemd, const char *unit)
{
	char name[64], description[320];

	(void)snprintf(name, sizeof name, "holdfast-guard-%016" PRIx64 ".service",
		       hash64(HASH64_INIT, unit, strlen(unit)));
	(void)snprintf(description, sizeof description, "Holdfast shutdown order for %.255s", unit);
	/* clang-format off */
	if (sd_bus_call_method_async(
		    systemd->bus, NULL, MANAGER_NAME, MANAGER_PATH, MANAGER_INTERFACE,
		    "StartTransientUnit", on_guard_started, NULL, "ssa(sv)a(sa(sv))", name, "fail",
		    7,
		    "Description", "s", description,
		    "After", "as", 1, unit,
		    "Type", "s", "oneshot",
		    "RemainAfterExit", "b", true,
		    "IgnoreOnIsolate", "b", true,
		    "TimeoutStopUSec", "t", UINT64_MAX,
		    "ExecStop", "a(sasb)", 1, "/bin/sh", 3, "sh", "-c", WAIT_FOR_HOLDFAST, true,
		    0) < 0)
		log_warning("cannot order the shutdown of %s; continuing", unit);
	/* clang-format on */
}
