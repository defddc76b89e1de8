/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/host.h"

#include "util/clock.h"

#include <stdio.h>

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
