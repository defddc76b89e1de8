/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What all parts of the `service` operations use: their request, drafts, and calls to the nodes. */
#include "agent/operations/service/service.h"

#include <unistd.h>

#define RESTART_TIMEOUT_US (300 * USEC_PER_SEC)
#define STEP_TIMEOUT_US	   (60 * USEC_PER_SEC)
/* A directory may have millions of files. */
#define INSPECTION_TIMEOUT_US (600 * USEC_PER_SEC)

/* ---- the request and the result ---- */

json_t *service_read_units(struct service *s)
{
	json_t *names = message_keep(json_array());
	char unit[UNIT_NAME_SIZE];
	const char *name;

	for (size_t i = 0; (name = operation_get_argument(s->op, i)); i++) {
		if (!unit_name_complete(name, unit))
			service_refuse_usage(s, "'%s' is not the name of a systemd unit", name);
		strings_append(names, unit);
	}
	if (!json_array_size(names))
		service_refuse_usage(s, "the name of a systemd unit is missing");
	s->unit = s->name = strings_get(names, 0);
	return names;
}

void service_describe_migration(const struct service *s, json_t *result)
{
	const struct migration *m = s->migration;
	json_t *volumes = json_array(), *directories = json_array();

	each_item (volume, s->volumes)
		if (volume->notes.complete && *volume->notes.directory)
			(void)json_array_append_new(volumes, json_pack("{s:s, s:s}", "volume",
								       volume->name, "directory",
								       volume->notes.directory));
	for (size_t i = 0; m && i < m->n_directories; i++) {
		const char *path = m->directories[i].path;

		strings_append(directories, path);
		if (service_is_volume(m->device))
			(void)json_array_append_new(volumes,
						    json_pack("{s:s, s:s}", "volume",
							      m->device + strlen(VOLUME_DEVICES),
							      "directory", path));
	}
	(void)json_object_set_new(result, "volumes", volumes);
	(void)json_object_set_new(result, "moved_data", directories);
}

void service_set_result(const struct service *s, json_t *fields, bool applied)
{
	service_describe_migration(s, fields);
	(void)json_object_update_new(fields,
				     json_pack("{s:s, s:b}", "unit", s->unit, "applied", applied));
	s->op->result = fields;
}

/* ---- drafts ---- */

bool service_try_draft(struct service *s, draft_fn *make, const char *text)
{
	struct draft draft;

	s->request.text = text;
	s->request.name = s->name;
	s->request.unit = s->unit;
	s->request.units = s->resolved.units;
	if (!text || !make(s->op, &s->request, &draft))
		return service_fail(s, "%s", operation_get_cause(s->op));
	s->op->failure = NULL; /* of a protection that the draft has only tried */
	s->draft = draft;
	if (json_array_size(draft.omitted_timers)) {
		s->omitted_timers = draft.omitted_timers;
		s->resolved.units = draft.kept_units;
	}
	return true;
}

void service_redraft(struct service *s)
{
	if (!service_try_draft(s, draft_addition, *s->request.text ? s->request.text : s->op->text))
		operation_exit(s->op);
}

bool service_apply_draft(struct service *s, draft_fn *make)
{
	const struct draft checked = s->draft;

	if (!service_try_draft(s, make, cluster_get_text(s->op)))
		return false;
	/* The checks of the nodes and of the address hold only for that group. */
	if (strcmp(s->draft.group, checked.group) != 0 ||
	    (make == draft_addition && s->draft.is_protected != checked.is_protected)) {
		s->draft = checked;
		return service_fail(s, "the group of the service has changed meanwhile");
	}
	if (strcmp(s->draft.text, s->request.text) == 0 ||
	    commit_apply(s->op, (struct commit){.text = s->draft.text, .base = s->request.text}))
		return true;
	s->draft = checked;
	return service_fail(s, "%s", operation_get_cause(s->op));
}

const char *service_find_resource(const struct service *s, const char *unit)
{
	each_item (entry, s->draft.resources)
		if (strcmp(entry->unit, unit) == 0)
			return entry->resource;
	return NULL;
}

bool service_relies_on_isolation(const struct service *s)
{
	return s->draft.isolated && !s->draft.best_effort;
}

