/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The state of `service add` and `service remove`, as the journal stores it. */
#include "agent/operations/service/service.h"

#include <unistd.h>

#define LOCK_RETRY_S 20

struct saved_migration service_save_migration(const struct service *s)
{
	const struct migration *m = s->migration;
	struct saved_migration saved = {.present = m};

	if (!m)
		return saved;
	saved.kind = m->kind;
	saved.device = m->device;
	saved.mount_point = m->mount_point;
	saved.volume = m->volume;
	saved.volume_complete = m->volume_complete;
	saved.source = (json_int_t)m->source;
	saved.nodes = message_keep(json_array());
	for (size_t i = 0; i < m->n_nodes; i++)
		strings_append(saved.nodes, m->nodes[i]);
	for (const struct data_directory *d = m->directories; d < m->directories + m->n_directories;
	     d++)
		list_append(saved.directories, (struct saved_directory){true, d->path, d->attempted,
									d->guarded, d->complete});
	return saved;
}

void service_restore_migration(struct service *s)
{
	const struct saved_migration *saved = &s->saved_migration;
	struct migration *m = saved->present ? operation_require(calloc(1, sizeof *m)) : NULL;
	const char *node;

	s->migration = m;
	if (!m)
		return;
	m->kind = (enum storage_kind)saved->kind;
	m->device = saved->device;
	m->mount_point = *saved->mount_point ? saved->mount_point : NULL;
	(void)snprintf(m->volume, sizeof m->volume, "%s", saved->volume);
	m->volume_exists = true;
	m->volume_complete = saved->volume_complete;
	m->source = (size_t)saved->source % NODES_MAX;
	each_string (node, saved->nodes)
		if (m->n_nodes < NODES_MAX)
			m->nodes[m->n_nodes++] = node;
	each_item (d, saved->directories)
		if (m->n_directories < DIRECTORIES_MAX)
			m->directories[m->n_directories++] =
				(struct data_directory){.path = d->path,
							.attempted = d->attempted,
							.guarded = d->guarded,
							.complete = d->complete};
	each_item (replica, s->request.replicas)
		if (strcmp(replica->volume, m->volume) != 0)
			list_append(m->direct_volumes,
				    (struct service_volume){.name = replica->volume,
							    .notes.directory = replica->directory});
}

struct service *service_of(struct operation *op)
{
	static struct service s;
	json_t *saved = json_object_get(op->notes, "service");

	if (s.op)
		return &s;
	*(struct service_state *)&s = message_decode(service_state, json_incref(saved));
	s.op = op;
	s.data = message_keep(json_array());
	s.risks = message_keep(json_array());
	s.used = message_keep(json_array());
	s.writable = message_keep(json_array());
	s.failure = "the process or the node that ran the command has died";
	service_restore_migration(&s);
	/*
	 * The administrator may have repeated the command, whose service an undo would start a
	 * second time. The next runner begins by checking whether that command has changed the
	 * configuration.
	 */
	if (s.needs_lock && !service_lock_additions(&s)) {
		(void)sleep(LOCK_RETRY_S);
		operation_exit(op);
	}
	return &s;
}

void service_save(struct service *s)
{
	struct service_state state = *(struct service_state *)s;

	/* The journal must have no secrets, and a URL or a mount option may be one. */
	state.request.text = state.request.url = state.draft.text = "";
	state.draft.disks = (struct planned_disk_list){0};
	state.request.checks = (struct planned_check_list){0};
	state.request.present = state.draft.present = state.resolved.present = true;
	state.saved_migration = service_save_migration(s);
	(void)json_object_set_new(s->op->notes, "service", message_encode(service_state, &state));
	if (s->op->journal)
		runner_save_notes(s->op);
}
