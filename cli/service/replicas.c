/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add --replicate`: finds the volumes of earlier runs, and chooses the name and
 * size of a new one. Nothing is changed here; migrate.c carries the plan out.
 */
#include "cli/call.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

#include <string.h>
#include <sys/param.h>

#define MIB		 ((json_int_t)1 << 20)
#define DEFAULT_GROUP	 "holdfast"
#define CHECK_TIMEOUT_US (90 * USEC_PER_SEC)

json_t *service_list_volumes(const struct service *s)
{
	const json_t *list = call_agent(s->cli, "VolumeList", json_object(), CALL_TIMEOUT_US),
		     *volume;
	json_t *volumes = json_array();

	field_each (volume, list, "volumes") {
		json_auto_t *notes = json_loads(field_get_string(volume, "notes"), 0, NULL);
		const char *name = field_get_string(volume, "name");

		if (!field_equals(notes, "unit", s->unit) ||
		    field_get_int(volume, "deleted_wall_us"))
			continue;
		(void)json_object_update_new(
			notes, json_pack("{s:s, s:b, s:I, s:O*}", "volume", name, "in_use",
					 !field_equals(volume, "group", name), "bytes",
					 field_get_int(volume, "bytes"), "replicas",
					 json_object_get(volume, "replicas")));
		(void)json_array_append(volumes, notes);
	}
	return volumes;
}

/* ---- volumes of earlier runs ---- */

/*
 * An earlier version has mounted each volume directly on a directory, which its notes name.
 * Operators can write those, so they count only if a guard on one of the nodes agrees.
 */
static void confirm_direct_volume(const struct service *s, const json_t *notes)
{
	const struct migration *m = s->migration;
	const char *volume = field_get_string(notes, "volume");
	const char *directory = field_get_string(notes, "directory");
	const json_t *guard = NULL;
	bool found = false;

	if (!field_get_bool(notes, "complete"))
		service_refuse(
			s, "volume %s has an unfinished copy. Undo it: holdfast service remove %s",
			volume, s->unit);
	for (size_t i = 0; i < m->n_nodes; i++) {
		guard = service_run_step(
			s, m->nodes[i], s->unit, "find-guard",
			json_pack("{s:s, s:s}", "volume", volume, "directory", directory));
		if (!guard)
			service_refuse(
				s,
				"cannot verify the notes of volume %s on %s. Both nodes must run "
				"and have this version of Holdfast",
				volume, m->nodes[i]);
		if (json_object_get(guard, "unfinished"))
			service_refuse(
				s,
				"the notes of volume %s say that it is complete, but the file %s "
				"on %s says that it is not. Delete the volume to begin again, or "
				"that file if you know that the last pass has succeeded",
				volume, field_get_string(guard, "unfinished"), m->nodes[i]);
		found |= field_get_bool(guard, "found");
	}
	if (!found)
		service_refuse(
			s,
			"the notes of volume %s say that it has the data of %.200s, but neither "
			"node has the file %s for that directory. Restore the file if you have "
			"removed it. Otherwise clear the notes, or delete the volume",
			volume, directory, field_get_string(guard, "path"));
}

static void check_replica_nodes(const struct service *s, const json_t *notes)
{
	const json_t *replicas = field_get_array(notes, "replicas");

	for (size_t i = 0; i < 2; i++) {
		const char *node = s->migration->nodes[i];

		if (!field_equals(json_array_get(replicas, 0), "node", node) &&
		    !field_equals(json_array_get(replicas, 1), "node", node))
			service_refuse(
				s,
				"volume %s has no replica on %s. Choose another node with --from",
				field_get_string(notes, "volume"), node);
	}
}

void service_use_volume(struct migration *m, const char *name)
{
	(void)snprintf(m->volume, sizeof m->volume, "%s", name);
	(void)snprintf(m->volume_device, sizeof m->volume_device, VOLUME_DEVICES "%s", m->volume);
	m->device = m->volume_device;
}

void service_adopt_volumes(struct service *s)
{
	struct migration *m = s->migration;
	json_t *volumes = service_list_volumes(s), *notes;
	size_t i;

	json_array_foreach (volumes, i, notes) {
		if (field_get_bool(notes, "in_use"))
			continue;
		check_replica_nodes(s, notes);
		if (json_object_get(notes, "directory")) {
			confirm_direct_volume(s, notes);
			(void)json_array_append(m->direct_volumes, notes);
			continue;
		}
		if (m->volume_exists)
			service_refuse(s,
				       "the notes of volumes %s and %s both name %s. Delete the "
				       "obsolete volume, or clear its notes",
				       m->volume, field_get_string(notes, "volume"), s->unit);
		service_use_volume(m, field_get_string(notes, "volume"));
		m->volume_exists = true;
		m->volume_complete = field_get_bool(notes, "complete");
		m->volume_bytes = field_get_int(notes, "bytes");
	}
}

void service_name_volume(struct service *s)
{
	const json_t *list = call_agent(s->cli, "VolumeList", json_object(), CALL_TIMEOUT_US);
	const char *stem = field_get_string(s->plan, "stem");
	const json_t *taken;
	char name[NAME_SIZE];

	/* The resources of a volume add "-vol" and "-fs" to its name. */
	(void)snprintf(name, sizeof name, "%.20s-data", stem);
	for (unsigned int n = 2; (taken = field_find_by_name(list, "volumes", name)) &&
				 !field_get_int(taken, "purged_wall_us");
	     n++)
		(void)snprintf(name, sizeof name, "%.20s-data%u", stem, n % 1000);
	service_use_volume(s->migration, name);
}

/* ---- space ---- */

static const json_t *ask_storage(const struct service *s, size_t node, const char *group)
{
	struct cli target = *s->cli;

	target.host = s->migration->nodes[node];
	return json_object_get(
		call_agent(&target, "StorageCheck",
			   json_pack("{s:s, s:i}", "volume_group", group, "bytes", 0),
			   CHECK_TIMEOUT_US),
		"output");
}

/* Returns the node's "free_bytes" and "sector_bytes", even without a volume group yet. */
static const json_t *check_storage(struct service *s, size_t node)
{
	struct migration *m = s->migration;
	const json_t *found = ask_storage(s, node, m->volume_group);

	m->lacks_group[node] = m->empty_disk && json_object_get(found, "failure");
	if (m->lacks_group[node])
		found = ask_storage(s, node, "");
	if (json_object_get(found, "failure"))
		service_refuse(s, "%s: %s", m->nodes[node], field_get_string(found, "failure"));
	if (field_get_bool(found, "drbd_9"))
		text_printf(s->cli->err,
			    "%s has DRBD 9, with which Holdfast has never been tested.\n",
			    m->nodes[node]);
	if (m->lacks_group[node])
		found = service_run_step(s, m->nodes[node], s->unit, "inspect-empty-disk",
					 json_pack("{s:s}", "device", m->empty_disk));
	if (!found)
		service_refuse(s, "nothing was changed, because the disk cannot be used");
	return found;
}

/* Returns the free space of the node that has less. */
static json_int_t check_both_storages(struct service *s)
{
	struct migration *m = s->migration;
	const char *configured = field_get_string(s->plan, "volume_group");
	const json_t *a, *b;

	if (*configured && m->volume_group && strcmp(configured, m->volume_group) != 0)
		service_refuse(s, "the cluster keeps its volumes in volume group %s", configured);
	if (!m->volume_group && !*configured && !m->empty_disk)
		service_refuse(
			s,
			"the cluster has no storage for volumes. Add --volume-group VG for an LVM "
			"volume group on both nodes, or --empty-disk DEVICE for an empty disk in "
			"each");
	m->volume_group = m->volume_group ?: *configured ? configured : DEFAULT_GROUP;
	a = check_storage(s, 0);
	b = check_storage(s, 1);
	if (m->empty_disk && *field_get_string(a, "uuid") &&
	    field_equals(b, "uuid", field_get_string(a, "uuid")))
		service_refuse(
			s,
			"both nodes see the same volume group %s, but each replica needs its own "
			"disk",
			m->volume_group);
	if (field_get_int(a, "sector_bytes") != field_get_int(b, "sector_bytes"))
		service_refuse(
			s,
			"the disks of %s have sectors of %d bytes, and those of %s of %d bytes. "
			"Use disks with the same logical sector size",
			m->nodes[0], (int)field_get_int(a, "sector_bytes"), m->nodes[1],
			(int)field_get_int(b, "sector_bytes"));
	return MIN(field_get_int(a, "free_bytes"), field_get_int(b, "free_bytes"));
}

/* Without --size, a volume gets room to grow, as far as the disks have it. */
void service_size_volume(struct service *s)
{
	struct migration *m = s->migration;
	json_int_t available = check_both_storages(s);
	json_int_t used = service_sum_contents(m, m->source).bytes;
	/* The file system needs its journal, and the last pass a second copy of one file. */
	json_int_t minimum = used / 2 * 3 + 32 * MIB;
	/* DRBD's metadata and the stamp take a few extents. */
	json_int_t overhead = 16 * MIB, needed = (m->volume_bytes ?: minimum) + overhead;

	if (m->volume_exists)
		return;
	if (m->volume_bytes && m->volume_bytes < minimum)
		service_refuse(s, "--size is too small: the data need at least %s",
			       text_bytes(minimum));
	available -= available / 1024;
	if (needed > available)
		service_refuse(
			s,
			"the volume needs %s, but volume group %s has only %s free on both nodes",
			text_bytes(needed), m->volume_group, text_bytes(available));
	if (!m->volume_bytes)
		m->volume_bytes = MIN(used + MAX(used, 1024 * MIB), available - overhead);
}

struct contents service_sum_contents(const struct migration *m, size_t node)
{
	struct contents sum = {0};

	for (size_t i = 0; i < m->n_directories; i++) {
		const struct contents *c = &m->directories[i].contents[node];

		if (m->directories[i].complete)
			continue;
		sum.bytes += c->bytes;
		sum.used_bytes += c->used_bytes;
		sum.files += c->files;
		sum.changed_wall_us = MAX(sum.changed_wall_us, c->changed_wall_us);
	}
	return sum;
}
