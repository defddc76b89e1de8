/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fetches the stamp of a timer from the other nodes before the timer starts (G39d). A transient
 * unit does that, so that systemd orders the two jobs, and the start needs no further state.
 */
#include "lib/resource/systemd_internal.h"

#include "lib/util/hash.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define COPY_TIMEOUT_US (10 * USEC_PER_SEC)

static int on_copy_queued(sd_bus_message *m, void *, sd_bus_error *)
{
	const sd_bus_error *e = sd_bus_message_get_error(m);

	if (e && !sd_bus_error_has_name(e, MANAGER_NAME ".UnitExists"))
		log_warning("cannot copy the stamp of a timer: %s", e->message ?: e->name);
	return 0;
}

void systemd_prepare_timer(struct systemd *systemd, const char *unit, const char *socket)
{
	char name[64], description[320], program[PATH_MAX];
	int r;

	if (strcmp(strrchr(unit, '.') ?: "", ".timer") != 0)
		return;
	(void)snprintf(name, sizeof name, "holdfast-stamp-%016" PRIx64 ".service",
		       hash64(HASH64_INIT, unit, strlen(unit)));
	(void)snprintf(description, sizeof description, "Holdfast stamp of %.255s", unit);
	r = program_find_executable("holdfast-tool", program);
	if (r >= 0)
		r = systemd_connect(systemd);
	/* clang-format off */
	if (r >= 0)
		r = sd_bus_call_method_async(systemd->bus, NULL, MANAGER_NAME, MANAGER_PATH,
			MANAGER_INTERFACE, "StartTransientUnit", on_copy_queued, NULL,
			"ssa(sv)a(sa(sv))", name, "replace", 7,
			"Description", "s", description,
			"Before", "as", 1, unit,
			"DefaultDependencies", "b", false,
			"Type", "s", "oneshot",
			"CollectMode", "s", "inactive-or-failed",
			"TimeoutStartUSec", "t", (uint64_t)COPY_TIMEOUT_US,
			"ExecStart", "a(sasb)", 1, program,
				4, program, "copy-stamp", socket, unit, false,
			0);
	/* clang-format on */
	if (r < 0)
		log_warning("cannot copy the stamp of %s: %s", unit, strerror(-r));
}
