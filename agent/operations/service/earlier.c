/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the copies of a service's data that earlier commands have made or begun. */
#include "agent/operations/service/service.h"

static void merge_guard(struct guard_list *guards, const struct guard *guard)
{
	each_item (known, *guards) {
		if (strcmp(known->directory, guard->directory) != 0)
			continue;
		if (guard->complete)
			*known = *guard;
		return;
	}
	list_append(*guards, *guard);
}

/* Reads the guards on the array of `nodes`. Those of `unit` and of s->resolved are its own. */
static struct guards read_guards(const struct service *s, const char *unit, const json_t *nodes)
{
	struct guards guards = {0};
	const char *node;

	each_string (node, nodes) {
		const struct guard_report report = message_decode(
			guard_report, service_try_step(s, node, unit, "list-guards", NULL));

		if (!report.present)
			guards.silent_node = node;
		each_item (guard, report.guards) {
			bool is_own = strcmp(guard->unit, unit) == 0;

			each_item (entry, s->resolved.units)
				is_own |= strcmp(guard->unit, entry->unit) == 0;
			merge_guard(is_own ? &guards.own : &guards.foreign, guard);
		}
	}
	return guards;
}

struct guards service_read_pending_guards(const struct service *s)
{
	const struct guards all = read_guards(s, s->unit, s->draft.nodes);
	struct guards pending = {.silent_node = all.silent_node};

	each_item (guard, all.own)
		if (!string_array_contains(s->draft.mount_points, guard->directory))
			list_append(pending.own, *guard);
	each_item (guard, all.foreign)
		if (!string_array_contains(s->draft.mount_points, guard->directory) &&
		    !string_array_contains(s->draft.foreign_mount_points, guard->directory))
			list_append(pending.foreign, *guard);
	return pending;
}

void service_refuse_guard(const struct service *s, const struct guard *guard)
{
	const char *option = service_is_volume(guard->device) ? "--replicate" : "--disk ";
	const char *value = service_is_volume(guard->device) ? "" : guard->device;

	if (s->mount_point && !s->migration && !service_is_volume(guard->device)) {
		option = "--data ";
		value = guard->directory;
	}
	if (!guard->complete)
		service_refuse(s,
			       "%s was partly copied to %s. Add %s%s to continue, or undo that "
			       "with: holdfast service remove %s",
			       guard->directory, guard->device, option, value, guard->unit);
	service_refuse(
		s,
		"the data of %s were copied to %s%s. Add %s%s to use them. If they are obsolete or "
		"gone, delete %s on all nodes, and run systemctl daemon-reload",
		guard->directory, service_is_volume(guard->device) ? "volume " : "",
		service_is_volume(guard->device) ? guard->device + strlen(VOLUME_DEVICES)
						 : guard->device,
		option, value, guard->path);
}

void service_refuse_unused_volumes(const struct service *s)
{
	struct service_volume_list volumes = {0};

	if (json_array_size(field_get_array(s->op->status, "volumes")))
		volumes = service_list_volumes(s, s->unit);
	each_item (volume, volumes) {
		if (volume->in_use)
			continue;
		if (volume->notes.complete)
			service_refuse(s,
				       "the data of %s were copied to volume %s. Add --replicate, "
				       "or delete the volume if its data are obsolete",
				       s->unit, volume->name);
		service_refuse(s,
			       "the data of %s were partly copied to volume %s. Add --replicate, "
			       "or undo that with holdfast service remove",
			       s->unit, volume->name);
	}
}

void service_refuse_unused_copies(const struct service *s)
{
	const struct guards guards = service_read_pending_guards(s);

	if (guards.own.n)
		service_refuse_guard(s, &guards.own.items[0]);
	service_refuse_unused_volumes(s);
}

