/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add --data` for a protected service: verifies that the service works on the
 * storage, and otherwise returns it to its original directories (docs/design/applications.md,
 * "Moving data to the storage").
 */
#include "agent/operations/service/service.h"
#include "lib/util/clock.h"

#include <poll.h>
#include <string.h>

#define POLL_MS 250
/* systemd reports a simple unit as started before its program has opened its data. */
#define SETTLE_US (3 * USEC_PER_SEC)

/* ---- the verification ---- */

static bool is_part_of_service(const struct service *s, const char *resource)
{
	each_item (entry, s->draft.resources)
		if (strcmp(entry->resource, resource) == 0)
			return true;
	return false;
}

static bool is_failure_of_service(const struct service *s, const json_t *event,
				  const json_t *checks)
{
	if (field_equals(event, "name", "monitor-error"))
		return string_array_contains(checks, field_get_string(event, "monitor"));
	return (field_equals(event, "name", "resource-start-failed") ||
		field_equals(event, "name", "resource-lost")) &&
	       is_part_of_service(s, field_get_string(event, "resource"));
}

static json_t *list_checks(const struct service *s)
{
	json_t *names = message_keep(json_array());
	const json_t *monitor;

	field_each (monitor, cluster_get_status(s->op), "monitors")
		if (is_part_of_service(s, field_get_string(monitor, "target")) &&
		    !field_equals(monitor, "status", "Suspend"))
			strings_append(names, field_get_string(monitor, "name"));
	return names;
}

/* Returns false, with s->failure, if an event shows a failure. Counts the checks that are due. */
static bool read_events(struct service *s, json_int_t since, const json_t *checks, size_t *ret_due)
{
	json_auto_t *reply = cluster_try(s->op, NULL, "GetEvents",
					 json_pack("{s:I}", "since", since), OPERATION_CALL_US);
	json_auto_t *passed = json_array();
	const json_t *event;

	field_each (event, reply, "events") {
		const char *monitor = field_get_string(event, "monitor");

		if (is_failure_of_service(s, event, checks))
			return service_fail(s, "%s", field_get_string(event, "message"));
		if (field_equals(event, "name", "monitor-normal") &&
		    string_array_contains(checks, monitor))
			strings_add(passed, monitor);
	}
	*ret_due = json_array_size(checks) - json_array_size(passed);
	return true;
}

bool service_verify_move(struct service *s, json_int_t since)
{
	const json_t *checks = list_checks(s);
	bool has_started = service_command(s, "GroupStart", "group", s->draft.group);
	const ha_time started_at = clock_boottime();
	size_t due;

	while (read_events(s, since, checks, &due)) {
		if (!has_started)
			return service_fail(s, "cannot start group %s", s->draft.group);
		/* The checks may have passed before this runner has taken over. */
		if ((!due || s->op->is_resumed) &&
		    ha_time_since(clock_boottime(), started_at) > SETTLE_US) {
			s->node = field_get_string(service_fetch_group(s), "current");
			return true;
		}
		s->timed_out = ha_time_since(clock_boottime(), s->began) > (uint64_t)s->timeout_us;
		if (s->timed_out)
			break;
		(void)poll(NULL, 0, POLL_MS);
	}
	return false;
}

/* ---- the way back ---- */

/*
 * The originals must be where they were, which excludes a volume. They must also have been current
 * until a moment ago, which excludes a copy that an earlier command or runner may have used.
 */
bool service_can_revert_move(const struct service *s)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < m->n_directories; i++)
		if (!m->directories[i].attempted)
			return false;
	return !s->op->is_resumed && !m->direct_volumes.n && !service_is_volume(m->device);
}

/* The source loses its guards last, so that the service cannot run while another node has one. */
static bool remove_guards(struct service *s, const char *source)
{
	const struct migration *m = s->migration;
	json_t *directories = message_keep(json_array()), *nodes = message_keep(json_array());
	const char *node;

	for (size_t i = 0; i < m->n_directories; i++)
		strings_append(directories, m->directories[i].path);
	each_string (node, s->draft.nodes)
		if (strcmp(node, source) != 0)
			strings_append(nodes, node);
	strings_append(nodes, source);
	each_string (node, nodes)
		if (!service_run_step(s, node, s->unit, "remove-guards",
				      message_json(handover, .directories = directories)))
			return service_fail(s, "%s has not answered", node);
	return true;
}

/* The service may have written to a copy before it failed, so the copy only gets another name. */
static void retire_copies(struct service *s, const char *source)
{
	const struct migration *m = s->migration;
	bool retired = true;
	json_int_t since;

	for (size_t i = 0; i < m->n_directories; i++) {
		const struct copy_job job = {.directory = m->directories[i].path,
					     .device = m->device,
					     .mount_point = m->mount_point,
					     .discard = true,
					     .retire = true};

		retired &= service_run_copy(s, source, &job, &since);
	}
	service_warn(s, "The unused copy %s in the directory " COPIES_DIRECTORY " on %s.",
		     retired ? "is kept under another name" : "is left", m->device);
}

bool service_revert_move(struct service *s)
{
	const char *source = s->migration->nodes[s->migration->source], *group = s->draft.group;
	struct operation attempt = service_begin_attempt(s);

	service_warn(s, "Returning %s to its original data.", s->unit);
	if (!service_command(s, "GroupStop", "group", group))
		return service_fail(s, "cannot stop group %s", group);
	if (!commit_undo(s->op, NULL))
		return service_fail(s, "%s", operation_get_cause(s->op));
	if (!remove_guards(s, source))
		return false;
	/* Only the source has the original data. */
	if (!service_note_failure(s, &attempt,
				  cluster_command_group(&attempt, "GroupStart", group, source)))
		return service_fail(s, "cannot start group %s on %s", group, source);
	retire_copies(s, source);
	return true;
}
