/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/host.h"

#include "util/clock.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Packages hand over after each upgrade. If this daemon still runs, the installed version has
 * probably refused its state, and would start cold. */
static bool is_executable_replaced(void)
{
	char path[PATH_MAX] = "";

	return readlink("/proc/self/exe", path, sizeof path - 1) > 0 && strstr(path, " (deleted)");
}

const char *host_restart_obstacle(const struct host *host)
{
	if (!getenv("INVOCATION_ID"))
		return "holdfastd has to restart for this, but systemd does not run it here";
	if (is_executable_replaced())
		return "holdfastd has to restart for this, but an upgrade is pending here. First "
		       "run: holdfastd --hand-over";
	if (core_lease_needs_daemon(host->core))
		return "holdfastd has to restart for this, and groups could stop while the other "
		       "node is unreachable";
	return NULL;
}

struct event host_event(const struct host *host, enum event_id id)
{
	struct core_self_info self;
	ha_time now = clock_boot();
	struct event event = {
		.at = now,
		.id = (uint16_t)id,
		.origin = host->self,
		.node = host->self,
		.group = UINT16_MAX,
		.resource = UINT16_MAX,
	};

	if (host->core) {
		core_self_info(host->core, now, &self);
		event.epoch = self.view.epoch;
	}
	return event;
}

void host_say(struct host *host, enum event_id id, uint64_t arg0, uint64_t arg1, const char *text)
{
	struct event event = host_event(host, id);

	event.arg[0] = arg0;
	event.arg[1] = arg1;
	(void)snprintf(event.text, sizeof event.text, "%.*s", EVENT_TEXT_SIZE - 1, text);
	host->record(host, &event);
}