void service_refuse_outdated_originals(const struct service *s)
{
	json_auto_t *paths = json_array();
	struct guards guards;
	const char *path;

	strings_add_all(paths, s->data);
	strings_add_all(paths, s->request.local_directories);
	if (s->draft.is_protected || !json_array_size(paths))
		return;
	guards = service_read_pending_guards(s);
	each_item (guard, guards.foreign)
		each_string (path, paths)
			if (guard->complete && service_paths_overlap(path, guard->directory))
				service_refuse_guard(s, guard);
}

/* ---- service remove ---- */

static json_t *list_hosts(const struct service *s)
{
	const json_t *status = s->op->status, *node;
	json_t *nodes = json_array();

	field_each (node, status, "nodes")
		if (field_get_bool(node, "can_host"))
			(void)json_array_append(nodes, json_object_get(node, "name"));
	return nodes;
}

static bool refuse_undo(const struct service *s)
{
	return operation_fail(
		s->op, OPERATION_FAILED, "NotChanged",
		"the data of %s have moved, and the originals may be outdated. To use the "
		"copies, repeat 'holdfast service add' with the same options",
		s->unit);
}

static bool find_unfinished_volume(const struct service *s, struct migration *m)
{
	each_item (volume, s->volumes) {
		if (volume->in_use)
			continue;
		if (volume->notes.complete)
			return refuse_undo(s);
		m->kind = STORAGE_NEW_VOLUME;
		service_use_volume(m, volume->name);
	}
	return true;
}

/* Mounting a disk is safe only if no node uses it. Otherwise the copy must stay there. */
static bool is_disk_unused(const struct service *s, const json_t *nodes, const char *device)
{
	const char *node;

	each_string (node, nodes)
		if (!service_run_step(s, node, s->unit, "inspect-storage",
				      message_json(storage_request, .device = device)))
			return false;
	return true;
}

bool service_find_unfinished_copy(struct service *s)
{
	struct migration *m = operation_require(calloc(1, sizeof *m));
	json_t *nodes = list_hosts(s);
	const struct guards guards = read_guards(s, s->unit, nodes);
	bool can_delete;

	if (!find_unfinished_volume(s, m))
		return false;
	each_item (g, guards.own) {
		if (g->complete && *m->volume && strcmp(g->device, m->device) == 0)
			return refuse_undo(s);
		if (g->complete || m->n_directories == DIRECTORIES_MAX ||
		    (m->device && strcmp(g->device, m->device) != 0))
			continue;
		m->device = g->device;
		m->mount_point = *g->mount_point ? g->mount_point : NULL;
		m->nodes[m->source] = g->source;
		m->directories[m->n_directories++] =
			(struct data_directory){.path = g->directory, .guarded = true};
	}
	if (!m->device)
		return false;
	if (guards.silent_node)
		return operation_fail(s->op, OPERATION_FAILED, "CheckFailed",
				      "%s has not answered, and may know that the copy is complete",
				      guards.silent_node);
	can_delete = m->mount_point ||
		     (!service_is_volume(m->device) && is_disk_unused(s, nodes, m->device));
	for (size_t i = 0; i < m->n_directories; i++)
		m->directories[i].attempted = can_delete;
	s->migration = m;
	s->draft.nodes = nodes;
	return true;
}

void service_print_kept_data(const struct service *s, const char *unit)
{
	json_auto_t *nodes = list_hosts(s);
	const struct guards guards = read_guards(s, unit, nodes);

	each_item (volume, s->volumes)
		if (*volume->notes.directory)
			operation_say(s->op, OPERATION_PLAN, "The data of %s stay on volume %s.",
				      volume->notes.directory, volume->name);
	each_item (guard, guards.own)
		operation_say(s->op, OPERATION_PLAN,
			      "The data of %s stay on %s, below " COPIES_DIRECTORY ".",
			      guard->directory, guard->device);
	if (guards.own.n || s->volumes.n)
		operation_say(s->op, OPERATION_PLAN,
			      "It starts only while they are mounted there. See: systemctl cat %s",
			      unit);
}
