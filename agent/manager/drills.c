/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Remembers the last failover test of each group, in a file in the state directory. */
#include "agent/manager/request.h"

#include "lib/status/event_names.h"

#include <stdio.h>

static json_t *load_drills(const struct request_context *req, char path[PATH_MAX])
{
	json_t *drills;

	(void)snprintf(path, PATH_MAX, "%s/history.drills", req->config->state_directory);
	drills = json_load_file(path, 0, NULL);
	return json_is_object(drills) ? drills : exit_if_null(json_object());
}

static void add_drill(const struct event_record *record, json_t *drills)
{
	const struct event_names names = event_names_from_record(record);
	const char *group = event_resolve_object_name(&names, NAMED_GROUP, record->event.group);
	bool passed = record->event.id == EVENT_DRILL_PASSED;

	if (group)
		(void)json_object_set_new(
			drills, group,
			json_pack("{s:I, s:b, s:o}", "wall_us", (json_int_t)record->local_wall_us,
				  "passed", passed, "outage_us",
				  passed ? json_integer((json_int_t)record->event.arg[0])
					 : json_null()));
}

json_t *drills_update(const struct request_context *req)
{
	char path[PATH_MAX];
	json_t *old = load_drills(req, path), *all = exit_if_null(json_copy(old));
	json_t *kept = json_object();
	struct event_record record;

	for (uint64_t at = event_ring_first_position(req->events);
	     at < event_ring_end_position(req->events); at++)
		if (event_ring_read(req->events, at, &record) &&
		    (record.event.id == EVENT_DRILL_PASSED ||
		     record.event.id == EVENT_DRILL_FAILED))
			add_drill(&record, all);
	for (uint16_t g = 0; g < req->config->n_groups; g++)
		(void)json_object_set(kept, req->config->groups[g].name,
				      json_object_get(all, req->config->groups[g].name));
	if (kept && !json_equal(old, kept))
		(void)save_json_without_sync(path, kept);
	return kept;
}