bool service_can_forgo_isolation(const struct service *s)
{
	return s->draft.best_effort || s->draft.prefers_isolation;
}

void service_forgo_isolation(struct service *s, const char *reason)
{
	if (!*s->request.not_isolated_because)
		s->request.not_isolated_because = reason;
}

const char *service_describe_protection(const struct service *s)
{
	static const char *const texts[][2] = {
		{"isolation", "the kernel blocks its network traffic when its node loses quorum"},
		{"watchdog", "the watchdog resets a node that cannot stop it in time"},
		{"fencing", "a failed node is fenced before another node starts it"},
		{"clone", "none is needed; it runs on all nodes, and only the address moves"},
		{"none", "none; nothing prevents a second instance"}};
	const char *text = s->draft.protection;

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (strcmp(s->draft.protection, texts[i][0]) == 0)
			text = texts[i][1];
	return message_format("Protection of %s: %s.", s->unit, text);
}

const char *service_get_floating_ip(const struct service *s)
{
	return message_format("%.*s", (int)strcspn(s->request.address, "/"), s->request.address);
}

/* ---- calls ---- */

bool service_note_failure(const struct service *s, const struct operation *attempt, bool succeeded)
{
	if (!succeeded)
		service_warn(s, "%s", operation_get_cause(attempt));
	return succeeded;
}

bool service_command(const struct service *s, const char *method, const char *kind,
		     const char *name)
{
	struct operation attempt = service_begin_attempt(s);
	json_t *parameters = json_pack("{s:s}", kind, name);

	if (strcmp(method, "ResourceRestart") == 0)
		(void)json_object_set_new(parameters, "timeout_us",
					  json_integer(RESTART_TIMEOUT_US));
	return service_note_failure(
		s, &attempt,
		cluster_command(&attempt, method, message_format("%s %s", kind, name), parameters));
}

const json_t *service_call(const struct service *s, const char *node, const char *method,
			   json_t *parameters, uint64_t timeout_us)
{
	struct operation attempt = service_begin_attempt(s);
	json_t *reply = cluster_call(&attempt, node, method, parameters, timeout_us);

	return service_note_failure(s, &attempt, reply) ? reply : NULL;
}

static uint64_t get_step_timeout_us(const struct service *s, const char *step)
{
	if (strcmp(step, "inspect-directory") == 0)
		return INSPECTION_TIMEOUT_US;
	if (strcmp(step, "start") == 0 || strcmp(step, "stop") == 0)
		return STEP_TIMEOUT_US +
		       (uint64_t)(s->request.start_limit_us + 2 * s->request.stop_limit_us);
	return STEP_TIMEOUT_US;
}

static json_t *pack_step(const struct service *s, const char *unit, const char *step, json_t *input)
{
	return json_pack("{s:s, s:s, s:s*, s:o}", "unit", unit, "step", step, "mount_point",
			 *s->request.mount_point ? s->request.mount_point : NULL, "input",
			 input ?: json_object());
}

const json_t *service_run_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input)
{
	const json_t *output =
		json_object_get(service_call(s, node, "UnitStep", pack_step(s, unit, step, input),
					     get_step_timeout_us(s, step)),
				"output");

	if (!json_object_get(output, "failure"))
		return output;
	service_warn(s, "%s: %s", node ?: "this node", field_get_string(output, "failure"));
	return NULL;
}

const json_t *service_try_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input)
{
	const json_t *output =
		json_object_get(cluster_try(s->op, node, "UnitStep",
					    pack_step(s, unit, step, input), STEP_TIMEOUT_US),
				"output");

	return json_object_get(output, "failure") ? NULL : output;
}

struct unit_state service_inspect_unit(const struct service *s, const char *node, const char *unit)
{
	return message_decode(unit_state, service_run_step(s, node, unit, "inspect", NULL));
}

const json_t *service_fetch_group(const struct service *s)
{
	return field_find_by_name(cluster_get_status(s->op), "groups", s->draft.group);
}

bool service_is_interrupted(struct service *s)
{
	struct operation attempt = service_begin_attempt(s);

	s->interrupted |= runner_is_interrupted(&attempt);
	if (s->interrupted)
		s->failure = "the command was interrupted";
	return s->interrupted;
}
