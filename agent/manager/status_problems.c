/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Dates the problem records, and ends their grace periods (docs/design/problems.md). */
#include "agent/manager/maintenance.h"

#include "lib/util/clock.h"

#include <limits.h>
#include <stdio.h>

#define KEY_SIZE (3 * NAME_SIZE)

static const char *format_key(const struct health_problem *p, char key[KEY_SIZE])
{
	(void)snprintf(key, KEY_SIZE, "%s %s", health_problem_types[p->code].code, p->object);
	return key;
}

bool save_json_without_sync(const char *path, const json_t *json)
{
	_cleanup_close_ int fd = -1;
	char temporary[PATH_MAX + sizeof ".XXXXXX"];

	(void)snprintf(temporary, sizeof temporary, "%s.XXXXXX", path);
	fd = mkstemp(temporary);
	if (fd >= 0 && json_dumpfd(json, fd, 0) == 0 && rename(temporary, path) == 0)
		return true;
	if (fd >= 0)
		(void)unlink(temporary);
	return false;
}

json_t *problems_update_start_times(const struct request_context *req,
				    const struct health_report *report)
{
	char path[PATH_MAX], key[KEY_SIZE];
	json_auto_t *old = NULL, *times = json_object();
	json_int_t now;

	(void)snprintf(path, sizeof path, "%s.problems", req->config->socket_path);
	old = json_load_file(path, 0, NULL) ?: json_object();
	now = (json_int_t)clock_boottime().us;
	/* A node outside the cluster cannot tell whether a problem has ended. */
	if (!req->health->quorate || req->health->starting)
		(void)json_object_update(times, old);
	for (size_t i = 0; i < report->n_problems; i++) {
		json_int_t since = field_get_int(old, format_key(&report->problems[i], key));

		(void)json_object_set_new(times, key,
					  json_integer(since > 0 && since < now ? since : now));
	}
	return json_incref(json_equal(old, times) || save_json_without_sync(path, times) ? times
											 : old);
}

static json_t *find_maintenance_note(const struct request_context *req,
				     const struct health_problem *p)
{
	if (p->code != PROBLEM_CLUSTER_MAINTENANCE && p->code != PROBLEM_NODE_MAINTENANCE &&
	    p->code != PROBLEM_GROUP_MAINTENANCE)
		return NULL;
	return maintenance_find_note(req, health_problem_types[p->code].object, p->object);
}

json_t *problems_to_json(const struct request_context *req, const struct health_report *report)
{
	static const char *const severities[HEALTH_LEVEL_COUNT_] = {
		"info", "limited", "maintenance", "degraded", "at-risk", "no-quorum", "down"};
	json_auto_t *times = problems_update_start_times(req, report);
	json_t *list = json_array();
	uint64_t now = clock_boottime().us, boot_wall_us = req->shm->wall_us - req->shm->at.us;
	uint64_t grace_us = req->config->planned_grace_us;
	char key[KEY_SIZE];

	for (size_t i = 0; i < report->n_problems; i++) {
		const struct health_problem *p = &report->problems[i];
		const struct problem_type *type = &health_problem_types[p->code];
		uint64_t start = (uint64_t)field_get_int(times, format_key(p, key));
		/* Whole seconds hide the jitter between the two clocks. */
		uint64_t since = (boot_wall_us + (start ?: now)) / USEC_PER_SEC * USEC_PER_SEC;
		/* Without a saved start, the grace period would never end. */
		bool has_grace = start && health_is_planned(req->health, p);
		json_auto_t *note = find_maintenance_note(req, p);
		uint64_t end = (uint64_t)field_get_int(note, "until_wall_us");
		/* Maintenance that was announced with an end is planned until then. */
		uint64_t until = end > since + grace_us ? end : since + grace_us;
		bool planned = has_grace && (now - start < grace_us || boot_wall_us + now < end);

		(void)json_array_append_new(
			list,
			status_json(problem, .code = type->code, .object_type = type->object,
				    .object = *p->object ? p->object : req->config->cluster_name,
				    .severity = severities[p->severity], .local = type->local,
				    .since_wall_us = since, .planned = planned,
				    .planned_until_wall_us = has_grace ? until : STATUS_NONE,
				    .author = json_string_value(json_object_get(note, "author")),
				    .reason = json_string_value(json_object_get(note, "reason")),
				    .until_wall_us = end ?: STATUS_NONE,
				    .alert = p->severity > HEALTH_LIMITED && !planned,
				    .message = p->message, .remedy = *p->remedy ? p->remedy : NULL,
				    .command = p->command ? p->remedy + p->command : NULL));
	}
	return list;
}
