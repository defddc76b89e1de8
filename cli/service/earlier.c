/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the copies of a service's data that earlier commands have made or begun. */
#include "cli/call.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

static void add_guard(const struct service *s, struct guards *guards, const json_t *found)
{
	const struct guard guard = {.directory = field_get_string(found, "directory"),
				    .device = field_get_string(found, "device"),
				    .mount_point = field_get_string(found, "mount_point"),
				    .source = field_get_string(found, "source"),
				    .path = field_get_string(found, "path"),
				    .complete = json_object_get(found, "complete")};
	size_t i = 0;

	while (i < guards->n && strcmp(guards->entries[i].directory, guard.directory) != 0)
		i++;
	if (i == sizeof guards->entries / sizeof *guards->entries)
		service_refuse(s, "%s has too many files like %s", s->unit, guard.path);
	if (i == guards->n)
		guards->entries[guards->n++] = guard;
	else if (guard.complete)
		guards->entries[i] = guard;
}

void service_read_guards(const struct service *s, const char *unit, const json_t *nodes,
			 struct guards *guards)
{
	/* A node with an earlier version does not know the step, which not every caller minds. */
	struct cli quiet = cli_copy_quiet(s->cli);

	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const char *node = json_string_value(json_array_get(nodes, i));
		const json_t *found, *reply = service_run_step(&(struct service){.cli = &quiet},
							       node, unit, "list-guards", NULL);

		if (!reply)
			guards->silent_node = node;
		field_each (found, reply, "guards")
			add_guard(s, guards, found);
	}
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
			       guard->directory, guard->device, option, value, s->unit);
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
	json_auto_t *volumes = NULL;
	json_t *notes;
	size_t i;

	if (json_array_size(field_get_array(call_get_status(s->cli), "volumes")))
		volumes = service_list_volumes(s);
	json_array_foreach (volumes, i, notes) {
		if (!field_get_bool(notes, "in_use"))
			service_refuse(
				s,
				"the data of %s were %scopied to volume %s. Add --replicate, or %s",
				s->unit, field_get_bool(notes, "complete") ? "" : "partly ",
				field_get_string(notes, "volume"),
				field_get_bool(notes, "complete")
					? "delete the volume if its data are obsolete"
					: "undo that with holdfast service remove");
	}
}

void service_refuse_unused_copies(const struct service *s)
{
	const json_t *points = field_get_array(s->plan, "mount_points");
	struct guards guards = {0};

	service_read_guards(s, s->unit, field_get_array(s->plan, "nodes"), &guards);
	for (size_t i = 0; i < guards.n; i++)
		if (!string_array_contains(points, guards.entries[i].directory))
			service_refuse_guard(s, &guards.entries[i]);
	service_refuse_unused_volumes(s);
}

/* ---- service remove ---- */

static json_t *list_hosts(const struct service *s)
{
	const json_t *status = call_get_status(s->cli), *node;
	json_t *nodes = json_array();

	field_each (node, status, "nodes")
		if (field_get_bool(node, "can_host"))
			(void)json_array_append(nodes, json_object_get(node, "name"));
	return nodes;
}

static _Noreturn void refuse_undo(const struct service *s)
{
	cli_fail_exit(s->cli, CLI_FAILED, "NotChanged",
		      "the data of %s have moved, and the originals may be outdated. To use the "
		      "copies, repeat 'holdfast service add' with the same options",
		      s->unit);
}

static void find_unfinished_volume(const struct service *s, struct migration *m)
{
	const json_t *notes;

	field_each (notes, s->options, "replicas") {
		if (field_get_bool(notes, "in_use"))
			continue;
		if (field_get_bool(notes, "complete"))
			refuse_undo(s);
		m->kind = STORAGE_NEW_VOLUME;
		service_use_volume(m, field_get_string(notes, "volume"));
	}
}

/* Mounting a disk is safe only if no node uses it. Otherwise the copy must stay there. */
static bool is_disk_unused(const struct service *s, const json_t *nodes, const char *device)
{
	for (size_t i = 0; i < json_array_size(nodes); i++)
		if (!service_run_step(s, json_string_value(json_array_get(nodes, i)), s->unit,
				      "inspect-storage", json_pack("{s:s}", "device", device)))
			return false;
	return true;
}

bool service_find_unfinished_copy(struct service *s)
{
	struct migration *m = calloc(1, sizeof *m);
	json_t *nodes = list_hosts(s);
	struct guards guards = {0};
	bool can_delete;

	if (!m)
		service_refuse(s, "out of memory");
	s->migration = m;
	find_unfinished_volume(s, m);
	service_read_guards(s, s->unit, nodes, &guards);
	for (const struct guard *g = guards.entries; g < guards.entries + guards.n; g++) {
		if (g->complete && *m->volume && strcmp(g->device, m->device) == 0)
			refuse_undo(s);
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
		service_refuse(s, "%s has not answered, and may know that the copy is complete",
			       guards.silent_node);
	can_delete = m->mount_point ||
		     (!service_is_volume(m->device) && is_disk_unused(s, nodes, m->device));
	for (size_t i = 0; i < m->n_directories; i++)
		m->directories[i].attempted = can_delete;
	s->plan = json_pack("{s:o}", "nodes", nodes);
	return true;
}

void service_print_kept_data(const struct service *s, const char *unit)
{
	json_auto_t *nodes = list_hosts(s);
	struct guards guards = {0};
	const json_t *notes;

	field_each (notes, s->options, "replicas")
		if (json_object_get(notes, "directory"))
			text_printf(s->cli->out, "The data of %s stay on volume %s.\n",
				    field_get_string(notes, "directory"),
				    field_get_string(notes, "volume"));
	service_read_guards(s, unit, nodes, &guards);
	for (size_t i = 0; i < guards.n; i++)
		text_printf(s->cli->out, "The data of %s stay on %s, below " COPIES_DIRECTORY ".\n",
			    guards.entries[i].directory, guards.entries[i].device);
	if (guards.n || json_array_size(field_get_array(s->options, "replicas")))
		text_printf(s->cli->out,
			    "It starts only while they are mounted there. See: systemctl cat %s\n",
			    unit);
}
